package sink

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// These limit a statement of MySQL. With longer lists of keys, its optimizer may read the whole table.
const (
	maxMySQLRows       = 500
	maxMySQLParameters = 1<<16 - 1
	maxMySQLBytes      = 512 << 10
)

// execute runs a step.
func (t *task) execute(ctx context.Context, tx *transaction, s step) error {
	if s.verb == patch {
		return t.patch(ctx, tx, s)
	}

	_, err := t.run(ctx, tx, s.statement, s.rows)
	if err != nil || s.verb != insert {
		return err
	}

	if i := slices.IndexFunc(s.rows, func(c *change) bool { return c.lacks != "" }); i >= 0 {
		t.warnOfUnavailableValues(s.rows[i])
	}
	return nil
}

// patch updates rows, and inserts those that are missing. An upsert could not do it: the databases refuse its row for
// a required column that it lacks, before they look for its key.
func (t *task) patch(ctx context.Context, tx *transaction, s step) error {
	found, err := t.run(ctx, tx, statement{update, s.shape}, s.rows)
	switch {
	case err != nil || found >= int64(len(s.rows)):
		return err
	case found == 0:
		return t.execute(ctx, tx, step{statement: statement{insert, s.shape}, rows: s.rows})
	}

	half := len(s.rows) / 2
	if err := t.patch(ctx, tx, step{statement: s.statement, rows: s.rows[:half]}); err != nil {
		return err
	}
	return t.patch(ctx, tx, step{statement: s.statement, rows: s.rows[half:]})
}

// run runs a statement for rows, and returns how many it has found.
func (t *task) run(ctx context.Context, tx *transaction, s statement, rows []*change) (found int64, err error) {
	switch d := t.db.Dialect; {
	case s.verb == truncate:
		_, err = tx.ExecContext(ctx, s.sql(d, 0))
	case s.verb == insert && s.table.allowsCopy:
		found, err = t.runCopy(ctx, tx, s, rows)
	case s.verb == upsert && tx.attempt == allAtOnce && mayCopyUpserts(s, rows):
		found, err = t.upsertMany(ctx, tx, s, rows)
	case d == sqldb.PostgreSQL:
		found, err = t.runWithArrays(ctx, tx, s.sql(d, len(rows)), s.columns, rows)
	case d == sqldb.SQLServer && t.settings.InsertsIdentity && s.writesIdentity():
		found, err = t.runWithIdentity(ctx, tx, s, rows)
	default:
		found, err = t.runPrepared(ctx, tx, s, rows)
	}

	switch {
	case err == nil:
		return found, nil
	case isGuardError(err) && s.verb == upsert:
		return 0, table.Reject(fmt.Errorf("writing table %s: a row with another key has the same value in a unique index",
			s.table.name))
	case lacksUniqueKey(err) && s.verb == upsert:
		return 0, noUniqueKeyError(s.shape)
	case isCollationError(err) && (s.verb == remove || s.verb == update):
		return 0, table.Reject(fmt.Errorf("writing table %s: the key has a character that its column can't store: %w",
			s.table.name, err))
	}
	return 0, fmt.Errorf("writing table %s: %w", s.table.name, t.blameRows(err))
}

// blameRows marks an error of the database as that of a record, if it is one.
func (t *task) blameRows(err error) error {
	switch class := sqldb.Classify(err); {
	case class == sqldb.BadValue && t.settings.HidesValues:
		return table.Reject(errors.New("a value does not fit its column; trim.sensitive.log hides which"))
	case class == sqldb.Constraint && t.settings.HidesValues:
		return table.Reject(errors.New("the row breaks a unique key or a foreign key; trim.sensitive.log hides which"))
	case class == sqldb.BadValue || class == sqldb.Constraint:
		return table.Reject(err)
	}
	return err
}

// isGuardError reports whether the subquery of onDuplicateKey has run.
func isGuardError(err error) bool {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	const subqueryHasSeveralRows = 1242
	return ok && e.Number == subqueryHasSeveralRows
}

