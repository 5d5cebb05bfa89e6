package sqlite

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// AllowedName leaves the namespace out, since a file has none.
func (*Dialect) AllowedName(source replica.Name) replica.Name {
	if strings.HasPrefix(strings.ToLower(source.Table), "sqlite_") {
		return replica.Name{Table: "t_" + source.Table}
	}
	return replica.Name{Table: source.Table}
}

func (*Dialect) Qualify(name replica.Name) sqldb.TableName {
	return sqldb.TableName{Schema: name.Namespace, Table: name.Table}
}

func (*Dialect) ColumnName(source string) string { return source }

// The names of tables ignore case, and so do those of their states.

func (*Dialect) FoldsTableNames() bool   { return true }
func (*Dialect) FoldedStateName() string { return "" }

func (*Dialect) StateColumns() string {
	return "(name TEXT COLLATE NOCASE PRIMARY KEY, revision INTEGER NOT NULL, state TEXT NOT NULL)"
}

func (*Dialect) CutoverColumns() string { return "(name TEXT PRIMARY KEY, cut_over_at TEXT NOT NULL)" }

func (*Dialect) ReplaceState() string {
	return "ON CONFLICT (name) DO UPDATE SET state = excluded.state"
}

// Each transaction locks the whole file, and outlasts its errors. There are no namespaces, and the index
// of a primary key has no name that a table could want.

func (*Dialect) ShareLock() string                                                  { return "" }
func (*Dialect) LockStates(context.Context, *batches.Transaction, string) error     { return nil }
func (*Dialect) CanQueryStates(context.Context, replica.Name) (bool, error)         { return true, nil }
func (*Dialect) PrepareNamespaceOnce(context.Context, replica.Name) error           { return nil }
func (*Dialect) FreeName(context.Context, *batches.Transaction, replica.Name) error { return nil }

func (d *Dialect) CreateTable(t *replica.Table) []string {
	return append(d.createWithKey(t), d.IndexOn(t, replica.RoleHash)...)
}

// CreateForLargeLoad keeps the primary key, which can't be added later.
func (d *Dialect) CreateForLargeLoad(t *replica.Table) []string {
	if t.IsPrepared {
		return d.CreateTable(t)
	}
	return d.createWithKey(t)
}

func (d *Dialect) createWithKey(t *replica.Table) []string {
	if d.numbersByRowID(t) {
		return []string{d.CreateWith(t, t.Columns[:len(t.Columns)-1])}
	}
	return []string{d.CreateWith(t, t.Columns, d.PrimaryKey(t))}
}

// AllowsTablesWithoutKey reports false, since the rows of a load are upserts, which need their numbers.
func (*Dialect) AllowsTablesWithoutKey() bool { return false }

const rowID = "_rowid_"

// numbersByRowID reports whether a table is created without its last column, which has the row numbers.
//
// A one-off copy of a table without a key ends without its row numbers, and SQLite can only drop a key by writing the
// whole table again. So the numbers get no column, and become the rowid that each table has anyway.
func (d *Dialect) numbersByRowID(t *replica.Table) bool {
	if !d.IsCopy || t.IsFull || t.IsPrepared || len(t.Key) != 1 {
		return false
	}

	others, last := t.Columns[:len(t.Columns)-1], t.Columns[len(t.Columns)-1]
	isInTheWay := func(c replica.Column) bool { return c.Role != "" || strings.EqualFold(c.Name, rowID) }
	return last.Role == replica.RoleID && last.Name == store.RowNumberColumn && len(others) > 0 && !slices.ContainsFunc(others, isInTheWay)
}

// AllowingWidth only runs the statements, since the limit for columns does not depend on their types.
func (*Dialect) AllowingWidth(_ context.Context, _ *batches.Transaction, _ *replica.Table, run func() error) error {
	return run()
}

func (d *Dialect) AlterTable(
	ctx context.Context, tx *batches.Transaction, s *replica.Step, all []replica.Alteration, defaults map[string]string,
) error {
	statements := d.DropAndRename(s.Table, all)
	for _, a := range all {
		if a.From == nil {
			statements = append(statements, "ALTER TABLE "+d.Quoted(s.Table)+" ADD COLUMN "+d.DefineColumn(s.Table, a.To)+defaults[a.To.ID])
		} else if s.Retypes(a) {
			return fmt.Errorf("%w: SQLite can't change the type of column %s", replica.ErrNeedsLoad, a.To.Name)
		}
	}
	return tx.ExecAll(ctx, statements...)
}

