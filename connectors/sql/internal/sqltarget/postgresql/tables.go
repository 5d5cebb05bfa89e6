package postgresql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

func (*Dialect) AllowedName(name replica.Name) replica.Name {
	if strings.HasPrefix(name.Namespace, "pg_") {
		name.Namespace = "s_" + name.Namespace
	}
	return name
}

var systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}

func (*Dialect) ColumnName(source string) string {
	if slices.Contains(systemColumns, source) {
		return source + "_"
	}
	return source
}

func (*Dialect) Qualify(name replica.Name) sqldb.TableName {
	return sqldb.TableName{Schema: name.Namespace, Table: name.Table}
}

// Quoted names keep their case.

func (*Dialect) FoldsTableNames() bool   { return false }
func (*Dialect) FoldedStateName() string { return "" }

func (*Dialect) StateColumns() string {
	return "(name TEXT PRIMARY KEY, revision BIGINT NOT NULL, state TEXT NOT NULL)"
}

func (*Dialect) CutoverColumns() string { return "(name TEXT PRIMARY KEY, cut_over_at TEXT NOT NULL)" }
func (*Dialect) ShareLock() string      { return " FOR SHARE" }
func (*Dialect) ReplaceState() string {
	return "ON CONFLICT (name) DO UPDATE SET state = excluded.state"
}

func (*Dialect) LockStates(ctx context.Context, tx *batches.Transaction, quoted string) error {
	return tx.ExecAll(ctx, "LOCK TABLE "+quoted)
}

// PrepareNamespaceOnce calls PrepareNamespace in a transaction of its own, before the first step in a namespace. If two
// steps ran at once and both had to create it, PostgreSQL would refuse one of them.
func (d *Dialect) PrepareNamespaceOnce(ctx context.Context, name replica.Name) error {
	ctx = lockstep.Aside(ctx)
	d.namespacesMu.Lock()
	defer d.namespacesMu.Unlock()
	if d.namespaces[name.Namespace] {
		return nil
	}

	err := d.InTransaction(ctx, func(tx *batches.Transaction) error { return d.PrepareNamespace(ctx, tx, name) })
	d.namespaces[name.Namespace] = err == nil
	return err
}

// hasStateTable reports whether the table of states exists in the namespace of a table.
func (d *Dialect) hasStateTable(ctx context.Context, q sqldb.Querier, name replica.Name) (bool, error) {
	return sqldb.FindsRow(ctx, q, "SELECT 'yes' WHERE to_regclass($1) IS NOT NULL", d.StateTable(name))
}

func (d *Dialect) CanQueryStates(ctx context.Context, name replica.Name) (bool, error) {
	if tx := store.SharedTransactionOf(ctx); tx != nil {
		return d.hasStateTable(ctx, tx, name)
	}
	return true, nil
}

func (d *Dialect) CreateTable(t *replica.Table) []string {
	columns, key := t.Columns, []string{d.PrimaryKey(t)}
	if d.OmitsRowNumbers(t) {
		columns, key = columns[:len(columns)-1], nil
	}
	return append(closed(d.CreateWith(t, columns, key...), d.Quoted(t)), d.IndexOnHashes(t)...)
}

// closed returns a statement that creates a table, a view or a sequence, followed by those that keep anonymous users out of it.
func closed(create, quoted string) []string {
	return append([]string{create}, sqldb.PostgreSQL.CloseToAnonymous(quoted)...)
}

// CreateForLargeLoad also leaves out the primary key, unless that has to check each loaded row of a prepared table. The
// user's types may take different texts or times for equal, and no later load would fix that. They can't do so with
// integers and UUIDs.
func (d *Dialect) CreateForLargeLoad(t *replica.Table) []string {
	mayCollide := func(c replica.Column) bool { return c.IsKey && !c.Type.Kind.IsInteger() && c.Type.Kind != table.UUID }
	if t.IsPrepared && (!t.IsStaged || slices.ContainsFunc(t.Columns, mayCollide)) {
		return d.CreateTable(t)
	}
	return closed(d.CreateWith(t, t.Columns), d.Quoted(t))
}

// The server needs no key in a table, and compact types would not let a table have more columns.

func (*Dialect) AllowsTablesWithoutKey() bool                        { return true }
func (*Dialect) CheckHandOver(context.Context, *replica.Table) error { return nil }

func (*Dialect) AllowingWidth(_ context.Context, _ *batches.Transaction, _ *replica.Table, run func() error) error {
	return run()
}

