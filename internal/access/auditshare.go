package access

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/penstockio/penstock/internal/access/audit"
)

// The audit log drops its oldest lines, so whoever can fill it can erase it. Therefore each user but a super user has a share.
const (
	maxAuditedChangeBytes = 4 << 20
	auditShareBytes       = 16 << 20
	auditBytesPerSecond   = 8 << 10 // by which a share comes back
	maxAuditShares        = 10_000
)

// ErrTooMuchToAudit is wrapped by the error for a change that is too large for the audit log, or one too many.
var ErrTooMuchToAudit = errors.New("the change was not made, since it would push too much out of the audit log")

// auditShares has what is left of the share of each user. It is safe for concurrent use.
type auditShares struct {
	mu     sync.Mutex
	byUser map[string]*rate.Limiter
}

// take subtracts the size of an event from the share of a user, or returns an error if too little is left.
func (a *auditShares) take(who string, event audit.Event) error {
	line, err := json.Marshal(event)
	if err != nil {
		return err
	}
	if len(line) > maxAuditedChangeBytes {
		return fmt.Errorf("%w: it takes %d bytes there, and the limit is %d", ErrTooMuchToAudit, len(line), maxAuditedChangeBytes)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byUser == nil || len(a.byUser) > maxAuditShares {
		a.byUser = map[string]*rate.Limiter{}
	}
	if a.byUser[who] == nil {
		a.byUser[who] = rate.NewLimiter(auditBytesPerSecond, auditShareBytes)
	}

	if !a.byUser[who].AllowN(time.Now(), len(line)) {
		return fmt.Errorf("%w: %s has made too many changes. Try again in %d seconds", ErrTooMuchToAudit, who,
			1+len(line)/auditBytesPerSecond)
	}
	return nil
}
