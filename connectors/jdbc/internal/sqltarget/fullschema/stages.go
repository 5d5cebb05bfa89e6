package fullschema

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// FurnishInStages returns the work of Furnish. A group commits each stage. A table may only look at the other end of a foreign key when it has
// committed that it is ready itself. And the two ends take turns, so that they do not both create the key.
func (m *Manager) FurnishInStages(s *replica.Step, result *replica.Furnishing) []lockstep.Job {
	var reconciled, linked *reconciler
	var design *ddl.Design

	reconcile := func(ctx context.Context) (err error) {
		err = m.InDDLTransaction(ctx, func(tx *batches.Transaction) error { return m.CheckRevision(ctx, tx, s.Table.Name, s.State) })
		if err != nil {
			return err
		}
		if reconciled, err = m.newReconciler(ctx, s.Table); err != nil {
			return err
		}
		if err = reconciled.checkQuick(ctx); err == nil {
			design, err = reconciled.reconcile(ctx, s.Structure)
		}
		return err
	}

	link := func(ctx context.Context) (err error) {
		linked = new(*reconciled) // a group may repeat this stage after a rollback
		result.HasWaiting, err = linked.link(ctx, nil)
		return err
	}

	finish := func(ctx context.Context) error {
		if err := linked.linkChildren(ctx, s.Structure.ReferencedBy); err != nil {
			return err
		}

		result.Omitted, result.Refused = slices.Concat(design.Omitted, describeDeferred(design.Objects)), nil
		result.NeedsWarning = design.NeedsWarning
		for _, refusal := range linked.refusals {
			result.Refused = append(result.Refused, refusal.omission())
		}
		return m.InDDLTransaction(ctx, func(tx *batches.Transaction) error { return m.StoreState(ctx, tx, s) })
	}
	return []lockstep.Job{reconcile, link, finish}
}

// checkQuick returns [store.ErrSlowStep] if a member of a group has yet to index a large table.
func (r *reconciler) checkQuick(ctx context.Context) error {
	const query = `SELECT 'large' FROM (SELECT to_regclass($1) UNION SELECT relid FROM pg_partition_tree(to_regclass($1))) AS t (id)
		HAVING sum(pg_relation_size(id)) > 2 << 20`
	if r.record.IsReady || !lockstep.IsMember(ctx) {
		return nil
	}

	large, err := sqldb.Texts(ctx, r.DB, query, r.Quoted(r.table))
	if len(large) > 0 {
		return store.ErrSlowStep
	}
	return err
}

// lockLinks takes the lock for changing foreign keys. The members of a group need none: they share a transaction, which gives
// up a wait for a lock before the server would find a deadlock.
func (m *Manager) lockLinks(ctx context.Context) (unlock func()) {
	if lockstep.IsMember(ctx) {
		return func() {}
	}
	m.linking.Lock()
	return m.linking.Unlock
}

// IsRelaxed reports whether Relax would do nothing.
func (m *Manager) IsRelaxed(name replica.Name) bool {
	m.violations.mu.Lock()
	defer m.violations.mu.Unlock()
	return m.violations.byTable[name] == nil && (!m.HasFullSchema || m.SchemaServer().TurnsOffForeignKeys)
}
