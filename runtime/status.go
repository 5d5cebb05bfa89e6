package runtime

import (
	"log/slog"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/waiting"
)

// State is the state of a connector or of a task.
type State string

// The states that a worker reports.
const (
	Running    State = "RUNNING"
	Paused     State = "PAUSED"
	Stopped    State = "STOPPED"
	Failed     State = "FAILED"
	Unassigned State = "UNASSIGNED"
)

// Status is the state of a work unit and what is known about it.
type Status struct {
	Connector string
	Task      int // ConnectorUnit for the connector itself
	State     State
	Version   string // of the plugin; empty until that has started
	Activity  string // what a running task is doing
	Warning   string // what went wrong in a task without making it fail; of the connector: its warnings, one in each line

	// Conditions are those of a task, of which Warning is the text. It is nil if there are none, and must not be changed.
	Conditions *[]connectapi.Condition

	Signals *connectapi.SignalOutcomes // of a running source task; nil if there are none, and must not be changed

	IsOutdated bool // the task is stopping, and a new one will take its place

	// Of a failed unit:
	Trace       string // the reason, and whether the unit is started again
	Attempts    int    // how often it was, or will be, started again by itself since it last worked
	NextRestart int64  // when it is started again by itself, in Unix ms; 0: never

	// Remedy is what ends the failure of a task, if its error names that.
	Remedy connectapi.Action

	// FailedRecord is the id of the record at which a sink task has failed, if it has.
	FailedRecord string

	// Of a task: how often it has failed after it ran, with less than [FailureStreakGap] in between, and when it last did (Unix ms).
	Failures    int
	LastFailure int64

	// Of a running task that makes no progress:
	WaitingFor   string
	WaitingSince int64 // Unix ms

	WaitsForServer bool // of the connector, and not for a part of Penstock
}

// statusReporter reports the states of a connector's work units when they change: to the runner's caller, the log and
// the metrics.
type statusReporter struct {
	connector string
	version   string         // of the plugin that was started last
	warnings  string         // about the configuration
	reported  map[int]Status // the last one of each unit
	streaks   map[int]failureStreak
	callback  func(Status)
	metrics   *metrics
	log       *slog.Logger
}

// setState reports a state that needs no explanation.
func (s *statusReporter) setState(unit int, state State) {
	s.report(Status{Task: unit, State: state})
}

// setRunning reports that a task runs, what it is doing, and what it waits for.
func (s *statusReporter) setRunning(task int, a activity, waits waiting.Reason) {
	status := Status{Task: task, State: Running, Activity: a.text, Warning: a.warning, Conditions: a.conditions, Signals: a.signals}
	if waits.For != "" {
		status.WaitingFor, status.WaitingSince = waits.For, waits.Since.UnixMilli()
		status.WaitsForServer = waits.IsForServer
	}
	s.report(status)
}

// setOutdated reports that a running task is being replaced. Its state stays until the new task reports one.
func (s *statusReporter) setOutdated(task int) {
	delete(s.streaks, task)
	if status := s.reported[task]; status.State == Running {
		status.IsOutdated, status.Failures, status.LastFailure = true, 0, 0
		s.report(status)
	}
}

// setFailed reports why a unit failed, and when it is started again. The remedy may be empty.
func (s *statusReporter) setFailed(unit int, trace string, remedy connectapi.Action, retry retrySchedule) {
	status := Status{Task: unit, State: Failed, Trace: trace, Remedy: remedy, Attempts: retry.attempts}
	if !retry.next.IsZero() {
		status.NextRestart = retry.next.UnixMilli()
	}
	s.report(status)
}

// setFailedAtRecord reports that a sink task has failed at a record. Such a task is not started again by itself.
func (s *statusReporter) setFailedAtRecord(task int, trace string, remedy connectapi.Action, record policy.RecordID) {
	s.report(Status{Task: task, State: Failed, Trace: trace, Remedy: remedy, FailedRecord: record.String()})
}

// setConfigWarnings reports the warnings about the configuration, with this and all later states of the connector.
func (s *statusReporter) setConfigWarnings(warnings []string) {
	s.warnings = joinWarnings(warnings)
	if status := s.reported[ConnectorUnit]; status.State == Running {
		s.report(status)
	}
}

func (s *statusReporter) report(status Status) {
	status.Connector, status.Version = s.connector, s.version
	if status.Task == ConnectorUnit {
		status.Warning = s.warnings
	}

	last := s.reported[status.Task]
	if status.Task != ConnectorUnit && status.State == Failed && last.State == Running {
		s.streaks[status.Task] = s.streaks[status.Task].add(time.Now())
	}
	if streak, exists := s.streaks[status.Task]; exists {
		status.Failures, status.LastFailure = streak.count, streak.last.UnixMilli()
	}
	if status == last {
		return
	}

	if status.State != last.State {
		if status.Task == ConnectorUnit {
			s.log.Info("the connector's state changed", "state", status.State)
		} else {
			s.log.Info("a task's state changed", "task", status.Task, "state", status.State)
		}
	}
	s.reported[status.Task] = status
	s.metrics.setState(status, last.State)
	s.callback(status)
}

// state returns the last reported state of a unit, or "" if there is none.
func (s *statusReporter) state(unit int) State { return s.reported[unit].State }

// clearLastReport makes the next report of a unit reach the caller even if nothing has changed. Until then the
// unit has no state.
func (s *statusReporter) clearLastReport(unit int) { delete(s.reported, unit) }

// forget forgets a unit that does not belong here any more.
func (s *statusReporter) forget(unit int) {
	delete(s.reported, unit)
	delete(s.streaks, unit)
	s.metrics.forgetUnit(s.connector, unit)
}

// setUnassigned reports that no unit runs here any more. A state that stayed would look like that of a crashed worker.
func (s *statusReporter) setUnassigned() {
	for unit, status := range s.reported {
		if status.State != Unassigned && status.State != Stopped {
			s.setState(unit, Unassigned)
		}
	}
}
