package control

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

// Tables returns the state of each table in each target that keeps it, sorted by name.
func Tables(f Flow, s State, lags Lags, now time.Time) []api.PipelineTable {
	all := f.AllTables()
	tables := make([]api.PipelineTable, 0, len(all))
	for topic, reported := range all {
		table := api.PipelineTable{Name: f.ShownName(reported), Topic: topic, Targets: map[string]api.TableState{}}
		table.Server = f.ServerOf(topic)
		if source, isListed := f.Source.Tables[topic]; isListed {
			table.Source = new(describe(source))
			report := streamformat.DecodeColumnReport(source.Columns)
			table.WaitingColumns, table.MoreWaitingColumns = describeWaiting(report.Waiting), report.MoreWaiting
		}

		for _, target := range f.Targets {
			key := Key{target.Name, topic}
			if state, isKept := stateIn(f, target, topic, s.HasFailed(key)); isKept {
				if table.Source == nil && s.unlisted[topic].isGone && isLoading(target.Tables[topic]) {
					state.State, state.Cause = api.TableDropped, "the source no longer has it, and its load has not ended"
				}
				if state.IsBeingLoaded() || state.IsStarting {
					state.Failure = s.failures[key]
					state.Rows = max(state.Rows, s.loadedRows[key])
				}
				state.Retry, state.FailedAttempts = s.retryOf(key, target.Tables[topic])
				if state.State == api.TableFailed || state.State == api.TablePaused || state.Failure != "" {
					state.VisibleRows = string(target.Tables[topic].VisibleRows)
				}
				state.LagMillis = lags.Of(key, state.State, now).Milliseconds()
				table.Targets[target.Name] = state
			}
		}
		tables = append(tables, table)
	}

	slices.SortFunc(tables, func(a, b api.PipelineTable) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Topic, b.Topic))
	})
	return tables
}

// retryOf returns whether a table that has failed or is paused in its target is tried again, and how many attempts have failed.
func (s State) retryOf(key Key, sink connectapi.TableStatus) (retry string, failedAttempts int64) {
	switch {
	case !isHalted(sink):
		return "", 0
	case sink.Approval != "", s.HasFailed(key) && isRefusingLoads(sink):
		return api.RetryNone, 0
	case sink.FailedAttempts > 0:
		return api.RetryDue, sink.FailedAttempts
	}
	return "", 0
}

// followLoads returns the most rows that each running load in ranges has shown. The source counts rows before they are committed,
// and stops counting before the sink has caught up, so their counts alone can fall.
func (s State) followLoads(f Flow) map[Key]int64 {
	rows := map[Key]int64{}
	for topic, source := range f.Source.Tables {
		for _, target := range f.Targets {
			if sink := target.Tables[topic]; sink.Loads != "" && !sink.NeedsLoad && !isHalted(sink) {
				key := Key{target.Name, topic}
				rows[key] = max(s.loadedRows[key], describeInTarget(source, target, topic, false).Rows)
			}
		}
	}
	return rows
}

// stateIn returns the state of a table in a target, with the lag that its sink has reported.
func stateIn(f Flow, target Side, topic string, hasFailed bool) (_ api.TableState, isKept bool) {
	source, isListed := f.Source.Tables[topic]
	if _, isReported := target.Tables[topic]; !isReported && (!isListed || !f.Keeps(target, source)) {
		return api.TableState{}, false
	}
	return describeInTarget(source, target, topic, hasFailed), true
}

func describe(t connectapi.TableStatus) api.TableState {
	return api.TableState{
		State:         string(t.State),
		Cause:         t.Cause,
		Table:         t.Table,
		Rows:          t.Rows,
		ExpectedRows:  t.ExpectedRows,
		LagMillis:     t.Lag.Milliseconds(),
		Barrier:       t.Barrier,
		LeftOutRows:   t.LeftOutRows,
		AwaitsRows:    t.WantedKeys != "",
		NeedsApproval: t.Approval != "" && t.State == connectapi.TablePaused,

		CommitIntervalMillis: t.Commits.Interval.Milliseconds(),
		Files:                describeFiles(t.Files),
		WaitingDocuments:     t.WaitingDocuments,
	}
}

func describeWaiting(columns []streamformat.WaitingColumn) (described []api.WaitingColumn) {
	for _, c := range columns {
		described = append(described, api.WaitingColumn(c))
	}
	return described
}

func describeFiles(f connectapi.TableFiles) *api.TableFiles {
	if f == (connectapi.TableFiles{}) {
		return nil
	}
	return &api.TableFiles{
		DataFiles:    f.DataFiles,
		DeleteFiles:  f.DeleteFiles,
		DeletedRatio: min(float64(max(f.DeletedRows, 0))/float64(max(f.Rows, 1)), 1),
		MaintainedAt: f.MaintainedAtMillis,
	}
}

