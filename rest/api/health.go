package api

import (
	"fmt"
	"slices"
	"strings"
)

// Condition is the health of a connector in one word. Unlike its State, it takes the tasks into account.
type Condition string

// The conditions.
const (
	Unhealthy Condition = "UNHEALTHY" // the connector or all of its tasks have failed
	Degraded  Condition = "DEGRADED"  // some of its tasks have failed
	Stalled   Condition = "STALLED"   // a task waits for something
	Idle      Condition = "IDLE"      // it runs, but has no tasks
	Starting  Condition = "STARTING"  // also after a restart, or while it moves to another worker
	Healthy   Condition = "HEALTHY"
	IsPaused  Condition = "PAUSED"
	IsStopped Condition = "STOPPED"
)

// Conditions has all conditions, the worst one first.
var Conditions = []Condition{Unhealthy, Degraded, Stalled, Idle, Starting, Healthy, IsPaused, IsStopped}

// HasWarnings is the verdict on a connector that is Healthy, but has a warning: it has skipped records, for example, or keeps
// failing and being restarted. It is never the Health of a connector.
const HasWarnings Condition = "WARNING"

// Verdicts has all values of [ConnectorSummary.Verdict], the worst one first.
var Verdicts = []Condition{Unhealthy, Degraded, Stalled, Idle, HasWarnings, Starting, Healthy, IsPaused, IsStopped}

// ConnectorHealth is the condition of a connector, with its reason.
type ConnectorHealth struct {
	Health  Condition `json:"health"`
	Reason  string    `json:"reason,omitempty"`
	Since   string    `json:"since,omitempty"`    // RFC 3339
	NextTry string    `json:"next_try,omitempty"` // when what has failed is started again
}

// Health returns the health that follows from the states. Since is only set for a task that waits.
func (s StateInfo) Health() ConnectorHealth {
	firstLine := func(trace string) string {
		line, _, _ := strings.Cut(trace, "\n")
		return line
	}
	about := func(task TaskState, text string) string {
		if len(s.Tasks) == 1 {
			return text
		}
		return fmt.Sprintf("task %d: %s", task.ID, text)
	}

	failed := slices.IndexFunc(s.Tasks, func(t TaskState) bool { return t.State == Failed && !t.IsOutdated })
	waiting := slices.IndexFunc(s.Tasks, func(t TaskState) bool { return t.WaitingFor != "" && !t.IsOutdated })
	isChanging := slices.ContainsFunc(s.Tasks, func(t TaskState) bool { return t.State != Running || t.IsOutdated })

	switch c := s.Connector; {
	case c.State == Failed:
		return ConnectorHealth{Health: Unhealthy, Reason: firstLine(c.Trace), NextTry: c.NextRestart}
	case c.State == Stopped:
		return ConnectorHealth{Health: IsStopped}

	case failed >= 0:
		task := s.Tasks[failed]
		health := ConnectorHealth{Health: Unhealthy, Reason: about(task, firstLine(task.Trace)), NextTry: task.NextRestart}
		if s.CountTasks(Failed) < len(s.Tasks) {
			health.Health = Degraded
		}
		return health

	case c.State == Paused:
		return ConnectorHealth{Health: IsPaused}
	case waiting >= 0:
		task := s.Tasks[waiting]
		return ConnectorHealth{Health: Stalled, Reason: about(task, "waits for "+task.WaitingFor), Since: task.WaitingSince}
	case c.State != Running || isChanging:
		return ConnectorHealth{Health: Starting}
	case len(s.Tasks) == 0:
		return ConnectorHealth{Health: Idle, Reason: "the connector has no tasks"}
	}
	return ConnectorHealth{Health: Healthy}
}

// CountTasks returns the number of tasks that are in a state.
func (s StateInfo) CountTasks(state State) (count int) {
	for _, task := range s.Tasks {
		if task.State == state {
			count++
		}
	}
	return count
}
