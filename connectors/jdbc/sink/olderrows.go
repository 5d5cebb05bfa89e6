package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/changeevent"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/shards"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// ALTER TABLE changes the rows of a source without events, and the events after it do not say how. The checks in this
// file warn if the rows that a table has already may then differ from the source's.

// hasSourceColumns reports whether the fields of the row are the columns of a table, as in a change event.
func (e *event) hasSourceColumns() bool {
	return !e.row.IsNull() && !e.IsInferred && (e.Form == table.Envelope || strings.HasSuffix(e.row.Schema().Name(), ".Value"))
}

// checkColumnNames warns if a column of the source may have taken over the name of another.
func (t *task) checkColumnNames(target *knownTable, e *event) {
	if !e.hasSourceColumns() {
		return
	}

	row := changeevent.Row{Target: target.name.Table, Schema: e.row.Schema(), Key: e.Record.Key.Schema(), Envelope: e.Envelope}
	t.source = shards.AppendName(t.source[:0], e.Source)
	if doubts := t.columns.Watch(e.Record.Original, row, t.source); len(doubts) > 0 {
		t.warnOfOlderRows(target, e, "", "in the source, "+strings.Join(doubts, "; "))
	}
}

// checkNewColumn warns if the default of a field may not be what the source has in its older rows. It is called before
// the column is added, since nothing shows afterwards that it was new.
func (t *task) checkNewColumn(ctx context.Context, target *knownTable, e *event, f cells.Field) {
	isDoubtful := f.Schema.HasDefault() && (f.Schema.Optional() || e.hasSourceColumns())
	if !isDoubtful || !t.mayHaveRows(ctx, target) {
		return
	}

	reason := "they get the default of the new column %s, which is wrong if the source has set that default after adding " +
		"the column, or computes it"
	if _, hasDefault := defineColumn(t.db, f, 0); !hasDefault {
		reason = "they get null in the new column %s, although it has a default in the source"
	}
	t.warnOfOlderRows(target, e, f.Name, fmt.Sprintf(reason, f.Name))
}

// mayHaveRows reports whether a table has rows, or gets some before the current record. It returns true if the database
// does not tell, as when the user may not read the table.
func (t *task) mayHaveRows(ctx context.Context, target *knownTable) bool {
	earlier := t.batch.changes[:len(t.batch.changes)-1]
	writesRow := func(c change) bool {
		return c.err == nil && c.table == target && c.verb != remove && c.verb != truncate
	}
	if slices.ContainsFunc(earlier, writesRow) {
		return true
	}

	query := fmt.Sprintf("SELECT CASE WHEN EXISTS (SELECT 1 FROM %s) THEN 1 ELSE 0 END", t.db.Dialect.QuoteTable(target.name))
	if t.db.Dialect == sqldb.Oracle {
		query += " FROM dual"
	}

	t.abandonStream() // it has the only connection
	var found int
	return t.db.QueryRowContext(ctx, query).Scan(&found) != nil || found == 1
}