const unreportedCause = "the target has not reported it yet"

// describeInTarget returns what a target reports of a table, unless the source or the controller knows better.
func describeInTarget(source connectapi.TableStatus, target Side, topic string, hasFailed bool) api.TableState {
	sink, isReported := target.Tables[topic]
	state := describe(sink)
	state.ExpectedRows, state.WaitingDocuments = cmp.Or(state.ExpectedRows, source.ExpectedRows), source.WaitingDocuments
	state.Barrier = min(state.Barrier, cmp.Or(source.Barrier, state.Barrier)) // a source holds it back until cascades are repaired
	hasLoad := streamformat.NamesTarget(source.LoadsFor, target.Name)

	switch {
	case hasFailed && isRefusingLoads(sink):
		state.Cause = fmt.Sprintf("%s. That has ended %d loads in a row, so no further one begins. Remove the cause, and run "+
			"penstock pipeline resync", sink.Cause, MaxLoads)
		state.Remedy = api.TableRemedyResync
	case state.NeedsApproval:
		state.Remedy = api.TableRemedyResume
	case isHalted(sink):
		state.Remedy = string(sink.Remedy)
	case source.State == connectapi.TablePaused:
		state.State, state.Cause, state.Remedy = api.TablePaused, source.Cause, api.TableRemedyResume
	case source.State == connectapi.TableFailed: // the source retries by itself, and takes no request for a load until then
		state.State, state.Cause = api.TableFailed, source.Cause
	case !isReported && target.Failure != "":
		state.State, state.Cause = api.TableFailed, target.Failure
	case !isReported && source.State == connectapi.TableDropped:
		state.State = api.TableDropped
	case source.State == connectapi.TableDropped && source.Cause != "": // such a source does not tell its sinks
		state.State, state.Cause = api.TableDropped, source.Cause
	case !isReported && hasLoad && source.State == connectapi.TableLoading:
		state.State, state.Cause = api.TableLoading, cmp.Or(source.Cause, unreportedCause)
	case !isReported: // only the target knows whether it has the rows
		state.State, state.Cause, state.IsStarting = api.TableLoading, unreportedCause, true
	case hasFailed && sink.NeedsLoad:
		state.State = api.TableFailed
		state.Cause = fmt.Sprintf("it still needs a load after %d in a row, and is tried again with backoff: %s", MaxLoads, sink.Cause)
	case sink.NeedsLoad && sink.State == connectapi.TableStreaming:
		state.State = api.TableResyncing
	}

	// A sink learns of a load only when that begins.
	if hasLoad && (state.State == api.TableStreaming || state.State == api.TableResyncing && sink.NeedsLoad) {
		state.State, state.Cause = api.TableResyncing, cmp.Or(source.Cause, state.Cause)
		if source.State == connectapi.TableLoading && !sink.NeedsLoad { // the sink has reported the end of the first load before the source
			state.State = api.TableLoading
		} else {
			state.Rows = 0 // those of the last load
		}
	}
	if source.LeftOutRows > 0 && state.State == api.TableStreaming { // documents that are too large for any target
		state.LeftOutRows, state.Cause = state.LeftOutRows+source.LeftOutRows, source.Cause
	}
	if !isHalted(sink) && !isHalted(source) {
		addProgress(&state, sink.Loads, target.Name)
		addProgress(&state, source.Loads, target.Name)
	}
	state.IsStarting = state.IsStarting && state.State == api.TableLoading
	return state
}

// addProgress adds what one side reports of a load in ranges. The source also counts the rows that are not committed yet.
func addProgress(state *api.TableState, loads, target string) {
	p, exists := load.ProgressOf(loads, target)
	if !exists {
		return
	}

	state.Rows, state.Ranges = max(state.Rows, p.Rows), max(state.Ranges, p.Ranges)
	state.ExpectedRanges = max(state.Ranges, p.ExpectedRanges)
	state.IsWaiting, state.IsCompared = state.IsWaiting || p.Cause != "", state.IsCompared || p.Comparison != 0
	state.WhyLoaded = cmp.Or(p.WhyLoaded, state.WhyLoaded)
	state.State, state.Cause = cmp.Or(string(p.State), state.State), cmp.Or(p.Cause, state.Cause)
	state.Remedy = cmp.Or(string(p.Remedy), state.Remedy)
}

// Halt returns why the load of a table into a target does not go on until a user has done something, if that is so.
func Halt(source connectapi.TableStatus, target string) (state connectapi.TableState, cause string) {
	if p, _ := load.ProgressOf(source.Loads, target); p.State != "" {
		return p.State, p.Cause
	}
	return "", ""
}

