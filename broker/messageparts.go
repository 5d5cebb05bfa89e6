package broker

import (
	"log/slog"
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/topic"
)

const (
	parkedMaxMessages    = "rocketmq.parked.max.messages"
	parkedMaxBytes       = "rocketmq.parked.max.bytes"
	timerMaxDelayMs      = "rocketmq.timer.max.delay.ms"
	transactionCheckMs   = "rocketmq.transaction.check.interval.ms"
	transactionMaxChecks = "rocketmq.transaction.max.checks"
)

// messageKeys are the settings for delayed and transactional messages.
var messageKeys = []Key{
	{
		Name:    parkedMaxMessages,
		Type:    topic.Long,
		Default: "10000000",
		min:     1,
		max:     1 << 40,
		Doc:     "Most delayed and transactional messages that may wait. They take no memory. Not a Kafka setting.",
	},
	{
		Name:    parkedMaxBytes,
		Type:    topic.Long,
		Default: "17179869184",
		min:     1,
		max:     1 << 50,
		Doc:     "Most bytes of delayed and transactional messages that may wait. Not a Kafka setting.",
	},
	{
		Name:    timerMaxDelayMs,
		Type:    topic.Long,
		Default: "34560000000",
		min:     1,
		max:     1 << 42,
		Doc:     "How far ahead the delivery time of a message may be; the default is 400 days. Not a Kafka setting.",
	},
	{
		Name:    transactionCheckMs,
		Type:    topic.Int,
		Default: "30000",
		min:     1,
		max:     600_000,
		Doc: "Time until a producer is asked about an undecided transactional message, and until it is asked again. " +
			"From there it doubles, up to 10 minutes. Not a Kafka setting.",
	},
	{
		Name:    transactionMaxChecks,
		Type:    topic.Int,
		Default: "15",
		min:     1,
		max:     math.MaxInt16,
		Doc:     "How often producers are asked about a transactional message before it is abandoned. Not a Kafka setting.",
	},
}

// addMessageParts creates the part that keeps delayed and transactional messages. It also runs without a listener for
// RocketMQ, since earlier runs may have left such messages.
func (b *Broker) addMessageParts(values settings, log *slog.Logger, registerer prometheus.Registerer) {
	b.parked = parked.New(b.store, b.topics, parked.Config{
		MaxMessages:    values.number(parkedMaxMessages),
		MaxBytes:       values.number(parkedMaxBytes),
		MaxDelay:       values.duration(timerMaxDelayMs),
		MaxAppendBytes: values.number(segmentBytes) / 4,
		CheckInterval:  values.duration(transactionCheckMs),
		MaxChecks:      int(values.number(transactionMaxChecks)),
		WasRepaired:    b.store.Meta().AcceptedLossEnd > 0,
	}, log, registerer)
}

func (b *Broker) startMessageParts() error { return b.parked.Start() }

func (b *Broker) closeMessageParts() { b.parked.Close() }
