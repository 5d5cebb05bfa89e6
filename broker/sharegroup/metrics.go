package sharegroup

import "github.com/prometheus/client_golang/prometheus"

// What can happen to a message.
const (
	outcomeDelivered = iota
	outcomeAccepted
	outcomeReleased
	outcomeRejected
	outcomeAbandoned
	outcomeDelayed
	outcomeDeadLetter
	outcomeDropped
	outcomeDeleted
	outcomeFiltered
	outcomeCount
)

var outcomeLabels = [outcomeCount]string{
	"delivered", "accepted", "released", "rejected", "abandoned", "delayed", "dead_letter", "dropped", "deleted",
	"filtered",
}

type metrics struct {
	messages [outcomeCount]prometheus.Counter
}

// newMetrics returns the coordinator's metrics. They are registered unless reg is nil.
func newMetrics(reg prometheus.Registerer, c *Coordinator) *metrics {
	messages := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "penstock_broker_share_messages_total",
		Help: "What has happened to the messages of share groups. abandoned: a lock or a session ended. dropped: given up " +
			"without a dead letter. deleted: the record was gone before the group was done with it. filtered: " +
			"a RocketMQ consumer did not want it.",
	}, []string{"outcome"})
	m := new(metrics)
	for i, label := range outcomeLabels {
		m.messages[i] = messages.WithLabelValues(label)
	}
	if reg == nil {
		return m
	}

	reg.MustRegister(messages, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "penstock_broker_share_memory_bytes",
		Help: "Memory that share groups take, of group.share.memory.max.bytes.",
	}, func() float64 {
		_, total := c.memory.add("", 0)
		return float64(total)
	}))
	return m
}

func (m *metrics) count(outcomes *[outcomeCount]int64) {
	for i, n := range outcomes {
		if n > 0 {
			m.messages[i].Add(float64(n))
		}
	}
}
