package policy

import "github.com/prometheus/client_golang/prometheus"

// What became of a record that was skipped.
const (
	outcomeDeadLetter = "dead_letter"
	outcomeDropped    = "dropped"
)

// Metrics are the counters of all tasks.
type Metrics struct {
	failures    *prometheus.CounterVec
	skipped     *prometheus.CounterVec
	deadLetters *prometheus.CounterVec
	lastSkip    *prometheus.GaugeVec
}

// NewMetrics registers the counters.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	labels := []string{"connector", "task"}
	m := &Metrics{
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_task_record_failures_total",
			Help: "Records that failed.",
		}, labels),
		skipped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_task_records_skipped_total",
			Help: "Failed records that were skipped, as errors.tolerance=all allows.",
		}, labels),
		deadLetters: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_task_dead_letters_total",
			Help: "Skipped records that went to the dead letter queue.",
		}, labels),
		lastSkip: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "penstock_task_last_skip_timestamp_seconds",
			Help: "When a record was last skipped, by the outcome: dead_letter or dropped. Unix time.",
		}, []string{"connector", "task", "outcome"}),
	}

	registry.MustRegister(m.failures, m.skipped, m.deadLetters, m.lastSkip)
	return m
}

// Forget removes the series of a task that has ended.
func (m *Metrics) Forget(connector, task string) {
	m.failures.DeleteLabelValues(connector, task)
	m.skipped.DeleteLabelValues(connector, task)
	m.deadLetters.DeleteLabelValues(connector, task)
	m.lastSkip.DeletePartialMatch(prometheus.Labels{"connector": connector, "task": task})
}
