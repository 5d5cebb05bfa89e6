package table

import (
	"maps"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxMeteredTables bounds the tables that a Meter counts by name.
const maxMeteredTables = 10_000

// Meter collects the metrics of a task, and what it waits for. The metrics must be declared in connectapi.Info. It is safe
// for concurrent use.
type Meter struct {
	host connectapi.TaskContext

	mu       sync.Mutex
	counters map[tableMetric]float64
	tables   map[string]bool
	gauges   map[string]map[string]float64 // the last of SetByTable, by metric and table
	changed  map[string]float64            // what the next report has
	waits    []*Wait                       // those that are shown, the oldest first
}

type tableMetric struct{ table, metric string }

// NewMeter returns a meter that reports to a task's context. A [Task] has one already.
func NewMeter(host connectapi.TaskContext) *Meter {
	return &Meter{
		host:     host,
		counters: map[tableMetric]float64{},
		tables:   map[string]bool{},
		gauges:   map[string]map[string]float64{},
		changed:  map[string]float64{},
	}
}

// Add adds to a counter of the task, and to that of a table unless its name is empty. It is meant for batches, and not for
// single records.
func (m *Meter) Add(table, metric string, n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.counters[tableMetric{"", metric}] += float64(n)
	m.changed[metric] = m.counters[tableMetric{"", metric}]
	if table == "" {
		return
	}

	if !m.tables[table] && len(m.tables) >= maxMeteredTables {
		table = connectapi.OtherTargets
	}
	m.tables[table] = true
	m.counters[tableMetric{table, metric}] += float64(n)
	m.changed[connectapi.TargetMetric(metric, table)] = m.counters[tableMetric{table, metric}]
}

// Count returns a counter of the task.
func (m *Meter) Count(metric string) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return int64(m.counters[tableMetric{"", metric}])
}

// Set sets a metric of the task.
func (m *Meter) Set(metric string, value float64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.changed[metric] = value
}

// SetByTable sets a gauge for all tables, such as a lag. Those that are not in values get 0, and the task gets the largest value.
// The meter keeps the map.
func (m *Meter) SetByTable(metric string, values map[string]float64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for table := range m.gauges[metric] {
		m.changed[connectapi.TargetMetric(metric, table)] = 0
	}
	m.gauges[metric] = values

	largest := 0.0
	for table, value := range values {
		m.changed[connectapi.TargetMetric(metric, table)], largest = value, max(largest, value)
	}
	delete(m.changed, connectapi.TargetMetric(metric, ""))
	m.changed[metric] = largest
}

// Report sends what has changed. A [Task] calls it after each batch of records and each commit.
func (m *Meter) Report() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.report()
}

// report is called with the lock, so that an older report does not overtake a newer one.
func (m *Meter) report() {
	waitingFor := ""
	if len(m.waits) > 0 {
		waitingFor = m.waits[0].reason
	}

	m.host.Report(waitingFor, maps.Clone(m.changed))
	clear(m.changed)
}

// WaitingFor returns what the task has waited for the longest, or "".
func (m *Meter) WaitingFor() string {
	m.mu.Lock()
	defer m.mu.Unlock()

	if len(m.waits) == 0 {
		return ""
	}
	return m.waits[0].reason
}

// Wait is what one goroutine of a task waits for. The status shows the oldest.
type Wait struct {
	meter  *Meter
	reason string // protected by the meter's lock
}

// NewWait returns a wait that is not shown yet.
func (m *Meter) NewWait() *Wait {
	return &Wait{meter: m}
}

// Set shows a reason, which follows "waiting for". An empty one ends the wait.
func (w *Wait) Set(reason string) {
	m := w.meter
	m.mu.Lock()
	defer m.mu.Unlock()

	switch {
	case reason == w.reason:
		return
	case reason == "":
		m.waits = slices.DeleteFunc(m.waits, func(other *Wait) bool { return other == w })
	case w.reason == "":
		m.waits = append(m.waits, w)
	}
	w.reason = reason
	m.report()
}

// IfSlow shows a reason for waiting if end is not called within a time. Most calls of another system are too short to be shown.
func (m *Meter) IfSlow(after time.Duration, reason func() string) (end func()) {
	wait, shown := m.NewWait(), make(chan struct{})
	timer := time.AfterFunc(after, func() {
		defer close(shown)
		wait.Set(reason())
	})

	return func() {
		if !timer.Stop() {
			<-shown
			wait.Set("")
		}
	}
}
