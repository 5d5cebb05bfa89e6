package sqltarget

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// A table that a user has prepared keeps its types and constraints. The sink only renames its columns, and adds those that it lacks.
// Each step reads the table's definition from the catalog, so the user may alter it at any time. Its staging table has the same
// types and no constraints, and a swap copies the rows. The first load of an empty table usually needs no staging table.

// Survey implements [replica.Adopter].
func (r *Target) Survey(ctx context.Context, name replica.Name) (found replica.Survey, err error) {
	description, err := r.DB.Describe(ctx, r.DB, r.SQLName(name))
	if description == nil || description.IsView {
		return found, r.Explain(err)
	}

	found.Columns = fullschema.ColumnNames(description)
	found.HasRows, err = sqldb.HasRows(ctx, r.DB, "FROM "+r.QuoteTable(description.Name))
	return found, r.Explain(err)
}

// CheckPrepared implements [replica.PreparedChecker]. A load keeps the values of the user's own columns.
func (r *Target) CheckPrepared(ctx context.Context, t *replica.Table) (emptied []string, _ error) {
	return nil, r.Explain(r.InTransaction(ctx, func(tx *batches.Transaction) error {
		_, err := r.fit(ctx, tx, &replica.Step{Table: t})
		return err
	}))
}

// HasValues implements [replica.InPlaceAdopter].
func (r *Target) HasValues(ctx context.Context, name replica.Name, column string) (bool, error) {
	hasValues, err := sqldb.HasRows(ctx, r.DB, "FROM "+r.QuoteTable(r.SQLName(name))+" WHERE "+r.Quote(column)+" IS NOT NULL")
	return hasValues, r.Explain(err)
}

// EmptyColumn implements [replica.InPlaceAdopter].
func (r *Target) EmptyColumn(ctx context.Context, name replica.Name, column string) error {
	_, err := r.DB.ExecContext(ctx,
		fmt.Sprintf("UPDATE %s SET %s = NULL WHERE %[2]s IS NOT NULL", r.QuoteTable(r.SQLName(name)), r.Quote(column)))
	return r.Explain(err)
}

// BeginDirectLoad implements [replica.InPlaceAdopter].
func (r *Target) BeginDirectLoad(ctx context.Context, s *replica.Step) error {
	if err := r.ReadServer(ctx); err != nil {
		return err
	}
	if isAllowed, err := r.mayLoadDirectly(ctx, s.Table); err != nil {
		return err
	} else if !isAllowed {
		return errors.ErrUnsupported
	}

	if err := r.Dialect.PrepareNamespaceOnce(ctx, s.Table.Name); err != nil {
		return err
	}
	return r.Define(ctx, s, func(tx *batches.Transaction) error { return r.addMissingColumns(ctx, tx, s) })
}

// mayLoadDirectly reports whether a prepared table is empty, and takes the rows of a load in any order. Ranges are read at
// different times, so together they may break a constraint between rows that the source has always obeyed. For that reason
// a comparison has the same obstacles.
func (r *Target) mayLoadDirectly(ctx context.Context, t *replica.Table) (bool, error) {
	if why, err := r.WhyNotCompared(ctx, t); why != "" || err != nil {
		return false, err
	}
	description, err := r.DB.Describe(ctx, r.DB, r.NameOf(t))
	if description == nil {
		return false, r.Explain(err)
	}

	// The rows of a source without a key are told apart by their numbers, so the user's primary key is a further unique index.
	if t.ColumnWith(replica.RoleID) != nil && len(description.Key) > 0 {
		return false, nil
	}
	if hasRows, err := sqldb.HasRows(ctx, r.DB, "FROM "+r.Quoted(t)); hasRows || err != nil {
		return false, r.Explain(err)
	}

	isAllowed, err := r.Dialect.AllowsDirectLoad(ctx, description.Name)
	return isAllowed, r.Explain(err)
}

