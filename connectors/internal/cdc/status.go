package cdc

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// interrupted is the activity of a task that connects again.
const interrupted = "interrupted"

// Status tells users what a task does, and what goes wrong. It is safe for concurrent use.
//
// There are three kinds of warnings. Warn and Count only log. Show, ShowText, WarnAndShow and WarnOfData are for data that
// may be wrong: their text stays in the task's status until a user acknowledges it. A hint stays until its cause is gone.
type Status struct {
	host      connectapi.SourceContext
	connector string // its name

	mu              sync.Mutex
	counters        map[string]float64
	warnedAt        map[Warning]time.Time
	shownWarnings   []string          // the last few of those that the task's status shows
	hints           map[Hint]string   // warnings that stay in the status until their cause is gone
	dueSnapshots    map[string]string // by table: the line that asks for its snapshot, or that withdraws the request
	acceptedSignals []string          // the last few, as parts of the activity
	waitsFor        string            // as last reported
	activity        string            // the last one that was reported, without the warnings
	failedSignals   []string          // the last few, as parts of the activity
	reportedAt      time.Time
	capturedUntil   time.Time // at first, the start of the task
}

// Warning is a kind of problem with a table or a column.
type Warning struct {
	Subject string // the table or column
	Message string
}

// Hint is a kind of warning about the connector as a whole. Each connector numbers its own.
type Hint int

// NewStatus returns the status of a task of the connector with that name. The counters are reported from the start.
func NewStatus(host connectapi.SourceContext, connector string, counters ...string) *Status {
	s := &Status{
		capturedUntil: time.Now(),
		host:          host,
		counters:      map[string]float64{"disconnects": 0},
		warnedAt:      map[Warning]time.Time{},
		hints:         map[Hint]string{},
		connector:     connector,
		dueSnapshots:  map[string]string{},
	}
	for _, name := range counters {
		s.counters[name] = 0
	}
	return s
}

// Log returns the logger of the task.
func (s *Status) Log() *slog.Logger {
	return s.host.Log()
}

// SetWaiting reports what the task waits for; "" if nothing.
func (s *Status) SetWaiting(reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.waitsFor = reason
	s.host.Report(reason, nil)
}

// SetMetrics reports metrics at once, and with all later reports.
func (s *Status) SetMetrics(metrics map[string]float64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	maps.Copy(s.counters, metrics)
	s.host.Report(s.waitsFor, metrics)
}

// reportInterruption reports that nothing is captured. The lag grows from what it last was.
func (s *Status) reportInterruption(reason string) {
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
	s.waitsFor, s.activity = reason, interrupted
	s.reportActivity()
}

// ReportStandstill corrects the lag of a stream that has not reported for a while, because it is paused or held up.
func (s *Status) ReportStandstill(bytesBehind uint64) {
	const patience = 5 * time.Second

	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.reportedAt) < patience || !strings.HasPrefix(s.activity, "streaming") {
		return
	}

	seconds := time.Since(s.capturedUntil).Seconds()
	s.host.Report(s.waitsFor, map[string]float64{"seconds_behind_source": seconds, "bytes_behind_source": float64(bytesBehind)})
	s.activity = fmt.Sprintf("streaming stands still, %.0f s and %d bytes behind", seconds, bytesBehind)
	s.reportActivity()
}

// reportActivity sends the activity with the warnings. Each change of a warning is sent at once, since the task may end
// before its next report. The caller holds mu.
func (s *Status) reportActivity() {
	s.host.ReportActivity(s.warningText() + s.activity)
}

// Report shows what the task is doing, where in the log it stands, and its metrics.
func (s *Status) Report(activity, position string, metrics map[string]float64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if seconds, isStreaming := metrics["seconds_behind_source"]; isStreaming {
		s.capturedUntil = time.Now().Add(-time.Duration(seconds) * time.Second)
	} else {
		metrics["seconds_behind_source"] = time.Since(s.capturedUntil).Seconds()
	}
	metrics["connected"], metrics["captured_until"] = 1, float64(s.capturedUntil.Unix())
	maps.Copy(metrics, s.counters)
	s.waitsFor, s.reportedAt = "", time.Now()
	s.host.Report("", metrics)

	s.activity = activity + strings.Join(s.acceptedSignals, "") + strings.Join(s.failedSignals, "") + "; at " + position
	s.reportActivity()
}

// Count counts a problem, and warns of it as Warn does.
func (s *Status) Count(counter string, w Warning, details ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.counters[counter]++
	if s.admit(w) {
		s.host.Log().Warn(w.Message, append([]any{"in", w.Subject, "metric", counter}, details...)...)
	}
}

