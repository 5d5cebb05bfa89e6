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

// These are the codes of the conditions that the driver reports.
const (
	CodeHeartbeatQueryFailed = "heartbeat-query-failed"
	CodeKeyColumnMissing     = "key-column-missing"  // a table lacks a column of message.key.columns
	CodeSelectIgnored        = "select-ignored"      // an incremental snapshot sends rows that an override leaves out
	CodeSnapshotIncomplete   = "snapshot-incomplete" // a snapshot has ended before it had sent all rows
	CodeTopicCollision       = "topic-collision"     // two tables have the same topic
)

// Status tells users what a task does, and what goes wrong. A source reports its conditions through the embedded status,
// and leaves the activity to the driver. It is safe for concurrent use.
type Status struct {
	*connectapi.Status
	host connectapi.SourceContext
	log  *slog.Logger

	mu              sync.Mutex
	counters        map[string]float64
	warnedAt        map[Warning]time.Time
	acceptedSignals []string       // the IDs of the last few
	failedSignals   []failedSignal // the last few
	waitsFor        string         // as last reported
	activity        string         // as last reported
	work            string         // see ShowWork
	reportedAt      time.Time
	capturedUntil   time.Time // at first, the start of the task
}

type failedSignal struct{ id, reason string }

// Warning is a line of the log about a table or a column.
type Warning struct {
	Subject string // the table or column
	Message string
}

// NewUnreportedStatus returns a status for work without a task, such as a preview. Nobody sees it.
func NewUnreportedStatus() *Status { return newStatus(noTask{}, nil) }

// noTask has only the methods that a status reports to.
type noTask struct{ connectapi.SourceContext }

func (noTask) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (noTask) Report(string, map[string]float64) {}
func (noTask) ReportActivity(string)             {}

func newStatus(host connectapi.SourceContext, counters []string) *Status {
	s := &Status{
		Status:        connectapi.NewStatus(host),
		host:          host,
		log:           host.Log(),
		counters:      map[string]float64{"disconnects": 0},
		warnedAt:      map[Warning]time.Time{},
		capturedUntil: time.Now(),
	}
	for _, name := range counters {
		s.counters[name] = 0
	}
	return s
}

// Log returns the logger of the task.
func (s *Status) Log() *slog.Logger {
	return s.log
}

// ShowWork shows a step that may take long as the task's activity, until done is called. Unlike [Status.SetWaiting], it
// does not make the source count as unreachable.
func (s *Status) ShowWork(activity string) (done func()) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.work = activity
	s.SetActivity(activity)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()

		s.work = ""
		s.SetActivity(s.activity)
	}
}

// SetWaiting reports what the task waits for in its database; "" if nothing. The source counts as unreachable meanwhile.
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
	s.SetActivity(s.activity)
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
	s.SetActivity(cmp.Or(s.work, s.activity))
}

// report shows what the task is doing, where in the log it stands, and its metrics.
func (s *Status) report(activity, position string, metrics map[string]float64) {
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

	for _, f := range s.failedSignals {
		activity += fmt.Sprintf("; signal %.50s has failed: %s", f.id, f.reason)
	}
	s.activity = activity + "; at " + position
	s.SetSignals(s.signalOutcomes())
	s.SetActivity(s.activity)
}

// signalOutcomes returns what has become of the last signals, or nil if there were none. The caller holds mu.
func (s *Status) signalOutcomes() *connectapi.SignalOutcomes {
	if len(s.acceptedSignals)+len(s.failedSignals) == 0 {
		return nil
	}

	outcomes := &connectapi.SignalOutcomes{Accepted: slices.Clone(s.acceptedSignals), Failed: map[string]string{}}
	for _, f := range s.failedSignals {
		outcomes.Failed[f.id] = cmp.Or(outcomes.Failed[f.id], f.reason)
	}
	return outcomes
}

// Count adds one to a metric, and logs a warning as Warn does. It reports whether it has logged. So for a problem that
// may concern each row, a condition need only be made then.
func (s *Status) Count(counter string, w Warning, details ...any) (hasLogged bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.counters[counter]++
	if !s.admit(w) {
		return false
	}
	s.log.Warn(w.Message, append([]any{"in", w.Subject, "metric", counter}, details...)...)
	return true
}

func (s *Status) copyCounters() map[string]float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.counters)
}

// addCounters adds what another status has counted.
func (s *Status) addCounters(counters map[string]float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, count := range counters {
		s.counters[name] += count
	}
}

// Warn logs the same warning at most once in ten minutes.
func (s *Status) Warn(w Warning, details ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.admit(w) {
		s.log.Warn(w.Message, append([]any{"in", w.Subject}, details...)...)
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

// signalAccepted shows that a signal is obeyed. `penstock connector snapshot` waits for that, or for signalFailed.
func (s *Status) signalAccepted(id string) {
	const maxShown = 3
	if id == "" {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.acceptedSignals = append(s.acceptedSignals, id)
	s.acceptedSignals = s.acceptedSignals[max(len(s.acceptedSignals)-maxShown, 0):]
}

// signalFailed logs why a signal had no effect, and shows that until forgetFailedSignals is called.
func (s *Status) signalFailed(id string, err error) {
	const maxShown = 5
	s.log.Warn("a signal has failed", "id", id, "error", err)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.failedSignals = append(s.failedSignals, failedSignal{cmp.Or(id, "without an id"), fmt.Sprintf("%.300s", err)})
	s.failedSignals = s.failedSignals[max(len(s.failedSignals)-maxShown, 0):]
}

// forgetFailedSignals keeps only the failures of reloads. The worker may not have seen those yet, and would wait for ever.
func (s *Status) forgetFailedSignals() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failedSignals = slices.DeleteFunc(s.failedSignals, func(f failedSignal) bool {
		return !strings.HasPrefix(f.id, reloadSignalPrefix)
	})
}
