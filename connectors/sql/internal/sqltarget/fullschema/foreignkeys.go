package fullschema

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

// A foreign key needs two tables that are ready, which different tasks may write. Each task first records that its
// table is ready, and then looks at the other one. So the later of the two creates the key. Where a foreign key is part
// of its table, as in SQLite, it needs no parent, and nothing here applies.

// link creates the table's foreign keys that are missing and not deferred, or only those to one parent. It reports whether some
// have to wait.
func (r *reconciler) link(ctx context.Context, parent *replica.Name) (hasWaiting bool, err error) {
	if r.Dialect.ForeignKeys() == nil {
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
	isValid, exists := r.present.Of(key)
	if isValid == "true" || exists && key.IsNotValid {
		return true, nil
	}
	if parent, err := r.ReadRecord(ctx, r.ReaderFor(ctx), key.Parent); err != nil || !parent.IsReady && !r.isFinal {
		return false, err
	}

	add, validate := r.Dialect.ForeignKeys().AddForeignKey(r.table, r.present, key)
	if !exists {
		unlock := r.lockLinks(ctx)
		cause, err := r.TryStatements(ctx, add...)
		unlock()
		if cause != nil || err != nil {
			return r.noteUnlinked(ctx, key, cause, err)
		}
	}
	if len(validate) == 0 {
		return true, nil
	}

	if cause, err := r.TryStatements(ctx, validate...); cause != nil || err != nil {
		return r.noteUnlinked(ctx, key, cause, err)
	}
	return true, nil
}

// noteUnlinked returns the result of linkOne after a statement has failed.
func (r *reconciler) noteUnlinked(ctx context.Context, key ddl.Object, cause, err error) (isLinked bool, _ error) {
	if err != nil {
		return false, err
	}
	refused := refusalOf(key, cause)
	if r.isOfRows(refused) && sqldb.Classify(cause) == sqldb.Constraint && !r.isFinal {
		return false, nil
	}

	if err := r.readCatalog(ctx); err != nil {
		return false, err
	}
	if _, exists := r.present.Of(key); !exists || r.isOfRows(refused) { // else the other table's task was faster
		r.refusals = append(r.refusals, refused)
	}
	return true, nil
}

// linkChildren creates the foreign keys to the table that have waited for it. Their own tables report those that are refused.
func (r *reconciler) linkChildren(ctx context.Context, children []replica.Name) error {
	for _, name := range children {
		if name == r.table.Name || r.Dialect.ForeignKeys() == nil {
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
		if err := child.linkForParent(ctx, r.table.Name); err != nil {
			return err
		}
	}
	return nil
}

// linkForParent is link for the task of a parent.
func (r *reconciler) linkForParent(ctx context.Context, parent replica.Name) (err error) {
	missing := ddl.Select(r.record.Objects, func(o ddl.Object) bool {
		return o.Kind == ddl.ForeignKey && o.Parent == parent && !o.IsDeferred && !r.present.Has(o)
	})
	if _, err := r.link(ctx, &parent); err != nil || len(missing) == 0 {
		return err
	}

	if r.record, err = r.ReadRecord(ctx, r.ReaderFor(ctx), r.table.Name); err != nil || r.record.Version == 0 {
		return err
	}
	return r.unlinkUnrecorded(ctx, missing)
}

// unlinkUnrecorded drops the foreign keys among some objects that the table's record no longer has.
//
// A parent's task may wait long before it can create a key, and the table's own task may give that key up meanwhile. Nobody would
// drop it later. So the parent's task reads the record after it has created a key, and the table's task reads the catalog after it
// has changed the record. At least one of them sees the work of the other.
func (r *reconciler) unlinkUnrecorded(ctx context.Context, objects []ddl.Object) error {
	if r.Dialect.ForeignKeys() == nil {
		return nil
	}
	return r.unlink(ctx, ddl.Select(objects, func(o ddl.Object) bool {
		return o.Kind == ddl.ForeignKey && !slices.ContainsFunc(r.record.Objects, o.Is)
	}))
}

// unlinkChildren drops the sink's own foreign keys that refer to one of some columns of the table, or with nil to any. They stay
// in their records, so they are created again when the table is next reconciled.
func (r *reconciler) unlinkChildren(ctx context.Context, columns []string) error {
	if r.Dialect.ForeignKeys() == nil {
		return nil
	}

	name := r.table.Name
	children, err := r.Dialect.ForeignKeys().ReadChildren(ctx, name)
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
		if r.present, err = r.ReadPresent(ctx, tx, name); err != nil {
			return err
		}

		c := ddl.Change{Table: r.table.Name, Drops: ddl.Select(keys, r.present.MayHave)}
		if err := tx.ExecAll(ctx, r.Dialect.ForeignKeys().DropForeignKeys(c)...); err != nil {
			return err
		}
		r.present, err = r.ReadPresent(ctx, tx, name)
		return err
	})
}

// unlinkDependents drops the foreign keys that would be in the way of a change.
func (r *reconciler) unlinkDependents(ctx context.Context, c ddl.Change) error {
	if r.Dialect.ForeignKeys() == nil || !r.record.IsReady {
		return nil
	}

	var columns []string
	blocked, includesOwn := r.Dialect.ForeignKeys().KeysInTheWay(c)
	for _, o := range blocked {
		columns = append(columns, o.Columns...)
	}
	if len(columns) == 0 {
		return nil
	}

	if includesOwn {
		keys := ddl.OfKind(r.record.Objects, ddl.ForeignKey)
		if err := r.unlink(ctx, ddl.Select(keys, func(o ddl.Object) bool { return o.Uses(columns) })); err != nil {
			return err
		}
	}
	return r.unlinkChildren(ctx, columns)
}

// Release implements [replica.SchemaReconciler].
func (m *Manager) Release(ctx context.Context, t *replica.Table) error {
	r, err := m.openReconciler(ctx, t)
	if r == nil {
		return err
	}
	return r.drop(ctx, ddl.Select(r.record.Objects, m.Dialect.BlocksRelease))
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
