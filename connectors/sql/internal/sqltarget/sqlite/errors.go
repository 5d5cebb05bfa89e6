package sqlite

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

// SQLite's codes say little, so these methods read the texts of errors.

func (*Dialect) CauseOf(err error) dialect.Cause {
	if err != nil && strings.Contains(err.Error(), "FOREIGN KEY constraint failed") {
		return dialect.ForeignKeyViolated
	}
	return dialect.OtherCause
}

var (
	violation     = regexp.MustCompile(`(NOT NULL|UNIQUE|CHECK) constraint failed`)
	violatedKinds = map[string]ddl.Kind{"NOT NULL": ddl.NotNull, "UNIQUE": ddl.Unique, "CHECK": ddl.Check}
)

func (*Dialect) ViolatedKind(err error) ddl.Kind {
	if match := violation.FindStringSubmatch(fmt.Sprint(err)); match != nil {
		return violatedKinds[match[1]]
	}
	return ""
}

// Annotate lets the engine wait for the whole database after a conflict, since a lock is always on the whole file.
func (d *Dialect) Annotate(err error) (isClassified bool, _ error) {
	switch {
	case strings.Contains(err.Error(), "error in view"):
		return true, &replica.BlockedError{Err: fmt.Errorf("%w. Drop the view, and create it again when the table has changed", err)}
	case sqldb.Classify(err) == sqldb.Conflict:
		return true, d.Unavailable(err)
	}
	return false, err
}

// A message names no row. There are no users, and SQLite does not tell who has a lock.

func (*Dialect) WordsOf(error) (string, string)   { return "", "" }
func (*Dialect) DescribeRefusal(err error) string { return err.Error() }
func (*Dialect) GrantStatement() string           { return "" }

func (*Dialect) LockHolders(context.Context, sqldb.TableName, dialect.LockNeed) [][]string {
	return nil
}
