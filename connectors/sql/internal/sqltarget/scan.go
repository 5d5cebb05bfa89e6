package sqltarget

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// CheckColumns implements [replica.Scanner].
func (r *Target) CheckColumns(ctx context.Context, t *replica.Table, columns []replica.Column) error {
	description, err := r.DB.Describe(ctx, r.DB, r.NameOf(t))
	if description == nil {
		return cmp.Or(r.Explain(err), error(tablescan.ErrMissing))
	}
	return r.CompareColumns(description, t, columns)
}

// NoteDetails implements [replica.Scanner].
func (r *Target) NoteDetails(ctx context.Context, t *replica.Table, columns []replica.Column) error {
	mayHaveDetails := func(c replica.Column) bool { return c.Type.HasDetails() }
	if !store.HasChosenTypes(t) && !slices.ContainsFunc(columns, mayHaveDetails) {
		return nil
	}
	present, err := r.DescribeScanned(ctx, t)
	if err != nil {
		return err
	}

	for i, c := range columns {
		if found := present.Description.Column(c.Name); found != nil {
			columns[i].Type = cells.WithDetails(r.DB.Dialect, c.Type, present.Columns[found.Name])
		}
	}
	return nil
}

// Scan implements [replica.Scanner].
func (r *Target) Scan(
	ctx context.Context, t *replica.Table, columns []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	where := func(stored []replica.Column) string { return r.whereClause(stored, f) }
	return r.scan(ctx, t, columns, rowChoice{where: where}, emit)
}

// RangeRows implements [replica.RangeScanner]. The table's primary key must begin with the column, and that must hold only whole
// numbers. A user may have created the table in another way.
func (r *Target) RangeRows(ctx context.Context, t *replica.Table, column int) (int64, error) {
	description, err := r.DB.Describe(ctx, r.DB, r.NameOf(t))
	if description == nil {
		return 0, cmp.Or(r.Explain(err), error(tablescan.ErrChanged))
	}
	c := t.Columns[column]
	found := description.Column(c.Name)
	if found == nil || len(description.Key) == 0 || description.Key[0] != c.Name {
		return 0, nil
	}

	kind := cells.NewColumn(r.DB.Dialect, *found).Kind
	isWholeNumber := kind.IsInteger() || kind == table.Decimal && found.Size > 0 && found.Scale <= 0
	if !isWholeNumber || !r.Dialect.UsesIndexForSpans(c) {
		return 0, nil
	}
	return 1, nil
}

// rowChoice says which rows a scan reads.
type rowChoice struct {
	where      func([]replica.Column) string // returns a clause WHERE for the columns as the table has them
	isKeyRange bool                          // see [dialect.Query]
}

// scan is Scan for some rows.
func (r *Target) scan(
	ctx context.Context, t *replica.Table, columns []replica.Column, rows rowChoice, emit func(*tablescan.Row) error,
) error {
	d := r.DB.Dialect
	var selected []string
	var decoders []cells.Decoder
	for _, c := range columns {
		selected = append(selected, cells.Selection(d, c.Name, c.Type))
		decoders = append(decoders, cells.NewDecoder(d, r.UsualType(c), c.Type))
	}
	var described *catalog.Table
	var err error
	hasForms := slices.ContainsFunc(columns, func(c replica.Column) bool { return c.Forms != "" })
	if store.HasChosenTypes(t) || t.IsFull || hasForms {
		if described, err = r.DescribeScanned(ctx, t); err != nil {
			return err
		}
	}

	if store.HasChosenTypes(t) || t.IsFull {
		columns = slices.Clone(columns)
		for i, c := range columns {
			found := described.Description.Column(c.Name)
			if found == nil {
				return tablescan.ErrChanged
			}
			present, native := described.Columns[found.Name], r.UsualType(c)
			selected[i], decoders[i] = cells.PreparedReading(d, c.Type, native, present)
			if columns[i].Name, columns[i].Native = present.Name, present.Declaration; !cells.ComparesAs(d, c.Type, native, present) {
				columns[i].Native = "" // the database can't compare it with the source's values
			}
		}
	}
	var exact exactScan
	if hasForms {
		exact, selected = r.newExactScan(described, columns, selected, decoders)
	}

	query := dialect.Query{Columns: len(selected), IsKeyRange: rows.isKeyRange}
	query.SQL = "SELECT " + strings.Join(selected, ", ") + " FROM " + r.Quoted(t) + rows.where(columns)

	var row tablescan.Row
	each := func(stored [][]byte) error {
		row.Reset()
		for i, cell := range stored[:len(columns)] {
			if cell == nil {
				row.AddNull()
			} else {
				row.Add(decoders[i](row.Buffer(), cell))
			}
		}
		exact.addTo(&row, stored)
		return emit(&row)
	}

	switch err = r.Dialect.SelectRows(ctx, query, each); sqldb.Classify(err) {
	case sqldb.Missing:
		return tablescan.ErrChanged
	case sqldb.Away:
		return r.Explain(err)
	}
	return err
}

// whereClause returns the clause that leaves out most rows which a filter refuses, or "".
func (r *Target) whereClause(columns []replica.Column, f *tablescan.Filter) string {
	d := r.DB.Dialect
	lookup := f.Lookup(func(column int, t *table.Type) bool {
		return columns[column].Native != "" && r.Dialect.CanLookUp(columns[column].Native, t)
	})
	if lookup == nil {
		return ""
	}

	var names, natives []string
	for _, column := range lookup.Columns {
		names, natives = append(names, columns[column].Name), append(natives, columns[column].Native)
	}
	values := lookup.List(func(i int, text string) string { return cells.Literal(d, lookup.Types[i], text) })
	return " WHERE (" + r.ListOf("", names) + ") IN (" + r.Dialect.ValueList(values, natives) + ")"
}

// ScanScope implements [replica.ScopeScanner].
func (r *Target) ScanScope(
	ctx context.Context, t *replica.Table, columns []replica.Column, scope *replica.Scope, emit func(*tablescan.Row) error,
) error {
	where := " WHERE " + r.InScope(t, scope, "") + " OR " + r.Quote(t.Columns[scope.Columns()[0]].Name) + " IS NULL"
	isKeyRange := len(t.Key) > 0 && scope.Column == t.Key[0]
	return r.scan(ctx, t, columns, rowChoice{func([]replica.Column) string { return where }, isKeyRange}, emit)
}

// WhyNotCompared implements [replica.ComparisonChecker]. It returns the error of [replica.Misfit] for a prepared table that does not fit.
func (r *Target) WhyNotCompared(ctx context.Context, t *replica.Table) (why string, _ error) {
	var described *catalog.Table
	var hasUniqueIndex, hasLinks bool
	err := r.InTransaction(ctx, func(tx *batches.Transaction) (err error) {
		if t.IsPrepared {
			if _, err := r.fit(ctx, tx, &replica.Step{Table: t}); err != nil {
				return err
			}
		}
		if described, err = r.Describe(ctx, tx, r.NameOf(t)); err != nil {
			return err
		}
		if hasUniqueIndex, err = r.Dialect.HasUniqueIndex(ctx, tx, described.Name); err == nil {
			hasLinks, err = r.Dialect.HasUnlistedLinks(ctx, tx, t)
		}
		return err
	})
	if err == nil && !hasLinks {
		hasLinks, err = described.HasLinks(ctx, r.DB)
	}

	switch {
	case err != nil:
		return "", r.Explain(err)
	case hasUniqueIndex:
		return "it has a further unique index in the target", nil
	case hasLinks:
		return "it has foreign keys or triggers in the target", nil
	}
	return "", nil
}
