package budget

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// What a budget does when it, or a part of it, is used up.
const (
	actionEmptied   = "caches_emptied"
	actionRestarted = "sink_restarted"
	actionWaited    = "waited"
	actionRefused   = "task_refused"
	actionStopped   = "stopped"
)

// metrics are those of all budgets. It collects their use when it is asked.
type metrics struct {
	all      *Budgets
	used     *prometheus.Desc
	limit    *prometheus.Desc
	refusals *prometheus.CounterVec
}

func newMetrics(all *Budgets, registry prometheus.Registerer) *metrics {
	m := &metrics{
		all: all,
		used: prometheus.NewDesc("penstock_user_memory_bytes",
			"Memory that the connectors of an owner take on this worker, by its use.", []string{"user", "use"}, nil),
		limit: prometheus.NewDesc("penstock_user_memory_limit_bytes", "The value of "+Key+".", nil, nil),
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_user_memory_refusals_total",
			Help: "Times that an owner's memory, or a part of it, was used up, by what was done: " +
				"caches_emptied, sink_restarted, waited, task_refused or stopped.",
		}, []string{"user", "action"}),
	}
	registry.MustRegister(m, m.refusals)
	return m
}

// Describe implements [prometheus.Collector].
func (m *metrics) Describe(descs chan<- *prometheus.Desc) {
	descs <- m.used
	descs <- m.limit
}

// Collect implements [prometheus.Collector].
func (m *metrics) Collect(values chan<- prometheus.Metric) {
	values <- prometheus.MustNewConstMetric(m.limit, prometheus.GaugeValue, float64(m.all.cfg.Bytes))
	for owner, used := range m.all.usages() {
		for use, name := range useNames {
			values <- prometheus.MustNewConstMetric(m.used, prometheus.GaugeValue, float64(used[use]), label(owner), name)
		}
	}
}

func (all *Budgets) usages() map[string]usage {
	all.mu.Lock()
	defer all.mu.Unlock()

	usages := map[string]usage{}
	for owner, b := range all.byOwner {
		b.mu.Lock()
		usages[owner] = b.used
		b.mu.Unlock()
	}
	return usages
}

func (b *budget) count(action string) {
	b.all.metrics.refusals.WithLabelValues(label(b.owner), action).Inc()
}

// label returns a name as the value of a label. The library panics if that is not UTF-8.
func label(owner string) string { return strings.ToValidUTF8(owner, "?") }
