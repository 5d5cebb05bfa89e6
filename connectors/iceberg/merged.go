package iceberg

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// A source may route several of its tables into one topic, such as shards. Then no event speaks for all rows: another shard may
// still have a column that this one lacks, and keeps its rows when this one is truncated. So a table notes which of the
// source's tables its events come from.

// severalTables is the value of the source-table property if events have come from more than one table.
const severalTables = "*"

var errMergedTruncation = errors.New("a table of the source was truncated, but the rows come from several, " +
	"so it is not known which of them are gone. " + startAgain)

func sourceTableProperty(s *settings, branch string) string {
	return propertyName("source-table", s.connector, branch)
}

// isFromOtherTable reports whether an event comes from a table of the source that is not noted yet.
func (w *writer) isFromOtherTable(e *event) bool {
	return e.sourceTable != "" && e.sourceTable != w.source.table && w.source.table != severalTables
}

// noteSourceTable notes where an event comes from, for which isFromOtherTable is true.
func (w *writer) noteSourceTable(ctx context.Context, t *tables.Table, e *event) error {
	name := e.sourceTable
	if w.source.table != "" {
		name = severalTables
	}
	return t.Alter(ctx, nil, map[string]string{sourceTableProperty(w.task.settings, w.branch): name})
}
