package source

import "github.com/prometheus/client_golang/prometheus"

// Metrics are the metrics of all source tasks of a worker.
type Metrics struct {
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
	labels := []string{"connector", "task"}
	m := &Metrics{
		polled: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_source_records_polled_total",
			Help: "Records received from the plugin.",
		}, labels),
		written: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_source_records_written_total",
			Help: "Records acknowledged by the broker.",
		}, labels),
		bytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_source_polled_bytes_total",
			Help: "Bytes of the batches received from the plugin, before transforms and converters.",
		}, labels),
		commit: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "penstock_source_offset_commit_seconds",
			Help:    "Time to make source offsets durable.",
			Buckets: prometheus.ExponentialBuckets(0.001, 4, 8),
		}, labels),
	}

	registry.MustRegister(m.polled, m.written, m.bytes, m.commit)
	return m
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
func (m *Metrics) Forget(connector, task string) {
	m.polled.DeleteLabelValues(connector, task)
	m.written.DeleteLabelValues(connector, task)
	m.bytes.DeleteLabelValues(connector, task)
	m.commit.DeleteLabelValues(connector, task)
}
