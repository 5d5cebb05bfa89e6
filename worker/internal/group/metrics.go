package group

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics describe a worker's place in its group. They exist before its [Member] does, so that a worker which can't
// start shows that it has not joined.
type Metrics struct {
	isJoined      prometheus.Gauge
	isLeader      prometheus.Gauge
	isRebalancing prometheus.Gauge
	generation    prometheus.Gauge
	lastRebalance prometheus.Gauge
	rebalances    prometheus.Histogram
	members       *prometheus.GaugeVec // without labels; only the leader has the series
}

// NewMetrics returns the metrics. They are registered unless registry is nil.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: "penstock_worker_" + name, Help: help})
	}

	m := &Metrics{
		isJoined:      gauge("joined", "1 while this worker is a member of its group. Otherwise it runs nothing."),
		isLeader:      gauge("leader", "1 while this worker leads its group."),
		isRebalancing: gauge("rebalancing", "1 while this worker takes part in a rebalance, or tries to."),
		generation:    gauge("generation", "The generation that the last rebalance of this worker has begun."),
		lastRebalance: gauge("last_rebalance_timestamp_seconds", "When the last rebalance ended here. Unix time."),
		rebalances: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "penstock_worker_rebalance_seconds",
			Help:    "Duration of the rebalances that have ended here.",
			Buckets: prometheus.ExponentialBuckets(0.004, 4, 8),
		}),
		members: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "penstock_group_workers",
			Help: "Members of the worker group.",
		}, nil),
	}
	if registry != nil {
		registry.MustRegister(
			m.isJoined, m.isLeader, m.isRebalancing, m.generation, m.lastRebalance, m.rebalances, m.members)
	}
	return m
}

// endRebalance notes the end of a rebalance. Only the leader is told the number of members; for others it is 0.
func (m *Metrics) endRebalance(began time.Time, generation int32, members int) {
	m.rebalances.Observe(time.Since(began).Seconds())
	m.lastRebalance.SetToCurrentTime()
	m.generation.Set(float64(generation))
	m.isRebalancing.Set(0)
	m.isJoined.Set(1)

	if members > 0 {
		m.isLeader.Set(1)
		m.members.WithLabelValues().Set(float64(members))
	} else {
		m.resign()
	}
}

func (m *Metrics) resign() {
	m.isLeader.Set(0)
	m.members.Reset()
}

func (m *Metrics) loseMembership() {
	m.isJoined.Set(0)
	m.resign()
}
