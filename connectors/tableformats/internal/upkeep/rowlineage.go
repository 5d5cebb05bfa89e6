package upkeep

import (
	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// In format version 3 each row has an id, and the sequence number of its last change. A new row inherits both from its
// file. So a copy has to store them (I4).

// copyLayout returns the columns that a compaction copies.
func copyLayout(t *tables.Table) *rows.Layout {
	if t.Metadata().FormatVersion() < 3 {
		return rows.NewLayout(t.Schema())
	}
	lineage := []iceberg.NestedField{iceberg.RowID(), iceberg.LastUpdatedSequenceNumber()}
	return rows.NewLayout(iceberg.NewSchema(t.Schema().ID, append(lineage, t.Schema().Fields()...)...))
}

// lineageOf returns a function that fills in what a row of copyLayout inherits from its file. Its result is valid until the
// next call.
func lineageOf(t *tables.Table, f *tables.File) func(position uint32, row rows.Row) rows.Row {
	firstID := f.FirstRowID()
	if t.Metadata().FormatVersion() < 3 || firstID == nil { // after an upgrade, only the next commit gives ids
		return func(_ uint32, row rows.Row) rows.Row { return row }
	}

	var complete rows.Row
	return func(position uint32, row rows.Row) rows.Row {
		complete = complete[:0]
		for _, inherited := range [...]int64{*firstID + int64(position), f.Sequence} {
			var stored []byte
			if stored, row = row.Next(); stored != nil {
				inherited = rows.Int(stored)
			}
			complete = complete.AppendInt(inherited)
		}
		complete = append(complete, row...)
		return complete
	}
}
