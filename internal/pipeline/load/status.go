package load

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Progress describes a load to users. A list of them, as JSON, is [connectapi.TableStatus.Loads].
type Progress struct {
	Targets []string `json:"targets,omitempty"` // none: all, or in the status of a sink its own

	Rows           int64 `json:"rows,omitempty"`
	Ranges         int64 `json:"ranges,omitempty"` // that are written
	ExpectedRanges int64 `json:"expected_ranges,omitempty"`

	// State is set if the load makes the table fail or pause. Cause says why, or what the load waits for.
	State connectapi.TableState `json:"state,omitempty"`
	Cause string                `json:"cause,omitempty"`

	Remedy connectapi.TableRemedy `json:"remedy,omitempty"` // is set if the load is not tried again by itself

	Need *Need `json:"need,omitempty"` // of a sink that has no load yet, and does not need all rows

	Comparison int64 `json:"comparison,omitempty"`  // the generation, if the table is compared instead of loaded
	MayCompare bool  `json:"may_compare,omitempty"` // of a sink that has no load yet, and would accept a comparison

	WhyLoaded string `json:"why_loaded,omitempty"` // of a sink's resync: why that is no comparison, if the sink knows
}

// EncodeProgress returns the text for [connectapi.TableStatus.Loads].
func EncodeProgress(loads ...Progress) string {
	if len(loads) == 0 {
		return ""
	}
	text, _ := json.Marshal(loads) // texts and numbers always can be
	return string(text)
}

// ProgressOf returns the load of a target in [connectapi.TableStatus.Loads], and whether it has one.
func ProgressOf(text, target string) (Progress, bool) {
	if text == "" {
		return Progress{}, false
	}
	var loads []Progress
	if json.Unmarshal([]byte(text), &loads) != nil {
		return Progress{}, false
	}

	i := slices.IndexFunc(loads, func(p Progress) bool { return len(p.Targets) == 0 || slices.Contains(p.Targets, target) })
	if i < 0 {
		return Progress{}, false
	}
	return loads[i], true
}

// Status describes the loads of a table.
type Status struct {
	For    string // see connectapi.TableStatus.LoadsFor; empty if the table has no load
	Reason string

	Rows         int64
	ExpectedRows int64
	Loads        []Progress // of those that have begun, or have a problem
}

// LoadsFor returns the targets of a table's loads as in [Status.For], without the cost of a whole status.
func (ls *Loads) LoadsFor(topic string) string {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.tables[topic].loadsFor()
}

func (t *table) loadsFor() string {
	if t == nil || len(t.loads) == 0 {
		return ""
	}
	return cmp.Or(strings.Join(t.request().Targets, ","), connectapi.AllTargets)
}

// IsLoadingEverywhere reports whether all targets that keep a table have a load of all its rows.
func (s *Scheduler) IsLoadingEverywhere(topic string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	t := s.Loads.tables[topic]
	r := t.wholeRequest()
	return r != nil && len(s.workers.settings.targetsAmong(r.Targets, t)) == len(s.workers.settings.targetsAmong(nil, t))
}

// Status returns the status of a table's loads.
func (s *Scheduler) Status(topic string, now time.Time) (status Status) {
	s.mu.Lock()
	defer s.mu.Unlock()

	t := s.Loads.tables[topic]
	if status.For = t.loadsFor(); status.For == "" {
		return status
	}

	status.Reason = t.request().Reason
	for _, l := range t.loads {
		status.ExpectedRows = max(status.ExpectedRows, l.expectedRows)
		if p := s.progressOf(l, now); l.isTried || l.SplitRanges > 0 || p.Cause != "" || p.Comparison != 0 {
			status.Loads, status.Rows = append(status.Loads, p), max(status.Rows, p.Rows)
		}
	}
	return status
}

func (s *Scheduler) progressOf(l *load, now time.Time) Progress {
	if l.Comparison != nil {
		return l.describeComparison()
	}

	const noticeableWait = 3 * time.Second
	p := Progress{Targets: l.Targets, Rows: l.Rows, Ranges: l.SplitRanges - int64(len(l.Open)), ExpectedRanges: l.SplitRanges}
	if !l.IsSplit && l.SplitRanges > 0 {
		// Ranges may have more rows than were planned. A range of a file is planned with one row.
		p.ExpectedRanges++
		if rowsPerRange := max(l.SplitRows/l.SplitRanges, l.Rows/max(p.Ranges, 1)); rowsPerRange > 1 {
			p.ExpectedRanges = max(p.ExpectedRanges, l.expectedRows/rowsPerRange)
		}
	}

	if l.leases > 0 {
		for _, le := range s.leases.byID {
			if le.load != l || le.isRevoked {
				continue
			}
			if p.Rows += le.rows; !le.startedAt.IsZero() && !le.isPassed && now.Sub(le.startedAt) > noticeableWait {
				p.Cause = "its load waits for the stream of changes to catch up"
			}
		}
	}

	problem := &l.problem
	for _, target := range l.Targets {
		problem = cmp.Or(s.outages[target], problem)
	}
	switch {
	case problem.Kind == ModelSlow, problem.Kind == ModelFailed:
		if p.Cause = "its load waits for " + problem.Message; problem.Kind == ModelFailed && now.Sub(problem.since) > outagePatience {
			p.State = connectapi.TableFailed
		}
	case problem.Kind != "" && (problem.isLasting() || l.restarts > 0 || problem.Kind == TargetBlocked || problem.Kind == TargetFailed):
		p.State, p.Cause = problem.describe(l, now)
		if p.State != "" && l.losses >= maxLosses {
			p.Remedy = connectapi.RemedyResync
		}
	case !l.isTried && !l.isSmall() && len(s.leases.byID) > 0:
		p.Cause = "its load waits for a reader (loads.readers)"
	}
	return p
}

// describe returns what a problem means for the tables of a load.
func (p *problem) describe(l *load, now time.Time) (connectapi.TableState, string) {
	const maxRestarts = 5
	isLong := now.Sub(p.since) > outagePatience

	subject := "the source"
	if p.Target != "" {
		subject = "target " + p.Target
	}
	waits := fmt.Sprintf("its load waits for %s: %s", subject, p.Message)
	if len(l.Targets) > 1 && p.Target != "" { // the other targets are about to go on without it
		return "", waits
	}

	switch {
	case l.losses >= maxLosses:
		return connectapi.TableFailed, fmt.Sprintf("%s. That has ended %d loads in a row, so no further one begins. Remove the "+
			"cause, and run penstock pipeline resync", p.Message, maxLosses)
	case p.Kind == TargetBlocked:
		return connectapi.TablePaused, p.Message
	case p.Kind == TargetFailed, p.Kind == TargetLost && l.restarts >= maxRestarts:
		return connectapi.TableFailed, p.Message
	case isLong && (p.Kind == TargetAway || p.Kind == SourceAway):
		return connectapi.TableFailed, waits
	}
	return "", waits
}
