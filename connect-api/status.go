package connectapi

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// Limits of a [Status].
const (
	MaxConditions     = 100  // of a task; a further one replaces the oldest of the lowest severity
	MaxResolutions    = 1000 // that are reported at a time
	MaxConditionBytes = 2000 // of a message; a longer one is cut
)

// resolutionLifetime is how long a resolution stays in the reports of a task. The worker keeps only the last report, and
// looks at it once a second.
const resolutionLifetime = 10 * time.Second

// Status holds the activity and the conditions of a task, and reports them to the worker whenever they change. A task
// makes one when it opens, and does not call [TaskContext.ReportActivity] besides. It is safe for concurrent use.
type Status struct {
	task TaskContext

	mu          sync.Mutex
	activity    string
	conditions  []Condition // the oldest first
	resolutions []timedResolution
	tables      []TableStatus
	signals     *SignalOutcomes
}

type timedResolution struct {
	Resolution
	expires time.Time
}

// NewStatus returns the empty status of a task.
func NewStatus(task TaskContext) *Status {
	return &Status{task: task}
}

// SetActivity shows what the task is doing, such as "snapshot: 3 of 8 tables". It may be called often.
func (s *Status) SetActivity(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if text != s.activity {
		s.activity = text
		s.report()
	}
}

// SetSignals shows what has become of the last signals, for which commands and reloads wait. The caller does not change the
// outcomes afterwards.
func (s *Status) SetSignals(outcomes *SignalOutcomes) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !reflect.DeepEqual(outcomes, s.signals) {
		s.signals = outcomes
		s.report()
	}
}

// Set shows a condition, in the place of one with the same code and subject. A new condition is also logged.
func (s *Status) Set(c Condition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.set(c)
}

// Add is like Set, but adds c.Count to the count of the condition that it replaces.
func (s *Status) Add(c Condition) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if i := s.indexOf(c.Code, c.Subject); i >= 0 {
		c.Count += s.conditions[i].Count
	}
	s.set(c)
}

func (s *Status) set(c Condition) {
	c.Message = strings.ToValidUTF8(c.Message[:min(len(c.Message), MaxConditionBytes)], "")

	switch i := s.indexOf(c.Code, c.Subject); {
	case i < 0:
		s.log(c)
		s.conditions = append(s.withRoom(), c)
	case reflect.DeepEqual(s.conditions[i], c):
		return
	default:
		s.conditions[i] = c
	}

	s.resolutions = slices.DeleteFunc(s.resolutions, func(r timedResolution) bool { return r.Matches(c) })
	s.report()
}

// withRoom returns the conditions with room for one more.
func (s *Status) withRoom() []Condition {
	if len(s.conditions) < MaxConditions {
		return s.conditions
	}

	mildest := 0
	for i, c := range s.conditions {
		if c.Severity < s.conditions[mildest].Severity {
			mildest = i
		}
	}
	return slices.Delete(s.conditions, mildest, mildest+1)
}

func (s *Status) log(c Condition) {
	level := slog.LevelWarn
	if c.Severity == SeverityInfo {
		level = slog.LevelInfo
	}
	s.task.Log().Log(context.Background(), level, c.Message, "condition", c.Code)
}

// Has reports whether the status has a condition with exactly this code and subject.
func (s *Status) Has(code string, subject Subject) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.indexOf(code, subject) >= 0
}

// Conditions returns the conditions, the oldest first.
func (s *Status) Conditions() []Condition {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.conditions)
}

func (s *Status) indexOf(code string, subject Subject) int {
	return slices.IndexFunc(s.conditions, func(c Condition) bool { return c.Code == code && c.Subject == subject })
}

// Clear removes the conditions with a code whose subjects are covered by the given one. Those that the worker has stored
// stay there; see Resolve.
func (s *Status) Clear(code string, subject Subject) {
	s.mu.Lock()
	defer s.mu.Unlock()

	before := len(s.conditions)
	s.conditions = slices.DeleteFunc(s.conditions, Resolution{Code: code, Subject: subject}.Matches)
	if len(s.conditions) < before {
		s.report()
	}
}

// Resolve is like Clear, but also withdraws the conditions that the worker has stored. A task calls it when it has
// repaired the data.
func (s *Status) Resolve(r Resolution) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.conditions = slices.DeleteFunc(s.conditions, r.Matches)
	kept := s.resolutions[max(0, len(s.resolutions)-MaxResolutions+1):]
	s.resolutions = append(kept, timedResolution{r, time.Now().Add(resolutionLifetime)})
	s.report()
}

// Matches reports whether the resolution withdraws a condition.
func (r Resolution) Matches(c Condition) bool {
	if r.MessagePrefix != "" {
		return strings.HasPrefix(c.Message, r.MessagePrefix)
	}
	return r.Code == c.Code && r.Subject.Covers(c.Subject)
}

// report sends the status. The caller holds the lock, which keeps reports in order.
func (s *Status) report() {
	now := time.Now()
	s.resolutions = slices.DeleteFunc(s.resolutions, func(r timedResolution) bool { return now.After(r.expires) })

	report := StatusReport{Activity: s.activity, Conditions: slices.Clone(s.conditions), Tables: s.tables, Signals: s.signals}
	for _, r := range s.resolutions {
		report.Resolved = append(report.Resolved, r.Resolution)
	}

	if reporter, takesConditions := s.task.(StatusReporter); takesConditions {
		reporter.ReportStatus(report)
		return
	}
	s.task.ReportActivity(report.Text())
}

// Text returns the report for people to read: a line for each condition, which begins with its severity, and then the activity.
// A [TaskContext] that is no [StatusReporter], such as that of a test, gets this text as the activity.
func (r StatusReport) Text() string {
	var lines []string
	for _, c := range r.Conditions {
		lines = append(lines, c.Severity.String()+": "+strings.ReplaceAll(c.Message, "\n", " "))
	}
	if r.Activity != "" {
		lines = append(lines, r.Activity)
	}
	return strings.Join(lines, "\n")
}
