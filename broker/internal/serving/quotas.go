package serving

import (
	"maps"
	"math"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/access"
)

// Meter keeps the accounts of quotas and the traffic of topics, for all protocols together.
type Meter interface {
	// ChargeQuota counts an amount against a limit, and returns for how long the client must be throttled.
	ChargeQuota(limit access.ClientLimit, amount float64) time.Duration
	CountProduced(topic string, records, bytes int)
	CountFetched(topic string, bytes int)
}

// RequestCost is what reading and answering a request counts for the quota request_percentage.
const RequestCost = 50 * time.Microsecond

// Quotas are the limits of one client, by their keys. Mostly there are none. A request is served whole, and paid for afterwards.
// Each protocol has its own way to hold back a client that is in debt.
type Quotas map[string]access.ClientLimit

// Charge counts an amount against a quota, if the client has that quota. It returns the throttle time.
func (q Quotas) Charge(m Meter, quota string, amount float64) time.Duration {
	if limit, isLimited := q[quota]; isLimited {
		return m.ChargeQuota(limit, amount)
	}
	return 0
}

// maxCredit is for how long a client can save up its quota.
const maxCredit = time.Second

// maxAccounts limits the accounts, since clients choose their own ids. Further ones share one.
const maxAccounts = 100_000

// Accounts has the time at which each account will have paid for all that it has used. The zero value is ready to use.
// It is safe for concurrent use.
type Accounts struct {
	mu      sync.Mutex
	paidAt  map[string]time.Time
	sweptAt time.Time
}

// Charge counts an amount against a limit, and returns the throttle time.
func (a *Accounts) Charge(limit access.ClientLimit, amount float64, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.paidAt == nil {
		a.paidAt = map[string]time.Time{}
	}
	earliest := now.Add(-maxCredit)
	if now.Sub(a.sweptAt) > 10*time.Second {
		maps.DeleteFunc(a.paidAt, func(_ string, paidAt time.Time) bool { return paidAt.Before(earliest) })
		a.sweptAt = now
	}

	account := limit.Account
	if _, exists := a.paidAt[account]; !exists && len(a.paidAt) >= maxAccounts {
		account = ""
	}
	paidAt := a.paidAt[account]
	if paidAt.Before(earliest) {
		paidAt = earliest
	}

	const maxSeconds = math.MaxInt32 / 1000 // what Kafka's responses can say
	paidAt = paidAt.Add(time.Duration(min(amount/limit.Rate, maxSeconds) * float64(time.Second)))
	a.paidAt[account] = paidAt
	return max(paidAt.Sub(now), 0)
}
