package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
)

// Explain classifies an error of the database for package replica, and adds the remedy where one is known. Any error
// also clears the cached layouts.
func (s *Store) Explain(err error) error {
	if err == nil {
		return nil
	}
	s.Cache.Layouts.Clear()
	if explained := s.explainForeignKey(err); explained != nil {
		return explained
	}
	isClassified, err := s.Dialect.Annotate(err)

	switch class := sqldb.Classify(err); {
	case isClassified:
	case s.LacksPrivilege(err):
		grant := s.Dialect.GrantStatement()
		return &replica.BlockedError{
			Err:    fmt.Errorf("%w. The user must own the table, or be able to create it: run %s", err, grant),
			Remedy: connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: grant},
		}
	case class == sqldb.Away:
		return s.Unavailable(err)
	case class == sqldb.Conflict:
		return &replica.BlockedError{Err: fmt.Errorf("another transaction in %s holds a lock on it: %w", s.DB, err)}
	case class == sqldb.Missing, class == sqldb.Exists:
		return fmt.Errorf("%w: %w", replica.ErrNeedsLoad, err)
	}
	return err
}

// Unavailable returns the error with which the engine waits for the whole database.
func (s *Store) Unavailable(err error) error {
	return connectapi.Retry(fmt.Errorf("%s is not available: %w", s.DB, err), 0)
}

// LacksPrivilege reports whether a statement has failed for lack of a privilege.
func (s *Store) LacksPrivilege(err error) bool {
	return s.Dialect.CauseOf(err) == dialect.MissingPrivilege
}

// IsBadValue reports whether a value does not fit its column.
func (s *Store) IsBadValue(err error) bool {
	return sqldb.Classify(err) == sqldb.BadValue && s.Dialect.CauseOf(err) != dialect.TooWide
}

// IsMissing reports whether a query of the table of states has found no row, no such table, or no namespace for a name.
func (s *Store) IsMissing(err error, name replica.Name) bool {
	lacksNamespace := name.Namespace != "" && s.Dialect.CauseOf(err) == dialect.UnknownNamespace
	return errors.Is(err, sql.ErrNoRows) || sqldb.Classify(err) == sqldb.Missing || lacksNamespace
}

// IsTransient reports whether a statement has failed because of the connection, a lock or a cancellation.
func IsTransient(ctx context.Context, err error) bool {
	class := sqldb.Classify(err)
	return class == sqldb.Away || class == sqldb.Conflict || ctx.Err() != nil
}

// BlockedByForeignKey returns the error for a table that can't get its new columns or key, since it has to keep its rows.
func (s *Store) BlockedByForeignKey(key string, cause error) error {
	if class := sqldb.Classify(cause); class == sqldb.Away || class == sqldb.Conflict || s.LacksPrivilege(cause) {
		return cause
	}
	return &replica.BlockedError{Err: fmt.Errorf("%s keeps it from following a schema change: %s. Drop the foreign key, and "+
		"add it again when the table has changed", key, cause.Error())}
}

// explainForeignKey returns the error for a statement that a foreign key has stopped, or nil for any other.
func (s *Store) explainForeignKey(err error) error {
	switch s.Dialect.CauseOf(err) {
	case dialect.ForeignKeyInTheWay:
		return s.BlockedByForeignKey("a foreign key", err)
	case dialect.ForeignKeyViolated:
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

// ExplainLock adds to the error of a step that has waited for a lock in vain. It says that the step is retried, and names the
// sessions that have locked the table. err has passed [Store.Explain], and any other error is returned as it is.
func (s *Store) ExplainLock(ctx context.Context, t *replica.Table, need dialect.LockNeed, err error) error {
	_, isBlocked := errors.AsType[*replica.BlockedError](err)
	if !isBlocked || sqldb.Classify(err) != sqldb.Conflict || lockstep.IsMember(ctx) { // a member tries again alone
		return err
	}

	var holders []string
	for _, row := range s.Dialect.LockHolders(ctx, s.SQLName(t.Name), need) {
		holders = append(holders, fmt.Sprintf("session %s (%.100s)", row[0], row[1]))
	}
	if len(holders) > 0 {
		err = fmt.Errorf("%w. The table is locked by %s", err, strings.Join(holders, " and "))
	}
	if s.IsCopy {
		return err
	}
	return fmt.Errorf("%w. Penstock retries by itself, and goes on when that transaction has ended", err)
}