// fitting says which column of a prepared table holds each column of its replica.
type fitting struct {
	target  *Target
	table   *replica.Table // as it is to be
	present *catalog.Table

	columns []*cells.Column      // for each of the table's; nil: it has to be added
	renames []replica.Alteration // of those columns
}

// fit matches the columns of a step with those of its prepared table. It returns an error if they do not fit.
func (r *Target) fit(ctx context.Context, tx *batches.Transaction, s *replica.Step) (*fitting, error) {
	live := *s.Table
	live.IsStaged = false
	present, err := r.Describe(ctx, tx, r.NameOf(&live))
	if err != nil {
		return nil, err
	}
	uniqueKeys, err := catalog.UniqueKeys(ctx, tx, r.DB.Dialect, present.Name)
	if err != nil {
		return nil, err
	}

	f := &fitting{target: r, table: &live, present: present, columns: make([]*cells.Column, len(live.Columns))}
	f.matchColumns(s)
	return f, replica.Misfit(slices.Concat(f.checkColumns(), f.checkKey(uniqueKeys)))
}

// matchColumns goes by former names first, then by exact names, and then by names in another case.
func (f *fitting) matchColumns(s *replica.Step) {
	take := func(i int, c *sqldb.Column) bool {
		isFree := c != nil && f.columns[i] == nil && !slices.Contains(f.columns, f.present.Columns[c.Name])
		if isFree {
			f.columns[i] = f.present.Columns[c.Name]
		}
		return isFree
	}

	if s.From != nil {
		for _, a := range s.Alterations() {
			if a.From == nil || a.To == nil || a.From.Name == a.To.Name {
				continue
			}
			i := slices.IndexFunc(f.table.Columns, func(c replica.Column) bool { return c.ID == a.To.ID })
			if take(i, f.present.Description.Column(a.From.Name)) && f.columns[i].Name != a.To.Name {
				f.renames = append(f.renames, replica.Alteration{From: &replica.Column{Name: f.columns[i].Name}, To: a.To})
			}
		}
	}
	for i, c := range f.table.Columns {
		if exact := f.present.Columns[c.Name]; exact != nil {
			take(i, &exact.Column)
		}
	}
	for i, c := range f.table.Columns {
		take(i, f.present.Description.Column(c.Name))
	}
}

// checkColumns returns what is wrong with the types of the columns, and with those that allow no null.
func (f *fitting) checkColumns() (problems []string) {
	isHistory := f.table.ColumnWith(replica.RoleOp) != nil
	for i, c := range f.table.Columns {
		switch present := f.columns[i]; {
		case present == nil && c.IsKey && c.Role == "":
			problems = append(problems, fmt.Sprintf("it lacks the column %s of the key", c.Name))
		case present == nil && c.Role == "" && f.table.IsFallback:
			problems = append(problems, "it lacks the column "+c.Name)
		case present == nil:
		case !f.target.HoldsIn(f.table, present, c):
			problems = append(problems, fmt.Sprintf("column %s has the type %s, and the source has %s", present.Name, present.Declaration, c.Type))
		case c.IsKey && present.IsGenerated:
			problems = append(problems, fmt.Sprintf("column %s of the key is generated", present.Name))
		case isHistory && !present.IsNullable && (c.Role == "" || c.Role == replica.RoleUnavailable):
			problems = append(problems, fmt.Sprintf("column %s is NOT NULL, but the events of a history may lack values", present.Name))
		}
	}

	for _, c := range f.present.Description.Columns {
		hasName := func(a replica.Alteration) bool { return strings.EqualFold(a.To.Name, c.Name) }
		switch {
		case slices.Contains(f.columns, f.present.Columns[c.Name]):
		case slices.ContainsFunc(f.renames, hasName):
			problems = append(problems, fmt.Sprintf("the source has renamed a column to %s, which the table has already", c.Name))
		case !c.IsNullable && !c.HasDefault && !c.IsAutoIncrement && !c.IsGenerated:
			problems = append(problems, fmt.Sprintf("column %s is NOT NULL without a default, and the source has no such column", c.Name))
		}
	}
	return problems
}

