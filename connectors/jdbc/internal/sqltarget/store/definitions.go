package store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// DefineColumn returns the name and the type of a column.
func (s *Store) DefineColumn(t *replica.Table, c *replica.Column) string {
	declaration := s.NativeType(t, c)
	if c.Role == replica.RoleHash && s.DB.Dialect == sqldb.PostgreSQL { // its index is then several times faster to build
		declaration += ` COLLATE "C"`
	}
	if c.IsKey {
		declaration += " NOT NULL"
	} else if s.DB.Dialect.IsMySQL() && mySQLTimestamp.MatchString(declaration) { // some servers would make it NOT NULL
		declaration += " NULL"
	}
	return s.DB.Dialect.Quote(c.Name) + " " + declaration
}

var (
	mySQLTimestamp = regexp.MustCompile(`^timestamp(\(\d\))?$`)
	mySQLText      = regexp.MustCompile(`^(LONGTEXT|VARCHAR\(\d+\))$`)
)

// NativeType returns the SQL type of a column. For MySQL it adds the length, character set and collation where they are needed.
func (s *Store) NativeType(t *replica.Table, c *replica.Column) string {
	switch {
	case !s.DB.Dialect.IsMySQL():
	case c.Native == cells.KeyText:
		return fmt.Sprintf("%s(%d) %s COLLATE %s", c.Native, keyLength(t, c), cells.KeyCharacterSet, s.MySQL.collation)
	case c.Native == cells.KeyBytes:
		return fmt.Sprintf("%s(%d)", c.Native, keyLength(t, c))
	case t.IsFull && mySQLText.MatchString(c.Native): // the table has the source's character set
		return c.Native + " " + cells.KeyCharacterSet
	}
	return c.Native
}

// PrimaryKey returns the clause that defines the key of a table.
func (s *Store) PrimaryKey(t *replica.Table) string {
	var names []string
	for _, i := range t.Key {
		names = append(names, s.DB.Dialect.Quote(t.Columns[i].Name))
	}
	return "PRIMARY KEY (" + strings.Join(names, ", ") + ")"
}

// CreateTable returns the statements that create a table with its index.
func (s *Store) CreateTable(t *replica.Table) []string {
	return s.createWithIndexOn(t, t.ColumnWith(replica.RoleHash))
}

// createWithIndexOn creates only the primary key if hash is nil.
func (s *Store) createWithIndexOn(t *replica.Table, hash *replica.Column) []string {
	define, key := s.DefineColumn, []string{s.PrimaryKey(t)}
	if s.DB.Dialect.IsMySQL() && len(t.Key) > maxMySQLKeyColumns {
		define, key = s.defineUnlimited, s.hashedKey(t)
	}

	columns := t.Columns
	if s.numbersByRowID(t) || s.OmitsRowNumbers(t) {
		columns, key = columns[:len(columns)-1], nil
	}

	var parts []string
	for i := range columns {
		parts = append(parts, define(t, &columns[i]))
	}
	parts = append(parts, key...)

	options := ""
	if s.DB.Dialect.IsMySQL() {
		options = MySQLTableOptions
		if hash != nil {
			parts, hash = append(parts, "KEY "+OwnPrefix+"hash ("+s.DB.Dialect.Quote(hash.Name)+")"), nil
		}
	}

	statements := []string{"CREATE TABLE " + s.Quoted(t) + " (" + strings.Join(parts, ", ") + ")" + options}
	if hash != nil {
		statements = append(statements, s.CreateHashIndex(t))
	}
	return statements
}

// CreateHashIndex returns a statement. Indexes in PostgreSQL and SQLite need names that no other in the namespace has.
func (s *Store) CreateHashIndex(t *replica.Table) string {
	column := s.DB.Dialect.Quote(t.ColumnWith(replica.RoleHash).Name)
	name := NewIndexName()
	if s.DB.Dialect.IsMySQL() {
		name = OwnPrefix + "hash"
	}
	return "CREATE INDEX " + name + " ON " + s.Quoted(t) + " (" + column + ")"
}

// NewIndexName returns a random, unused name.
func NewIndexName() string { return OwnPrefix + strings.ToLower(rand.Text()) }

// AllowingWidth runs statements that define a table. If MySQL refuses the table as too wide, the error names the remedy.
//
// InnoDB refuses a table whose largest possible row does not fit into half a page. If even compact types are too wide,
// that check is turned off, and only the actual rows are checked. MySQL requires a privilege for that.
func (s *Store) AllowingWidth(ctx context.Context, tx *batches.Transaction, t *replica.Table, run func() error) error {
	const tooManyColumns, rowTooLarge, tooManyFields = 1117, 1118, 1005
	isCompact := t.Columns[0].IsCompact
	if s.DB.Dialect.IsMySQL() && (isCompact || t.IsPrepared) {
		if restore, err := TurnOff(ctx, tx, "innodb_strict_mode"); err == nil {
			defer restore()
		}
	}

	err := run()
	switch e, isOfMySQL := errors.AsType[*mysql.MySQLError](err); {
	case !isOfMySQL || table.IsRejection(err):
	case e.Number == rowTooLarge && !isCompact && !t.IsPrepared:
		return fmt.Errorf("%w: %w", replica.ErrTooWide, err)
	case e.Number == rowTooLarge:
		return table.Reject(fmt.Errorf("its %d columns are too wide for InnoDB's check of the largest possible row. Run GRANT "+
			"SESSION_VARIABLES_ADMIN ON *.* TO %s so that only real rows are checked, or exclude columns in its rule",
			len(t.Columns), s.DB.Dialect.Quote(s.User)))
	case e.Number == tooManyColumns, e.Number == tooManyFields && strings.Contains(e.Message, "errno: 185"):
		return table.Reject(fmt.Errorf("it has %d columns, and InnoDB allows 1,017. Exclude columns in its rule", len(t.Columns)))
	}
	return err
}

// minRowsWithoutKey is the size of a load from which it is faster to build the primary key after the rows are written.
const minRowsWithoutKey = 10_000

// CreateForLoad is like CreateTable for the table of a step. It leaves out the indexes that can wait for the end of its ranges.
func (s *Store) CreateForLoad(step *replica.Step, t *replica.Table) []string {
	if !step.AwaitsRanges || step.ExpectedRows < minRowsWithoutKey || s.needsKeyAtOnce(t) || s.OmitsRowNumbers(t) {
		return s.CreateTable(t)
	}
	if s.DB.Dialect != sqldb.PostgreSQL { // their primary keys are part of the table
		return s.createWithIndexOn(t, nil)
	}

	var columns []string
	for i := range t.Columns {
		columns = append(columns, s.DefineColumn(t, &t.Columns[i]))
	}
	return []string{"CREATE TABLE " + s.Quoted(t) + " (" + strings.Join(columns, ", ") + ")"}
}

// needsKeyAtOnce reports whether the key of a prepared table has to check each loaded row. The user's types may take
// different texts or times for equal, and no later load would fix that. They can't do so with integers and UUIDs.
func (s *Store) needsKeyAtOnce(t *replica.Table) bool {
	mayCollide := func(c replica.Column) bool { return c.IsKey && !c.Type.Kind.IsInteger() && c.Type.Kind != table.UUID }
	return t.IsPrepared && (s.DB.Dialect != sqldb.PostgreSQL || !t.IsStaged || slices.ContainsFunc(t.Columns, mayCollide))
}
