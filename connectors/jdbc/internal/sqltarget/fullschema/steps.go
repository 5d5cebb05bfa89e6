package fullschema

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// This file has what Create, Stage and Alter do besides their usual work for a table with the full schema.

// PrepareTypesFor creates the types that the table of a step needs. Its later statements find out which are missing.
func (m *Manager) PrepareTypesFor(ctx context.Context, s *replica.Step) error {
	if !s.Table.IsFull {
		return nil
	}
	return m.PrepareTypes(ctx, s.Table, cmp.Or(s.Structure, &tablestream.Structure{}))
}

// CreateFor creates the table or the staging table of a step. t is that table, or has the types of a prepared one.
func (m *Manager) CreateFor(ctx context.Context, tx *batches.Transaction, s *replica.Step, t *replica.Table) error {
	m.violations.forgetReverted(t)
	if !t.IsStaged { // a record remains if somebody has dropped the table
		if err := m.DeleteRecord(ctx, tx, t.Name); err != nil {
			return err
		}
	}
	if s.Structure == nil {
		return tx.ExecAll(ctx, m.CreateForLoad(s, t)...)
	}

	record, err := m.ReadRecord(ctx, tx, t.Name)
	if err != nil {
		return err
	}

	record.Structure = s.Structure
	if !t.IsStaged {
		record.Layout = t.Layout
	}
	if err := m.writeRecord(ctx, tx, t.Name, *record); err != nil {
		return err
	}

	if err := m.createAsDesigned(ctx, tx, s, t); err != nil {
		return err
	}
	return m.secureRows(ctx, tx, t, s.Structure)
}

// createAsDesigned creates a table with as much of its design as the server accepts. Furnish reports what it lacks.
func (m *Manager) createAsDesigned(ctx context.Context, tx *batches.Transaction, s *replica.Step, t *replica.Table) error {
	design := ddl.NewDesign(m.SchemaServer(), t, s.Structure, nil)
	record, err := m.ReadRecord(ctx, tx, t.Name)
	if err != nil {
		return err
	}

	typed, generated := *t, *t
	typed.Columns, generated.Columns = slices.Clone(t.Columns), slices.Clone(t.Columns)
	for i, c := range t.Columns {
		if slices.Contains(record.Reverted, c.Name) {
			continue
		}

		declared, err := m.declare(ctx, tx, design, i, c)
		if err != nil {
			return err
		}
		typed.Columns[i].Native = cmp.Or(declared, c.Native)
		generated.Columns[i].Native = typed.Columns[i].Native
		if !slices.Contains(record.Uncomputed, c.Name) {
			generated.Columns[i].Native += design.Generated[i]
		}
	}

	keys := []string{""}
	if design.PartitionKey != "" && !t.IsStaged { // the names of the partitions are taken while the old table exists
		keys = []string{design.PartitionKey, ""}
	}

	for _, key := range keys {
		for _, variant := range []*replica.Table{&generated, &typed} {
			cause, err := m.tryDefinition(ctx, tx, func() error {
				if key == "" {
					return tx.ExecAll(ctx, m.CreateForLoad(s, variant)...)
				}
				return m.createPartitioned(ctx, tx, variant, design)
			})
			if cause == nil {
				return err
			}
		}
	}
	return tx.ExecAll(ctx, m.CreateForLoad(s, t)...)
}

// declare returns the closest type of a column with its collation, or "" if the server lacks that type.
func (m *Manager) declare(
	ctx context.Context, tx *batches.Transaction, design *ddl.Design, i int, c replica.Column,
) (string, error) {
	declared := design.Types[i]
	if m.DB.Dialect != sqldb.PostgreSQL || declared == "" {
		return declared, nil
	}

	collation := ""
	if at := slices.IndexFunc(design.Objects, ddl.Object{Kind: ddl.Type, Name: c.Name}.Is); at >= 0 {
		collation = design.Objects[at].Collation
	}
	if !strings.Contains(declared, ".") && collation == "" { // it comes with the server
		return declared, nil
	}

	const query = "SELECT (to_regtype($1) IS NOT NULL)::text, (to_regcollation(NULLIF($2, '')) IS NOT NULL)::text"
	found, err := sqldb.Texts(ctx, tx, query, declared, collation)
	switch {
	case err != nil || found[0][0] != "true":
		return "", err
	case found[0][1] == "true":
		return declared + " COLLATE " + collation, nil
	}
	return declared, nil
}

// tryDefinition is like TrySavepoint for DDL, after which MySQL has no savepoint, and needs none.
func (m *Manager) tryDefinition(ctx context.Context, tx *batches.Transaction, run func() error) (cause, err error) {
	if !m.DB.Dialect.IsMySQL() {
		return store.TrySavepoint(ctx, tx, run)
	}
	if cause = run(); cause != nil && store.IsTransient(ctx, cause) {
		return nil, cause
	}
	return cause, nil
}

