package schemas

import (
	"context"

	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// A source may route several of its tables into one topic, such as shards. Then no event speaks for all rows: another shard may
// still have a column that this one lacks, and keeps its rows when this one is truncated. So a table notes which of the
// source's tables its events come from.

// SeveralTables is the value of the source-table property if events have come from more than one table.
const SeveralTables = "*"

func sourceTableProperty(s *settings.Settings, branch string) string {
	return progress.PropertyName("source-table", s.Connector, branch)
}

// IsFromOtherTable reports whether an event comes from a table of the source that is not noted yet.
func (p *Planner) IsFromOtherTable(e *rowops.Event) bool {
	return e.SourceTable != "" && e.SourceTable != p.Source.Table && p.Source.Table != SeveralTables
}

// NoteSourceTable notes where an event comes from, for which IsFromOtherTable is true.
func (p *Planner) NoteSourceTable(ctx context.Context, t *tables.Table, e *rowops.Event) error {
	name := e.SourceTable
	if p.Source.Table != "" {
		name = SeveralTables
	}
	return t.Alter(ctx, nil, map[string]string{sourceTableProperty(p.Settings, p.Branch): name})
}
