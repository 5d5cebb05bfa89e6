package api

import (
	"cmp"
	"slices"
)

// PipelineTables is the response to GET /pipelines/{name}/tables. Its size does not depend on the number of tables. The items
// with problems come first, and then those that are being loaded.
type PipelineTables struct {
	Page[TableInTarget]

	Pipeline PipelineStatus `json:"pipeline"` // without its Tables

	// These are about all tables, whatever the filter is.
	Troubled int        `json:"troubled"` // that have failed, are paused or behind, or differ from their source
	Loads    LoadTotals `json:"loads"`
}

// TableInTarget is the status of a table in one target.
type TableInTarget struct {
	Name   string `json:"name"`
	Topic  string `json:"topic"`
	Target string `json:"target"`
	TableState

	// IsBehind says that the table is streaming, but lacks changes that it should have by now. Either they are more than five
	// minutes overdue, or the source or the target does not work.
	IsBehind bool `json:"behind,omitempty"`

	WaitingColumns []WaitingColumn `json:"waiting_columns,omitempty"`
}

// TablesInTargets returns an item for each table in each of its targets. The items with problems come first, and then
// those that are being loaded. Items of the same kind are sorted by name.
func (s PipelineStatus) TablesInTargets() []TableInTarget {
	items := make([]TableInTarget, 0, len(s.Tables))
	for _, table := range s.Tables {
		for _, target := range s.Targets {
			if state, isKept := table.Targets[target.Name]; isKept {
				items = append(items, TableInTarget{
					Name:       table.Name,
					Topic:      table.Topic,
					Target:     target.Name,
					TableState: state,
					IsBehind:   s.IsBehind(state, target),

					WaitingColumns: table.WaitingColumns,
				})
			}
		}
	}

	slices.SortStableFunc(items, func(a, b TableInTarget) int { return cmp.Compare(a.rank(), b.rank()) })
	return items
}

// IsBehind returns [TableInTarget.IsBehind] for a table that has a state in a target.
func (s PipelineStatus) IsBehind(state TableState, target PipelineConnector) bool {
	if s.IsPaused || state.State != TableStreaming || state.LagMillis == 0 {
		return false
	}
	return s.Source.IsDown() || target.IsDown() || state.LagMillis-state.CommitIntervalMillis > MaxHealthyLag.Milliseconds()+s.PollMillis
}

// OverdueMillis returns the highest lag of a target's streaming tables, less what their intervals of polling and of commits explain.
// It needs the status with its Tables.
func (s PipelineStatus) OverdueMillis(target string) int64 {
	overdue := s.Source.LagMillis
	for _, table := range s.Tables {
		if state := table.Targets[target]; state.State == TableStreaming {
			overdue = max(overdue, state.LagMillis-state.CommitIntervalMillis)
		}
	}
	return max(overdue-s.PollMillis, 0)
}

// IsTroubled reports whether the table has failed, is paused or behind, lacks a waiting column, or differs from its source.
func (t TableInTarget) IsTroubled() bool { return t.rank() <= rankBehind }

// The ranks of tables, in the order in which they are listed.
const (
	rankFailed = iota
	rankPaused
	rankWrong
	rankBehind
	rankLoading
	rankWaiting
	rankStreaming
	rankDropped
)

func (t TableInTarget) rank() int {
	switch {
	case t.HasFailed():
		return rankFailed
	case t.State == TablePaused:
		return rankPaused
	case t.State == TableDropped:
		return rankDropped
	case t.Verified != nil && t.Verified.IsWrong, len(t.WaitingColumns) > 0:
		return rankWrong
	case t.IsBehind:
		return rankBehind
	case t.IsBeingLoaded() && t.Rows > 0:
		return rankLoading
	case t.IsBeingLoaded(), t.IsStarting:
		return rankWaiting
	}
	return rankStreaming
}

// LoadTotals adds up the tables that are loading or resyncing. A table counts once for each target.
type LoadTotals struct {
	Tables  int `json:"tables"`
	Waiting int `json:"waiting"` // of Tables

	Rows           int64 `json:"rows"`
	ExpectedRows   int64 `json:"expected_rows"` // an estimate, which is never less than Rows
	Ranges         int64 `json:"ranges"`
	ExpectedRanges int64 `json:"expected_ranges"`
}

// PipelineSeries is the response to GET /pipelines/{name}/series. Each list has a value for each time. A value that is
// not known is nil.
type PipelineSeries struct {
	Times    []int64    `json:"times"`   // Unix seconds
	Delay    []*float64 `json:"delay"`   // the lag of the pipeline in seconds
	Written  []*float64 `json:"written"` // rows a second that its targets have stored, of changes and of loads
	Loaded   []*float64 `json:"loaded"`  // rows a second that its loads have read from the source in ranges
	Warnings []string   `json:"warnings,omitempty"`

	TargetDelays map[string][]*float64 `json:"target_delays,omitempty"` // the lag of each target in seconds, by its name
}

// Add adds the values that another worker has for the same times.
func (s *PipelineSeries) Add(other PipelineSeries) {
	own := Series{Times: s.Times, Delay: s.Delay, Out: s.Written, In: s.Loaded} // it shares the lists
	own.Add(Series{Times: other.Times, Delay: other.Delay, Out: other.Written, In: other.Loaded})

	for target, delays := range s.TargetDelays {
		own := Series{Times: s.Times, Delay: delays}
		own.Add(Series{Times: other.Times, Delay: other.TargetDelays[target]})
	}
}
