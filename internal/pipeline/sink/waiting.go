package sink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// This file has what happens to changes that the target refuses, and to those that have waited in their topic meanwhile.

// giveUpRows handles rows that can't be written. A mirror discards them, since a load gets past them. A table with past rows
// needs each of them (I7), so for that it returns the error with which the table waits.
func (w *tableWriter) giveUpRows(cause error) error {
	if s := &w.table.state; s.KeepsPastRows() || s.IsOnlyCopy || w.table.isContinued {
		return holdChanges(cause)
	}

	w.dropBuffer()

	// The rows were only meant for the old table. Its feed ends, and its rebuild goes on.
	if w.table.state.IsFeeding() {
		w.table.state.Feed = tablestate.RebuildFeed{}
		return nil
	}
	w.table.state.FailLoad(cause, w.table.state.IsApplying())
	return nil
}

// noteDamage handles ErrNeedsLoad from a write to a table with past rows, which means that somebody has altered the
// table or rolled it back. It stores the gap without the buffered rows, after which most targets accept writes again.
// The returned error makes the task read those rows again.
func (w *tableWriter) noteDamage(ctx context.Context, cause error) error {
	isKnown := w.table.stored.Gap.IsUnmarked()
	w.dropBuffer()
	w.table.state = w.table.stored

	// The request to rewind is ignored, since the returned error makes the records come again anyway.
	_ = w.abandonRanges("")
	w.table.noteGap(fmt.Sprintf("%.1000s", cause))
	if !errors.Is(cause, replica.ErrMayLackChanges) {
		w.table.state.RuleOutComparison()
	}
	if err := w.table.write(ctx, w.table.state, nil); err != nil {
		return holdChanges(err)
	}

	if isKnown {
		return holdChanges(cause)
	}
	return keepWaiting(cause)
}

// describeFailure returns the cause of a table's failure for users. If its changes are refused, that names the remedies.
func (d *dispatcher) describeFailure(t *topic) string {
	if !errclass.Is(t.failure, errclass.Held) {
		return fmt.Sprintf("%.1000s", t.failure)
	}

	pipeline, _, _ := strings.Cut(d.cfg.Owner, "/")
	command := fmt.Sprintf("penstock pipeline resync %s %s --target %s",
		shellWord(pipeline), shellWord(t.definition.Name.String()), shellWord(d.cfg.TargetName))
	if d.remedyFor(t) == connectapi.RemedyResync {
		return fmt.Sprintf("%s. Remove the obstacle in the target, or correct the row in the source and resync the table with %s",
			t.failure, command)
	}
	return fmt.Sprintf("%s. The table's changes wait until you remove the obstacle in the target. To give them up instead, "+
		"which leaves a gap, run %s --skip-waiting", t.failure, command)
}

var plainWord = regexp.MustCompile(`^\w[\w.-]*$`)

func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// waitingDecisions is what a user has decided about the records that wait.
type waitingDecisions struct {
	skips  map[string]streamspec.Skip // by topic
	hiding *streamspec.Hiding         // nil unless the rules were edited, or the target adopts tables

	exclusions *streamspec.Hiding // hiding without its masks
}

func readWaitingDecisions(cfg replica.Config) (decided waitingDecisions, err error) {
	read := func(key, text string, into any) {
		if text == "" || err != nil {
			return
		}
		if problem := json.Unmarshal([]byte(text), into); problem != nil {
			err = connectapi.ConfigError(key, fmt.Errorf("%s is not as a pipeline sets it: %w. Remove it", key, problem))
		}
	}

	read(streamspec.SkippedKey, cfg.Skipped, &decided.skips)
	read(streamspec.HidingKey, cfg.Hiding, &decided.hiding)
	if decided.hiding != nil {
		decided.exclusions = withoutMasks(*decided.hiding)
	}
	return decided, err
}

// isSkipped reports whether a user has given a record up.
func (r waitingDecisions) isSkipped(origin connectapi.Origin) bool {
	skip, exists := r.skips[origin.Topic]
	return exists && origin.Offset < skip.Before && connectapi.IsSameTopic(origin.History, skip.History)
}

// isOfPresentRules reports whether the source has made a record with the masks that the sink knows.
func (r waitingDecisions) isOfPresentRules(record *streamformat.Record) bool {
	return r.hiding == nil && record.HidingID == "" || r.hiding != nil && record.HidingID == r.hiding.ID
}

const causeOfSkipping = "a user has given up its waiting changes"

// causeOfJump returns why a table has missed the records before one.
func (r waitingDecisions) causeOfJump(origin connectapi.Origin, from int64) string {
	origin.Offset = from
	if r.isSkipped(origin) {
		return causeOfSkipping
	}
	return follow.CauseOfJump
}

// hideColumns notes in which columns a record has values that the rules have hidden since it was sent. Such values must not
// reach the target. So the record's changes are written without them, and a load that the record belongs to is void.
// hideColumns reports whether the table can take the record.
func (w *tableWriter) hideColumns(r *streamformat.Record) (canTake bool, err error) {
	const cause = "its rules now hide a column that its waiting changes have"
	w.hidden = nil
	if h := w.waiting.hiding; h != nil && r.HidingID != h.ID {
		w.hidden = h.RevealedIn(r.Definition)
	}
	if len(w.hidden) == 0 {
		w.table.checkBlanked(r.Definition)
		return true, nil
	}
	if w.blank(r) {
		return true, nil
	}

	isOfLoad := r.Generation != 0 // the record belongs to a load or to a comparison
	if !isOfLoad && r.Kind != streamformat.Changes && !hasFill(r.Definition, w.hidden) {
		return true, nil
	}

	if err := w.abandonRanges(cause); err != nil {
		return false, err
	}
	w.table.awaitLoad(func() { w.table.state.NeedLoad(cause) })
	w.table.state.Feed.IsIntact = false

	if w.table.state.Mode == replica.SoftDelete && r.Kind == streamformat.Changes && hasKeyAmong(r.Definition, w.hidden) {
		w.table.noteGap("its rules now hide the key of its waiting changes")
		return false, nil
	}
	return !isOfLoad, nil
}

func hasFill(d *tablestream.Definition, columns []int) bool {
	return slices.ContainsFunc(columns, func(i int) bool { return d.Columns[i].Fill != "" })
}

func hasKeyAmong(d *tablestream.Definition, columns []int) bool {
	return slices.ContainsFunc(d.Key, func(i int) bool { return slices.Contains(columns, i) })
}
