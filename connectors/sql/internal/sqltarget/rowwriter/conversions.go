package rowwriter

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// A column whose type a user has chosen is written and read like one of a prepared table: its values are converted, and a value
// that the column would change is refused.

var _ replica.Converter = (*Writer)(nil)

// ConversionOf implements [replica.Converter].
func (w *Writer) ConversionOf(name tablestream.ColumnName, t *table.Type, l replica.Lineage) replica.Conversion {
	for _, rule := range w.TypeRules {
		isNamed := rule.MatchesName(name) || slices.ContainsFunc(l.Parents, rule.MatchesName)
		if isNamed && (rule.From == "" || columntypes.IsDeclaredAs(t, rule.From)) {
			return replica.Conversion{To: rule.To, Zone: rule.Zone}
		}
	}

	if l.IsCounted && w.HasFullSchema {
		return replica.Conversion{To: w.Dialect.CounterType(t)}
	}
	return replica.Conversion{}
}

// noteChosenTypes notes in the description of a table which types a user has chosen.
func (w *Writer) noteChosenTypes(present *catalog.Table, t *replica.Table) {
	for _, c := range present.Columns {
		c.IsPrepared, c.JSON = t.IsPrepared, w.Dialect.RefusedJSON(c, "")
	}

	for _, c := range t.Columns {
		if !store.IsConverted(c) || present.Description.Column(c.Name) == nil {
			continue
		}

		found := present.Columns[present.Description.Column(c.Name).Name]
		found.IsPrepared, found.JSON = true, w.Dialect.RefusedJSON(found, c.Conversion.To)
		if c.Conversion.Zone != "" {
			found.Zone, _ = time.LoadLocation(c.Conversion.Zone) // its rule was checked
		}
	}
}

// UsualType returns the type that a column would have without a conversion.
func (w *Writer) UsualType(c replica.Column) string {
	if !store.IsConverted(c) {
		return c.Native
	}
	native, _ := w.Dialect.ColumnType(c)
	return native
}

// Holds reports whether a column whose type a user has chosen can take the values of the source's column.
func (w *Writer) Holds(present *cells.Column, c replica.Column) bool {
	return cells.Fits(w.DB.Dialect, c.Type, w.UsualType(c), present)
}

// HoldsIn is like Holds. A table of the way back also takes the originals of the types that nothing else fits.
func (w *Writer) HoldsIn(t *replica.Table, present *cells.Column, c replica.Column) bool {
	unqualified := present.Type[strings.LastIndexByte(present.Type, '.')+1:]
	hasSameType := replica.NeedsOriginals(c.Type) || columntypes.IsDeclaredAs(c.Type, unqualified)
	return t.IsFallback && hasSameType || w.Holds(present, c)
}

// checkConversion returns an error if the values of a column can't be converted to the type that a user has chosen.
func (w *Writer) checkConversion(present *cells.Column, c replica.Column) error {
	if !store.IsConverted(c) || c.Source == "" || w.Holds(present, c) {
		return nil
	}
	return table.Reject(fmt.Errorf("column %s has the type %s in the source, which can't be converted to %s. Correct its entry "+
		"under types", c.Name, c.Type, present.Declaration))
}

// NoteNormalForms implements [replica.Converter].
func (w *Writer) NoteNormalForms(ctx context.Context, t *replica.Table, columns []replica.Column) error {
	if !store.HasChosenTypes(t) {
		return nil
	}

	present, err := w.DescribeScanned(ctx, t)
	if err != nil {
		return err
	}

	for i, c := range columns {
		if found := present.Description.Column(c.Name); found != nil && present.Columns[found.Name].IsPrepared {
			columns[i].NormalForm = cells.NormalFormOf(w.DB.Dialect, c.Type, present.Columns[found.Name])
		}
	}
	return nil
}

// nameRow adds the key of the row to the error of a value. A row without a key is identified by its first columns.
func nameRow(cause error, columns []replica.Column, values []connectapi.Value) error {
	const maxColumns = 5
	hasKey := slices.ContainsFunc(columns, func(c replica.Column) bool { return c.IsKey && c.Role == "" })

	var parts []string
	for i, c := range columns {
		if c.Role == "" && (c.IsKey || !hasKey) && !values[i].IsNull() && len(parts) < maxColumns {
			text := tablescan.AppendValue(nil, table.TypeOf(values[i].Schema()), values[i])
			parts = append(parts, fmt.Sprintf("%s = %.40q", c.Name, text))
		}
	}
	return fmt.Errorf("in the row with %s, %w", strings.Join(parts, " and "), cause)
}

// DescribeScanned describes a table outside a transaction.
func (w *Writer) DescribeScanned(ctx context.Context, t *replica.Table) (*catalog.Table, error) {
	description, err := w.DB.Describe(ctx, w.DB, w.NameOf(t))
	if description == nil {
		return nil, cmp.Or(w.Explain(err), error(tablescan.ErrChanged))
	}

	present := catalog.NewTable(w.NameOf(t))
	present.SetDescription(w.DB.Dialect, description)
	w.noteChosenTypes(present, t)
	return present, w.Explain(w.Dialect.DescribeForScan(ctx, t, present))
}

// CompareColumns returns an error unless the description of a table has some of its columns, with their types.
func (w *Writer) CompareColumns(description *sqldb.Table, t *replica.Table, columns []replica.Column) error {
	for _, c := range columns {
		if store.LacksColumn(t, c) {
			continue
		}
		found := description.Column(c.Name)
		if found == nil {
			return fmt.Errorf("%w: it lacks the column %s", tablescan.ErrAltered, c.Name)
		}

		if t.IsFull { // its types follow the source's catalog
			continue
		}
		if t.IsPrepared || store.IsConverted(c) {
			if !w.HoldsIn(t, cells.NewColumn(w.DB.Dialect, *found), c) {
				return fmt.Errorf("%w: its column %s has the type %s, and the source has %s", tablescan.ErrAltered, c.Name, found.Declaration, c.Type)
			}
			continue
		}
		if err := w.Dialect.CheckType(description, c); err != nil {
			return err
		}
	}
	return nil
}
