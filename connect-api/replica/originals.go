package replica

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// CodeValueReplaced is that of the condition which names a column that lacks the originals of some values.
const CodeValueReplaced = "value-replaced"

// OriginalKeeper is a [Target] that can store some values in the form that their source's server has. In its batches, a row is
// followed by the [tablestream.Originals] that it stores, with the indexes of the batch's columns. Their fields are stand-ins.
type OriginalKeeper interface {
	// FormsOf returns the forms that a column of the source stores.
	FormsOf(t *Table, c Column) tablestream.Forms

	// CompareExactly sets the Forms of the columns that [Scanner.Scan] can give exact texts, for a source with the Dialect
	// of a definition. The first columns are those of the definition.
	CompareExactly(ctx context.Context, t *Table, d *tablestream.Definition, columns []Column) error
}

// needsOriginalsParameter is set in the schema of a column whose values are only stored as originals.
const needsOriginalsParameter = "penstock.needs.originals"

// MarkOriginals is the [Customizer] of a target that gives the source's own type to the columns that need originals.
func MarkOriginals(d *tablestream.Definition) (columns []tablestream.Column) {
	for i, c := range d.Columns {
		if !c.NeedsOriginals {
			continue
		}

		if columns == nil {
			columns = slices.Clone(d.Columns)
		}
		columns[i].Schema.Schema = withMark(c.Schema.Schema)
	}
	return columns
}

func withMark(s *connectapi.Schema) *connectapi.Schema {
	return s.Builder().Parameter(needsOriginalsParameter, "true").MustBuild()
}

// HasMark reports whether [MarkOriginals] has marked a schema.
func HasMark(s *connectapi.Schema) bool {
	_, isMarked := s.Parameter(needsOriginalsParameter)
	return isMarked
}

// GainsOnlyMark reports whether a schema is an earlier one with the mark of [MarkOriginals].
func GainsOnlyMark(earlier, later *connectapi.Schema) bool {
	return HasMark(later) && !HasMark(earlier) && withMark(earlier).Equal(later)
}

// NeedsOriginals reports whether [MarkOriginals] has marked the column with a type.
func NeedsOriginals(t *table.Type) bool { return HasMark(t.Schema) }
