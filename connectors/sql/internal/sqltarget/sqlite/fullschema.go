package sqlite

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

func (d *Dialect) SchemaServer() ddl.Server {
	return ddl.Server{Dialect: sqldb.SQLite, ColumnName: d.ColumnName, TurnsOffForeignKeys: true}
}

// No source sends a structure in SQLite's own SQL, so no whole database can be copied either.

func (*Dialect) IsSameKind(string) bool                                            { return false }
func (*Dialect) ObjectSteps(func() (replica.OwnTables, error)) dialect.ObjectSteps { return nil }

// ListObjects does not connect to a file that is missing, since that would create it.
func (d *Dialect) ListObjects(ctx context.Context, _ dbobjects.Request) (map[string]dbobjects.Object, []tablescan.SchemaGap, error) {
	if d.DB.IsMissingFile() {
		return nil, nil, nil
	}

	rows, err := sqldb.Texts(ctx, d.DB, "SELECT type, name FROM sqlite_schema")
	objects := make([]dbobjects.Object, len(rows))
	for i, row := range rows {
		objects[i].Kind, objects[i].Identity, objects[i].Name.Table = row[0], row[1], row[1]
	}
	return wholedb.Index(objects), nil, err
}

func (*Dialect) ReadFacts(ctx context.Context, q sqldb.Querier, name sqldb.TableName) ([][]string, error) {
	return sqldb.Texts(ctx, q, "SELECT 'index', '', name, '' FROM pragma_index_list(?1)", name.Table)
}

func (*Dialect) HasFactsOf(kind ddl.Kind) bool { return kind.IsIndex() }

func (d *Dialect) TakenNames(ctx context.Context, t *replica.Table, _ []string) ([]string, error) {
	return sqldb.List(ctx, d.ReaderFor(ctx), "SELECT name FROM sqlite_schema WHERE tbl_name <> ?1 COLLATE NOCASE", t.Name.Table)
}

// There are no types of users, no partitions that are tables of their own, and no row level security.

func (*Dialect) UserTypes() dialect.UserTypes   { return nil }
func (*Dialect) Partitions() dialect.Partitions { return nil }

func (*Dialect) SecureRows(context.Context, *batches.Transaction, *replica.Table) error { return nil }

// Phases adds all that needs a new table at once, and the indexes after that.
func (*Dialect) Phases(objects []ddl.Object) []func(ddl.Object) bool {
	return fullschema.WithIndexPhases(objects, func(o ddl.Object) bool { return !o.Kind.IsIndex() })
}

// ApplyChange creates the table again unless only its indexes change.
func (d *Dialect) ApplyChange(
	ctx context.Context, tx *batches.Transaction, _ *replica.Table, present *dialect.Present, c ddl.Change, kept []ddl.Object,
) error {
	drops, creations := ddl.ChangeIndexesInSQLite(c)
	if err := tx.ExecAll(ctx, drops...); err != nil {
		return err
	}
	if len(drops)+len(creations) < len(c.Drops)+len(c.Adds) {
		if err := d.rebuild(ctx, tx, present.Description, slices.Concat(kept, c.Adds)); err != nil {
			return err
		}
	}
	return tx.ExecAll(ctx, creations...)
}

// Types have no lengths and refuse no value. Foreign keys are part of their table, whose objects all go with a swap.
// There are no groups of calls.

func (*Dialect) RedefinesColumns() bool                           { return false }
func (*Dialect) KeepsType(replica.Alteration) bool                { return true }
func (*Dialect) ForeignKeys() dialect.ForeignKeys                 { return nil }
func (*Dialect) BlocksSwap(ddl.Object) bool                       { return false }
func (*Dialect) BlocksRelease(o ddl.Object) bool                  { return o.Kind == ddl.ForeignKey }
func (*Dialect) CheckQuick(context.Context, *replica.Table) error { return nil }

func (*Dialect) MakeRoomFor(context.Context, *replica.Table, ddl.Kind, error) (bool, error) {
	return false, errors.ErrUnsupported
}

func (*Dialect) SetCounter(ctx context.Context, tx *batches.Transaction, t *replica.Table, c dialect.Counter) error {
	const query = "SELECT c.name FROM sqlite_schema t, pragma_table_info(?1) c WHERE t.name = ?1 COLLATE NOCASE " +
		"AND t.sql LIKE '% AUTOINCREMENT%' AND c.name = ?2 COLLATE NOCASE AND c.pk"
	if exists, err := sqldb.FindsRow(ctx, tx, query, t.Name.Table, c.Column); !exists {
		return err
	}
	if err := c.CheckSigned(sqldb.SQLite); err != nil {
		return err
	}

	name := ddl.QuoteText(sqldb.SQLite, t.Name.Table)
	return tx.ExecAll(ctx, "DELETE FROM sqlite_sequence WHERE name = "+name,
		fmt.Sprintf("INSERT INTO sqlite_sequence (name, seq) VALUES (%s, %d - 1)", name, c.PositiveNext()))
}

// RestoreNames drops the indexes of the dropped tables, and creates others again, since no index can be renamed.
func (d *Dialect) RestoreNames(ctx context.Context, tables replica.OwnTables) ([]tablescan.SchemaGap, error) {
	if err := d.full.RenameDropped(ctx, tables.Dropped, ddl.Index, ddl.Unique); err != nil {
		return nil, err
	}
	return nil, d.full.RecreateWithoutSuffixes(ctx, tables.Current)
}
