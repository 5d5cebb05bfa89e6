package fullschema

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// reconciler changes the objects of one table. It compares three things: the design, which says what the table should have; the
// record, which says what is the sink's own; and the catalog. So it can be interrupted anywhere, and run again.
type reconciler struct {
	*Manager
	table   *replica.Table
	record  *Record
	present *presentSchema

	isFinal  bool // no more changes are expected, so nothing waits for other tables or for rows
	refusals []refusal
}

// refusal is an object that the server has not created.
type refusal struct {
	object string
	kind   ddl.Kind // empty if it is no object of the table
	cause  error
}

// isOfRows reports whether the rows are why the object was refused.
func (r refusal) isOfRows() bool {
	const invalidUseOfNull = 1138
	e, isOfMySQL := errors.AsType[*mysql.MySQLError](r.cause)
	class := sqldb.Classify(r.cause)
	return class == sqldb.Constraint || class == sqldb.BadValue && store.IsBadValue(r.cause) ||
		isOfMySQL && e.Number == invalidUseOfNull || errors.Is(r.cause, batches.ErrNullRefused)
}

// omission describes the refusal. The server's words about rows are left out, since they may repeat a value.
func (r refusal) omission() tablestream.Omission {
	reason := "the server has refused it: " + r.cause.Error()
	if e, isOfPostgreSQL := errors.AsType[*pgconn.PgError](r.cause); isOfPostgreSQL {
		reason = "the server has refused it: " + e.Message + AdviseSearchPath(e)
	}

	switch {
	case errors.Is(r.cause, errUncomputable), errors.Is(r.cause, errOtherValues), errors.Is(r.cause, errLabelOrder):
		reason = r.cause.Error()
	case r.isOfRows() && r.kind == ddl.NotNull:
		reason = "some rows have null there, for example in the place of a value that the target can't hold"
	case r.isOfRows() && r.kind == ddl.Type:
		reason = "some values do not fit it"
	case r.isOfRows() && r.kind != ddl.Default:
		reason = "some rows in the target violate it"
	}
	return tablestream.Omission{Object: r.object, Reason: reason}
}

// AdviseSearchPath returns a sentence to append if PostgreSQL has not found a name within a function, and otherwise "".
func AdviseSearchPath(err error) string {
	const undefinedFunction, undefinedTable, undefinedObject = "42883", "42P01", "42704"
	e, isOfPostgreSQL := errors.AsType[*pgconn.PgError](err)
	if !isOfPostgreSQL || e.InternalQuery == "" || !slices.Contains([]string{undefinedFunction, undefinedTable, undefinedObject}, e.Code) {
		return ""
	}

	place, _, _ := strings.Cut(e.Where, "\n")
	return ", in " + place + ". If that function relies on the search path, run ALTER FUNCTION name SET search_path = schemas " +
		"in both databases"
}

// newReconciler returns a reconciler for a table that exists. It has not read the catalog yet.
func (m *Manager) newReconciler(ctx context.Context, t *replica.Table) (*reconciler, error) {
	if err := m.ReadServer(ctx); err != nil {
		return nil, err
	}
	record, err := m.ReadRecord(ctx, m.ReaderFor(ctx), t.Name)
	return &reconciler{Manager: m, table: t, record: record}, err
}

// Furnish implements [replica.Furnisher].
func (m *Manager) Furnish(ctx context.Context, s *replica.Step) (result replica.Furnishing, _ error) {
	for _, stage := range m.FurnishInStages(s, &result) {
		if err := stage(ctx); err != nil {
			return result, err
		}
	}
	return result, nil
}

