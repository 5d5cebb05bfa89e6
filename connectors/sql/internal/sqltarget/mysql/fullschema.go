package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

func (d *Dialect) SchemaServer() ddl.Server {
	s := ddl.Server{Dialect: sqldb.MySQL, ColumnName: d.ColumnName, TurnsOffForeignKeys: true, ExactCollation: d.server.collation}
	if d.server.isMariaDB {
		s.Dialect = sqldb.MariaDB
	}
	if read := d.collations.Load(); read != nil {
		s.Collations = *read
	}
	return s
}

func (*Dialect) IsSameKind(source string) bool { return source != tablestream.PostgreSQL }

// The views have different collations in MySQL, so they can't be in one union.
var factsQueries = []string{
	"SELECT DISTINCT 'index', '', index_name, '' FROM information_schema.statistics WHERE " + isTable,
	"SELECT LOWER(constraint_type), '', constraint_name, 'true' FROM information_schema.table_constraints WHERE " + isTable,
	"SELECT DISTINCT 'partitioning', '', '', '' FROM information_schema.partitions WHERE partition_name IS NOT NULL AND " + isTable,
	"SELECT 'column collation', '', column_name, collation_name FROM information_schema.columns WHERE collation_name <> '' AND " + isTable,
}

func (*Dialect) ReadFacts(ctx context.Context, q sqldb.Querier, name sqldb.TableName) ([][]string, error) {
	return sqldb.TextsOfAll(ctx, q, factsQueries, name.Catalog, name.Table)
}

func (*Dialect) HasFactsOf(kind ddl.Kind) bool {
	return kind.IsIndex() || kind == ddl.Check || kind == ddl.ForeignKey || kind == ddl.Partitioning
}

// There are no types of users, no partitions that are tables of their own, and no row level security.

func (*Dialect) UserTypes() dialect.UserTypes   { return nil }
func (*Dialect) Partitions() dialect.Partitions { return nil }

func (*Dialect) SecureRows(context.Context, *batches.Transaction, *replica.Table) error { return nil }

// The name of an index only has to be unique within its table, and no statement has to be quick for a group.

func (*Dialect) TakenNames(context.Context, *replica.Table, []string) ([]string, error) {
	return nil, nil
}

func (*Dialect) CheckQuick(context.Context, *replica.Table) error { return nil }

func (d *Dialect) RestoreNames(ctx context.Context, tables replica.OwnTables) ([]tablescan.SchemaGap, error) {
	return nil, d.full.RenameDropped(ctx, tables.Dropped)
}

// Phases has one statement for nearly all objects, so that the table is rebuilt only once.
func (*Dialect) Phases([]ddl.Object) []func(ddl.Object) bool {
	isFirst := func(o ddl.Object) bool { return o.Kind != ddl.ForeignKey && o.Kind != ddl.Partitioning }
	return []func(ddl.Object) bool{isFirst, ddl.HasKind(ddl.Partitioning)}
}

func (d *Dialect) ApplyChange(
	ctx context.Context, tx *batches.Transaction, t *replica.Table, found *dialect.Present, c ddl.Change, kept []ddl.Object,
) error {
	collations := found.ValuesOf(dialect.FactCollation)

	// A column that has become generated has lost its objects with the resync, and MODIFY would take its expression away.
	c.Drops = ddl.Select(c.Drops, func(o ddl.Object) bool { return !o.Kind.IsOfColumn() || !found.IsGenerated(o.Name) })

	columns := map[string]ddl.MySQLColumn{}
	for i, own := range t.Columns {
		column := ddl.MySQLColumn{Type: d.nativeType(t, &t.Columns[i]), IsKey: own.IsKey}
		losesType := slices.ContainsFunc(c.Drops, ddl.Object{Kind: ddl.Type, Name: own.Name}.Is)
		if present := found.Columns[own.Name]; present != nil && !losesType {
			column.Type = present.Declaration
			if collations[own.Name] != "" {
				column.Type += " COLLATE " + collations[own.Name]
			}
		}
		columns[own.Name] = column
	}

	// For these objects, MySQL would replace a null by a value of its own instead of failing.
	for _, o := range ddl.OfKind(c.Adds, ddl.NotNull, ddl.Identity) {
		if present := found.Columns[o.Name]; present == nil || !isTimestamp(present) && o.Kind == ddl.NotNull {
			continue
		}
		if hasNull, err := sqldb.HasRows(ctx, tx, "FROM "+d.Quoted(t)+" WHERE "+d.Quote(o.Name)+" IS NULL"); err != nil {
			return err
		} else if hasNull {
			return batches.ErrNullRefused
		}
	}

	return d.AllowingWidth(ctx, tx, t, func() error { return tx.ExecAll(ctx, ddl.ChangeInMySQL(d.DB.Dialect, c, kept, columns)...) })
}

