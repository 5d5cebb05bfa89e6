package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Databases returns the default character set of each database.
func (c *Conn) Databases() (map[string]string, error) {
	rows, err := c.Rows(2, "SELECT schema_name, default_character_set_name FROM information_schema.schemata")
	if err != nil {
		return nil, fmt.Errorf("listing databases: %w", err)
	}

	charsets := map[string]string{}
	for _, row := range rows {
		charsets[row[0]] = charsetName(row[1])
	}
	return charsets, nil
}

// Locales contains SQL for the default character sets and collations.
type Locales struct {
	Server    string            // a SET statement
	Databases map[string]string // what follows the name in CREATE DATABASE
}

// Locales returns the defaults of the server and of its databases.
func (c *Conn) Locales() (Locales, error) {
	rows, err := c.Rows(5, "SELECT @@character_set_server, @@collation_server, "+
		"schema_name, default_character_set_name, default_collation_name FROM information_schema.schemata")
	if err != nil {
		return Locales{}, fmt.Errorf("reading the collations of databases: %w", err)
	}

	locales := Locales{Databases: map[string]string{}}
	for _, row := range rows {
		locales.Server = fmt.Sprintf("SET character_set_server=%s, collation_server=%s", row[0], row[1])
		locales.Databases[row[2]] = fmt.Sprintf(" CHARSET %s COLLATE %s", row[3], row[4])
	}
	return locales, nil
}

// Tables returns the wanted tables, sorted by name. Views and sequences are not tables.
func (c *Conn) Tables(isWanted func(schema.TableID) bool) ([]schema.TableID, error) {
	return c.list("'BASE TABLE', 'SYSTEM VERSIONED'", isWanted)
}

// TablesAndSequences is like Tables, with MariaDB's sequences. Their changes are in the log like those of tables.
func (c *Conn) TablesAndSequences(isWanted func(schema.TableID) bool) ([]schema.TableID, error) {
	return c.list("'BASE TABLE', 'SYSTEM VERSIONED', 'SEQUENCE'", isWanted)
}

// ViewsAndSequences returns the wanted objects that can be read like tables, but are none.
func (c *Conn) ViewsAndSequences(isWanted func(schema.TableID) bool) ([]schema.TableID, error) {
	return c.list("'VIEW', 'SEQUENCE'", isWanted)
}

func (c *Conn) list(types string, isWanted func(schema.TableID) bool) ([]schema.TableID, error) {
	rows, err := c.Rows(2, "SELECT table_schema, table_name FROM information_schema.tables "+
		"WHERE table_type IN ("+types+") "+
		"AND CAST(table_schema AS BINARY) NOT IN ('information_schema', 'performance_schema', 'sys')")
	if err != nil {
		return nil, fmt.Errorf("listing tables: %w", err)
	}
	slices.SortFunc(rows, slices.Compare)

	var tables []schema.TableID
	for _, row := range rows {
		if id := (schema.TableID{Database: row[0], Name: row[1]}); isWanted(id) {
			tables = append(tables, id)
		}
	}
	return tables, nil
}

// Size is the server's estimate of a table's size. It may be far off.
type Size struct {
	Rows     int64
	RowBytes int64
}

// SizeOf returns the size of a table, which is zero if the table does not exist.
func (c *Conn) SizeOf(id schema.TableID) (Size, error) {
	row, err := c.Row(2, SizeQuery(id))
	if err != nil {
		return Size{}, fmt.Errorf("asking for the size of table %s: %w", id, err)
	}
	return Size{Rows: int64(toNumber(row[0])), RowBytes: int64(toNumber(row[1]))}, nil
}

// Definition is a table as the server has it now.
type Definition struct {
	Table *schema.Table
	SQL   string // CREATE TABLE, without passwords
}

// DefinitionOf returns the present definition of a table. Use ChangesSince to learn since when it is valid.
func (c *Conn) DefinitionOf(id schema.TableID) (Definition, error) {
	row, err := c.Row(2, DefinitionQuery(id))
	if err != nil {
		return Definition{}, fmt.Errorf("reading the definition of table %s: %w", id, err)
	}

	table, err := c.Dialect.ParseTable(id, row[1])
	if err == nil {
		err = c.restoreLabels(table)
	}
	if err != nil {
		return Definition{}, fmt.Errorf("reading the definition of table %s: %w", id, err)
	}
	return Definition{table, c.Dialect.Parse(row[1], schema.Session{Database: id.Database}).Text}, nil
}

// Holding calls work, which reads the definition of a table. It is for tables that were just created or written, as in a restore.
//
// A dump ends each table with ENABLE KEYS under LOCK TABLES. MariaDB takes a SHOW CREATE TABLE that begins at that moment for a
// deadlock, and may end the restore. So work runs under a read lock, if that can be had in a second.
func Holding[T any](c *Conn, id schema.TableID, work func(schema.TableID) (T, error)) (result T, err error) {
	_, isPrefetched := c.prefetched[DefinitionQuery(id)]
	if !c.Dialect.IsMariaDB || isPrefetched || c.Client.IsInTransaction() {
		return work(id)
	}

	err = c.Exec("BEGIN", "SET STATEMENT lock_wait_timeout=1 FOR SELECT 1 FROM "+QuoteTable(id)+" LIMIT 0")
	if err != nil && Code(err) == 0 { // work reports what the server has against the table
		return result, err
	}
	result, err = work(id)
	return result, cmp.Or(c.Exec("COMMIT"), err)
}