func (d *Dialect) AlterPrepared(t *replica.Table, renames []replica.Alteration, added []replica.Column) []string {
	return d.RenameAndAdd(t, renames, added)
}

func (d *Dialect) FillColumn(present *catalog.Table, c *cells.Column, constant string) string {
	return "UPDATE " + d.QuoteTable(present.Name) + " SET " + d.Quote(c.Name) + " = " + constant
}

func (d *Dialect) RenameTable(from, to *replica.Table) []string {
	return []string{"ALTER TABLE " + d.Quoted(from) + " RENAME TO " + d.Quote(to.Name.Table)}
}

func (d *Dialect) TruncateTable(ctx context.Context, tx *batches.Transaction, t *replica.Table) error {
	return tx.ExecAll(ctx, "DELETE FROM "+d.Quoted(t))
}

func (*Dialect) Analyzing(int) (command string, perStatement int)    { return "ANALYZE ", 1 }
func (*Dialect) CheckHandOver(context.Context, *replica.Table) error { return nil }

func (d *Dialect) DropOwnObjects(ctx context.Context, t *replica.Table) error {
	if added := store.AddedColumns(t); len(added) > 0 {
		if err := d.dropColumns(ctx, t, added); err != nil {
			return err
		}
	}
	return d.InTransaction(ctx, func(tx *batches.Transaction) error { return d.DropLeftovers(ctx, tx, t) })
}

// dropColumns removes some columns from a table, which SQLite can't do in place for those of the primary key or
// of an index. The table keeps its constraints, and the indexes and triggers that do not need those columns.
func (d *Dialect) dropColumns(ctx context.Context, t *replica.Table, columns []string) error {
	const indexesQuery = "SELECT l.name, i.name FROM pragma_index_list(?1) l, pragma_index_info(l.name) i " +
		"WHERE l.origin = 'c' AND i.name IS NOT NULL"
	defer d.Cache.Layouts.Clear()

	return d.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
		present, err := d.Describe(ctx, tx, d.NameOf(t))
		if err != nil {
			return err
		}
		record, err := d.full.ReadRecord(ctx, tx, t.Name)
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
				if err := tx.ExecAll(ctx, "DROP INDEX IF EXISTS "+d.Quote(part[0])); err != nil {
					return err
				}
			}
		}
		return d.rebuild(ctx, tx, &rest, ddl.Select(record.Objects, func(o ddl.Object) bool { return o.IsDone }))
	})
}

// objectsQuery selects the statements that create the indexes and triggers of a table.
const objectsQuery = "SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL"

// rebuild creates a table again with the given objects. The table keeps its rows, indexes and triggers.
func (d *Dialect) rebuild(ctx context.Context, tx *batches.Transaction, t *sqldb.Table, objects []ddl.Object) error {
	others, err := sqldb.List(ctx, tx, objectsQuery, t.Name.Table)
	if err != nil {
		return err
	}

	rebuilt := d.QuoteTable(d.OwnName("old", replica.Name{Table: t.Name.Table}))
	create := ddl.CreateInSQLite(rebuilt, t.Columns, t.Key, objects)
	if err := d.copyInto(ctx, tx, d.QuoteTable(t.Name), rebuilt, create, fullschema.ColumnNames(t)); err != nil {
		return err
	}
	return tx.ExecAll(ctx, others...)
}

// copyInto creates the table rebuilt, fills it with some columns of another table, and gives it the name of that table.
func (d *Dialect) copyInto(ctx context.Context, tx *batches.Transaction, quoted, rebuilt, create string, columns []string) error {
	insert := "INSERT INTO " + rebuilt + " SELECT " + d.ListOf("", columns) + " FROM " + quoted
	if err := tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+rebuilt, create, insert); err != nil {
		return err
	}
	return replace(ctx, tx, quoted, rebuilt)
}
