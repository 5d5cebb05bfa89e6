package sink

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/taskmetrics"
)

// Metrics are the metrics of all sink tasks of a worker.
type Metrics struct {
	set *taskmetrics.Set

	read     *prometheus.CounterVec
	sent     *prometheus.CounterVec
	missed   *prometheus.CounterVec
	commit   *prometheus.HistogramVec
	lag      *prometheus.GaugeVec
	progress *prometheus.GaugeVec

	bytes         *prometheus.CounterVec
	unread        *prometheus.GaugeVec
	failedCommits *prometheus.GaugeVec
}

// TaskMetrics are the metrics of one task.
type TaskMetrics struct {
	read     prometheus.Counter
	sent     prometheus.Counter
	missed   prometheus.Counter
	commit   prometheus.Observer
	lag      *prometheus.GaugeVec // by topic and partition
	progress *prometheus.GaugeVec // by topic and partition

	bytes         prometheus.Counter
	unread        prometheus.Gauge
	failedCommits prometheus.Gauge
}

// NewMetrics registers the metrics.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	set := &taskmetrics.Set{Registry: registry}
	return &Metrics{
		set: set,

		read: set.Counter("penstock_sink_records_read_total", "Records read from topics."),
		sent: set.Counter("penstock_sink_records_sent_total", "Records sent to the plugin."),
		missed: set.Counter("penstock_sink_records_missed_total",
			"Records that were removed from their topics before they were read."),
		commit: set.Seconds("penstock_sink_offset_commit_seconds", "Time to commit consumer offsets."),
		lag: set.Gauge("penstock_sink_lag_records",
			"Records between the committed offset and the end of the partition. "+
				"A lake commits only when it publishes a file.", "topic", "partition"),
		progress: set.Gauge("penstock_sink_progress_ratio",
			"Share of the records in the partition that are before the committed offset: "+
				"the progress of a first load or a reload.", "topic", "partition"),

		bytes: set.Counter("penstock_sink_sent_bytes_total",
			"Bytes of the batches sent to the plugin, after converters and transforms."),
		unread: set.Gauge("penstock_sink_unread_records",
			"Records in the task's partitions that it has yet to read. Unlike the lag, it does not wait for commits."),
		failedCommits: set.Gauge("penstock_sink_failed_offset_commits",
			"Commits of consumer offsets that have failed in a row; 0 if the last one has succeeded."),
	}
}

// Task returns the metrics of one task.
func (m *Metrics) Task(connector, task string) *TaskMetrics {
	return &TaskMetrics{
		read:     m.read.WithLabelValues(connector, task),
		sent:     m.sent.WithLabelValues(connector, task),
		missed:   m.missed.WithLabelValues(connector, task),
		commit:   m.commit.WithLabelValues(connector, task),
		lag:      m.lag.MustCurryWith(prometheus.Labels{"connector": connector, "task": task}),
		progress: m.progress.MustCurryWith(prometheus.Labels{"connector": connector, "task": task}),

		bytes:         m.bytes.WithLabelValues(connector, task),
		unread:        m.unread.WithLabelValues(connector, task),
		failedCommits: m.failedCommits.WithLabelValues(connector, task),
	}
}

// Forget removes the series of a task that has ended.
func (m *Metrics) Forget(connector, task string) { m.set.Forget(connector, task) }

// setLag takes the offsets at which a partition starts and ends, and the one that is committed.
func (m *TaskMetrics) setLag(tp connectapi.TopicPartition, start, committed, end int64) {
	lag, progress := max(end-max(committed, start), 0), 1.0
	if lag > 0 {
		progress = 1 - float64(lag)/float64(end-start)
	}

	partition := strconv.Itoa(int(tp.Partition))
	m.lag.WithLabelValues(tp.Topic, partition).Set(float64(lag))
	m.progress.WithLabelValues(tp.Topic, partition).Set(progress)
}

// forgetLag removes the series of a partition that another task has now.
func (m *TaskMetrics) forgetLag(tp connectapi.TopicPartition) {
	partition := strconv.Itoa(int(tp.Partition))
	m.lag.DeleteLabelValues(tp.Topic, partition)
	m.progress.DeleteLabelValues(tp.Topic, partition)
}
