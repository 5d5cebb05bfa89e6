package pipeline

import (
	"cmp"
	"fmt"
	"slices"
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
