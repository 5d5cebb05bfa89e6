package runtime

import (
	"fmt"
	"math"
	"time"

	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/source"
)

const transactionTimeoutKey = "producer.override." + kafka.TransactionTimeoutKey

const (
	// minCommitTime is how much longer than the interval a transaction timeout must be, so that the commit can finish.
	minCommitTime = time.Second

	// maxTransactionTimeout is the longest that Kafka's protocol can express.
	maxTransactionTimeout = math.MaxInt32 * time.Millisecond
)

// transactionTimeout returns the transaction timeout of a source connector's tasks: the configured one, or else one that
// is long enough for the interval. It returns an error if transactions would time out before they are committed.
func (e *environment) transactionTimeout(cfg map[string]string) (time.Duration, error) {
	var interval time.Duration
	if once := e.exactlyOnce(cfg); once != nil && once.Boundary == source.BoundaryInterval {
		interval = once.Interval
	}

	timeout, isSet := e.clients.TransactionTimeout(kafka.Overrides(cfg, "producer"))
	if !isSet {
		timeout = defaultTransactionTimeout(interval)
	}
	if interval == 0 || timeout >= interval+minCommitTime {
		return timeout, nil
	}

	return 0, fmt.Errorf("transactions are committed every %d ms, but the broker would abort them after %d ms: lower %s, or "+
		"set %s to at least %d ms more than that, and to at most the broker's transaction.max.timeout.ms",
		interval.Milliseconds(), timeout.Milliseconds(), transactionIntervalKey, transactionTimeoutKey,
		minCommitTime.Milliseconds())
}

// defaultTransactionTimeout returns Kafka's default if the interval takes at most half of that, and otherwise adds it to
// the interval.
func defaultTransactionTimeout(interval time.Duration) time.Duration {
	if interval <= kafka.DefaultTransactionTimeout/2 {
		return kafka.DefaultTransactionTimeout
	}
	return min(interval+kafka.DefaultTransactionTimeout, maxTransactionTimeout)
}
