package kafka

import (
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TransactionTimeoutKey is the producer setting for how long a transaction may be open before the broker aborts it.
const TransactionTimeoutKey = "transaction.timeout.ms"

// DefaultTransactionTimeout is Kafka's default of transaction.timeout.ms.
const DefaultTransactionTimeout = time.Minute

// TransactionTimeout returns the transaction timeout that is configured for producers with these overrides. It returns
// false if nobody has set a valid one.
func (c *Clients) TransactionTimeout(overrides map[string]string) (timeout time.Duration, isSet bool) {
	ms, err := strconv.ParseInt(c.ProducerSetting(TransactionTimeoutKey, overrides), 10, 32)
	if err != nil || ms <= 0 {
		return 0, false
	}
	return time.Duration(ms) * time.Millisecond, true
}

// InternalTransactionTimeout returns the option for the transactions of the worker itself. They are short, and an open
// one holds up all readers of its topic, so the worker's setting for producers can only lower their timeout.
func (c *Clients) InternalTransactionTimeout() kgo.Opt {
	if timeout, isSet := c.TransactionTimeout(nil); isSet {
		return kgo.TransactionTimeout(min(timeout, DefaultTransactionTimeout))
	}
	return kgo.TransactionTimeout(DefaultTransactionTimeout)
}

func formatMillis(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