// FreeName renames the index of a replica's primary key in PostgreSQL if it has the name that a table needs, such as orders_pkey.
func (d *Dialect) FreeName(ctx context.Context, tx *batches.Transaction, name replica.Name) error {
	quoted := d.QuoteTable(d.SQLName(name))
	query := "SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid WHERE indexrelid = to_regclass($1) " +
		"AND indisprimary AND relname IN (SELECT name FROM " + d.StateTable(name) + " WHERE state NOT LIKE '%\"prepared\":true%')"
	indexes, err := sqldb.Texts(ctx, tx, query, quoted)
	if err != nil || len(indexes) == 0 {
		return err
	}
	return tx.ExecAll(ctx, "ALTER INDEX "+quoted+" RENAME TO "+store.NewIndexName())
}

func (d *Dialect) AlterTable(
	ctx context.Context, tx *batches.Transaction, s *replica.Step, all []replica.Alteration, defaults map[string]string,
) error {
	statements, alter := d.DropAndRename(s.Table, all), "ALTER TABLE "+d.Quoted(s.Table)+" "
	for _, a := range all {
		switch {
		case a.From == nil:
			statements = append(statements, alter+"ADD COLUMN "+d.DefineColumn(s.Table, a.To)+defaults[a.To.ID])
			if defaults[a.To.ID] != "" { // older rows keep the value, and the default can't block a later change of the type
				statements = append(statements, alter+"ALTER COLUMN "+d.Quote(a.To.Name)+" DROP DEFAULT")
			}
		case s.Retypes(a):
			name := d.Quote(a.To.Name)
			statements = append(statements, alter+"ALTER COLUMN "+name+" TYPE "+a.To.Native+" USING "+name+"::"+a.To.Native)
		}
	}
	return tx.ExecAll(ctx, statements...)
}

func (d *Dialect) AlterPrepared(t *replica.Table, renames []replica.Alteration, added []replica.Column) []string {
	return d.RenameAndAdd(t, renames, added)
}

// FillColumn does not write the rows that have the value already.
func (d *Dialect) FillColumn(present *catalog.Table, c *cells.Column, constant string) string {
	return fmt.Sprintf("UPDATE %s SET %s = %s WHERE %[2]s::text IS DISTINCT FROM CAST(%[3]s AS %s)::text",
		d.QuoteTable(present.Name), d.Quote(c.Name), constant, c.Declaration)
}

// RenameTable moves a table into another schema under a name of the target's own, since either of its names may be
// taken in the other schema.
func (d *Dialect) RenameTable(from, to *replica.Table) []string {
	rename := func(quoted, name string) string { return "ALTER TABLE " + quoted + " RENAME TO " + d.Quote(name) }
	if from.Name.Namespace == to.Name.Namespace {
		return []string{rename(d.Quoted(from), to.Name.Table)}
	}

	free := d.OwnName("old", from.Name)
	return []string{
		rename(d.Quoted(from), free.Table),
		"ALTER TABLE " + d.QuoteTable(free) + " SET SCHEMA " + d.Quote(to.Name.Namespace),
		rename(d.QuoteTable(sqldb.TableName{Schema: to.Name.Namespace, Table: free.Table}), to.Name.Table),
	}
}

// TruncateTable removes all rows of a table, unless another table refers to one. A resync then finds out which rows
// have to go, by which time the other table has usually followed.
func (d *Dialect) TruncateTable(ctx context.Context, tx *batches.Transaction, t *replica.Table) error {
	switch found, err := d.findReferences(ctx, tx, t); {
	case err != nil:
		return err
	case found.inUse != nil:
		return fmt.Errorf("%w: the source has truncated it, and %s refers to its rows", replica.ErrNeedsLoad, found.inUse)
	case found.exist: // the server would refuse TRUNCATE
		return tx.ExecAll(ctx, "DELETE FROM "+d.Quoted(t))
	}
	return tx.ExecAll(ctx, "TRUNCATE "+d.Quoted(t))
}

// Analyzing lets tables share a statement only as far as all connections still have work.
func (*Dialect) Analyzing(tables int) (command string, perStatement int) {
	const maxPerStatement = 16
	return "ANALYZE ", min(tables/concurrency+1, maxPerStatement)
}

func (d *Dialect) DropOwnObjects(ctx context.Context, t *replica.Table) error {
	return d.InTransaction(ctx, func(tx *batches.Transaction) error {
		clauses, err := d.DropClauses(ctx, tx, t)
		if err != nil {
			return err
		}
		return tx.ExecAll(ctx, d.AlterWith(t, clauses)...)
	})
}
