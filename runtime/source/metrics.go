package source

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/runtime/internal/taskmetrics"
)

// Metrics are the metrics of all source tasks of a worker.
type Metrics struct {
	set *taskmetrics.Set

	polled  *prometheus.CounterVec
	written *prometheus.CounterVec
	bytes   *prometheus.CounterVec
	commit  *prometheus.HistogramVec
}

// TaskMetrics are the metrics of one task.
type TaskMetrics struct {
	polled  prometheus.Counter
	written prometheus.Counter
	bytes   prometheus.Counter
	commit  prometheus.Observer
}

// NewMetrics registers the metrics.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	set := &taskmetrics.Set{Registry: registry}
	return &Metrics{
		set: set,

		polled:  set.Counter("penstock_source_records_polled_total", "Records received from the plugin."),
		written: set.Counter("penstock_source_records_written_total", "Records acknowledged by the broker."),
		bytes: set.Counter("penstock_source_polled_bytes_total",
			"Bytes of the batches received from the plugin, before transforms and converters."),
		commit: set.Seconds("penstock_source_offset_commit_seconds", "Time to make source offsets durable."),
	}
}

// Task returns the metrics of one task.
func (m *Metrics) Task(connector, task string) *TaskMetrics {
	return &TaskMetrics{
		polled:  m.polled.WithLabelValues(connector, task),
		written: m.written.WithLabelValues(connector, task),
		bytes:   m.bytes.WithLabelValues(connector, task),
		commit:  m.commit.WithLabelValues(connector, task),
	}
}

// Forget removes the series of a task that has ended.
func (m *Metrics) Forget(connector, task string) { m.set.Forget(connector, task) }
