package fullschema

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// reconciler changes the objects of one table. It compares three things: the design, which says what the table should have; the
// record, which says what is the sink's own; and the catalog. So it can be interrupted anywhere, and run again.
type reconciler struct {
	*Manager
	table   *replica.Table
	record  *ddl.Record
	present *dialect.Present

	isFinal  bool // no more changes are expected, so nothing waits for other tables or for rows
	refusals []dialect.Refusal
}

func refusalOf(o ddl.Object, cause error) dialect.Refusal {
	return dialect.Refusal{Object: o.String(), Kind: o.Kind, Cause: cause}
}

// isOfRows reports whether the rows are why an object was refused.
func (m *Manager) isOfRows(r dialect.Refusal) bool {
	hasNull := m.Dialect.CauseOf(r.Cause) == dialect.NullInRows || errors.Is(r.Cause, batches.ErrNullRefused)
	return sqldb.Classify(r.Cause) == sqldb.Constraint || m.IsBadValue(r.Cause) || hasNull
}

// These say how an enum in the target differs from that of the source.
var (
	ErrOtherLabels = errors.New("PostgreSQL removes no labels")
	ErrLabelOrder  = errors.New("its labels have another order, so its values sort differently. PostgreSQL can't move a label: " +
		"create the type again in the target, and convert its columns")
)

// Omission describes a refusal. The server's words about rows are left out, since they may repeat a value.
func (m *Manager) Omission(r dialect.Refusal) tablestream.Omission {
	reason := "the server has refused it: " + m.Dialect.DescribeRefusal(r.Cause)
	switch {
	case errors.Is(r.Cause, errUncomputable), errors.Is(r.Cause, errOtherValues), errors.Is(r.Cause, ErrLabelOrder):
		reason = r.Cause.Error()
	case m.isOfRows(r) && r.Kind == ddl.NotNull:
		reason = "some rows have null there, for example in the place of a value that the target can't hold"
	case m.isOfRows(r) && r.Kind == ddl.Type:
		reason = "some values do not fit it"
	case m.isOfRows(r) && r.Kind != ddl.Default:
		reason = "some rows in the target violate it"
	}
	return tablestream.Omission{Object: r.Object, Reason: reason}
}

// newReconciler returns a reconciler for a table that exists. It has not read the catalog yet.
func (m *Manager) newReconciler(ctx context.Context, t *replica.Table) (*reconciler, error) {
	if err := m.ReadServer(ctx); err != nil {
		return nil, err
	}
	record, err := m.ReadRecord(ctx, m.ReaderFor(ctx), t.Name)
	return &reconciler{Manager: m, table: t, record: record}, err
}

// Reconcile implements [replica.SchemaReconciler].
func (m *Manager) Reconcile(ctx context.Context, s *replica.Step) (result replica.Reconciliation, _ error) {
	for _, stage := range m.ReconcileInStages(s, &result) {
		if err := stage(ctx); err != nil {
			return result, err
		}
	}
	return result, nil
}

// reconcile creates the objects of a structure in the table, apart from the foreign keys that need another table to be ready.
func (r *reconciler) reconcile(ctx context.Context, s *tablestream.Structure) (*ddl.Design, error) {
	design := ddl.NewDesign(r.Dialect.SchemaServer(), r.table, s, nil)
	if taken, err := r.takenNames(ctx, r.table, design); err != nil {
		return nil, err
	} else if len(taken) > 0 {
		design = ddl.NewDesign(r.Dialect.SchemaServer(), r.table, s, taken)
	}

	var err error
	r.violations.forgetReverted(r.table)
	if r.refusals, err = r.prepareTypes(ctx, r.table, design, dialect.FollowTypes); err != nil {
		return nil, err
	}
	if haveFollowed := len(r.refusals) == 0 && store.SharedTransactionOf(ctx) == nil; haveFollowed {
		r.record.FormerTypes = nil
	} else if r.record.FormerTypes == nil && r.record.Structure != nil {
		r.record.FormerTypes = r.record.Structure.Types
	}

	if err := r.readCatalog(ctx); err != nil {
		return nil, err
	}
	if err := r.reconcilePartitions(ctx, design); err != nil {
		return nil, err
	}
	if err := r.reconcileRowSecurity(ctx, s); err != nil {
		return nil, err
	}

	if err := r.adopt(ctx, s, r.withoutImpossible(s, design)); err != nil {
		return nil, err
	}
	for _, isInPhase := range r.Dialect.Phases(r.record.Objects) {
		missing := ddl.Select(r.record.Objects, func(o ddl.Object) bool {
			return isInPhase(o) && !r.present.Has(o) && !o.IsDeferred
		})
		if err := r.addSeparately(ctx, missing); err != nil {
			return nil, err
		}
	}

	if r.record.IsReady {
		return design, nil
	}
	r.record.IsReady = true
	return design, r.saveRecord(ctx)
}

