package sink

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/fullschema"
)

// A foreign key needs two tables that are ready, which different tasks may write. Each task first records that its table is ready,
// and then looks at the other one. So the later of the two creates the key. In SQLite a key needs no parent, and is part of its table.
//
// The two tables may be at different points of the log. So PostgreSQL gets the key as NOT VALID, and is then asked to validate
// it. If the rows do not agree yet, that is tried again with the next structure, and at the latest by the cutover.

// link creates the table's foreign keys that are missing and not deferred, or only those to one parent. It reports whether some
// have to wait.
func (f *furnisher) link(ctx context.Context, parent *replica.Name) (hasWaiting bool, err error) {
	if f.db.Dialect == sqldb.SQLite {
		return false, nil
	}

	for _, key := range fullschema.OfKind(f.record.Objects, fullschema.ForeignKey) {
		if key.IsDeferred || parent != nil && key.Parent != *parent {
			continue
		}
		isLinked, err := f.linkOne(ctx, key)
		if err != nil {
			return false, err
		}
		hasWaiting = hasWaiting || !isLinked
	}
	return hasWaiting, nil
}

// linkOne reports false if the key has to wait. A key that the server refuses for another reason than its rows does not.
func (f *furnisher) linkOne(ctx context.Context, key fullschema.Object) (isLinked bool, err error) {
	const firstWithUnvalidatedPartitions = 18
	d := f.db.Dialect
	isValid, exists := f.present.of(key)
	if isValid == "true" || exists && key.IsNotValid {
		return true, nil
	}
	if parent, err := f.readRecord(ctx, f.readerFor(ctx), key.Parent); err != nil || !parent.IsReady && !f.isFinal {
		return false, err
	}

	suffix, isPartitioned := "", f.present.facts[fact{kind: factPartition}] != ""
	if d == sqldb.PostgreSQL && (!isPartitioned || key.IsNotValid || f.schemaServer().Version >= firstWithUnvalidatedPartitions) {
		suffix = " NOT VALID"
	}
	if !exists {
		f.full.linking.Lock()
		cause, err := attempt(ctx, f.alone, func(tx *batches.Transaction) error {
			return tx.ExecAll(ctx, fullschema.AddForeignKey(d, f.table.Name, key, suffix)...)
		})
		f.full.linking.Unlock()
		if cause != nil || err != nil {
			return f.noteUnlinked(ctx, key, cause, err)
		}
	}
	if d != sqldb.PostgreSQL || key.IsNotValid {
		return true, nil
	}

	cause, err := attempt(ctx, f.alone, func(tx *batches.Transaction) error {
		return tx.ExecAll(ctx, "ALTER TABLE "+fullschema.TableOf(d, f.table.Name, key)+" VALIDATE CONSTRAINT "+d.Quote(key.Name))
	})
	if cause != nil || err != nil {
		return f.noteUnlinked(ctx, key, cause, err)
	}
	return true, nil
}

// noteUnlinked returns the result of linkOne after a statement has failed.
func (f *furnisher) noteUnlinked(ctx context.Context, key fullschema.Object, cause, err error) (isLinked bool, _ error) {
	if err != nil {
		return false, err
	}
	refused := refusal{key.String(), key.Kind, cause}
	if refused.isOfRows() && sqldb.Classify(cause) == sqldb.Constraint && !f.isFinal {
		return false, nil
	}

	if err := f.readCatalog(ctx); err != nil {
		return false, err
	}
	if _, exists := f.present.of(key); !exists || refused.isOfRows() { // else the other table's task was faster
		f.refusals = append(f.refusals, refused)
	}
	return true, nil
}

