package fullschema

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

// The source has accepted each row. So if a constraint of the full schema refuses one, the constraint is wrong: the source has
// dropped it, and the structure which says so is still on its way. The constraint is removed, and the row is written again. The
// next structure restores the constraint if the source still has it and the rows allow that.

// violation is the error with which an object of a table has refused a row.
type violation struct {
	table *replica.Table
	kind  ddl.Kind
	cause error

	dropped []tablestream.Omission // by relax
}

// violations has those that wait for Relax. It is safe for concurrent use.
type violations struct {
	mu      sync.Mutex
	byTable map[replica.Name]*violation

	ofUser   map[replica.Name]string // the last error that none of the sink's own objects has caused
	reverted map[string]bool         // the columns that have got their Native back since they were last reconciled
}

func newViolations() *violations {
	return &violations{byTable: map[replica.Name]*violation{}, ofUser: map[replica.Name]string{}, reverted: map[string]bool{}}
}

// ViolatedKind returns the kind of object that may have caused an error, or "".
func (m *Manager) ViolatedKind(err error) ddl.Kind {
	switch {
	case errors.Is(err, batches.ErrNullRefused):
		return ddl.NotNull
	case errors.Is(err, batches.ErrOtherKey):
		return ddl.Unique
	}
	return m.Dialect.ViolatedKind(err)
}

// UnlessViolation returns the error of a step that has written rows. If one of the sink's own constraints may have refused them,
// the table waits, so that it is opened again.
func (m *Manager) UnlessViolation(t *replica.Table, err error) error {
	if !t.IsFull || err == nil {
		return err
	}

	v := m.violations
	v.mu.Lock()
	defer v.mu.Unlock()
	kind := m.ViolatedKind(err)
	if kind == "" || v.ofUser[t.Name] == err.Error() {
		return err
	}
	v.byTable[t.Name] = &violation{table: t, kind: kind, cause: err}
	return fmt.Errorf("%w: a constraint has refused a row that the source has accepted", replica.ErrPending)
}

// Relax implements [replica.SchemaReconciler].
func (m *Manager) Relax(ctx context.Context, t *replica.Table) ([]tablestream.Omission, error) {
	if err := m.dropHarmfulKeys(ctx, t); err != nil {
		return nil, err
	}

	v := m.violations
	v.mu.Lock()
	pending := v.byTable[t.Name]
	v.mu.Unlock()
	if pending == nil {
		return nil, nil
	}

	isRelaxed, err := m.relax(ctx, pending)
	if err != nil {
		return nil, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.byTable, t.Name)
	if !isRelaxed {
		v.ofUser[t.Name] = pending.cause.Error()
	}
	return pending.dropped, nil
}

// dropHarmfulKeys removes the foreign keys from and to a table if the user has lost the privilege to turn them off. A cascade would
// otherwise remove the rows that refer to one whose key changes.
func (m *Manager) dropHarmfulKeys(ctx context.Context, t *replica.Table) error {
	if !m.HasFullSchema || m.Dialect.SchemaServer().TurnsOffForeignKeys {
		return nil
	}
	if err := m.ReadServer(ctx); err != nil || m.Dialect.SchemaServer().TurnsOffForeignKeys {
		return err
	}

	r, err := m.openReconciler(ctx, t)
	if r == nil {
		return err
	}
	if err := r.unlink(ctx, ddl.OfKind(r.record.Objects, ddl.ForeignKey)); err != nil {
		return err
	}
	return r.unlinkChildren(ctx, nil)
}

// RelaxForLoad returns the error of a writer of ranges. If a type has refused a row, it makes room, and the range is written again.
func (m *Manager) RelaxForLoad(ctx context.Context, t *replica.Table, cause error) error {
	cause = m.UnlessUncomputable(ctx, t, cause)
	if !t.IsFull || m.ViolatedKind(cause) != ddl.Type {
		return m.Explain(cause)
	}

	switch isRelaxed, err := m.relax(ctx, &violation{table: t, kind: ddl.Type, cause: cause}); {
	case err != nil:
		return err
	case isRelaxed:
		return fmt.Errorf("%w: the type of a column has refused a value, and now holds it", replica.ErrPending)
	}
	return m.Explain(cause)
}

