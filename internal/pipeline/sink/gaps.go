package sink

import (
	"context"
	"fmt"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// The past rows of the modes soft_delete and history come from changes, and no load can bring a lost change back. So
// such a table takes every change in its topic (I7), and waits at one that it can't write. If changes are lost all the
// same, because the source can't send them or because they are no longer kept, the table has a gap. The state keeps the
// gap until the next load has ended. That load marks it in a history, and the task reports it as a condition, which the
// worker stores until a user acknowledges it.

// noteGap makes a table wait for a resync, since it lacks changes.
func (t *storedTable) noteGap(cause string) {
	t.state.NeedResync(cause)
	if t.state.KeepsPastRows() || t.isContinued {
		t.state.AddGap(cause)
		t.warnOfGap()
	}
}

// markGap is called when a load begins in a table that exists. In a history, it adds the row which says that all earlier rows are
// gone.
func (w *tableWriter) markGap(r *streamformat.Record) error {
	mark := ""
	if w.table.state.Gap.IsUnmarked() {
		mark, w.table.state.Gap.UntilMillis = tablestate.GapMark, max(r.Millis, 1)
		w.table.warnOfGap()
	}

	isEmpty := w.table.state.LastID+1 == w.table.state.FirstID
	if w.table.state.Mode != replica.History || isEmpty && mark == "" {
		return nil
	}
	return w.fill(r, func(b *rowbuffer.Builder, r *streamformat.Record) error { return b.AddTruncation(r, mark) })
}

// endGap marks and closes the gap of a table that the source has dropped, since no load will come to do that. The gap of a
// renamed table stays open, and moves to the new name with its state.
func (w *tableWriter) endGap(r *streamformat.Record) error {
	if r.MovedTo != "" || !w.table.state.KeepsPastRows() || w.table.encoder == nil {
		return nil
	}
	if w.table.state.Gap.IsUnmarked() {
		if err := w.markGap(r); err != nil {
			return err
		}
	}
	w.table.state.Gap = tablestate.Gap{}
	return nil
}

// warnOfGap reports the table's gap, if it has one.
func (t *storedTable) warnOfGap() {
	if g := t.state.Gap; g != (tablestate.Gap{}) {
		t.warnOf(g, t.state.Mode == replica.History)
	}
}

func (t *storedTable) warnOf(g tablestate.Gap, hasMark bool) {
	format := func(millis int64) string { return time.UnixMilli(millis).UTC().Format(time.RFC3339) }
	from, until := "before", "its next load"
	if g.FromMillis != 0 {
		from = "between " + format(g.FromMillis) + " and"
	}
	if g.UntilMillis != 0 {
		until = format(g.UntilMillis)
	}

	message := fmt.Sprintf("table %s may lack changes that were made %s %s: %s", t.name, from, until, g.Cause)
	if hasMark {
		message += ". A row with _op t and _unavailable " + tablestate.GapMark + " marks the gap"
	}
	t.warnOfMissing(message)
}

// continueAfter lets a table that does not exist go on where its predecessor has ended.
func (t *storedTable) continueAfter(predecessor tablestate.State, topic string) {
	if l := predecessor.Load; predecessor.TakesRanges() {
		predecessor.Offset, predecessor.Position = l.Start, l.From
	}

	s := &t.state
	s.HistoryID, s.Offset, s.Position = predecessor.HistoryID, predecessor.Offset, predecessor.Position
	s.HasLoaded, s.ChangeMillis, s.Gap = predecessor.HasLoaded, predecessor.ChangeMillis, predecessor.Gap
	s.Clock, s.Trace = predecessor.Clock, predecessor.Trace
	t.inheritNames(&predecessor)
	s.Topic, t.stored, t.isContinued = topic, *s, true
}

// findPredecessor is called for a table with past rows that does not exist. It may have been dropped by somebody, or
// archived by an earlier task that has not got to create its successor. former is the state that is stored under its name.
func (t *tableReplica) findPredecessor(ctx context.Context, former tablestate.State, origin connectapi.Origin) error {
	if former.Owner == t.cfg.Owner && former.Topic == origin.Topic && former.HasLoaded && !former.IsDropped {
		t.table.continueAfter(former, origin.Topic)
		t.table.noteGap("somebody has dropped the table, with its past rows")
		return nil
	}

	var last tablestate.State
	for number := 1; origin.Offset > 0; number++ {
		archived, err := t.catalog.inspect(ctx, t.table.archiveName(number))
		if err != nil {
			return err
		}
		if !archived.exists {
			break
		}
		last = archived.state
	}

	isOfSameRecords := last.Owner == t.cfg.Owner && last.HistoryID == origin.History && last.Offset >= origin.Offset
	if isOfSameRecords && last.Mode == t.cfg.Mode {
		t.table.continueAfter(last, origin.Topic)
	}
	return nil
}

func (t *storedTable) archiveName(number int) replica.Name {
	return replica.Name{Namespace: t.name.Namespace, Table: t.designer.WithSuffix(t.name.Table, "_archived_"+strconv.Itoa(number))}
}
