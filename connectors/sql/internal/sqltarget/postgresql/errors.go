package postgresql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

// The codes of PostgreSQL's errors.
const (
	undefinedObject = "42704"
	duplicateObject = "42710"
)

// serverError returns the code and the message of an error, which may be nil or not come from the server.
func serverError(err error) *pgconn.PgError {
	if e, isOfServer := errors.AsType[*pgconn.PgError](err); isOfServer {
		return e
	} else if err != nil {
		return &pgconn.PgError{Message: err.Error()}
	}
	return &pgconn.PgError{}
}

func (*Dialect) CauseOf(err error) dialect.Cause {
	const insufficientPrivilege, foreignKeyViolation = "42501", "23503"
	switch serverError(err).Code {
	case insufficientPrivilege:
		return dialect.MissingPrivilege
	case foreignKeyViolation:
		return dialect.ForeignKeyViolated
	}
	return dialect.OtherCause
}

var violatedKinds = map[string]ddl.Kind{
	"23502": ddl.NotNull, "23503": ddl.ForeignKey, "23505": ddl.Unique, "23P01": ddl.Unique,
	"23514": ddl.Check, "22P02": ddl.Type, "54000": ddl.Index,
}

func (*Dialect) ViolatedKind(err error) ddl.Kind {
	e := serverError(err)
	switch kind := violatedKinds[e.Code]; {
	case kind != "" && e.DataTypeName != "":
		return ddl.Type
	case kind == ddl.Check && e.ConstraintName == "":
		return ddl.Partitioning
	default:
		return kind
	}
}

func (d *Dialect) Annotate(err error) (isClassified bool, _ error) {
	const dependentObjects, notSupported = "2BP01", "0A000"
	e := serverError(err)
	if e.Code == dependentObjects || e.Code == notSupported && e.Detail != "" {
		return true, &replica.BlockedError{
			Err: fmt.Errorf("%s: %s. Drop that, and create it again when the table has changed", e.Message, e.Detail),
		}
	}

	// The server also names a line, which is left out, since it counts from the beginning of one COPY and not of the file.
	if _, column, isNamed := strings.Cut(e.Where, ", column "); isNamed && d.AddsRows() && !strings.Contains(err.Error(), column) {
		err = fmt.Errorf("%w, in column %s", err, column)
	}
	return false, err
}

func (*Dialect) WordsOf(err error) (message, detail string) {
	if e := serverError(err); e.Code != "" {
		return e.Message, e.Detail
	}
	return "", ""
}

func (*Dialect) DescribeRefusal(err error) string {
	return serverError(err).Message + adviseSearchPath(err)
}

// adviseSearchPath returns a sentence to append if PostgreSQL has not found a name within a function, and otherwise "".
func adviseSearchPath(err error) string {
	const undefinedFunction, undefinedTable = "42883", "42P01"
	e := serverError(err)
	if e.InternalQuery == "" || !slices.Contains([]string{undefinedFunction, undefinedTable, undefinedObject}, e.Code) {
		return ""
	}

	place, _, _ := strings.Cut(e.Where, "\n")
	return ", in " + place + ". If that function relies on the search path, run ALTER FUNCTION name SET search_path = schemas " +
		"in both databases"
}

func (d *Dialect) GrantStatement() string {
	database, user := "*", d.Quote(d.User)
	if d.DB.Database() != "" {
		database = d.Quote(d.DB.Database())
	}
	return "GRANT CREATE ON DATABASE " + database + " TO " + user + "; GRANT CREATE ON SCHEMA public TO " + user
}

// lockHoldersQuery selects the oldest sessions that have locked the table $1 in another mode than $2. It leaves out
// their statements, which may have values. A session that has locked some rows also has a weak lock on their table.
const lockHoldersQuery = `SELECT l.pid::text, concat_ws(', ', 'user ' || a.usename, 'application ' || NULLIF(a.application_name, ''))
	FROM pg_locks l JOIN pg_stat_activity a ON a.pid = l.pid
	WHERE l.granted AND l.relation = to_regclass($1) AND a.datname = current_database() AND l.pid <> pg_backend_pid()
		AND l.mode <> $2 AND a.usename IS NOT NULL
	GROUP BY l.pid, a.usename, a.application_name ORDER BY min(a.xact_start), l.pid LIMIT 3`

// LockHolders asks on another connection, since the error has aborted a shared transaction and released its locks.
func (d *Dialect) LockHolders(ctx context.Context, name sqldb.TableName, need dialect.LockNeed) [][]string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()

	harmless := map[dialect.LockNeed]string{dialect.ToWrite: "AccessShareLock"}[need]
	rows, _ := sqldb.Texts(ctx, d.DB, lockHoldersQuery, d.QuoteTable(name), harmless) // the message can do without
	return rows
}