// MODIFY and CHANGE define a whole column. In a swap the staging table takes the table's place, so most objects go by
// themselves.

func (*Dialect) RedefinesColumns() bool            { return true }
func (*Dialect) KeepsType(replica.Alteration) bool { return false }
func (*Dialect) BlocksSwap(o ddl.Object) bool      { return o.Kind == ddl.ForeignKey }

// BlocksRelease includes the checks in MySQL, where no other table of the database could have a check of the same name.
func (d *Dialect) BlocksRelease(o ddl.Object) bool {
	return o.Kind == ddl.ForeignKey || o.Kind == ddl.Check && !d.server.isMariaDB
}

func (d *Dialect) MakeRoomFor(ctx context.Context, t *replica.Table, violated ddl.Kind, cause error) (bool, error) {
	if violated != ddl.Type {
		return false, errors.ErrUnsupported
	}
	return d.full.RevertColumns(ctx, t, func(c *replica.Column, _ *dialect.Present) string {
		if fullschema.NamesWord(cause.Error(), c.Name) {
			return "MODIFY " + d.DefineColumn(t, c)
		}
		return ""
	})
}

func (d *Dialect) ForeignKeys() dialect.ForeignKeys { return d }

// AddForeignKey checks no rows, since the session has foreign keys turned off.
func (d *Dialect) AddForeignKey(t *replica.Table, _ *dialect.Present, key ddl.Object) (add, validate []string) {
	return ddl.AddForeignKey(d.DB.Dialect, t.Name, key, ""), nil
}

func (d *Dialect) DropForeignKeys(c ddl.Change) []string {
	return ddl.ChangeInMySQL(d.DB.Dialect, c, nil, nil)
}

func (d *Dialect) ReadChildren(ctx context.Context, name replica.Name) ([][]string, error) {
	const query = `
SELECT DISTINCT IF(? = '', '', constraint_schema), table_name FROM information_schema.referential_constraints
WHERE unique_constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND referenced_table_name = ?`
	return sqldb.Texts(ctx, d.ReaderFor(ctx), query, name.Namespace, name.Namespace, name.Table)
}

// KeysInTheWay returns more than the dropped indexes, which a foreign key needs in both its tables. The server also
// refuses to change the type of a column that a foreign key has.
func (*Dialect) KeysInTheWay(c ddl.Change) ([]ddl.Object, bool) {
	dropped := ddl.OfKind(c.Drops, ddl.Index, ddl.Unique, ddl.Type, ddl.Identity)
	return append(dropped, ddl.OfKind(c.Adds, ddl.Type, ddl.Identity, ddl.NotNull)...), true
}

// SetCounter relies on the server to raise a value that is below those of the rows.
func (d *Dialect) SetCounter(ctx context.Context, tx *batches.Transaction, t *replica.Table, c dialect.Counter) error {
	const query = "SELECT column_name FROM information_schema.columns WHERE " + isTable +
		" AND column_name = ? AND extra LIKE '%auto_increment%'"
	if exists, err := sqldb.FindsRow(ctx, tx, query, t.Name.Namespace, t.Name.Table, c.Column); !exists {
		return err
	}
	return tx.ExecAll(ctx, fmt.Sprintf("ALTER TABLE %s AUTO_INCREMENT = %d", d.Quoted(t), c.PositiveNext()))
}