// Summarize sets the state, the counts, the lags and the problems of a status from its connectors and tables.
func Summarize(status *api.PipelineStatus) {
	status.Counts, status.StartingTables, status.LagMillis = map[string]int{}, 0, status.Source.LagMillis
	for i := range status.Targets {
		summarizeTarget(status, &status.Targets[i])
	}
	status.Problems = problemsOf(status)

	isDown := status.Source.IsDown() || slices.ContainsFunc(status.Targets, api.PipelineConnector.IsDown)
	switch counts := status.Counts; {
	case status.IsPaused:
		status.State = api.TablePaused
	case counts[api.TableFailed] > 0 || isDown:
		status.State = api.TableFailed
	case counts[api.TablePaused] > 0 || looksReplaced(status.Source):
		status.State = api.TablePaused
	case counts[api.TableLoading] > 0 || !status.Source.HasListed:
		status.State = api.TableLoading
	case counts[api.TableResyncing] > 0:
		status.State = api.TableResyncing
	default:
		status.State = api.TableStreaming
	}
}

// summarizeTarget adds the tables of a target to its own counts and lags, and to those of the pipeline. It also withdraws their
// remedies while the source looks replaced, since a user has to decide on that first.
func summarizeTarget(status *api.PipelineStatus, target *api.PipelineConnector) {
	target.LagMillis, target.StreamingLagMillis = status.Source.LagMillis, status.Source.LagMillis
	target.TroubledTables, target.FailedTables = 0, 0
	isReplaced := looksReplaced(status.Source)

	for _, table := range status.Tables {
		state, isKept := table.Targets[target.Name]
		if !isKept {
			continue
		}
		if state.Remedy != "" && isReplaced {
			state.Remedy = ""
			table.Targets[target.Name] = state
		}

		status.Counts[state.State]++
		if state.IsStarting {
			status.StartingTables++
		}
		if (api.TableInTarget{TableState: state, IsBehind: status.IsBehind(state, *target)}).IsTroubled() {
			target.TroubledTables++
		}
		if state.HasFailed() {
			target.FailedTables++
		}

		target.LagMillis = max(target.LagMillis, state.LagMillis)
		if state.State == api.TableStreaming {
			target.StreamingLagMillis = max(target.StreamingLagMillis, state.LagMillis)
		}
	}
	status.LagMillis = max(status.LagMillis, target.LagMillis)
}

func looksReplaced(source api.PipelineConnector) bool {
	return slices.ContainsFunc(source.Conditions, func(c api.ConditionGroup) bool { return c.Code == streamformat.CodeSourceReplaced })
}

// CodePatternUnmatched is the code of the condition that Unmatched returns.
const CodePatternUnmatched = "pattern-unmatched"

// Unmatched returns a condition if one of a target's patterns matches no table of the source.
func Unmatched(f Flow, target Side) []api.ConditionGroup {
	if f.Source.Tables == nil || len(target.Patterns) == 0 {
		return nil
	}

	var names []tablestream.Name
	for _, table := range f.Source.Tables {
		names = append(names, f.NameOf(table))
	}
	message := describeUnmatched(target.Name, target.Patterns, names)
	if message == "" {
		return nil
	}
	return []api.ConditionGroup{{Code: CodePatternUnmatched, Severity: connectapi.SeverityWarning.String(), Message: message}}
}

// describeUnmatched returns a message about the patterns of a target that match none of some tables, or "".
func describeUnmatched(target string, patterns []string, tables []tablestream.Name) string {
	unmatched := slices.Clone(patterns)
	for _, name := range tables {
		unmatched = slices.DeleteFunc(unmatched, func(pattern string) bool { return tablestream.Matches(pattern, name) })
	}
	if len(unmatched) == 0 {
		return ""
	}
	return fmt.Sprintf("in targets.%s.tables, %.200q matches no table of the pipeline: correct or remove it", target, unmatched)
}

// Select returns the tables of the source that some patterns match, or all if there are none. A pattern must match one.
func Select(f Flow, patterns []string) (tables []connectapi.TableStatus, err error) {
	isUsed, names := map[string]bool{}, []string{}
	for _, topic := range slices.Sorted(maps.Keys(f.Source.Tables)) {
		name, isSelected := f.NameOf(f.Source.Tables[topic]), len(patterns) == 0
		for _, pattern := range patterns {
			if f.matches(pattern, f.Source.Tables[topic]) {
				isUsed[pattern], isSelected = true, true
			}
		}
		if names = append(names, name.Table); isSelected {
			tables = append(tables, f.Source.Tables[topic])
		}
	}

	for _, pattern := range patterns {
		if !isUsed[pattern] {
			hint := ""
			if nearest, edits := connectapi.Nearest(pattern, names); nearest != "" && edits <= 3 {
				hint = "; did you mean " + nearest + "?"
			}
			return nil, fmt.Errorf("%.100q matches no table of the pipeline%s", pattern, hint)
		}
	}
	return tables, nil
}