// ErrLocked is returned by UnlessLocked. It is not transient.
var ErrLocked = errors.New("another session has locked the table")

// UnlessLocked calls work, whose statements wait only a second for a lock on a table or a row. It returns ErrLocked if
// that was not enough.
func (c *Conn) UnlessLocked(work func() error) error {
	if err := c.Exec("SET lock_wait_timeout=1, innodb_lock_wait_timeout=1"); err != nil {
		return err
	}

	err := work()
	if Code(err) == mysql.ER_LOCK_WAIT_TIMEOUT {
		err = ErrLocked
	}

	restore := fmt.Sprintf("SET lock_wait_timeout=%d, innodb_lock_wait_timeout=DEFAULT", lockWaitSeconds)
	return errors.Join(err, c.Exec(restore))
}

// DefinitionUnlessLocked is DefinitionOf within UnlessLocked.
func (c *Conn) DefinitionUnlessLocked(id schema.TableID) (definition Definition, err error) {
	err = c.UnlessLocked(func() error {
		definition, err = Holding(c, id, c.DefinitionOf)
		return err
	})
	return definition, err
}

// WasBuiltAfter reports whether a table was created or rebuilt after a Unix time. Not every ALTER TABLE counts.
func (c *Conn) WasBuiltAfter(id schema.TableID, seconds uint32) (bool, error) {
	row, err := c.Row(1, "SELECT FLOOR(UNIX_TIMESTAMP(create_time)) FROM information_schema.tables "+
		"WHERE table_schema = "+QuoteText(id.Database)+" AND table_name = "+QuoteText(id.Name))
	if err != nil {
		return false, fmt.Errorf("asking for the age of table %s: %w", id, err)
	}
	return toNumber(row[0]) > uint64(seconds), nil
}

// SchemaChanges are statements in the log that change tables or databases.
type SchemaChanges []*schema.Statement

// Affect reports whether one of the statements may change the definition of a table.
func (s SchemaChanges) Affect(id schema.TableID) bool {
	return slices.ContainsFunc(s, func(statement *schema.Statement) bool { return statement.MayChange(id) })
}

// AffectDatabase reports whether a statement may have changed the character set of a database.
func (s SchemaChanges) AffectDatabase(name string) bool {
	return slices.ContainsFunc(s, func(statement *schema.Statement) bool {
		return len(statement.Tables) == 0 && strings.EqualFold(statement.Database, name)
	})
}

// ChangesSince returns the schema changes from a position to the end of the log. A definition that was read before the
// call, and that they do not affect, was already valid at that position.
func (c *Conn) ChangesSince(ctx context.Context, from binlog.Position) (SchemaChanges, error) {
	end, err := c.LogEnd()
	if err != nil {
		return nil, err
	}
	return c.ChangesBetween(ctx, from, end)
}

// ChangesBetween returns the schema changes between two positions.
func (c *Conn) ChangesBetween(ctx context.Context, from, to binlog.Position) (SchemaChanges, error) {
	var changes SchemaChanges
	err := c.ScanLog(ctx, from, to, func(t *binlog.Transaction) {
		for _, query := range t.Definitions {
			changes = append(changes, query.Statement)
		}
	})
	if err != nil {
		return nil, fmt.Errorf("looking for schema changes after %s: %w", from, err)
	}
	return changes, nil
}

// MayLockTablesIn reports whether the user may lock the tables of a database. It tries one that does not exist, so no
// writer has to wait.
func (c *Conn) MayLockTablesIn(database string) bool {
	err := c.Exec("LOCK TABLES "+QuoteName(database)+".penstock_no_such_table READ", "UNLOCK TABLES")
	return Code(err) != mysql.ER_DBACCESS_DENIED_ERROR
}

// SeesAllTablesIn reports whether the user may read each table of a database, whatever its name. The server lists no table that
// the user may not read, so it tries one that does not exist.
func (c *Conn) SeesAllTablesIn(database string) (bool, error) {
	err := c.Exec("SELECT 1 FROM " + QuoteName(database) + ".penstock_no_such_table LIMIT 0")
	if IsDenied(err) || IsMissing(err) {
		return !IsDenied(err), nil
	}
	return true, err
}

// LogsCascades reports whether the server logs the rows that it changes because of foreign keys. MySQL does since 9.6.
func (c *Conn) LogsCascades() (bool, error) {
	leavesThemToInnoDB, err := c.Variable("innodb_native_foreign_keys")
	return leavesThemToInnoDB == "0", err
}

// ForeignKeysOf returns the present foreign keys of a table.
func (c *Conn) ForeignKeysOf(id schema.TableID) ([]schema.ForeignKey, error) {
	row, err := c.Row(2, DefinitionQuery(id))
	if err != nil {
		return nil, fmt.Errorf("reading the foreign keys of table %s: %w", id, err)
	}
	return c.Dialect.ParseForeignKeys(id, row[1])
}

// AreEqualIn reports whether two texts are equal in the collation that a column has now.
func (c *Conn) AreEqualIn(id schema.TableID, column, charset string, a, b []byte) (bool, error) {
	// The empty text from the subquery gives the comparison the column's collation.
	const comparison = "CONCAT((SELECT IFNULL(MAX(%s), '') FROM %s WHERE FALSE), _%[3]s x'%[4]x') = _%[3]s x'%[5]x'"
	result, err := c.Value(fmt.Sprintf(comparison, QuoteName(column), QuoteTable(id), charset, a, b))
	return result == "1", err
}
