package parked

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// What can happen to a message.
const (
	outcomeParked = iota
	outcomeRefused
	outcomeDelivered
	outcomeRecalled
	outcomeCommitted
	outcomeRolledBack
	outcomeAbandoned
	outcomeExpired
	outcomeTopicDeleted
	outcomeLost
	outcomeMoved
	outcomeCount
)

var outcomeLabels = [outcomeCount]string{
	"parked", "refused", "delivered", "recalled", "committed", "rolled_back", "abandoned", "expired", "topic_deleted",
	"lost", "moved",
}

var decisionOutcomes = map[State]int{Committed: outcomeCommitted, RolledBack: outcomeRolledBack, Recalled: outcomeRecalled}

type metrics struct {
	outcomes [outcomeCount]prometheus.Counter
	checks   prometheus.Counter
	lateness prometheus.Histogram
}

// newMetrics returns the coordinator's metrics. They are registered unless reg is nil.
func newMetrics(reg prometheus.Registerer, c *Coordinator) *metrics {
	outcomes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "penstock_broker_parked_outcomes_total",
		Help: "What has happened to delayed and transactional messages. refused: a limit was reached. delivered: its time " +
			"had come. expired: dropped after it was abandoned. lost: taken out by a repair. moved: copied to free space.",
	}, []string{"outcome"})
	m := &metrics{
		checks: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "penstock_broker_parked_checks_total",
			Help: "How often producers were asked for the outcome of a transaction.",
		}),
		lateness: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "penstock_broker_parked_lateness_seconds",
			Help:    "Time from the delivery time of a delayed message until consumers could read it.",
			Buckets: []float64{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5, 60},
		}),
	}
	for i, label := range outcomeLabels {
		m.outcomes[i] = outcomes.WithLabelValues(label)
	}

	if reg != nil {
		reg.MustRegister(outcomes, m.checks, m.lateness, waitingCollector{c})
	}
	return m
}

func (m *metrics) count(outcome, messages int) { m.outcomes[outcome].Add(float64(messages)) }

func (m *metrics) notePublished(lateMs int64) {
	m.count(outcomeDelivered, 1)
	m.lateness.Observe(float64(lateMs) / 1000)
}

var (
	messagesDesc = prometheus.NewDesc("penstock_broker_parked_messages",
		"Delayed and transactional messages that wait, by topic and state. Their sum is limited by rocketmq.parked.max.messages.",
		[]string{"topic", "state"}, nil)
	bytesDesc = prometheus.NewDesc("penstock_broker_parked_bytes",
		"Size of the delayed and transactional messages that wait, of rocketmq.parked.max.bytes.", nil, nil)
)

// maxSeries is how many pairs of a topic and a state are reported. The others are added up.
const maxSeries = 500

// waitingCollector reports the tally.
type waitingCollector struct{ coordinator *Coordinator }

// Describe implements prometheus.Collector.
func (waitingCollector) Describe(descs chan<- *prometheus.Desc) {
	descs <- messagesDesc
	descs <- bytesDesc
}

// Collect implements prometheus.Collector.
func (w waitingCollector) Collect(samples chan<- prometheus.Metric) {
	c := w.coordinator
	total, _ := c.tally.totals()
	samples <- prometheus.MustNewConstMetric(bytesDesc, prometheus.GaugeValue, float64(total.bytes))

	counts := c.tally.counts()
	largestFirst := slices.SortedFunc(maps.Keys(counts), func(a, b topicState) int { return cmp.Compare(counts[b], counts[a]) })
	series := map[[2]string]int64{}
	for i, key := range largestFirst {
		name := "(other)"
		if t := c.topics.GetByID(key.topic); t != nil && i < maxSeries {
			name = t.Name
		}
		series[[2]string{name, key.state.String()}] += counts[key]
	}
	for labels, count := range series {
		samples <- prometheus.MustNewConstMetric(messagesDesc, prometheus.GaugeValue, float64(count), labels[:]...)
	}
}
