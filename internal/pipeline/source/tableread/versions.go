package tableread

import (
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// ColumnsOf returns the columns of a version with a Table, as the rules need them.
func ColumnsOf(v *sourcedb.Version, sendsOriginals bool) []rules.Column {
	columns := make([]rules.Column, len(v.Columns))
	for i, c := range v.Columns {
		described := &v.Table.Described[i]
		schema := described.AddSourceType(described.Schema.Builder().Default(nil)).MustBuild()
		columns[i].Column = tablestream.Column{
			ID:           c.ID,
			Name:         described.Name,
			Schema:       tablestream.Schema{Schema: wire.Share(schema)},
			IsBackfilled: c.IsBackfilled,
			Dimensions:   described.Dimensions,
			IsPoint:      described.IsPoint,
			Inputs:       described.Inputs,

			NeedsOriginals: described.NeedsOriginals && sendsOriginals,
		}
		if len(c.Fill) <= tablestream.MaxFillBytes {
			columns[i].Fill = c.Fill
		}
	}
	return columns
}

// Version returns what the source has last said of the table. The result has no Table.
func (m *Member) Version() sourcedb.Version {
	v := sourcedb.Version{ID: sourcedb.IDOf(m.Name), Number: m.Number, Key: m.Key, Note: m.Note}
	for _, c := range m.Columns {
		v.Columns = append(v.Columns, sourcedb.ColumnVersion{ID: c.ID, Name: c.Name, IsBackfilled: c.IsBackfilled})
	}
	return v
}
