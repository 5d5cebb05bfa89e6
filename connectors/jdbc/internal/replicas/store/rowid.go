package store

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// A one-off copy of a table without a key ends without its row numbers, and SQLite can only drop a key by writing the
// whole table again. So the numbers get no column there. They become the rowid that each table has anyway.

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

// addRowID lets the rowid of a described table stand in for the column with the row numbers.
func (s *Store) addRowID(described *catalog.Table) {
	if s.IsCopy && s.DB.Dialect == sqldb.SQLite && len(described.Description.Key) == 0 && described.Columns[rowNumber] == nil {
		described.Columns[rowNumber] = cells.Declare(sqldb.SQLite, rowIDInSQLite, "INTEGER")
	}
}
