package mysql

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// These are the counters of problems.
const (
	skippedEvents   = "skipped_events"
	replacedValues  = "replaced_values"
	unloggedChanges = "unlogged_changes"
)

var streamMetrics = []connectapi.Metric{
	{Name: "seconds_behind_source", Unit: "seconds", Help: "Age of the last transaction; 0 when all was read."},
	{Name: "bytes_behind_source", Unit: "bytes", Help: "Size of the log that was not read yet."},
	{Name: skippedEvents, Counter: true, Help: "Events that could not be read, and were left out as configured."},
	{Name: replacedValues, Counter: true, Help: "Values that could not be sent as they are, such as zero dates."},
	{Name: unloggedChanges, Counter: true, Help: "Statements that may have changed rows without logging them."},
}

// interrupted is the activity of a task that connects again.
const interrupted = "interrupted"

// status tells users what a task does, and what goes wrong. It is safe for concurrent use.
type status struct {
	host      connectapi.SourceContext
	connector string // its name

	mu              sync.Mutex
	counters        map[string]float64
	warnedAt        map[warning]time.Time
	shownWarnings   []string          // the last few of those that the task's status shows
	hints           map[hint]string   // warnings that stay in the status until their cause is gone
	dueSnapshots    map[string]string // by table: the line that asks for its snapshot, or that withdraws the request
	acceptedSignals []string          // the last few, as parts of the activity
	activity        string            // the last one that was reported, without the warnings
	failedSignals   []string          // likewise
	capturedUntil   time.Time         // at first, the start of the task
}

// warning is a kind of problem with a table or a column.
type warning struct {
	message, subject string
}

// hint is a kind of warning about the connector as a whole.
type hint int

const (
	tableListsChanged hint = iota
	heartbeatQueryFails
	negativeValue
	logWasLost
)

func newStatus(host connectapi.SourceContext, connector string) *status {
	return &status{
		capturedUntil: time.Now(),
		host:          host,
		counters:      map[string]float64{skippedEvents: 0, replacedValues: 0, unloggedChanges: 0, "disconnects": 0},
		warnedAt:      map[warning]time.Time{},
		hints:         map[hint]string{},
		connector:     connector,
		dueSnapshots:  map[string]string{},
	}
}

// setWaiting reports what the task waits for; "" if nothing.
func (s *status) setWaiting(reason string) {
	s.host.Report(reason, nil)
}

// reportInterruption reports that nothing is captured. The lag grows from what it last was.
func (s *status) reportInterruption(reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.activity != interrupted {
		s.counters["disconnects"]++
	}
	s.host.Report(reason, map[string]float64{
		"seconds_behind_source": time.Since(s.capturedUntil).Seconds(),
		"connected":             0,
		"disconnects":           s.counters["disconnects"],
	})
	s.activity = interrupted
	s.reportActivity()
}

// reportActivity sends the activity with the warnings. Each change of a warning is sent at once, since the task may end
// before its next report. The caller holds mu.
func (s *status) reportActivity() {
	s.host.ReportActivity(s.warningText() + s.activity)
}

// report shows what the task is doing, where in the log it stands, and its metrics.
func (s *status) report(activity string, o *offset, metrics map[string]float64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if seconds, isStreaming := metrics["seconds_behind_source"]; isStreaming {
		s.capturedUntil = time.Now().Add(-time.Duration(seconds) * time.Second)
	} else {
		metrics["seconds_behind_source"] = time.Since(s.capturedUntil).Seconds()
	}
	metrics["connected"], metrics["captured_until"] = 1, float64(s.capturedUntil.Unix())
	maps.Copy(metrics, s.counters)
	s.host.Report("", metrics)

	s.activity = activity + strings.Join(s.acceptedSignals, "") + strings.Join(s.failedSignals, "") + fmt.Sprintf("; at %s", o.position)
	if gtids := o.gtidText(); gtids != "" {
		s.activity += ", GTIDs " + gtids
	}
	s.reportActivity()
}

// count counts a problem, and warns of it as warn does.
func (s *status) count(counter string, w warning, details ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.counters[counter]++
	if s.admit(w) {
		s.host.Log().Warn(w.message, append([]any{"in", w.subject, "metric", counter}, details...)...)
	}
}

// warn logs the same warning at most once in ten minutes.
func (s *status) warn(w warning, details ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.admit(w) {
		s.host.Log().Warn(w.message, append([]any{"in", w.subject}, details...)...)
	}
}

// show puts a warning into the task's status, until a user acknowledges it. It is for problems that leave
// consumers with wrong rows.
func (s *status) show(w warning) {
	s.showText(w.subject + ": " + w.message + ". " + fmt.Sprintf(staleRowsAdvice, s.connector, w.subject))
}

