package replica

import (
	"context"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Converter is a [Target] in which a column may have another type than ColumnType returns.
type Converter interface {
	// ConversionOf returns what a column is converted to, or the zero value.
	ConversionOf(name tablestream.ColumnName, t *table.Type, l Lineage) Conversion

	// NoteNormalForms sets the NormalForm of the columns that are about to be scanned.
	NoteNormalForms(ctx context.Context, t *Table, columns []Column) error
}

// Conversion is the type that was chosen for a column.
type Conversion struct {
	To   string `json:"to"`             // the column's Native
	Zone string `json:"zone,omitempty"` // of the times that have none; empty: UTC
}

// Lineage describes where the values of a column come from.
type Lineage struct {
	Parents []tablestream.ColumnName `json:"parents,omitempty"`

	// IsCounted is set if the column or one of its parents numbers its rows. It is never set for a table of an earlier
	// release, so that an upgrade changes no type.
	IsCounted bool `json:"counted,omitempty"`
}

// Customizer is a [Target] whose types depend on more than the schemas of the source's columns, such as on its own settings or
// on [tablestream.Definition.Mapping]. It notes all that in parameters of the schemas, which are stored with the table. So an
// edit looks like any other schema change, and only this target has to follow it.
type Customizer interface {
	// Customize returns the columns of a definition with further parameters in their schemas. It returns nil if it adds none.
	Customize(d *tablestream.Definition) []tablestream.Column
}