// linkChildren creates the foreign keys to the table that have waited for it. Their own tables report those that are refused.
func (f *furnisher) linkChildren(ctx context.Context, children []replica.Name) error {
	for _, name := range children {
		if name == f.table.Name || f.db.Dialect == sqldb.SQLite {
			continue
		}
		child, err := f.newFurnisher(ctx, &replica.Table{Name: name})
		if err != nil {
			return err
		}
		if !child.record.IsReady {
			continue
		}

		if exists, _, err := f.Inspect(ctx, name); err != nil {
			return err
		} else if !exists {
			continue
		}
		if err := child.readCatalog(ctx); err != nil {
			return err
		}
		if _, err := child.link(ctx, &f.table.Name); err != nil {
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
// in their records, so they are created again when the table is next furnished.
func (f *furnisher) unlinkChildren(ctx context.Context, columns []string) error {
	d, name := f.db.Dialect, f.table.Name
	query, args := mySQLChildrenQuery, []any{name.Namespace, name.Namespace, name.Table}
	if d == sqldb.SQLite {
		return nil
	} else if d == sqldb.PostgreSQL {
		query, args = postgreSQLChildrenQuery, []any{d.QuoteTable(f.sqlName(name))}
	}
	children, err := sqldb.Texts(ctx, f.readerFor(ctx), query, args...)
	if err != nil {
		return f.explain(err)
	}

	for _, row := range children {
		child, err := f.newFurnisher(ctx, &replica.Table{Name: replica.Name{Namespace: row[0], Table: row[1]}})
		if err != nil {
			return err
		}
		keys := fullschema.Select(child.record.Objects, func(o fullschema.Object) bool {
			isReferred := func(column string) bool { return slices.Contains(columns, column) }
			return o.Kind == fullschema.ForeignKey && o.Parent == name && (columns == nil || slices.ContainsFunc(o.ParentColumns, isReferred))
		})
		if err := child.unlink(ctx, keys); err != nil {
			return err
		}
	}
	return f.readCatalog(ctx) // the table may refer to itself
}

// unlink drops some of the table's foreign keys, and leaves them in its record.
func (f *furnisher) unlink(ctx context.Context, keys []fullschema.Object) error {
	if len(keys) == 0 {
		return nil
	}
	f.full.linking.Lock()
	defer f.full.linking.Unlock()

	return f.alone(ctx, func(tx *batches.Transaction) (err error) {
		name := f.sqlName(f.table.Name)
		if f.present, err = f.readPresent(ctx, tx, name); err != nil {
			return err
		}
		c := fullschema.Change{Table: f.table.Name, Drops: fullschema.Select(keys, f.present.mayHave)}
		statements := fullschema.ChangeInPostgreSQL(c, nil, "")
		if d := f.db.Dialect; d.IsMySQL() {
			statements = fullschema.ChangeInMySQL(d, c, nil, nil)
		}
		if err := tx.ExecAll(ctx, statements...); err != nil {
			return err
		}
		f.present, err = f.readPresent(ctx, tx, name)
		return err
	})
}

// unlinkDependents drops the foreign keys that would be in the way of a change. A key needs a unique index in its parent. MySQL
// also needs an index in the child, and changes the type of no column that a key has.
func (f *furnisher) unlinkDependents(ctx context.Context, c *fullschema.Change) error {
	needed := fullschema.OfKind(c.Drops, fullschema.Unique)
	if f.db.Dialect.IsMySQL() {
		needed = slices.Concat(
			fullschema.OfKind(c.Drops, fullschema.Index, fullschema.Unique, fullschema.Type, fullschema.Identity),
			fullschema.OfKind(c.Adds, fullschema.Type, fullschema.Identity, fullschema.NotNull))
	}
	var columns []string
	for _, o := range needed {
		columns = append(columns, o.Columns...)
	}
	if len(columns) == 0 || !f.record.IsReady || f.db.Dialect == sqldb.SQLite {
		return nil
	}

	if f.db.Dialect.IsMySQL() {
		keys := fullschema.OfKind(f.record.Objects, fullschema.ForeignKey)
		if err := f.unlink(ctx, fullschema.Select(keys, func(o fullschema.Object) bool { return o.Uses(columns) })); err != nil {
			return err
		}
	}
	return f.unlinkChildren(ctx, columns)
}

// Release implements [replica.Furnisher].
func (r *replicaTarget) Release(ctx context.Context, t *replica.Table) error {
	f, err := r.openFurnisher(ctx, t)
	if f == nil {
		return err
	}
	return f.drop(ctx, fullschema.OfKind(f.record.Objects, fullschema.ForeignKey))
}

// openFurnisher returns a furnisher that has read the catalog, or nil if the table is gone or has no record.
func (r *replicaTarget) openFurnisher(ctx context.Context, t *replica.Table) (*furnisher, error) {
	live := *t
	live.IsStaged = false
	f, err := r.newFurnisher(ctx, &live)
	if err != nil || f.record.Version == 0 {
		return nil, err
	}

	if description, err := r.db.Describe(ctx, r.readerFor(ctx), r.nameOf(&live)); description == nil {
		return nil, r.explain(err)
	}
	if err := f.readCatalog(ctx); err != nil {
		return nil, err
	}
	return f, nil
}
