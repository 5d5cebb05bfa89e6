package store

import (
	"context"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// A one-off copy of a table without a key ends without its row numbers, and SQLite can only drop a key by writing the
// whole table again. So the numbers get no column there. They become the rowid that each table has anyway. The other
// databases do not store the numbers at all, since a copy only appends rows.

const (
	rowIDInSQLite = "_rowid_"
	rowNumber     = "_" + string(replica.RoleID)
)

// numbersByRowID reports whether a table is created without its last column, which has the row numbers.
func (s *Store) numbersByRowID(t *replica.Table) bool {
	if !s.IsCopy || s.DB.Dialect != sqldb.SQLite || t.IsFull || t.IsPrepared || len(t.Key) != 1 {
		return false
	}

	others, last := t.Columns[:len(t.Columns)-1], t.Columns[len(t.Columns)-1]
	isInTheWay := func(c replica.Column) bool { return c.Role != "" || strings.EqualFold(c.Name, rowIDInSQLite) }
	return last.Role == replica.RoleID && last.Name == rowNumber && len(others) > 0 && !slices.ContainsFunc(others, isInTheWay)
}

// OmitsRowNumbers reports whether a table in a server is created without its last column, and without a key.
func (s *Store) OmitsRowNumbers(t *replica.Table) bool {
	isPlainCopy := s.IsCopy && !s.HasServers && !t.IsFull && !t.IsPrepared
	allowsNoKey := s.DB.Dialect != sqldb.SQLite && !s.MySQL.requiresKeys
	return isPlainCopy && allowsNoKey && len(t.Columns) > 1 && t.Columns[len(t.Columns)-1].Role == replica.RoleID
}

// RequiredKeyQuery selects the variables with which a MySQL server requires a primary key in each table.
const RequiredKeyQuery = "SHOW VARIABLES WHERE variable_name IN " +
	"('sql_require_primary_key', 'sql_generate_invisible_primary_key', 'innodb_force_primary_key')"

// requiresKeys reports whether a MySQL server may refuse a table without a primary key.
func (s *Store) requiresKeys(ctx context.Context) bool {
	variables, err := sqldb.Texts(ctx, s.DB, RequiredKeyQuery)
	return err != nil || slices.ContainsFunc(variables, func(row []string) bool { return row[1] == "ON" })
}

// addRowID lets the rowid of a described table stand in for the column with the row numbers.
func (s *Store) addRowID(described *catalog.Table) {
	if s.IsCopy && s.DB.Dialect == sqldb.SQLite && len(described.Description.Key) == 0 && described.Columns[rowNumber] == nil {
		described.Columns[rowNumber] = cells.Declare(sqldb.SQLite, rowIDInSQLite, "INTEGER")
	}
}
