package group

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// otherKindPatience is how long the worker waits for a group of another kind to become empty. The members of
// one that was just stopped, or killed, live on for a session timeout.
const otherKindPatience = 45 * time.Second

// explainRefusal returns an error that says which key of the configuration makes the broker refuse this worker, or
// nil if err has another cause. isFinal is set if the worker should give up. That is never so after it has been a
// member: then something was changed at the broker, and may be changed back.
func (m *Member) explainRefusal(ctx context.Context, err error) (refusal error, isFinal bool) {
	group := m.cfg.Group
	isFinal = !m.wasMember

	switch {
	case errors.Is(err, kerr.InvalidSessionTimeout):
		refusal = fmt.Errorf("the broker refuses session.timeout.ms=%d of this worker: it must be %s: %w",
			m.cfg.SessionTimeout.Milliseconds(), m.describeSessionLimits(ctx), err)

	case errors.Is(err, kerr.InvalidGroupID):
		refusal = fmt.Errorf("the broker refuses group.id=%s: choose another name for the worker group: %w", group, err)

	case errors.Is(err, kerr.GroupAuthorizationFailed):
		refusal = fmt.Errorf("this worker's principal may not join group.id=%s: grant it READ on that group at the broker, "+
			"or choose another group.id: %w", group, err)

	case errors.Is(err, kerr.InconsistentGroupProtocol):
		refusal = fmt.Errorf("group.id=%s is in use by a group of another kind, of consumers or of Java's Kafka Connect "+
			"workers: stop all of those, or choose another group.id: %w", group, err)
		isFinal = isFinal && time.Since(m.started) > otherKindPatience

	default:
		return nil, false
	}
	return refusal, isFinal
}

// describeSessionLimits returns the broker's limits of session timeouts: the names of the keys, and their values if
// the broker tells them.
func (m *Member) describeSessionLimits(ctx context.Context) string {
	const minKey, maxKey = "group.min.session.timeout.ms", "group.max.session.timeout.ms"
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()

	values := map[string]string{}
	admin := kadm.NewClient(m.client)
	if brokers, err := admin.ListBrokers(ctx); err == nil && len(brokers) > 0 {
		configs, _ := admin.DescribeBrokerConfigs(ctx, brokers[0].NodeID) // without an answer only the names are told
		for _, resource := range configs {
			for _, config := range resource.Configs {
				if config.Key == minKey || config.Key == maxKey {
					values[config.Key] = "=" + config.MaybeValue()
				}
			}
		}
	}
	return fmt.Sprintf("from the broker's %s%s to its %s%s", minKey, values[minKey], maxKey, values[maxKey])
}