func (r *reconciler) readCatalog(ctx context.Context) error {
	return r.InDDLTransaction(ctx, func(tx *batches.Transaction) (err error) {
		r.present, err = r.ReadPresent(ctx, tx, r.SQLName(r.table.Name))
		return err
	})
}

func (r *reconciler) saveRecord(ctx context.Context) error {
	return r.InDDLTransaction(ctx, func(tx *batches.Transaction) error { return r.writeRecord(ctx, tx, r.table.Name, *r.record) })
}

var errNotAtCreation = errors.New("only a new table can get it, and that has failed. Resync the table to try again")

// withoutImpossible returns the objects of a design that the table can have. It notes the generated columns that it lacks.
func (r *reconciler) withoutImpossible(s *tablestream.Structure, design *ddl.Design) []ddl.Object {
	for i, c := range r.table.Columns {
		if design.Generated[i] != "" && !r.present.IsGenerated(c.Name) {
			cause := errNotAtCreation
			if routines := s.Column(c.Source).Generated.Routines; len(routines) > 0 {
				cause = fmt.Errorf("it calls %s, which must exist before the table is loaded. Create that in the target, "+
					"and resync the table", strings.Join(routines, ", "))
			}
			if slices.Contains(r.record.Uncomputed, c.Name) {
				cause = errUncomputable
			}
			r.refusals = append(r.refusals, dialect.Refusal{Object: "the expression of column " + c.Name, Cause: cause})
		}
	}

	r.noteRecomputed(design)

	hasPartitions := r.present.PartitionKey() != ""
	return ddl.Select(design.Objects, func(o ddl.Object) bool {
		isFixed := o.Kind.IsOfColumn() && r.present.IsGenerated(o.Name) && (r.Dialect.RedefinesColumns() || o.Kind == ddl.Type)
		return !isFixed && (hasPartitions || o.Partition == replica.Name{})
	})
}

// LacksExpressions reports whether a table has ordinary columns in the place of generated ones. Only a resync fixes that.
func (m *Manager) LacksExpressions(ctx context.Context, t *replica.Table) (bool, error) {
	if t.Layout == "" {
		return false, nil
	}

	r, err := m.openReconciler(ctx, t)
	if r == nil || r.record.Structure == nil {
		return false, err
	}

	r.withoutImpossible(r.record.Structure, ddl.NewDesign(m.Dialect.SchemaServer(), t, r.record.Structure, nil))
	return len(r.refusals) > 0, nil
}

// adopt removes the objects that are no longer wanted, and records the wanted ones as the sink's own.
func (r *reconciler) adopt(ctx context.Context, s *tablestream.Structure, wanted []ddl.Object) error {
	// The objects that a statement replaces need not be removed first, which in MySQL would rebuild the table once more.
	obsolete := ddl.Select(r.record.Objects, func(o ddl.Object) bool {
		isReplaceable := o.Kind.IsOfColumn() && o.Kind != ddl.Identity || o.Kind == ddl.Partitioning
		return !slices.ContainsFunc(wanted, func(w ddl.Object) bool { return w.Equal(o) || isReplaceable && w.Is(o) })
	})
	if err := r.drop(ctx, obsolete); err != nil {
		return err
	}

	for i, o := range wanted {
		wanted[i].IsDone = slices.ContainsFunc(r.record.Objects, func(was ddl.Object) bool { return was.Equal(o) && was.IsDone })
	}
	r.record.Objects, r.record.Structure, r.record.Layout, r.record.Reverted = wanted, s, r.table.Layout, nil
	if err := r.saveRecord(ctx); err != nil {
		return err
	}
	return r.unlinkUnrecorded(ctx, obsolete)
}

// addSeparately adds each of the objects that the server accepts. It finds the refused objects by bisection.
func (r *reconciler) addSeparately(ctx context.Context, objects []ddl.Object) error {
	if len(objects) == 0 {
		return nil
	}

	cause, err := r.change(ctx, ddl.Change{Adds: objects})
	switch {
	case cause == nil:
		return err
	case len(objects) == 1:
		r.refusals = append(r.refusals, refusalOf(objects[0], cause))
		return nil
	}

	half := len(objects) / 2
	if err := r.addSeparately(ctx, objects[:half]); err != nil {
		return err
	}
	return r.addSeparately(ctx, objects[half:])
}

// drop removes some recorded objects from the table and from the record.
func (r *reconciler) drop(ctx context.Context, objects []ddl.Object) error {
	if len(objects) == 0 {
		return nil
	}

	cause, err := r.change(ctx, ddl.Change{Drops: objects})
	if cause != nil {
		return &replica.BlockedError{Err: fmt.Errorf("%s has to go, but can't be removed: %s", objects[0], cause.Error())}
	}
	return err
}