// checkKey returns what is wrong with the unique indexes, which are given with the names of their columns.
func (f *fitting) checkKey(uniqueKeys map[string][]string) (problems []string) {
	var key []string
	for _, i := range f.table.Key {
		if f.columns[i] != nil { // otherwise it is added with an index
			key = append(key, f.columns[i].Name)
		}
	}

	hasKey := len(key) < len(f.table.Key)
	for _, index := range slices.Sorted(maps.Keys(uniqueKeys)) {
		columns := uniqueKeys[index]
		isOfUser := func(name string) bool { return !slices.Contains(f.columns, f.present.Columns[name]) }
		switch {
		case slices.Equal(slices.Sorted(slices.Values(columns)), slices.Sorted(slices.Values(key))):
			hasKey = true
		case f.table.ColumnWith(replica.RoleOp) != nil && !slices.ContainsFunc(columns, isOfUser):
			problems = append(problems, fmt.Sprintf("(%s) is unique, but a history has a row for each change", strings.Join(columns, ", ")))
		}
	}

	if !hasKey {
		problems = append(problems, fmt.Sprintf("it has no primary key or unique index on exactly (%s)", strings.Join(key, ", ")))
	}
	return problems
}

// statements returns those that rename columns, and add the missing ones.
func (f *fitting) statements() []string {
	var added []replica.Column
	for i, c := range f.table.Columns {
		if f.columns[i] == nil && !store.LacksColumn(f.table, c) {
			added = append(added, c)
		}
	}
	return f.target.Dialect.AlterPrepared(f.table, f.renames, added)
}

// addMissingColumns gives a prepared table the columns of a step, before its swap or its direct load.
func (r *Target) addMissingColumns(ctx context.Context, tx *batches.Transaction, s *replica.Step) error {
	f, err := r.fit(ctx, tx, s)
	if err != nil {
		return err
	}
	return tx.ExecAll(ctx, f.statements()...)
}

// stagingTable returns a staging table whose columns have the types of the prepared ones.
func (f *fitting) stagingTable(ctx context.Context, tx *batches.Transaction) (*replica.Table, error) {
	collations, err := f.target.Dialect.Collations(ctx, tx, f.present.Name)
	staged := *f.table
	staged.IsStaged, staged.Columns = true, withTypesOf(f.target.Dialect, staged.Columns, f.columns, collations)
	return &staged, err
}

// withTypesOf returns a copy of some columns. Each gets the type of the user's column at the same index, if there is one.
func withTypesOf(d dialect.Types, columns []replica.Column, present []*cells.Column, collations map[string]string) []replica.Column {
	columns = slices.Clone(columns)
	for i, c := range present {
		if c != nil {
			columns[i].Native = d.TypeLike(c, collations)
		}
	}
	return columns
}

// alterPrepared follows a schema change. A column that the source has dropped stays, since its constraints would go with it.
func (r *Target) alterPrepared(ctx context.Context, tx *batches.Transaction, s *replica.Step) error {
	f, err := r.fit(ctx, tx, s)
	if err != nil {
		return err
	}

	for i, c := range s.Table.Columns {
		isNew := !slices.ContainsFunc(s.From.Columns, func(was replica.Column) bool { return was.ID == c.ID })
		if store.KeepsPastRows(s.Table) || !isNew || f.columns[i] == nil {
			continue
		}
		if s.Table.IsFallback {
			if err := f.fillOldColumn(ctx, tx, s, i); err != nil {
				return err
			}
			continue
		}

		hasValues, err := sqldb.HasRows(ctx, tx, "FROM "+r.Quoted(s.Table)+" WHERE "+r.Quote(f.columns[i].Name)+" IS NOT NULL")
		if hasValues {
			err = fmt.Errorf("%w: it has other values in the new column %s", replica.ErrNeedsLoad, c.Name)
		}
		if err != nil {
			return err
		}
	}
	return tx.ExecAll(ctx, f.statements()...)
}
