package runtime

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/runtime/internal/taskmetrics"
)

// metrics are those of all connectors of a worker.
type metrics struct {
	crashes    *prometheus.CounterVec
	failures   *prometheus.CounterVec
	starts     *prometheus.CounterVec
	processes  *processMetrics
	reports    *prometheus.GaugeVec
	states     *prometheus.GaugeVec
	waiting    *prometheus.GaugeVec
	lastRecord *prometheus.GaugeVec
	delay      *prometheus.GaugeVec
}

func newMetrics(registry prometheus.Registerer) *metrics {
	set := taskmetrics.Set{Registry: registry} // these series end at different times, so set.Forget is not used
	m := &metrics{
		crashes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_plugin_crashes_total",
			Help: "Plugin processes that ended while they were needed.",
		}, []string{"connector"}),
		failures: set.Counter("penstock_task_failures_total",
			"Times that a task went into the state FAILED, since it came to this worker."),
		starts: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "penstock_worker_task_starts_total",
			Help: "Attempts to start a task on this worker, by their result: success or failure.",
		}, []string{"result"}),
		processes: newProcessMetrics(),
		reports: set.Gauge("penstock_plugin_report",
			"What a task's plugin last reported, by the names its description declares. An empty label target stands "+
				"for the whole task.", "metric", "target"),
		states: set.Gauge("penstock_task_state",
			"1 for the state of a task on this worker. An empty label task stands for the connector itself.", "state"),
		waiting: set.Gauge("penstock_task_waiting_seconds",
			"How long a running task has waited for what its status names; 0: it works, or has nothing to do."),
		lastRecord: set.Gauge("penstock_task_last_record_timestamp_seconds",
			"When a record last got through: into its topic, or into the sink's target. Unix time."),
		delay: set.Gauge("penstock_sink_delay_seconds",
			"Age of the last record that was read, by its timestamp, when records were last stored in the sink's target."),
	}

	m.starts.WithLabelValues("success")
	m.starts.WithLabelValues("failure")

	registry.MustRegister(m.crashes, m.starts, m.processes)
	return m
}

// countStart counts an attempt to open a task, which has ended with err.
func (m *metrics) countStart(err error) {
	if err != nil {
		m.starts.WithLabelValues("failure").Inc()
	} else {
		m.starts.WithLabelValues("success").Inc()
	}
}

// setState shows the state of a work unit in place of its last one. The new series comes before the old one goes, since
// a scrape that finds none would end an alert.
func (m *metrics) setState(status Status, last State) {
	unit := unitLabel(status.Task)
	m.states.WithLabelValues(status.Connector, unit, string(status.State)).Set(1)
	for _, other := range []State{Running, Paused, Stopped, Failed, Unassigned} {
		if other != status.State {
			m.states.DeleteLabelValues(status.Connector, unit, string(other))
		}
	}

	// The counters begin at 0, so that Prometheus sees their first increase.
	m.crashes.WithLabelValues(status.Connector)
	if status.Task != ConnectorUnit {
		failures := m.failures.WithLabelValues(status.Connector, unit)
		if status.State == Failed && last != Failed {
			failures.Inc()
		}
	}
}

// forgetUnit removes the series of a work unit that does not belong here any more.
func (m *metrics) forgetUnit(connector string, unit int) {
	m.forgetMatching(prometheus.Labels{"connector": connector, "task": unitLabel(unit)})
}

// forgetConnector removes the series that outlive a connector's tasks.
func (m *metrics) forgetConnector(connector string) {
	m.crashes.DeleteLabelValues(connector)
	m.processes.forget(connector)
	m.forgetMatching(prometheus.Labels{"connector": connector})
}

func (m *metrics) forgetMatching(labels prometheus.Labels) {
	m.states.DeletePartialMatch(labels)
	m.failures.DeletePartialMatch(labels)
	m.lastRecord.DeletePartialMatch(labels)
	m.waiting.DeletePartialMatch(labels)
}

func unitLabel(unit int) string {
	if unit == ConnectorUnit {
		return ""
	}
	return strconv.Itoa(unit)
}

// taskMetrics are those of one running task.
type taskMetrics struct {
	all     *metrics
	labels  prometheus.Labels
	reports *prometheus.GaugeVec // by the metric's name and the target
	waiting prometheus.Gauge
}

func (m *metrics) task(connector string, id int) *taskMetrics {
	labels := prometheus.Labels{"connector": connector, "task": strconv.Itoa(id)}
	return &taskMetrics{
		all:     m,
		labels:  labels,
		reports: m.reports.MustCurryWith(labels),
		waiting: m.waiting.With(labels),
	}
}

// lastRecord and delay create their series with the first value, because a 0 would look like a measurement.
func (t *taskMetrics) lastRecord() prometheus.Gauge { return t.all.lastRecord.With(t.labels) }
func (t *taskMetrics) delay() prometheus.Gauge      { return t.all.delay.With(t.labels) }

// forget removes what describes a running task. The time of its last record stays until the task leaves this worker, see
// forgetUnit.
func (t *taskMetrics) forget() {
	t.all.reports.DeletePartialMatch(t.labels)
	t.all.waiting.DeletePartialMatch(t.labels)
	t.all.delay.DeletePartialMatch(t.labels)
}
