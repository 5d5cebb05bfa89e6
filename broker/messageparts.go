package broker

import (
	"log/slog"
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/keyindex"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/search"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

const (
	parkedMaxMessages    = "rocketmq.parked.max.messages"
	parkedMaxBytes       = "rocketmq.parked.max.bytes"
	timerMaxDelayMs      = "rocketmq.timer.max.delay.ms"
	traceMaxBytes        = "rocketmq.trace.max.bytes"
	transactionCheckMs   = "rocketmq.transaction.check.interval.ms"
	transactionMaxChecks = "rocketmq.transaction.max.checks"
)

// messageKeys are the settings for delayed and transactional messages, and for traces.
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
		Name:    traceMaxBytes,
		Type:    topic.Long,
		Default: "1073741824",
		min:     mib,
		max:     1 << 50,
		Doc:     "Size of the message traces of all topics, above which the oldest are deleted. Not a Kafka setting.",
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

// messageParts park, index, trace and find messages. They also run without a listener for RocketMQ: earlier runs may have left
// parked messages, and the records of Kafka clients can be found and traced too.
type messageParts struct {
	parked *parked.Coordinator
	index  *keyindex.Index
	traces *trace.Recorder
	finder *search.Finder
}

func (b *Broker) addMessageParts(values settings, log *slog.Logger, registerer prometheus.Registerer) {
	p := &b.messages
	p.parked = parked.New(b.store, b.topics, parked.Config{
		MaxMessages:    values.number(parkedMaxMessages),
		MaxBytes:       values.number(parkedMaxBytes),
		MaxDelay:       values.duration(timerMaxDelayMs),
		MaxAppendBytes: values.number(segmentBytes) / 4,
		CheckInterval:  values.duration(transactionCheckMs),
		MaxChecks:      int(values.number(transactionMaxChecks)),
		WasRepaired:    b.store.Meta().AcceptedLossEnd > 0,
	}, log, registerer)

	p.index = keyindex.New(b.store, b.topics, log, registerer)
	p.traces = trace.New(trace.Backend{Store: b.store, Topics: b.topics, Index: p.index, ShareGroups: b.shareGroups},
		values.number(traceMaxBytes), log, registerer)
	p.finder = search.New(search.Backend{Store: b.store, Topics: b.topics, Index: p.index, Parked: p.parked, Traces: p.traces})
}

func (p *messageParts) start() error {
	if err := p.index.Start(); err != nil {
		return err
	}
	p.traces.Start()
	return p.parked.Start()
}

func (p *messageParts) close() {
	p.finder.Close()
	p.parked.Close()
	p.traces.Close()
	p.index.Close()
}

// Messages returns what finds messages for the REST interface. It needs a started broker.
func (b *Broker) Messages() messages.Finder { return b.messages.finder }