// reconcile creates the objects of a structure in the table, apart from the foreign keys that need another table to be ready.
func (r *reconciler) reconcile(ctx context.Context, s *tablestream.Structure) (*ddl.Design, error) {
	design := ddl.NewDesign(r.SchemaServer(), r.table, s, nil)
	if taken, err := r.takenNames(ctx, r.table, design); err != nil {
		return nil, err
	} else if len(taken) > 0 {
		design = ddl.NewDesign(r.SchemaServer(), r.table, s, taken)
	}

	var err error
	r.violations.forgetReverted(r.table)
	if r.refusals, err = r.prepareTypes(ctx, r.table, design, followTypes); err != nil {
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
	for _, isInPhase := range r.phases() {
		missing := ddl.Select(r.record.Objects, func(o ddl.Object) bool {
			return isInPhase(o) && !r.present.has(o) && !o.IsDeferred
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
		r.present, err = r.readPresent(ctx, tx, r.SQLName(r.table.Name))
		return err
	})
}

func (r *reconciler) saveRecord(ctx context.Context) error {
	return r.InDDLTransaction(ctx, func(tx *batches.Transaction) error { return r.writeRecord(ctx, tx, r.table.Name, *r.record) })
}

// isGenerated reports whether the table has a generated column with the given name.
func (r *reconciler) isGenerated(name string) bool {
	column := r.present.Columns[name]
	return column != nil && column.IsGenerated
}

var errNotAtCreation = errors.New("only a new table can get it, and that has failed. Resync the table to try again")

// withoutImpossible returns the objects of a design that the table can have. It notes the generated columns that it lacks.
func (r *reconciler) withoutImpossible(s *tablestream.Structure, design *ddl.Design) []ddl.Object {
	for i, c := range r.table.Columns {
		if design.Generated[i] != "" && !r.isGenerated(c.Name) {
			cause := errNotAtCreation
			if routines := s.Column(c.Source).Generated.Routines; len(routines) > 0 {
				cause = fmt.Errorf("it calls %s, which must exist before the table is loaded. Create that in the target, "+
					"and resync the table", strings.Join(routines, ", "))
			}
			if slices.Contains(r.record.Uncomputed, c.Name) {
				cause = errUncomputable
			}
			r.refusals = append(r.refusals, refusal{object: "the expression of column " + c.Name, cause: cause})
		}
	}

	r.noteRecomputed(design)

	hasPartitions := r.present.facts[fact{kind: factPartition}] != ""
	return ddl.Select(design.Objects, func(o ddl.Object) bool {
		isFixed := o.Kind.IsOfColumn() && r.isGenerated(o.Name) && (r.DB.Dialect.IsMySQL() || o.Kind == ddl.Type)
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

	r.withoutImpossible(r.record.Structure, ddl.NewDesign(m.SchemaServer(), t, r.record.Structure, nil))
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
	return r.saveRecord(ctx)
}

// phases returns the groups in which objects are added. Each group shares one pass over the rows. Readers of PostgreSQL only wait
// for the short ones, since each index has a transaction of its own.
func (r *reconciler) phases() (phases []func(ddl.Object) bool) {
	ofKinds := func(kinds ...ddl.Kind) func(ddl.Object) bool {
		return func(o ddl.Object) bool { return slices.Contains(kinds, o.Kind) }
	}

	switch d := r.DB.Dialect; {
	case d.IsMySQL():
		isFirst := func(o ddl.Object) bool {
			return o.Kind != ddl.ForeignKey && o.Kind != ddl.Partitioning
		}
		return append(phases, isFirst, ofKinds(ddl.Partitioning))
	case d == sqldb.SQLite:
		phases = append(phases, func(o ddl.Object) bool { return !o.Kind.IsIndex() })
	default:
		phases = append(phases, ofKinds(ddl.Type), ofKinds(ddl.NotNull, ddl.Check, ddl.Sequence,
			ddl.Default, ddl.Identity, ddl.Always, ddl.KeyName))
	}

	for _, index := range ddl.OfKind(r.record.Objects, ddl.Index, ddl.Unique) {
		phases = append(phases, index.Is)
	}
	return append(phases, ofKinds(ddl.Remark, ddl.TableRemark))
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
		r.refusals = append(r.refusals, refusal{objects[0].String(), objects[0].Kind, cause})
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
	if err := r.unlinkDependents(ctx, &c); err != nil {
		return nil, err
	}

	next := *r.record
	next.Objects = ddl.Select(next.Objects, func(o ddl.Object) bool { return !slices.ContainsFunc(c.Drops, o.Is) })
	isAdded := func(o ddl.Object) bool { return slices.ContainsFunc(c.Adds, o.Is) }
	kept := ddl.Select(next.Objects, func(o ddl.Object) bool { return o.IsDone && !isAdded(o) })
	for i, o := range next.Objects {
		next.Objects[i].IsDone = o.IsDone || isAdded(o)
	}
	c.Table, c.Drops = r.table.Name, ddl.Select(c.Drops, r.present.mayHave)

	defer r.Cache.Layouts.Clear()
	var present *presentSchema
	cause, err = store.Attempt(ctx, r.InDDLTransaction, func(tx *batches.Transaction) (err error) {
		if err := r.runChange(ctx, tx, c, kept); err != nil {
			return err
		}
		if present, err = r.readPresent(ctx, tx, r.SQLName(r.table.Name)); err != nil {
			return err
		}
		return r.writeRecord(ctx, tx, r.table.Name, next)
	})
	if cause == nil && err == nil {
		r.record, r.present = &next, present
	}
	return cause, err
}

func (r *reconciler) runChange(ctx context.Context, tx *batches.Transaction, c ddl.Change, kept []ddl.Object) error {
	switch d := r.DB.Dialect; {
	case d == sqldb.PostgreSQL:
		keyName := r.present.facts[fact{kind: string(ddl.KeyName)}]
		return tx.ExecAll(ctx, ddl.ChangeInPostgreSQL(c, r.present.valuesOf(string(ddl.Type)), keyName)...)
	case d.IsMySQL():
		return r.changeInMySQL(ctx, tx, c, kept)
	}

	drops, creations := ddl.ChangeIndexesInSQLite(c)
	if err := tx.ExecAll(ctx, drops...); err != nil {
		return err
	}
	if len(drops)+len(creations) < len(c.Drops)+len(c.Adds) {
		if err := r.rebuildInSQLite(ctx, tx, r.present.Description, slices.Concat(kept, c.Adds)); err != nil {
			return err
		}
	}
	return tx.ExecAll(ctx, creations...)
}

func (r *reconciler) changeInMySQL(ctx context.Context, tx *batches.Transaction, c ddl.Change, kept []ddl.Object) error {
	d, collations := r.DB.Dialect, r.present.valuesOf(factCollation)

	// A column that has become generated has lost its objects with the resync, and MODIFY would take its expression away.
	c.Drops = ddl.Select(c.Drops, func(o ddl.Object) bool { return !o.Kind.IsOfColumn() || !r.isGenerated(o.Name) })

	columns := map[string]ddl.MySQLColumn{}
	for i, own := range r.table.Columns {
		column := ddl.MySQLColumn{Type: r.NativeType(r.table, &r.table.Columns[i]), IsKey: own.IsKey}
		losesType := slices.ContainsFunc(c.Drops, ddl.Object{Kind: ddl.Type, Name: own.Name}.Is)
		if present := r.present.Columns[own.Name]; present != nil && !losesType {
			column.Type = present.Declaration
			if collations[own.Name] != "" {
				column.Type += " COLLATE " + collations[own.Name]
			}
		}
		columns[own.Name] = column
	}

	// For these objects, MySQL would replace a null by a value of its own instead of failing.
	for _, o := range ddl.OfKind(c.Adds, ddl.NotNull, ddl.Identity) {
		if present := r.present.Columns[o.Name]; present == nil || !r.IsMySQLTimestamp(present) && o.Kind == ddl.NotNull {
			continue
		}
		if hasNull, err := store.HasRows(ctx, tx, "FROM "+r.Quoted(r.table)+" WHERE "+d.Quote(o.Name)+" IS NULL"); err != nil {
			return err
		} else if hasNull {
			return batches.ErrNullRefused
		}
	}

	return r.AllowingWidth(ctx, tx, r.table, func() error { return tx.ExecAll(ctx, ddl.ChangeInMySQL(d, c, kept, columns)...) })
}

// rebuildInSQLite recreates a table with the given objects. The table keeps its rows, indexes and triggers.
func (m *Manager) rebuildInSQLite(ctx context.Context, tx *batches.Transaction, t *sqldb.Table, objects []ddl.Object) error {
	d := m.DB.Dialect
	others, err := sqldb.Texts(ctx, tx, "SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE "+
		"AND type IN ('index', 'trigger') AND sql IS NOT NULL", t.Name.Table)
	if err != nil {
		return err
	}

	live, rebuilt := d.QuoteTable(t.Name), d.QuoteTable(m.OwnName("old", replica.Name{Table: t.Name.Table}))
	err = tx.ExecAll(ctx,
		"DROP TABLE IF EXISTS "+rebuilt,
		ddl.CreateInSQLite(rebuilt, t.Columns, t.Key, objects),
		"INSERT INTO "+rebuilt+" SELECT "+m.ListOf("", columnNames(t))+" FROM "+live,
		"DROP TABLE "+live,
		"PRAGMA legacy_alter_table = ON",
		"ALTER TABLE "+rebuilt+" RENAME TO "+live)
	if offErr := tx.ExecAll(ctx, "PRAGMA legacy_alter_table = OFF"); err != nil || offErr != nil {
		return errors.Join(err, offErr)
	}
	return tx.ExecAll(ctx, slices.Concat(others...)...)
}

// unsecuredQuery selects the statements that turn row level security on for the table $1 and its partitions, where it is off.
const unsecuredQuery = `
SELECT format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', oid::regclass) FROM pg_class
WHERE NOT relrowsecurity AND ` + isInTree

// secureRows turns row level security on if the source of a table has it. It does not limit the sink, which owns the table. It is
// never turned off, since a user may have come to rely on it.
func (m *Manager) secureRows(ctx context.Context, tx *batches.Transaction, t *replica.Table, s *tablestream.Structure) error {
	if m.DB.Dialect != sqldb.PostgreSQL || !s.HasRowSecurity {
		return nil
	}

	statements, err := sqldb.Texts(ctx, tx, unsecuredQuery, m.Quoted(t))
	if err != nil {
		return err
	}
	return tx.ExecAll(ctx, slices.Concat(statements...)...)
}

// reconcileRowSecurity calls secureRows for a table that exists, and notes a refusal.
func (r *reconciler) reconcileRowSecurity(ctx context.Context, s *tablestream.Structure) error {
	if !s.HasRowSecurity {
		return nil
	}

	cause, err := store.Attempt(ctx, r.InDDLTransaction, func(tx *batches.Transaction) error {
		return r.secureRows(ctx, tx, r.table, s)
	})
	if cause != nil {
		r.refusals = append(r.refusals, refusal{object: "the row level security", cause: cause})
	}
	return err
}
