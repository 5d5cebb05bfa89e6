package kafka

import (
	"context"
	"maps"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/wait"
)

// A request is always served whole, and paid for afterwards. If its account is in debt then, the response says for how long
// (KIP-219). The next request that needs the account waits until the debt is paid, on whichever connection it comes. Meanwhile
// nothing more is read from that connection.

// clientQuotas are the limits of a connection's client, as of a version of the store.
type clientQuotas struct {
	version uint64
	limits  map[string]access.ClientLimit
}

// limitsFor returns the limits that apply to a kind of request, by their keys. Mostly there are none.
func (c *conn) limitsFor(key kmsg.Key) map[string]access.ClientLimit {
	if c.session.IsLocal() {
		return nil
	}
	if version := c.server.access.Version(); c.quotas == nil || c.quotas.version != version {
		c.quotas = &clientQuotas{version, c.server.access.ClientLimits(c.session.User, c.session.clientID)}
	}
	if len(c.quotas.limits) == 0 {
		return nil
	}

	own := ""
	switch key {
	case kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		return nil
	case kmsg.Produce:
		own = access.ProducerByteRate
	case kmsg.Fetch, kmsg.ShareFetch:
		own = access.ConsumerByteRate
	case kmsg.CreateTopics, kmsg.CreatePartitions, kmsg.DeleteTopics:
		own = access.ControllerMutationRate
	}

	limits := maps.Clone(c.quotas.limits)
	maps.DeleteFunc(limits, func(quota string, _ access.ClientLimit) bool {
		return quota != own && quota != access.RequestPercentage
	})
	return limits
}

// awaitQuotas waits until the accounts for a kind of request are out of debt, and returns their limits. It looks again each
// second, since a quota may be lifted.
func (c *conn) awaitQuotas(ctx context.Context, key kmsg.Key) (limits map[string]access.ClientLimit, ok bool) {
	for {
		limits = c.limitsFor(key)
		var debt time.Duration
		for _, limit := range limits {
			debt = max(debt, c.server.accounts.Charge(limit, 0, time.Now()))
		}

		if debt == 0 || !wait.Sleep(ctx, min(debt, time.Second)) {
			return limits, debt == 0
		}
	}
}

// chargeQuotas makes a request pay, and writes into its response how long the client has to wait.
func (c *conn) chargeQuotas(limits map[string]access.ClientLimit, r *request, requestSize int, resp *response) {
	now := time.Now()
	var debt time.Duration
	for quota, limit := range limits {
		var amount float64
		switch quota {
		case access.ProducerByteRate:
			amount = float64(requestSize)
		case access.ConsumerByteRate:
			amount = float64(fetchedBytes(resp))
		case access.ControllerMutationRate:
			amount = float64(r.changedPartitions)
		case access.RequestPercentage:
			amount = 100 * workTime(r, now).Seconds()
		}

		if owed := c.server.accounts.Charge(limit, amount, now); owed > 0 {
			c.server.metrics.Refuse(quota)
			debt = max(debt, owed)
		}
	}

	if body, canSay := resp.body.(kmsg.SetThrottleResponse); canSay {
		body.SetThrottle(int32(min(debt.Milliseconds(), math.MaxInt32)))
	}
}

// workTime returns for how long a request has kept the broker busy. Reading and answering count as a flat rate, and so do the
// requests that mostly wait.
func workTime(r *request, now time.Time) time.Duration {
	switch r.api.key {
	case kmsg.Fetch, kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.JoinGroup, kmsg.SyncGroup:
		return 2 * serving.RequestCost
	}
	return serving.RequestCost + now.Sub(r.startedAt)
}

func fetchedBytes(resp *response) (size int) {
	if body, ok := resp.body.(*kmsg.ShareFetchResponse); ok {
		for _, t := range body.Topics {
			for i := range t.Partitions {
				size += len(t.Partitions[i].Records)
			}
		}
		return size
	}

	for _, batches := range resp.recordBatches {
		size += batches.size
	}
	for _, t := range resp.body.(*kmsg.FetchResponse).Topics {
		for i := range t.Partitions {
			size += len(t.Partitions[i].RecordBatches)
		}
	}
	return size
}
