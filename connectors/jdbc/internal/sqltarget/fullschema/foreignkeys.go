package fullschema

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// A foreign key needs two tables that are ready, which different tasks may write. Each task first records that its
// table is ready, and then looks at the other one. So the later of the two creates the key. In SQLite a key needs no
// parent, and is part of its table.
//
// The two tables may be at different points of the log. So PostgreSQL gets the key as NOT VALID, and is then asked to validate
// it. If the rows do not agree yet, that is tried again with the next structure, and at the latest by the cutover.

// link creates the table's foreign keys that are missing and not deferred, or only those to one parent. It reports whether some
// have to wait.
func (r *reconciler) link(ctx context.Context, parent *replica.Name) (hasWaiting bool, err error) {
	if r.DB.Dialect == sqldb.SQLite {
		return false, nil
	}

	for _, key := range ddl.OfKind(r.record.Objects, ddl.ForeignKey) {
		if key.IsDeferred || parent != nil && key.Parent != *parent {
			continue
		}

		isLinked, err := r.linkOne(ctx, key)
		if err != nil {
			return false, err
		}
		hasWaiting = hasWaiting || !isLinked
	}
	return hasWaiting, nil
}

// linkOne creates and validates a foreign key. It reports false if the key has to wait for its parent or for rows. If
// the server refuses the key for another reason, linkOne records the refusal and reports true.
func (r *reconciler) linkOne(ctx context.Context, key ddl.Object) (isLinked bool, err error) {
	const firstWithUnvalidatedPartitions = 18
	d := r.DB.Dialect
	isValid, exists := r.present.of(key)
	if isValid == "true" || exists && key.IsNotValid {
		return true, nil
	}
	if parent, err := r.ReadRecord(ctx, r.ReaderFor(ctx), key.Parent); err != nil || !parent.IsReady && !r.isFinal {
		return false, err
	}

	suffix, isPartitioned := "", r.present.facts[fact{kind: factPartition}] != ""
	if d == sqldb.PostgreSQL && (!isPartitioned || key.IsNotValid || r.SchemaServer().Version >= firstWithUnvalidatedPartitions) {
		suffix = " NOT VALID"
	}

	if !exists {
		unlock := r.lockLinks(ctx)
		cause, err := store.Attempt(ctx, r.InDDLTransaction, func(tx *batches.Transaction) error {
			return tx.ExecAll(ctx, ddl.AddForeignKey(d, r.table.Name, key, suffix)...)
		})
		unlock()
		if cause != nil || err != nil {
			return r.noteUnlinked(ctx, key, cause, err)
		}
	}
	if d != sqldb.PostgreSQL || key.IsNotValid {
		return true, nil
	}

	cause, err := store.Attempt(ctx, r.InDDLTransaction, func(tx *batches.Transaction) error {
		return tx.ExecAll(ctx, "ALTER TABLE "+ddl.TableOf(d, r.table.Name, key)+" VALIDATE CONSTRAINT "+d.Quote(key.Name))
	})
	if cause != nil || err != nil {
		return r.noteUnlinked(ctx, key, cause, err)
	}
	return true, nil
}

// noteUnlinked returns the result of linkOne after a statement has failed.
func (r *reconciler) noteUnlinked(ctx context.Context, key ddl.Object, cause, err error) (isLinked bool, _ error) {
	if err != nil {
		return false, err
	}
	refused := refusal{key.String(), key.Kind, cause}
	if refused.isOfRows() && sqldb.Classify(cause) == sqldb.Constraint && !r.isFinal {
		return false, nil
	}

	if err := r.readCatalog(ctx); err != nil {
		return false, err
	}
	if _, exists := r.present.of(key); !exists || refused.isOfRows() { // else the other table's task was faster
		r.refusals = append(r.refusals, refused)
	}
	return true, nil
}

// linkChildren creates the foreign keys to the table that have waited for it. Their own tables report those that are refused.
func (r *reconciler) linkChildren(ctx context.Context, children []replica.Name) error {
	for _, name := range children {
		if name == r.table.Name || r.DB.Dialect == sqldb.SQLite {
			continue
		}

		child, err := r.newReconciler(ctx, &replica.Table{Name: name})
		if err != nil {
			return err
		}
		if !child.record.IsReady {
			continue
		}

		if exists, _, err := r.Inspect(ctx, name); err != nil {
			return err
		} else if !exists {
			continue
		}
		if err := child.readCatalog(ctx); err != nil {
			return err
		}
		if _, err := child.link(ctx, &r.table.Name); err != nil {
			return err
		}
	}
	return nil
}

// These select the namespace and the name of each table with a foreign key to a table.
const (
	postgreSQLChildrenQuery = `
SELECT DISTINCT nspname, relname FROM pg_constraint JOIN pg_class c ON c.oid = COALESCE(pg_partition_root(conrelid), conrelid)
JOIN pg_namespace n ON n.oid = relnamespace WHERE contype = 'f' AND confrelid = to_regclass($1)`

	mySQLChildrenQuery = `
SELECT DISTINCT IF(? = '', '', constraint_schema), table_name FROM information_schema.referential_constraints
WHERE unique_constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND referenced_table_name = ?`
)

