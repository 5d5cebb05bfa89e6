package policy

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/runtime/internal/taskmetrics"
)

// What became of a record that was skipped.
const (
	outcomeDeadLetter = "dead_letter"
	outcomeDropped    = "dropped"
)

// Metrics are the counters of all tasks.
type Metrics struct {
	set *taskmetrics.Set

	failures    *prometheus.CounterVec
	skipped     *prometheus.CounterVec
	deadLetters *prometheus.CounterVec
	lastSkip    *prometheus.GaugeVec
}

// NewMetrics registers the counters.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	set := &taskmetrics.Set{Registry: registry}
	return &Metrics{
		set: set,

		failures: set.Counter("penstock_task_record_failures_total", "Records that failed."),
		skipped: set.Counter("penstock_task_records_skipped_total",
			"Failed records that were skipped, as errors.tolerance=all allows."),
		deadLetters: set.Counter("penstock_task_dead_letters_total", "Skipped records that went to the dead letter queue."),
		lastSkip: set.Gauge("penstock_task_last_skip_timestamp_seconds",
			"When a record was last skipped, by the outcome: dead_letter or dropped. Unix time.", "outcome"),
	}
}

// Forget removes the series of a task that has ended.
func (m *Metrics) Forget(connector, task string) { m.set.Forget(connector, task) }