// showText is like show, for a warning that has its own advice.
func (s *status) showText(text string) {
	const maxShown = 8

	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.shownWarnings, text) {
		return
	}

	s.shownWarnings = append(s.shownWarnings, text)
	s.shownWarnings = s.shownWarnings[max(len(s.shownWarnings)-maxShown, 0):]
	s.reportActivity()
}

// warnAndShow logs a warning as warn does, and shows it in the task's status.
func (s *status) warnAndShow(w warning) {
	s.warn(w)
	s.show(w)
}

// warnOfData logs that data is missing, wrong or exposed, and shows that in the task's status.
func (s *status) warnOfData(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.host.Log().Warn(text)
	s.showText(text)
}

// warningText returns what goes before an activity to show the warnings, or "" if there are none. The caller holds mu.
func (s *status) warningText() string {
	var lines []string
	for _, kind := range slices.Sorted(maps.Keys(s.hints)) {
		lines = append(lines, s.hints[kind])
	}
	for _, table := range slices.Sorted(maps.Keys(s.dueSnapshots)) {
		lines = append(lines, s.dueSnapshots[table])
	}
	for _, text := range s.shownWarnings {
		lines = append(lines, connectapi.LastingPrefix+text)
	}

	if len(lines) == 0 {
		return ""
	}
	return connectapi.WarningPrefix + strings.Join(lines, "\n") + connectapi.ActivitySeparator
}

const staleRowsAdvice = "Consumers may have wrong rows. If some are missing or old, load the table again (penstock " +
	"connector snapshot %[1]s %[2]s); if there are too many, rebuild the target (Elasticsearch: penstock connector reload " +
	"with --from-snapshot %[1]s; Iceberg: penstock lake drop --help)"

// dueSnapshotPrefix returns how each warning begins that asks for a snapshot of a table.
func dueSnapshotPrefix(table string) string {
	return "table " + table + " needs a snapshot: "
}

// showDueSnapshot puts a warning into the status, until a user acknowledges it or withdrawDueSnapshot is called.
func (s *status) showDueSnapshot(table, text string) {
	s.host.Log().Warn(dueSnapshotPrefix(table) + text)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.dueSnapshots[table] = connectapi.LastingPrefix + dueSnapshotPrefix(table) + text
	s.reportActivity()
}

// withdrawDueSnapshot removes the warnings that ask for a snapshot of a table, including those of earlier tasks.
func (s *status) withdrawDueSnapshot(table string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(s.dueSnapshots) >= 2*maxDueSnapshots { // the worker has long seen most of these
		maps.DeleteFunc(s.dueSnapshots, func(_, line string) bool { return strings.HasPrefix(line, connectapi.MendedPrefix) })
	}
	s.dueSnapshots[table] = connectapi.MendedPrefix + dueSnapshotPrefix(table)
	s.reportActivity()
}

// showHint puts a warning into the task's status, until clearHint is called.
func (s *status) showHint(kind hint, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hints[kind] != text {
		s.hints[kind] = text
		s.reportActivity()
	}
}

func (s *status) clearHint(kind hint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.hints, kind)
}

// admit reports whether a warning is to be logged now, and notes that it was. The caller holds mu.
func (s *status) admit(w warning) bool {
	const interval, maxRemembered = 10 * time.Minute, 10_000
	if time.Since(s.warnedAt[w]) < interval {
		return false
	}

	if len(s.warnedAt) >= maxRemembered {
		clear(s.warnedAt)
	}
	s.warnedAt[w] = time.Now()
	return true
}

// signalAccepted shows that a signal is obeyed. `penstock connector snapshot` waits for these words, or for those of
// signalFailed.
func (s *status) signalAccepted(id string) {
	const maxShown = 3
	if id == "" {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.acceptedSignals = append(s.acceptedSignals, fmt.Sprintf("; signal %.50s was accepted", id))
	s.acceptedSignals = s.acceptedSignals[max(len(s.acceptedSignals)-maxShown, 0):]
}

// signalFailed logs why a signal had no effect, and shows that until forgetFailedSignals is called.
func (s *status) signalFailed(id string, err error) {
	const maxShown = 5
	s.host.Log().Warn("a signal has failed", "id", id, "error", err)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.failedSignals = append(s.failedSignals, fmt.Sprintf("; signal %.50s has failed: %.300s", cmp.Or(id, "without an id"), err))
	s.failedSignals = s.failedSignals[max(len(s.failedSignals)-maxShown, 0):]
}

// forgetFailedSignals keeps only the failures of reloads. The worker may not have seen those yet, and would wait for ever.
func (s *status) forgetFailedSignals() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failedSignals = slices.DeleteFunc(s.failedSignals, func(text string) bool {
		return !strings.HasPrefix(text, "; signal "+reloadSignalPrefix)
	})
}