// unlinkChildren drops the sink's own foreign keys that refer to one of some columns of the table, or with nil to any. They stay
// in their records, so they are created again when the table is next reconciled.
func (r *reconciler) unlinkChildren(ctx context.Context, columns []string) error {
	d, name := r.DB.Dialect, r.table.Name
	query, args := mySQLChildrenQuery, []any{name.Namespace, name.Namespace, name.Table}
	if d == sqldb.SQLite {
		return nil
	} else if d == sqldb.PostgreSQL {
		query, args = postgreSQLChildrenQuery, []any{d.QuoteTable(r.SQLName(name))}
	}

	children, err := sqldb.Texts(ctx, r.ReaderFor(ctx), query, args...)
	if err != nil {
		return r.Explain(err)
	}

	for _, row := range children {
		child, err := r.newReconciler(ctx, &replica.Table{Name: replica.Name{Namespace: row[0], Table: row[1]}})
		if err != nil {
			return err
		}

		keys := ddl.Select(child.record.Objects, func(o ddl.Object) bool {
			isReferred := func(column string) bool { return slices.Contains(columns, column) }
			return o.Kind == ddl.ForeignKey && o.Parent == name &&
				(columns == nil || slices.ContainsFunc(o.ParentColumns, isReferred))
		})
		if err := child.unlink(ctx, keys); err != nil {
			return err
		}
	}
	return r.readCatalog(ctx) // the table may refer to itself
}

// unlink drops some of the table's foreign keys, and leaves them in its record.
func (r *reconciler) unlink(ctx context.Context, keys []ddl.Object) error {
	if len(keys) == 0 {
		return nil
	}

	defer r.lockLinks(ctx)()

	return r.InDDLTransaction(ctx, func(tx *batches.Transaction) (err error) {
		name := r.SQLName(r.table.Name)
		if r.present, err = r.readPresent(ctx, tx, name); err != nil {
			return err
		}

		c := ddl.Change{Table: r.table.Name, Drops: ddl.Select(keys, r.present.mayHave)}
		statements := ddl.ChangeInPostgreSQL(c, nil, "")
		if d := r.DB.Dialect; d.IsMySQL() {
			statements = ddl.ChangeInMySQL(d, c, nil, nil)
		}
		if err := tx.ExecAll(ctx, statements...); err != nil {
			return err
		}
		r.present, err = r.readPresent(ctx, tx, name)
		return err
	})
}

// unlinkDependents drops the foreign keys that would be in the way of a change. A key needs a unique index in its parent. MySQL
// also needs an index in the child, and changes the type of no column that a key has.
func (r *reconciler) unlinkDependents(ctx context.Context, c *ddl.Change) error {
	needed := ddl.OfKind(c.Drops, ddl.Unique)
	if r.DB.Dialect.IsMySQL() {
		needed = slices.Concat(
			ddl.OfKind(c.Drops, ddl.Index, ddl.Unique, ddl.Type, ddl.Identity),
			ddl.OfKind(c.Adds, ddl.Type, ddl.Identity, ddl.NotNull))
	}

	var columns []string
	for _, o := range needed {
		columns = append(columns, o.Columns...)
	}
	if len(columns) == 0 || !r.record.IsReady || r.DB.Dialect == sqldb.SQLite {
		return nil
	}

	if r.DB.Dialect.IsMySQL() {
		keys := ddl.OfKind(r.record.Objects, ddl.ForeignKey)
		if err := r.unlink(ctx, ddl.Select(keys, func(o ddl.Object) bool { return o.Uses(columns) })); err != nil {
			return err
		}
	}
	return r.unlinkChildren(ctx, columns)
}

// Release implements [replica.Furnisher].
func (m *Manager) Release(ctx context.Context, t *replica.Table) error {
	r, err := m.openReconciler(ctx, t)
	if r == nil {
		return err
	}
	if m.SchemaServer().Dialect == sqldb.MySQL { // no other table of the database could have a check of the same name
		return r.drop(ctx, ddl.OfKind(r.record.Objects, ddl.ForeignKey, ddl.Check))
	}
	return r.drop(ctx, ddl.OfKind(r.record.Objects, ddl.ForeignKey))
}

// openReconciler returns a reconciler that has read the catalog, or nil if the table is gone or has no record.
func (m *Manager) openReconciler(ctx context.Context, t *replica.Table) (*reconciler, error) {
	live := *t
	live.IsStaged = false
	r, err := m.newReconciler(ctx, &live)
	if err != nil || r.record.Version == 0 {
		return nil, err
	}

	if description, err := m.DB.Describe(ctx, m.ReaderFor(ctx), m.NameOf(&live)); description == nil {
		return nil, m.Explain(err)
	}
	if err := r.readCatalog(ctx); err != nil {
		return nil, err
	}
	return r, nil
}
