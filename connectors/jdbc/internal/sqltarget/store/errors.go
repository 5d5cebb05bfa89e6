package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// Explain classifies an error of the database for package replica, and adds the remedy where one is known. Any error
// also clears the cached layouts.
func (s *Store) Explain(err error) error {
	if err == nil {
		return nil
	}
	s.Cache.Layouts.Clear()
	if explained := ExplainForeignKey(err); explained != nil {
		return explained
	}

	const dependentObjects, notSupported = "2BP01", "0A000"
	e, isOfPostgreSQL := errors.AsType[*pgconn.PgError](err)
	if isOfPostgreSQL && (e.Code == dependentObjects || e.Code == notSupported && e.Detail != "") {
		return &replica.BlockedError{
			Err: fmt.Errorf("%s: %s. Drop that, and create it again when the table has changed", e.Message, e.Detail),
		}
	}

	if isOfPostgreSQL && s.AddsRows() { // the line before it only counts within one COPY
		if _, column, isNamed := strings.Cut(e.Where, ", column "); isNamed && !strings.Contains(err.Error(), column) {
			err = fmt.Errorf("%w, in column %s", err, column)
		}
	}

	switch class := sqldb.Classify(err); {
	case LacksPrivilege(err):
		grant := s.GrantStatement()
		return &replica.BlockedError{
			Err:    fmt.Errorf("%w. The user must own the table, or be able to create it: run %s", err, grant),
			Remedy: connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: grant},
		}
	case s.DB.Dialect == sqldb.SQLite && strings.Contains(err.Error(), "error in view"):
		return &replica.BlockedError{Err: fmt.Errorf("%w. Drop the view, and create it again when the table has changed", err)}
	case class == sqldb.Away, class == sqldb.Conflict && s.DB.Dialect == sqldb.SQLite:
		return connectapi.Retry(fmt.Errorf("%s is not available: %w", s.DB, err), 0)
	case class == sqldb.Conflict:
		return &replica.BlockedError{Err: fmt.Errorf("another transaction in %s holds a lock on it: %w", s.DB, err)}
	case class == sqldb.Missing, class == sqldb.Exists:
		return fmt.Errorf("%w: %w", replica.ErrNeedsLoad, err)
	}
	return err
}

// LacksPrivilege reports whether a statement has failed for lack of a privilege.
func LacksPrivilege(err error) bool {
	const insufficientPrivilege, databaseDenied, tableDenied = "42501", 1044, 1142
	ofPostgreSQL, isOfPostgreSQL := errors.AsType[*pgconn.PgError](err)
	ofMySQL, isOfMySQL := errors.AsType[*mysql.MySQLError](err)
	return isOfPostgreSQL && ofPostgreSQL.Code == insufficientPrivilege ||
		isOfMySQL && (ofMySQL.Number == databaseDenied || ofMySQL.Number == tableDenied)
}

// GrantStatement returns the statement that gives the user what replicas need.
func (s *Store) GrantStatement() string {
	d, database := s.DB.Dialect, "*"
	if s.DB.Database() != "" {
		database = d.Quote(s.DB.Database())
	}

	user := d.Quote(s.User)
	if d.IsMySQL() {
		return "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, DROP, INDEX, REFERENCES ON " + database + ".* TO " + user
	}
	return "GRANT CREATE ON DATABASE " + database + " TO " + user + "; GRANT CREATE ON SCHEMA public TO " + user
}

// IsTransient reports whether a statement has failed because of the connection, a lock or a cancellation.
func IsTransient(ctx context.Context, err error) bool {
	class := sqldb.Classify(err)
	return class == sqldb.Away || class == sqldb.Conflict || ctx.Err() != nil
}

// IsBadValue reports whether a value does not fit its column. MySQL has the same class for a table that is too wide.
func IsBadValue(err error) bool {
	const rowTooLarge = 1118
	e, isOfMySQL := errors.AsType[*mysql.MySQLError](err)
	return sqldb.Classify(err) == sqldb.BadValue && (!isOfMySQL || e.Number != rowTooLarge)
}

// BlockedByForeignKey returns the error for a table that can't get its new columns or key, since it has to keep its rows.
func BlockedByForeignKey(key string, cause error) error {
	if class := sqldb.Classify(cause); class == sqldb.Away || class == sqldb.Conflict || LacksPrivilege(cause) {
		return cause
	}
	return &replica.BlockedError{Err: fmt.Errorf("%s keeps it from following a schema change: %s. Drop the foreign key, and "+
		"add it again when the table has changed", key, cause.Error())}
}

// ExplainForeignKey returns the error for a statement that a foreign key has stopped, or nil for any other.
func ExplainForeignKey(err error) error {
	const violation = "23503"
	violations, alterations := []uint16{1216, 1217, 1451, 1452}, []uint16{1553, 1828, 1829, 1832, 1833, 3780}
	ofPostgreSQL, isOfPostgreSQL := errors.AsType[*pgconn.PgError](err)
	ofMySQL, isOfMySQL := errors.AsType[*mysql.MySQLError](err)

	switch {
	case isOfMySQL && slices.Contains(alterations, ofMySQL.Number):
		return BlockedByForeignKey("a foreign key", err)
	case isOfPostgreSQL && ofPostgreSQL.Code == violation, isOfMySQL && slices.Contains(violations, ofMySQL.Number),
		strings.Contains(err.Error(), "FOREIGN KEY constraint failed"):
		err = fmt.Errorf("%w: %w. Tables are not written in the order of the source's transactions, so drop the foreign key "+
			"if this lasts, or give the target the full schema, with which a privileged user writes without foreign keys",
			replica.ErrPending, err)
		if table.IsRejection(err) {
			return err
		}
		return &replica.BlockedError{Err: err}
	}
	return nil
}
