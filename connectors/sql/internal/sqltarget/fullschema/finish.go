package fullschema

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// These are the last steps of tables with the full schema, when no more changes come. Each can be repeated.

// FinishConstraints creates the objects that are still missing, and checks the rows against all constraints. Its error names
// those that the rows violate. It only tries the deferred foreign keys, since the pipeline may go on after all.
func (m *Manager) FinishConstraints(ctx context.Context, tables []*replica.Table) (gaps []tablescan.SchemaGap, _ error) {
	tables = withFullSchema(tables)
	all, omissions := make([]*reconciler, len(tables)), make([][]tablestream.Omission, len(tables))
	err := m.Dialect.EachGrouped(ctx, len(tables), func(ctx context.Context, i int) (err error) {
		all[i], omissions[i], err = m.complete(ctx, tables[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	for i, t := range tables {
		for _, omitted := range omissions[i] {
			gaps = append(gaps, tablescan.SchemaGap{Table: t.Name, Omission: omitted})
		}
	}

	violated, err := m.findAllViolated(ctx, all)
	if err != nil {
		return nil, err
	}

	var violations []error
	for i, r := range all {
		for _, object := range violated[i] {
			violations = append(violations, fmt.Errorf("rows of table %s violate the %s", r.table.Name, object))
		}
		for _, refused := range r.refusals {
			gap := tablescan.SchemaGap{Table: r.table.Name, Omission: m.Omission(refused), IsRefused: true}
			gaps = append(gaps, gap)
		}
	}

	if len(violations) > 0 {
		const maxNamed = 20
		advice := errors.New("run penstock verify, or correct the rows or drop the constraint in the source")
		return nil, errors.Join(append(violations[:min(len(violations), maxNamed)], advice)...)
	}
	return gaps, nil
}

func withFullSchema(tables []*replica.Table) []*replica.Table {
	return slices.DeleteFunc(slices.Clone(tables), func(t *replica.Table) bool { return !t.IsFull })
}

// complete creates the missing objects of a table, apart from its foreign keys. It also returns what no replica can have.
func (m *Manager) complete(ctx context.Context, t *replica.Table) (*reconciler, []tablestream.Omission, error) {
	r, err := m.newReconciler(ctx, t)
	if err != nil {
		return nil, nil, err
	}
	if r.record.Structure == nil || !r.record.IsReady {
		return nil, nil, fmt.Errorf("table %s has not got its indexes and constraints yet. Let the pipeline catch up", t.Name)
	}

	r.isFinal = true
	design, err := r.reconcile(ctx, r.record.Structure)
	if err != nil {
		return nil, nil, fmt.Errorf("completing the schema of table %s: %w", t.Name, err)
	}

	if !HasOrderOf(t, ColumnNames(r.present.Description)) {
		const reason = "a new column was added at the end. That matters to SELECT *, and to an INSERT that names no columns"
		design.Omitted = append(design.Omitted, tablestream.Omission{Object: "the source's order of columns", Reason: reason})
	}
	return r, slices.Concat(design.Omitted, r.record.Structure.Omissions), nil
}

// findAllViolated returns the result of findViolated for each table. It first reads their catalogs again, since completing
// a table may have dropped the foreign keys of others.
func (m *Manager) findAllViolated(ctx context.Context, all []*reconciler) ([][]string, error) {
	err := m.Dialect.EachGrouped(ctx, len(all), func(ctx context.Context, i int) error {
		if err := all[i].readCatalog(ctx); err != nil {
			return fmt.Errorf("reading the constraints of table %s: %w", all[i].table.Name, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	violated := make([][]string, len(all))
	return violated, m.EachOverlapped(ctx, len(all), func(ctx context.Context, i int) (err error) {
		r, refusals := all[i], all[i].refusals
		if violated[i], err = r.findViolated(ctx); err != nil {
			r.present, r.refusals = nil, refusals // for the next attempt
			return fmt.Errorf("validating the constraints of table %s: %w", r.table.Name, err)
		}
		return nil
	})
}

var errOnlyTried = errors.New("the statement was only tried")

// tryDeferredKeys notes the deferred foreign keys that the server would refuse. It creates each and rolls that back,
// so only a database with transactions for DDL may defer keys.
func (r *reconciler) tryDeferredKeys(ctx context.Context) error {
	for _, key := range ddl.OfKind(r.missingDeferred(), ddl.ForeignKey) {
		suffix := ""
		if key.IsNotValid {
			suffix = " NOT VALID"
		}

		cause, err := store.Attempt(ctx, r.InDDLTransaction, func(tx *batches.Transaction) error {
			return cmp.Or(tx.ExecAll(ctx, ddl.AddForeignKey(r.DB.Dialect, r.table.Name, key, suffix)...), errOnlyTried)
		})
		if err != nil {
			return err
		}
		if !errors.Is(cause, errOnlyTried) {
			r.refusals = append(r.refusals, refusalOf(key, cause))
		}
	}
	return nil
}

func (r *reconciler) missingDeferred() []ddl.Object {
	return ddl.Select(r.record.Objects, func(o ddl.Object) bool { return o.IsDeferred && !r.present.Has(o) })
}

// addDeferred creates the objects that would have blocked a table's changes, and returns those that the server has refused.
// The pipeline must have stopped for good: it writes a changed key as a delete and an insert, and the delete would cascade.
func (m *Manager) addDeferred(ctx context.Context, t *replica.Table) ([]dialect.Refusal, error) {
	r, err := m.openReconciler(ctx, t)
	if r == nil {
		return nil, err
	}

	r.isFinal = true
	for _, o := range r.record.Objects {
		switch {
		case !o.IsDeferred:
		case o.Kind == ddl.ForeignKey:
			_, err = r.linkOne(ctx, o)
		case o.Kind == ddl.Generation:
			err = r.addGeneration(ctx, o)
		case !r.present.Has(o):
			err = r.addSeparately(ctx, []ddl.Object{o})
		}
		if err != nil {
			return nil, err
		}
	}
	return r.refusals, nil
}

// findViolated creates the table's missing foreign keys, and returns the constraints that its rows violate. The server
// has checked all but the foreign keys with each write. A NOT NULL or a translated check that the rows do not allow is
// left out instead.
func (r *reconciler) findViolated(ctx context.Context) (violated []string, _ error) {
	d := r.DB.Dialect
	if r.present == nil {
		if err := r.readCatalog(ctx); err != nil {
			return nil, err
		}
	}

	before := r.present
	if _, err := r.link(ctx, nil); err != nil {
		return nil, err
	}
	if err := r.tryDeferredKeys(ctx); err != nil {
		return nil, err
	}

	for _, o := range ddl.OfKind(r.missingDeferred(), ddl.Generation) {
		if _, err := r.tryGeneration(ctx, o); err != nil {
			return nil, err
		}
	}

	isSameKind := r.Dialect.IsSameKind(r.record.Structure.Dialect)
	for _, refused := range r.refusals {
		isExact := refused.Kind == ddl.Unique || refused.Kind == ddl.ForeignKey || refused.Kind == ddl.Check && isSameKind
		if isExact && r.isOfRows(refused) {
			violated = append(violated, refused.Object)
		}
	}

	for _, key := range ddl.OfKind(r.record.Objects, ddl.ForeignKey) {
		isJustValidated := false
		if wasValid, _ := before.Of(key); wasValid != "true" && r.Dialect.ForeignKeys() != nil {
			_, validate := r.Dialect.ForeignKeys().AddForeignKey(r.table, before, key)
			isJustValidated = len(validate) > 0
		}
		isRefused := slices.ContainsFunc(r.refusals, func(other dialect.Refusal) bool { return other.Object == key.String() })
		if key.IsNotValid || key.IsDeferred || isJustValidated || isRefused {
			continue
		}

		err := r.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
			hasOrphans, err := sqldb.HasRows(ctx, tx, ddl.Orphans(d, r.table.Name, key))
			if hasOrphans {
				violated = append(violated, key.String())
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("checking the %s: %w", key, err)
		}
	}
	return violated, nil
}

// AddDeferred creates the objects that have waited for the cutover, and returns those that the server has refused.
func (m *Manager) AddDeferred(ctx context.Context, tables []*replica.Table) (gaps []tablescan.SchemaGap, _ error) {
	tables = withFullSchema(tables)
	records, err := m.ReadRecords(ctx, m.DB, tables)
	if err != nil {
		return nil, err
	}

	refusals := make([][]dialect.Refusal, len(tables))
	err = m.EachOverlapped(ctx, len(tables), func(ctx context.Context, i int) (err error) {
		if !slices.ContainsFunc(records[i].Objects, func(o ddl.Object) bool { return o.IsDeferred }) {
			return nil
		}
		if refusals[i], err = m.addDeferred(ctx, tables[i]); err != nil {
			return fmt.Errorf("creating the last constraints of table %s: %w", tables[i].Name, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	for i, t := range tables {
		for _, refused := range refusals[i] {
			gaps = append(gaps, tablescan.SchemaGap{Table: t.Name, Omission: m.Omission(refused), IsRefused: true})
		}
	}
	return gaps, nil
}

// HasOrderOf reports whether a list of names has the source's columns in the same order as the table.
func HasOrderOf(t *replica.Table, names []string) bool {
	var places []int
	for _, c := range t.Columns {
		if at := slices.Index(names, c.Name); at >= 0 && c.Role == "" {
			places = append(places, at)
		}
	}
	return slices.IsSorted(places)
}

// ColumnNames returns the names of a table's columns, in their order.
func ColumnNames(t *sqldb.Table) (names []string) {
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	return names
}

// SetSequences sets the sequences and counters of some tables to their values in the source. It finds them in the
// target's catalog, so it also covers tables that a user has prepared.
func (m *Manager) SetSequences(ctx context.Context, tables []*replica.Table, values []tablescan.Sequence) error {
	byTable := map[replica.Name][]tablescan.Sequence{}
	for _, value := range values {
		byTable[value.Table] = append(byTable[value.Table], value)
	}

	tables = slices.DeleteFunc(slices.Clone(tables), func(t *replica.Table) bool { return byTable[t.Source] == nil })
	return m.Dialect.EachGrouped(ctx, len(tables), func(ctx context.Context, i int) error {
		t := tables[i]
		for _, value := range byTable[t.Source] {
			err := m.InDDLTransaction(ctx, func(tx *batches.Transaction) error { return m.setSequence(ctx, tx, t, value) })
			if err != nil {
				return fmt.Errorf("setting the sequence of column %s of table %s: %w", value.Column, t.Name, err)
			}
		}
		return nil
	})
}

func (m *Manager) setSequence(ctx context.Context, tx *batches.Transaction, t *replica.Table, value tablescan.Sequence) error {
	next, isNumber := new(big.Int).SetString(value.Next, 10)
	last, _ := new(big.Int).SetString(value.Last, 10) // it is nil if the source does not know it
	if !isNumber {
		return fmt.Errorf("its value %.40q is no number", value.Next)
	}

	at := slices.IndexFunc(t.Columns, func(c replica.Column) bool { return c.Source == value.Column })
	if at < 0 {
		return nil
	}
	return m.Dialect.SetCounter(ctx, tx, t, dialect.Counter{Column: t.Columns[at].Name, Sequence: value.Name, Next: next, Last: last})
}