// Warn logs the same warning at most once in ten minutes.
func (s *Status) Warn(w Warning, details ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.admit(w) {
		s.host.Log().Warn(w.Message, append([]any{"in", w.Subject}, details...)...)
	}
}

// Show puts a warning into the task's status, until a user acknowledges it. It is for problems that leave
// consumers with wrong rows.
func (s *Status) Show(w Warning) {
	s.ShowText(w.Subject + ": " + w.Message + ". " + fmt.Sprintf(staleRowsAdvice, s.connector, w.Subject))
}

// ShowText is like Show, for a warning that has its own advice.
func (s *Status) ShowText(text string) {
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

// WarnAndShow logs a warning as Warn does, and shows it in the task's status.
func (s *Status) WarnAndShow(w Warning) {
	s.Warn(w)
	s.Show(w)
}

// WarnOfData logs that data is missing, wrong or exposed, and shows that in the task's status.
func (s *Status) WarnOfData(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.host.Log().Warn(text)
	s.ShowText(text)
}

// warningText returns what goes before an activity to show the warnings, or "" if there are none. The caller holds mu.
func (s *Status) warningText() string {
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

// ShowDueSnapshot puts a warning into the status, until a user acknowledges it or WithdrawDueSnapshot is called.
func (s *Status) ShowDueSnapshot(table, text string) {
	s.host.Log().Warn(dueSnapshotPrefix(table) + text)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.dueSnapshots[table] = connectapi.LastingPrefix + dueSnapshotPrefix(table) + text
	s.reportActivity()
}

// WithdrawDueSnapshot removes the warnings that ask for a snapshot of a table, including those of earlier tasks.
func (s *Status) WithdrawDueSnapshot(table string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	const maxLines = 20
	if len(s.dueSnapshots) >= maxLines { // the worker has long seen most of these
		maps.DeleteFunc(s.dueSnapshots, func(_, line string) bool { return strings.HasPrefix(line, connectapi.MendedPrefix) })
	}
	s.dueSnapshots[table] = connectapi.MendedPrefix + dueSnapshotPrefix(table)
	s.reportActivity()
}

// ShowHint puts a warning into the task's status, until ClearHint is called.
func (s *Status) ShowHint(kind Hint, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hints[kind] != text {
		s.hints[kind] = text
		s.reportActivity()
	}
}

// SetHint is ShowHint, or with an empty text ClearHint. It also logs the text, at most once in ten minutes for each kind.
func (s *Status) SetHint(kind Hint, text string) {
	if text == "" {
		s.ClearHint(kind)
		return
	}
	s.ShowHint(kind, text)

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.admit(Warning{Subject: fmt.Sprint("hint ", kind)}) {
		s.host.Log().Warn(text)
	}
}

// ClearHint removes a warning of ShowHint.
func (s *Status) ClearHint(kind Hint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, isShown := s.hints[kind]; isShown {
		delete(s.hints, kind)
		s.reportActivity()
	}
}

// admit reports whether a warning is to be logged now, and notes that it was. The caller holds mu.
func (s *Status) admit(w Warning) bool {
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

// SignalAccepted shows that a signal is obeyed. `penstock connector snapshot` waits for these words, or for those of
// SignalFailed.
func (s *Status) SignalAccepted(id string) {
	const maxShown = 3
	if id == "" {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.acceptedSignals = append(s.acceptedSignals, fmt.Sprintf("; signal %.50s was accepted", id))
	s.acceptedSignals = s.acceptedSignals[max(len(s.acceptedSignals)-maxShown, 0):]
}

// SignalFailed logs why a signal had no effect, and shows that until forgetFailedSignals is called.
func (s *Status) SignalFailed(id string, err error) {
	const maxShown = 5
	s.host.Log().Warn("a signal has failed", "id", id, "error", err)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.failedSignals = append(s.failedSignals, fmt.Sprintf("; signal %.50s has failed: %.300s", cmp.Or(id, "without an id"), err))
	s.failedSignals = s.failedSignals[max(len(s.failedSignals)-maxShown, 0):]
}

// forgetFailedSignals keeps only the failures of reloads. The worker may not have seen those yet, and would wait for ever.
func (s *Status) forgetFailedSignals() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failedSignals = slices.DeleteFunc(s.failedSignals, func(text string) bool {
		return !strings.HasPrefix(text, "; signal "+reloadSignalPrefix)
	})
}