// relax removes what has refused a row, and reports whether it has found something of the sink's own.
func (m *Manager) relax(ctx context.Context, v *violation) (isRelaxed bool, err error) {
	defer m.Cache.Layouts.Clear()
	if isRelaxed, err := m.Dialect.MakeRoomFor(ctx, v.table, v.kind, v.cause); !errors.Is(err, errors.ErrUnsupported) {
		return isRelaxed, err
	}

	r, err := m.openReconciler(ctx, v.table)
	if r == nil {
		return false, err
	}
	suspects := ddl.Select(r.record.Objects, func(o ddl.Object) bool {
		return (o.Kind == v.kind || v.kind == ddl.Index && o.Kind.IsIndex()) && r.present.MayHave(o)
	})
	named := ddl.Select(suspects, func(o ddl.Object) bool { return NamesWord(v.cause.Error(), o.Name) })
	if len(named) > 0 {
		suspects = named
	}
	for _, o := range suspects {
		const reason = "it has refused a row that the source has accepted. It is restored if the source still has it"
		v.dropped = append(v.dropped, tablestream.Omission{Object: o.String(), Reason: reason})
	}
	return len(suspects) > 0, r.drop(ctx, suspects)
}

// NamesWord reports whether a message has a name, and not only as a part of a longer one.
func NamesWord(message, name string) bool {
	return name != "" && regexp.MustCompile("(^|[\"'`. ])"+regexp.QuoteMeta(name)+"($|[\"'`, ])").MatchString(message)
}

// RevertColumns changes columns back to their Native type. clauseFor returns the clause of ALTER TABLE for a column that may
// have refused a row, and otherwise "". A column is left out if its Native has not helped before.
func (m *Manager) RevertColumns(ctx context.Context, t *replica.Table, clauseFor func(*replica.Column, *dialect.Present) string) (bool, error) {
	var present *dialect.Present
	err := m.InDDLTransaction(ctx, func(tx *batches.Transaction) (err error) {
		present, err = m.ReadPresent(ctx, tx, m.NameOf(t))
		return err
	})
	if err != nil {
		return false, err
	}

	var names, clauses []string
	for i, c := range t.Columns {
		if c.Role != "" || present.Columns[c.Name] == nil || present.Columns[c.Name].IsGenerated || m.violations.isReverted(t, c.Name) {
			continue
		}
		if clause := clauseFor(&t.Columns[i], present); clause != "" {
			names, clauses = append(names, c.Name), append(clauses, clause)
		}
	}
	if len(names) == 0 {
		return false, nil
	}

	if err := m.clearForNative(ctx, t, names); err != nil {
		return false, err
	}
	cause, err := m.TryStatements(ctx, m.AlterWith(t, clauses)...)
	if err == nil {
		m.violations.noteReverted(t, names)
	}
	if cause != nil || err != nil {
		return false, err
	}
	return true, m.recordReverted(ctx, t, names)
}

// recordReverted keeps the closer types of some columns out of later staging tables, until the table is reconciled. The load of a
// table without a key begins again with a new staging table, which would otherwise refuse the same value without end.
func (m *Manager) recordReverted(ctx context.Context, t *replica.Table, columns []string) error {
	return m.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
		record, err := m.ReadRecord(ctx, tx, t.Name)
		if err != nil || record.Version == 0 {
			return err
		}

		record.Reverted = slices.Compact(slices.Sorted(slices.Values(slices.Concat(record.Reverted, columns))))
		return m.writeRecord(ctx, tx, t.Name, *record)
	})
}

func (m *Manager) clearForNative(ctx context.Context, t *replica.Table, columns []string) error {
	if t.IsStaged {
		return nil
	}
	r, err := m.openReconciler(ctx, t)
	if r == nil || len(r.record.Objects) == 0 {
		return err
	}
	if m.Dialect.RedefinesColumns() {
		return r.clearColumns(ctx, columns, nil)
	}
	return r.clearColumns(ctx, nil, columns)
}

func revertedKey(t *replica.Table, column string) string {
	return fmt.Sprint(t.Name, "\x00", t.IsStaged, column)
}

func (v *violations) isReverted(t *replica.Table, column string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.reverted[revertedKey(t, column)]
}

func (v *violations) noteReverted(t *replica.Table, columns []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, column := range columns {
		v.reverted[revertedKey(t, column)] = true
	}
}

// forgetReverted is called when a table may get closer types and other constraints.
func (v *violations) forgetReverted(t *replica.Table) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.ofUser, t.Name)
	for _, c := range t.Columns {
		delete(v.reverted, revertedKey(t, c.Name))
	}
}
