package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/shards"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// ALTER TABLE changes the rows of a source without events, and the events after it do not say how. The checks in this
// file warn if the rows that a table has already may then differ from the source's.

// hasSourceColumns reports whether the fields of the row are the columns of a table, as in a change event.
func (e *event) hasSourceColumns() bool {
	return !e.row.IsNull() && !e.IsInferred && (e.Form == table.Envelope || strings.HasSuffix(e.row.Schema().Name(), ".Value"))
}

// checkColumnNames warns if a column of the source may have taken over the name of another.
func (t *task) checkColumnNames(target *catalog.Table, e *event) {
	if !e.hasSourceColumns() {
		return
	}

	row := changeevent.Row{Target: target.Name.Table, Schema: e.row.Schema(), Key: e.Record.Key.Schema(), Envelope: e.Envelope}
	t.source = shards.AppendName(t.source[:0], e.Source)
	if doubts := t.columns.Watch(e.Record.Original, row, t.source); len(doubts) > 0 {
		t.warnOfOlderRows(target, e, "", "in the source, "+strings.Join(doubts, "; "))
	}
}

// checkNewColumn warns if the default of a field may not be what the source has in its older rows. It is called before
// the column is added, since nothing shows afterwards that it was new.
func (t *task) checkNewColumn(ctx context.Context, target *catalog.Table, e *event, f cells.Field) {
	isDoubtful := f.Schema.HasDefault() && (f.Schema.Optional() || e.hasSourceColumns())
	if !isDoubtful || !t.mayHaveRows(ctx, target) {
		return
	}

	reason := "they get the default of the new column %s, which is wrong if the source has set that default after adding " +
		"the column, or computes it"
	if _, hasDefault := catalog.DefineColumn(t.db, f, 0); !hasDefault {
		reason = "they get null in the new column %s, although it has a default in the source"
	}
	t.warnOfOlderRows(target, e, f.Name, fmt.Sprintf(reason, f.Name))
}

// mayHaveRows reports whether a table has rows, or gets some before the current record.
func (t *task) mayHaveRows(ctx context.Context, target *catalog.Table) bool {
	earlier := t.batch.Changes[:len(t.batch.Changes)-1]
	writesRow := func(c batches.Change) bool {
		return c.Err == nil && c.Table == target && c.Verb != statements.Remove && c.Verb != statements.Truncate
	}
	if slices.ContainsFunc(earlier, writesRow) {
		return true
	}

	t.batch.AbandonStream() // it has the only connection
	return target.MayHaveRows(ctx, t.db)
}

func (t *task) warnOfOlderRows(target *catalog.Table, e *event, column, reason string) {
	c := table.OlderRows(target.Name.String(), e.Record.Original.Topic, reason)
	c.Subject.Column = column
	c.Message += ". Then acknowledge this condition"
	t.Status.Set(c)
}
