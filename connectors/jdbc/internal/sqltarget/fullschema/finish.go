package fullschema

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// These are the last steps of tables with the full schema, when no more changes come. Each can be repeated.

// FinishConstraints creates the objects that are still missing, and checks the rows against all constraints. Its error names
// those that the rows violate. It only tries the deferred foreign keys, since the pipeline may go on after all.
func (m *Manager) FinishConstraints(ctx context.Context, tables []*replica.Table) (gaps []tablescan.SchemaGap, _ error) {
	tables = withFullSchema(tables)
	all, omissions := make([]*reconciler, len(tables)), make([][]tablestream.Omission, len(tables))
	err := m.EachGrouped(ctx, len(tables), func(ctx context.Context, i int) (err error) {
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
			gap := tablescan.SchemaGap{Table: r.table.Name, Omission: refused.omission(), IsRefused: refused.isAvoidable()}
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

	if !hasOrderOf(t, columnNames(r.present.Description)) {
		const reason = "a new column was added at the end. That matters to SELECT *, and to an INSERT that names no columns"
		design.Omitted = append(design.Omitted, tablestream.Omission{Object: "the source's order of columns", Reason: reason})
	}
	return r, slices.Concat(design.Omitted, r.record.Structure.Omissions), nil
}

// findAllViolated returns the result of findViolated for each table. It first reads their catalogs again, since completing
// a table may have dropped the foreign keys of others.
func (m *Manager) findAllViolated(ctx context.Context, all []*reconciler) ([][]string, error) {
	err := m.EachGrouped(ctx, len(all), func(ctx context.Context, i int) error {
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

// isAvoidable reports whether the user can remove the cause of the refusal. The user can't if the target's rows differ
// from the source's, or if an enum has an extra label.
func (r refusal) isAvoidable() bool {
	if errors.Is(r.cause, errOtherLabels) {
		return false
	}
	return !r.isOfRows() || r.kind == ddl.Default || r.kind == ddl.Index
}

var errOnlyTried = errors.New("the statement was only tried")

// tryDeferredKeys notes the deferred foreign keys that the server would refuse. It creates each and rolls that back. Only
// PostgreSQL has deferred keys, and it has transactions for DDL.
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
			r.refusals = append(r.refusals, refusal{key.String(), key.Kind, cause})
		}
	}
	return nil
}

func (r *reconciler) missingDeferred() []ddl.Object {
	return ddl.Select(r.record.Objects, func(o ddl.Object) bool { return o.IsDeferred && !r.present.has(o) })
}

// addDeferred creates the objects that would have blocked a table's changes, and returns those that the server has refused.
// The pipeline must have stopped for good: it writes a changed key as a delete and an insert, and the delete would cascade.
func (m *Manager) addDeferred(ctx context.Context, t *replica.Table) ([]refusal, error) {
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
		case !r.present.has(o):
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

	isSameKind := d != sqldb.SQLite && (d == sqldb.PostgreSQL) == (r.record.Structure.Dialect == tablestream.PostgreSQL)
	for _, refused := range r.refusals {
		isExact := refused.kind == ddl.Unique || refused.kind == ddl.ForeignKey || refused.kind == ddl.Check && isSameKind
		if isExact && refused.isOfRows() {
			violated = append(violated, refused.object)
		}
	}

	for _, key := range ddl.OfKind(r.record.Objects, ddl.ForeignKey) {
		wasValid, _ := before.of(key)
		isJustValidated := d == sqldb.PostgreSQL && wasValid != "true"
		isRefused := slices.ContainsFunc(r.refusals, func(other refusal) bool { return other.object == key.String() })
		if key.IsNotValid || key.IsDeferred || isJustValidated || isRefused {
			continue
		}

		err := r.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
			hasOrphans, err := store.HasRows(ctx, tx, ddl.Orphans(d, r.table.Name, key))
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

// DropColumnsInSQLite removes some columns from a table, which SQLite can't do in place for those of the primary key or
// of an index. The table keeps its constraints, and the indexes and triggers that do not need those columns.
func (m *Manager) DropColumnsInSQLite(ctx context.Context, t *replica.Table, columns []string) error {
	const indexesQuery = "SELECT l.name, i.name FROM pragma_index_list(?1) l, pragma_index_info(l.name) i " +
		"WHERE l.origin = 'c' AND i.name IS NOT NULL"
	defer m.Cache.Layouts.Clear()

	return m.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
		present, err := m.Describe(ctx, tx, m.NameOf(t))
		if err != nil {
			return err
		}
		record, err := m.ReadRecord(ctx, tx, t.Name)
		if err != nil {
			return err
		}
		parts, err := sqldb.Texts(ctx, tx, indexesQuery, t.Name.Table)
		if err != nil {
			return err
		}

		isDropped := func(name string) bool { return slices.Contains(columns, name) }
		rest := *present.Description
		rest.Columns = slices.DeleteFunc(slices.Clone(rest.Columns), func(c sqldb.Column) bool { return isDropped(c.Name) })
		rest.Key = slices.DeleteFunc(slices.Clone(rest.Key), isDropped)
		if len(rest.Columns) == len(present.Description.Columns) {
			return nil
		}

		for _, part := range parts {
			if isDropped(part[1]) {
				if err := tx.ExecAll(ctx, "DROP INDEX IF EXISTS "+m.DB.Dialect.Quote(part[0])); err != nil {
					return err
				}
			}
		}
		return m.rebuildInSQLite(ctx, tx, &rest, ddl.Select(record.Objects, func(o ddl.Object) bool { return o.IsDone }))
	})
}

// AddDeferred creates the objects that have waited for the cutover, and returns those that the server has refused.
func (m *Manager) AddDeferred(ctx context.Context, tables []*replica.Table) (gaps []tablescan.SchemaGap, _ error) {
	tables = withFullSchema(tables)
	records, err := m.ReadRecords(ctx, m.DB, tables)
	if err != nil {
		return nil, err
	}

	refusals := make([][]refusal, len(tables))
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
			gaps = append(gaps, tablescan.SchemaGap{Table: t.Name, Omission: refused.omission(), IsRefused: true})
		}
	}
	return gaps, nil
}
