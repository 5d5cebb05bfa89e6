package pipeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/rest/api"
)

// QuietTime is for how long a source must have had no change before a cutover goes on.
const QuietTime = 3 * time.Second

// CheckQuiet returns an error if somebody has written to a source between two looks at it, or is writing.
func CheckQuiet(before, after tablescan.Activity) error {
	const advice = "Stop the application's writes, and run the cutover again"
	switch open := cmp.Or(after.OpenTable, before.OpenTable); {
	case before.Task != after.Task:
		return fmt.Errorf("the source's task was restarted, so it is not known whether the source is still being written. %s", advice)
	case before.Changes != after.Changes:
		return fmt.Errorf("the source is still being written: table %s has had changes during the cutover. %s", after.LastTable, advice)
	case before.Schema != after.Schema:
		return fmt.Errorf("the source is still being written: a table was created, dropped or altered during the cutover. %s", advice)
	case open != tablestream.Name{}:
		return fmt.Errorf("the source is still being written: a transaction that has written table %s is open. %s", open, advice)
	}
	return nil
}

// HasCaughtUp reports whether all targets have all that the source had committed at a barrier. If something keeps one from getting
// there, it also says what that is.
func HasCaughtUp(status api.PipelineStatus, barrier int64) (hasCaughtUp bool, obstacle string) {
	for _, side := range append([]api.PipelineConnector{status.Source}, status.Targets...) {
		if side.IsDown() {
			return false, fmt.Sprintf("%s does not work: %s", side.Connector, side.Problem)
		}
	}

	hasCaughtUp = status.Source.HasListed
	for _, table := range status.Tables {
		for target, state := range table.Targets {
			switch state.State {
			case api.TableFailed, api.TablePaused:
				return false, fmt.Sprintf("table %s is %s in target %s: %s", table.Name, state.State, target, state.Cause)
			case api.TableStreaming, api.TableDropped:
				hasCaughtUp = hasCaughtUp && (table.Source == nil || state.Barrier >= barrier)
			default:
				hasCaughtUp = hasCaughtUp && table.Source == nil
			}
		}
	}
	return hasCaughtUp, ""
}

// CountVerified counts the streaming tables of some targets by their last verification.
func CountVerified(status api.PipelineStatus, targets []string) (v api.CutoverVerified) {
	for _, table := range status.Tables {
		for target, state := range table.Targets {
			switch last := state.Verified; {
			case state.State != api.TableStreaming || !slices.Contains(targets, target):
			case last != nil && last.IsWrong:
				v.Different++
			case last != nil && last.EqualAt != 0:
				v.Equal, v.OldestAt = v.Equal+1, min(cmp.Or(v.OldestAt, last.EqualAt), last.EqualAt)
			default:
				v.Unknown++
			}
		}
	}
	return v
}

// These bound a list of what a target lacks, since the report of a cutover is stored in one record.
const maxNamedGaps, maxGapsBytes = 1000, 256 << 10

// DescribeGaps returns a sentence for each of the first things that a target lacks, beginning with those that it has refused.
func DescribeGaps(target string, gaps []tablescan.SchemaGap) (sentences []string) {
	gaps = slices.Compact(slices.Concat(selectGaps(gaps, true), selectGaps(gaps, false)))
	size := 0
	for i, gap := range gaps {
		if i == maxNamedGaps || size > maxGapsBytes {
			return append(sentences, fmt.Sprintf("%s lacks %d more objects", target, len(gaps)-i))
		}

		sentence := fmt.Sprintf("%s lacks %.200s, because %.500s", target, gap.Object, gap.Reason)
		if gap.Table != (tablestream.Name{}) {
			sentence = fmt.Sprintf("table %s in %s", gap.Table, sentence)
		}
		sentences, size = append(sentences, sentence), size+len(sentence)
	}
	return sentences
}

func selectGaps(gaps []tablescan.SchemaGap, areRefused bool) []tablescan.SchemaGap {
	return slices.DeleteFunc(slices.Clone(gaps), func(gap tablescan.SchemaGap) bool { return gap.IsRefused != areRefused })
}

// CheckGaps returns an error if the server of a target has refused some objects.
func CheckGaps(target string, gaps []tablescan.SchemaGap) error {
	refused := selectGaps(gaps, true)
	if len(refused) == 0 {
		return nil
	}
	return fmt.Errorf("%s. Remove the cause and run the cutover again, or add --allow-missing to go on without them",
		strings.Join(DescribeGaps(target, refused), "; "))
}

// DescribeDropped returns a warning for the tables of some targets that the source no longer has, or "".
func DescribeDropped(status api.PipelineStatus, targets []string) string {
	var names []string
	for _, table := range status.Tables {
		if slices.ContainsFunc(targets, func(target string) bool { return table.Targets[target].State == api.TableDropped }) {
			names = append(names, table.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("the source no longer has these tables, but their copies stay. With the full schema, their names "+
		"or those of their schemas now begin with _penstock_dropped_: %.2000s", strings.Join(names, ", "))
}