// change applies a change in one transaction, if the server has transactional DDL. It then reads the catalog again.
func (r *reconciler) change(ctx context.Context, c ddl.Change) (cause, err error) {
	if err := r.unlinkDependents(ctx, c); err != nil {
		return nil, err
	}

	next := *r.record
	next.Objects = ddl.Select(next.Objects, func(o ddl.Object) bool { return !slices.ContainsFunc(c.Drops, o.Is) })
	isAdded := func(o ddl.Object) bool { return slices.ContainsFunc(c.Adds, o.Is) }
	kept := ddl.Select(next.Objects, func(o ddl.Object) bool { return o.IsDone && !isAdded(o) })
	for i, o := range next.Objects {
		next.Objects[i].IsDone = o.IsDone || isAdded(o)
	}
	c.Table, c.Drops = r.table.Name, ddl.Select(c.Drops, r.present.MayHave)

	defer r.Cache.Layouts.Clear()
	var present *dialect.Present
	cause, err = store.Attempt(ctx, r.InDDLTransaction, func(tx *batches.Transaction) (err error) {
		if err := r.Dialect.ApplyChange(ctx, tx, r.table, r.present, c, kept); err != nil {
			return err
		}
		if present, err = r.ReadPresent(ctx, tx, r.SQLName(r.table.Name)); err != nil {
			return err
		}
		return r.writeRecord(ctx, tx, r.table.Name, next)
	})
	if cause == nil && err == nil {
		r.record, r.present = &next, present
	}
	return cause, err
}

// reconcileRowSecurity turns row level security on if the source has it, and notes a refusal.
func (r *reconciler) reconcileRowSecurity(ctx context.Context, s *tablestream.Structure) error {
	if !s.HasRowSecurity {
		return nil
	}

	cause, err := store.Attempt(ctx, r.InDDLTransaction, func(tx *batches.Transaction) error {
		return r.Dialect.SecureRows(ctx, tx, r.table)
	})
	if cause != nil {
		r.refusals = append(r.refusals, dialect.Refusal{Object: "the row level security", Cause: cause})
	}
	return err
}

// ReadPresent reads what the catalog says about a table and its objects.
func (m *Manager) ReadPresent(ctx context.Context, tx *batches.Transaction, name sqldb.TableName) (*dialect.Present, error) {
	table, err := m.Describe(ctx, tx, name)
	if err != nil {
		return nil, err
	}

	rows, err := m.Dialect.ReadFacts(ctx, tx, name)
	p := &dialect.Present{Table: table, Facts: map[dialect.Fact]string{}, HasFactsOf: m.Dialect.HasFactsOf}
	for _, row := range rows {
		p.Facts[dialect.Fact{Kind: row[0], Partition: row[1], Name: row[2]}] = row[3]
	}
	return p, err
}

// reconcilePartitions arranges the partitions of a table whose design has some.
func (r *reconciler) reconcilePartitions(ctx context.Context, design *ddl.Design) error {
	if design.PartitionKey == "" {
		return nil
	}
	if r.present.PartitionKey() == "" {
		r.refusals = append(r.refusals, dialect.Refusal{Object: "the partitions", Cause: errNotAtCreation})
		return nil
	}

	cause, err := r.Dialect.Partitions().ArrangePartitions(ctx, r.table, design, func() error { return r.unlinkChildren(ctx, nil) })
	if cause != nil {
		r.refusals = append(r.refusals, dialect.Refusal{Object: "some of the partitions", Cause: cause})
	}
	if err != nil {
		return err
	}
	return r.readCatalog(ctx)
}

// TryStatements runs DDL in a transaction, and returns the server's refusal as the cause.
func (m *Manager) TryStatements(ctx context.Context, statements ...string) (cause, err error) {
	return store.Attempt(ctx, m.InDDLTransaction, func(tx *batches.Transaction) error { return tx.ExecAll(ctx, statements...) })
}

// ReconcileInStages returns the work of Reconcile. A group commits each stage. A table may only look at the other end of a foreign key when it has
// committed that it is ready itself. And the two ends take turns, so that they do not both create the key.
func (m *Manager) ReconcileInStages(s *replica.Step, result *replica.Reconciliation) []lockstep.Job {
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
		if !reconciled.record.IsReady {
			err = m.Dialect.CheckQuick(ctx, s.Table)
		}
		if err == nil {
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
			result.Refused = append(result.Refused, m.Omission(refusal))
		}
		return m.InDDLTransaction(ctx, func(tx *batches.Transaction) error { return m.StoreState(ctx, tx, s) })
	}
	return []lockstep.Job{reconcile, link, finish}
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
	return m.violations.byTable[name] == nil && (!m.HasFullSchema || m.Dialect.SchemaServer().TurnsOffForeignKeys)
}

// WithIndexPhases is [dialect.FullSchema.Phases] with some first phases, then one for each index, and one for comments.
func WithIndexPhases(objects []ddl.Object, first ...func(ddl.Object) bool) []func(ddl.Object) bool {
	for _, index := range ddl.OfKind(objects, ddl.Index, ddl.Unique) {
		first = append(first, index.Is)
	}
	return append(first, ddl.HasKind(ddl.Remark, ddl.TableRemark))
}