// createPartitioned creates a table in PostgreSQL with its partitions. A primary key must have the columns of the partition key,
// so the numbers of rows without a key only get an index.
func (m *Manager) createPartitioned(ctx context.Context, tx *batches.Transaction, t *replica.Table, design *ddl.Design) error {
	var parts, indexes []string
	for i := range t.Columns {
		parts = append(parts, m.DefineColumn(t, &t.Columns[i]))
	}
	if id := t.ColumnWith(replica.RoleID); id == nil {
		parts = append(parts, m.PrimaryKey(t))
	} else {
		idIndex := "CREATE INDEX " + store.NewIndexName() + " ON " + m.Quoted(t) + " (" + m.DB.Dialect.Quote(id.Name) + ")"
		indexes = []string{m.CreateHashIndex(t), idIndex}
	}

	create := "CREATE TABLE " + m.Quoted(t) + " (" + strings.Join(parts, ", ") + ") PARTITION BY " + design.PartitionKey
	if err := tx.ExecAll(ctx, slices.Insert(indexes, 0, create)...); err != nil {
		return err
	}

	p := partitioned{m, tx, t.Name}
	if err := p.create(ctx, design.Partitions); err != nil {
		return err
	}
	_, err := p.addCatchAlls(ctx)
	return err
}

// ClearForAlter removes the objects that use a column which a step changes. It returns the alterations that are left to make.
func (m *Manager) ClearForAlter(ctx context.Context, s *replica.Step) ([]replica.Alteration, error) {
	if !s.Table.IsFull {
		return s.Alterations(), nil
	}

	// A new label is added to the type in PostgreSQL, and SQLite's types have no lengths.
	d := m.DB.Dialect
	keepsType := func(a replica.Alteration) bool {
		areEnums := a.From.Type.Kind == table.Enum && a.To.Type.Kind == table.Enum
		return a.From.Native == a.To.Native && (d == sqldb.SQLite || d == sqldb.PostgreSQL && areEnums)
	}

	var alterations []replica.Alteration
	var gone, retyped []string
	for _, a := range s.Alterations() {
		if s.Retypes(a) && keepsType(a) {
			a.From = &replica.Column{ID: a.From.ID, Name: a.From.Name, Native: a.To.Native, Type: a.To.Type, IsKey: a.From.IsKey}
		}
		switch {
		case a.From == nil:
		case a.To == nil || a.To.Name != a.From.Name || d.IsMySQL():
			gone = append(gone, a.From.Name)
		case s.Retypes(a):
			retyped = append(retyped, a.From.Name)
		default:
			continue
		}
		alterations = append(alterations, a)
	}

	if err := m.PrepareTypesFor(ctx, s); err != nil || len(gone)+len(retyped) == 0 {
		return alterations, err
	}

	r, err := m.openReconciler(ctx, s.From)
	if r == nil {
		return alterations, err
	}
	return alterations, r.clearColumns(ctx, gone, retyped)
}

// clearColumns removes all objects of the columns that are gone under their names, and those that are in the way of a new type.
func (r *reconciler) clearColumns(ctx context.Context, gone, retyped []string) error {
	all := slices.Concat(gone, retyped)
	if slices.ContainsFunc(all, r.isGenerated) {
		return fmt.Errorf("%w: a generated column has changed", replica.ErrNeedsLoad)
	}
	if err := r.unlinkChildren(ctx, all); err != nil {
		return err
	}

	if r.DB.Dialect.IsMySQL() { // the statement that alters a column replaces all its attributes
		r.record.Objects = slices.DeleteFunc(r.record.Objects, func(o ddl.Object) bool {
			return o.Kind.IsOfColumn() && o.Kind != ddl.Identity && slices.Contains(gone, o.Name)
		})
	}
	err := r.drop(ctx, ddl.Select(r.record.Objects, func(o ddl.Object) bool {
		outlastsType := o.Kind.IsIndex() || o.Kind == ddl.NotNull || o.Kind == ddl.Remark || o.Kind == ddl.TableRemark
		return o.Uses(gone) || o.Uses(retyped) && !outlastsType
	}))
	if err != nil {
		return err
	}
	return r.saveRecord(ctx)
}

// UnlessTypeIsInTheWay turns an error of Alter into replica.ErrNeedsLoad if the full schema may have caused it. Such a
// table has more specific types, from which there may be no cast, and generated columns. A resync avoids both problems.
func UnlessTypeIsInTheWay(ctx context.Context, s *replica.Step, err error) error {
	_, isBlocked := errors.AsType[*replica.BlockedError](err)
	isOfServer := sqldb.Classify(err) != sqldb.Unknown && !store.IsTransient(ctx, err) && !store.LacksPrivilege(err)
	if s.Table.IsFull && (isOfServer && !errors.Is(err, replica.ErrTooWide) || isBlocked && s.Table.Layout != "") {
		return fmt.Errorf("%w: %s", replica.ErrNeedsLoad, err.Error())
	}
	return err
}