// isCollationError reports whether MySQL could not convert a text to the character set of a column to compare them.
func isCollationError(err error) bool {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	const mixOfTwo, mixOfThree, mixOfMore = 1267, 1270, 1271
	return ok && (e.Number == mixOfTwo || e.Number == mixOfThree || e.Number == mixOfMore)
}

// lacksUniqueKey reports whether PostgreSQL or SQLite has found no index for the key of an upsert.
func lacksUniqueKey(err error) bool {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		const invalidColumnReference = "42P10"
		return e.Code == invalidColumnReference
	}
	return strings.Contains(err.Error(), "ON CONFLICT clause does not match")
}

// runWithIdentity lets SQL Server take the values of a column that it would count itself.
func (t *task) runWithIdentity(ctx context.Context, tx *transaction, s statement, rows []*change) (int64, error) {
	set := "SET IDENTITY_INSERT " + t.db.Dialect.QuoteTable(s.table.name)
	if _, err := tx.ExecContext(ctx, set+" ON"); err != nil {
		return 0, err
	}

	found, err := t.runPrepared(ctx, tx, s, rows)
	_, offErr := tx.ExecContext(ctx, set+" OFF")
	return found, errors.Join(err, offErr)
}

// runPrepared runs a prepared statement as often as it takes.
func (t *task) runPrepared(ctx context.Context, tx *transaction, s statement, rows []*change) (int64, error) {
	var found int64
	var args []any
	for len(rows) > 0 {
		n := t.rowsPerStatement(s, rows)
		prepared, err := tx.prepare(ctx, t.db.Dialect, s, n)
		if err != nil {
			return 0, err
		}

		args = args[:0]
		for _, row := range rows[:n] {
			args = t.appendArguments(args, s, row)
		}
		result, err := prepared.ExecContext(ctx, args...)
		if err != nil {
			return 0, err
		}

		count, err := result.RowsAffected()
		if err != nil {
			return 0, err
		}
		found, rows = found+count, rows[n:]
	}
	return found, nil
}

// rowsPerStatement returns how many of the rows go into the next statement.
func (t *task) rowsPerStatement(s statement, rows []*change) int {
	if !t.db.Dialect.IsMySQL() || s.verb == update {
		return 1
	}

	n, size := 1, rows[0].size
	for n < min(len(rows), maxMySQLRows, maxMySQLParameters/len(s.columns)) {
		if size += rows[n].size; size > maxMySQLBytes {
			break
		}
		n++
	}
	return n
}

func (t *task) appendArguments(args []any, s statement, row *change) []any {
	first := 0
	if s.verb == update { // its key is last
		first = s.keyCount
	}
	for i := range s.columns {
		index := (first + i) % len(s.columns)
		value, isNull := t.batch.value(row, index)
		arg := cells.Argument(t.db.Dialect, s.columns[index], value, isNull)
		if index < s.keyCount && (s.verb == update || s.verb == remove) && t.db.Dialect.IsMySQL() {
			arg = cells.StoredKey(t.db.Dialect, s.columns[index], arg)
		}
		args = append(args, arg)
	}
	return args
}

// transaction is an open transaction.
type transaction struct {
	*sql.Tx
	conn    *sql.Conn
	attempt attempt

	// The last prepared statement. A server allows only so many.
	prepared     *sql.Stmt
	preparedAs   statement
	preparedRows int
}

func (tx *transaction) prepare(ctx context.Context, d sqldb.Dialect, s statement, rows int) (_ *sql.Stmt, err error) {
	if tx.prepared != nil && tx.preparedAs == s && tx.preparedRows == rows {
		return tx.prepared, nil
	}
	if tx.prepared != nil {
		_ = tx.prepared.Close() // a broken connection shows in the next call
	}

	tx.preparedAs, tx.preparedRows = s, rows
	tx.prepared, err = tx.PrepareContext(ctx, s.sql(d, rows))
	return tx.prepared, err
}
