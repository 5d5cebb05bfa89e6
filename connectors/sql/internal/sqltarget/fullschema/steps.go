package fullschema

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// This file has what Create, Stage, Alter and Swap do besides their usual work for a table with the full schema.

// PrepareTypes implements [replica.SchemaReconciler].
func (m *Manager) PrepareTypes(ctx context.Context, t *replica.Table, s *tablestream.Structure) error {
	_, err := m.prepareTypes(ctx, t, ddl.NewDesign(m.Dialect.SchemaServer(), t, s, nil), dialect.WidenTypes)
	return err
}

func (m *Manager) prepareTypes(ctx context.Context, t *replica.Table, design *ddl.Design, mode dialect.TypeMode) ([]dialect.Refusal, error) {
	if types := m.Dialect.UserTypes(); types != nil {
		return types.PrepareUserTypes(ctx, t, design, mode)
	}
	return nil, nil
}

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

	if err := m.CreateAsDesigned(ctx, tx, s, t); err != nil || !s.Structure.HasRowSecurity {
		return err
	}
	return m.Dialect.SecureRows(ctx, tx, t)
}

// CreateAsDesigned creates a table with as much of its design as the server accepts. Reconcile reports what it lacks.
func (m *Manager) CreateAsDesigned(ctx context.Context, tx *batches.Transaction, s *replica.Step, t *replica.Table) error {
	design := ddl.NewDesign(m.Dialect.SchemaServer(), t, s.Structure, nil)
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

		declared := design.Types[i]
		if types := m.Dialect.UserTypes(); types != nil {
			if declared, err = types.DeclareType(ctx, tx, design, i, c); err != nil {
				return err
			}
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
			cause, err := m.Dialect.TryDDL(ctx, tx, func() error {
				if key == "" {
					return tx.ExecAll(ctx, m.CreateForLoad(s, variant)...)
				}
				return m.Dialect.Partitions().CreatePartitioned(ctx, tx, variant, design)
			})
			if cause == nil {
				return err
			}
		}
	}
	return tx.ExecAll(ctx, m.CreateForLoad(s, t)...)
}

// ClearForAlter removes the objects that use a column which a step changes. It returns the alterations that are left to make.
func (m *Manager) ClearForAlter(ctx context.Context, s *replica.Step) ([]replica.Alteration, error) {
	if !s.Table.IsFull {
		return s.Alterations(), nil
	}

	var alterations []replica.Alteration
	var gone, retyped []string
	for _, a := range s.Alterations() {
		if s.Retypes(a) && a.From.Native == a.To.Native && m.Dialect.KeepsType(a) {
			a.From = &replica.Column{ID: a.From.ID, Name: a.From.Name, Native: a.To.Native, Type: a.To.Type, IsKey: a.From.IsKey}
		}
		switch {
		case a.From == nil:
		case a.To == nil || a.To.Name != a.From.Name || m.Dialect.RedefinesColumns():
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
	if slices.ContainsFunc(all, r.present.IsGenerated) {
		return fmt.Errorf("%w: a generated column has changed", replica.ErrNeedsLoad)
	}
	if err := r.unlinkChildren(ctx, all); err != nil {
		return err
	}

	if r.Dialect.RedefinesColumns() { // the statement that alters a column replaces all its attributes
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
func (m *Manager) UnlessTypeIsInTheWay(ctx context.Context, s *replica.Step, err error) error {
	_, isBlocked := errors.AsType[*replica.BlockedError](err)
	isOfServer := sqldb.Classify(err) != sqldb.Unknown && !store.IsTransient(ctx, err) && !m.LacksPrivilege(err)
	if s.Table.IsFull && (isOfServer && !errors.Is(err, replica.ErrTooWide) || isBlocked && s.Table.Layout != "") {
		return fmt.Errorf("%w: %s", replica.ErrNeedsLoad, err.Error())
	}
	return err
}

// ClearForSwap removes the objects of a table that are in the way of its swap, and returns its record, or nil if it has none.
// The indexes stay if its columns do, so that the new rows have them from the start.
func (m *Manager) ClearForSwap(ctx context.Context, s *replica.Step) (*ddl.Record, error) {
	r, err := m.openReconciler(ctx, s.Table)
	if r == nil {
		return nil, err
	}

	r.record.IsReady = false
	if err := r.saveRecord(ctx); err != nil {
		return nil, err
	}
	if err := r.unlinkChildren(ctx, nil); err != nil {
		return nil, err
	}

	keepsIndexes := s.Table.IsFull && s.From != nil && len(s.Alterations()) == 0
	err = r.drop(ctx, ddl.Select(r.record.Objects, func(o ddl.Object) bool {
		if o.Kind.IsIndex() {
			return !keepsIndexes
		}
		return m.Dialect.BlocksSwap(o)
	}))
	if err != nil {
		return nil, err
	}

	for i := range r.record.Objects {
		r.record.Objects[i].IsDone = false
	}
	return r.record, r.saveRecord(ctx)
}

// UpdateRecord brings the record of a table up to date in the transaction of its swap.
func (m *Manager) UpdateRecord(ctx context.Context, s *dialect.Swap) error {
	switch {
	case s.Record == nil:
		return nil
	case !s.Table.IsFull:
		return m.DeleteRecord(ctx, s.Tx, s.Table.Name)
	}
	s.Record.Layout = s.Table.Layout
	return m.writeRecord(ctx, s.Tx, s.Table.Name, *s.Record)
}

// TakeNameOfPartition renames the partition that has the name of a new replica, which the source has detached. The
// resync of the partitioned table then removes the partition.
func (m *Manager) TakeNameOfPartition(ctx context.Context, tx *batches.Transaction, name replica.Name) error {
	if m.Dialect.Partitions() == nil {
		return nil
	}
	if isOwn, err := m.Dialect.Partitions().IsOwnPartition(ctx, tx, name); !isOwn {
		return err
	}
	return tx.ExecAll(ctx, "ALTER TABLE "+m.QuoteTable(m.SQLName(name))+" RENAME TO "+store.NewIndexName())
}
