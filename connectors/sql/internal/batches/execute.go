package batches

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
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// These limit a statement of MySQL. With longer lists of keys, its optimizer may read the whole table.
const (
	MaxMySQLRows       = 500
	maxMySQLParameters = 1<<16 - 1
	maxMySQLBytes      = 512 << 10
)

// execute runs a step.
func (b *Batch) execute(ctx context.Context, tx *Transaction, s step) error {
	if s.Verb == statements.Patch {
		return b.patch(ctx, tx, s)
	}

	_, err := b.Run(ctx, tx, s.Statement, s.rows)
	if err != nil || s.Verb != statements.Insert {
		return err
	}

	if i := slices.IndexFunc(s.rows, func(c *Change) bool { return c.lacks != "" }); i >= 0 {
		b.warnOfUnavailableValues(s.rows[i])
	}
	return nil
}

// patch updates rows, and inserts those that are missing. An upsert could not do it: the databases refuse its row for
// a required column that it lacks, before they look for its key.
func (b *Batch) patch(ctx context.Context, tx *Transaction, s step) error {
	update := statements.Statement{Verb: statements.Update, Shape: s.Shape, HasExactKeys: s.HasExactKeys}
	found, err := b.Run(ctx, tx, update, s.rows)
	switch {
	case err != nil || found >= int64(len(s.rows)):
		return err
	case found == 0:
		return b.execute(ctx, tx, step{Statement: statements.Statement{Verb: statements.Insert, Shape: s.Shape}, rows: s.rows})
	}

	half := len(s.rows) / 2
	if err := b.patch(ctx, tx, step{Statement: s.Statement, rows: s.rows[:half]}); err != nil {
		return err
	}
	return b.patch(ctx, tx, step{Statement: s.Statement, rows: s.rows[half:]})
}

// Patch updates some columns of rows, and inserts the rows that are missing.
func (b *Batch) Patch(ctx context.Context, tx *Transaction, s statements.Statement, rows []*Change) error {
	return b.patch(ctx, tx, step{Statement: s, rows: rows})
}

// Run runs a statement for rows, and returns how many it has found.
func (b *Batch) Run(ctx context.Context, tx *Transaction, s statements.Statement, rows []*Change) (found int64, err error) {
	s.IsForOceanBase = b.db.IsOceanBase()
	switch d := b.db.Dialect; {
	case s.Verb == statements.Truncate:
		_, err = tx.ExecContext(ctx, s.SQL(d, 0))
	case lockstep.IsMember(ctx): // a batch of statements can't have a COPY
		found, err = b.runWithArrays(ctx, tx, s.SQL(d, len(rows)), s.Columns, rows)
	case s.Verb == statements.Insert && tx.Loader != nil:
		found, err = int64(len(rows)), b.runLoad(ctx, tx, s, rows)
	case tx.Kept != nil && mayKeep(s, rows):
		found, err = int64(len(rows)), b.runKept(ctx, tx.Kept, s, rows)
	case s.Verb == statements.Upsert && tx.AllowsRanges != nil && len(rows) >= minRangeRows && hasRangeShape(s):
		found, err = int64(len(rows)), b.upsertRanges(ctx, tx, s, rows)
	case s.Verb == statements.Insert && s.Table.AllowsCopy:
		found, err = b.runCopy(ctx, tx, s, rows)
	case s.Verb == statements.Upsert && tx.Attempt == AllAtOnce && mayCopyUpserts(s, rows):
		found, err = b.upsertMany(ctx, tx, s, rows)
	case d == sqldb.PostgreSQL:
		found, err = b.runWithArrays(ctx, tx, s.SQL(d, len(rows)), s.Columns, rows)
	case d == sqldb.SQLServer && b.InsertsIdentity && s.WritesIdentity():
		found, err = b.runWithIdentity(ctx, tx, s, rows)
	default:
		found, err = b.runPrepared(ctx, tx, s, rows)
	}

	switch {
	case err == nil:
		return found, nil
	case isGuardError(err) && s.Verb == statements.Upsert:
		return 0, table.Reject(fmt.Errorf("writing table %s: %w", s.Table.Name, ErrOtherKey))
	case statements.IsAboutSimilarKey(err):
		return 0, table.Reject(fmt.Errorf("writing table %s: %w", s.Table.Name, statements.ErrSimilarKey))
	case lacksUniqueKey(err) && s.Verb == statements.Upsert:
		return 0, catalog.NoUniqueKeyError(s.Shape)
	case isCollationError(err) && (s.Verb == statements.Remove || s.Verb == statements.Update):
		return 0, table.Reject(fmt.Errorf("writing table %s: the key has a character that its column can't store: %w",
			s.Table.Name, err))
	}
	return 0, fmt.Errorf("writing table %s: %w", s.Table.Name, b.blameRows(err))
}

// blameRows marks an error of the database as that of a record, if it is one.
func (b *Batch) blameRows(err error) error {
	switch class := sqldb.Classify(err); {
	case class == sqldb.BadValue && b.HidesValues:
		return table.Reject(errors.New("a value does not fit its column; trim.sensitive.log hides which"))
	case class == sqldb.Constraint && b.HidesValues:
		return table.Reject(errors.New("the row breaks a unique key or a foreign key; trim.sensitive.log hides which"))
	case class == sqldb.BadValue || class == sqldb.Constraint:
		return table.Reject(err)
	}
	return err
}

// isGuardError reports whether the guard of onDuplicateKey has failed.
func isGuardError(err error) bool {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	const subqueryHasSeveralRows, overflow = 1242, 1690
	return ok && (e.Number == subqueryHasSeveralRows || e.Number == overflow && strings.Contains(e.Message, "+ "+statements.MaxUnsigned))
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
func (b *Batch) runWithIdentity(ctx context.Context, tx *Transaction, s statements.Statement, rows []*Change) (int64, error) {
	set := "SET IDENTITY_INSERT " + b.db.Dialect.QuoteTable(s.Table.Name)
	if _, err := tx.ExecContext(ctx, set+" ON"); err != nil {
		return 0, err
	}

	found, err := b.runPrepared(ctx, tx, s, rows)
	_, offErr := tx.ExecContext(ctx, set+" OFF")
	return found, errors.Join(err, offErr)
}

// runPrepared runs a prepared statement as often as it takes.
func (b *Batch) runPrepared(ctx context.Context, tx *Transaction, s statements.Statement, rows []*Change) (int64, error) {
	var found int64
	var args []any
	if b.db.Dialect == sqldb.SQLite && (s.Verb == statements.Insert || s.Verb == statements.Upsert) {
		ctx = context.WithoutCancel(ctx) // its driver would start a goroutine for each row. The transaction still ends with its context
	}

	for len(rows) > 0 {
		n := b.rowsPerStatement(s, rows)
		prepared, err := tx.prepare(ctx, b.db.Dialect, s, n)
		if err != nil {
			return 0, err
		}

		args = b.appendAllArguments(args[:0], s, rows[:n])
		count, err := tx.runOnce(ctx, s, prepared, args)
		if err != nil {
			return 0, err
		}
		found, rows = found+count, rows[n:]
	}
	return found, nil
}

// runOnce runs a prepared statement, and returns how many rows it has found.
func (tx *Transaction) runOnce(ctx context.Context, s statements.Statement, prepared *sql.Stmt, args []any) (found int64, err error) {
	if s.Verb == statements.Lock {
		err = prepared.QueryRowContext(ctx, args...).Scan(&found)
		return found, err
	}

	result, err := prepared.ExecContext(ctx, args...)
	if err == nil && s.Verb != statements.Remove && countLenient(s.Shape) > 0 {
		err = tx.checkWarnings(ctx, s.Shape)
	}
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}

// rowsPerStatement returns how many of the rows go into the next statement.
func (b *Batch) rowsPerStatement(s statements.Statement, rows []*Change) int {
	if !b.db.Dialect.IsMySQL() || s.Verb == statements.Update || s.Verb == statements.RemoveEqual {
		return 1
	}

	most := min(len(rows), MaxMySQLRows, maxMySQLParameters/len(s.Columns))
	if lenient := countLenient(s.Shape); lenient > 0 {
		most = min(most, maxLenientCells/lenient)
	}

	n, size := 1, rows[0].size
	for n < most {
		if size += rows[n].size; size > maxMySQLBytes {
			break
		}
		n++
	}
	return n
}

// appendAllArguments appends the arguments of a statement for some rows.
func (b *Batch) appendAllArguments(args []any, s statements.Statement, rows []*Change) []any {
	for _, row := range rows {
		args = b.appendArguments(args, s, row)
	}
	if !s.RepeatsKeys() {
		return args
	}

	// Only an update has other columns, and it has one row, whose key is last.
	return append(args, args[len(args)-len(rows)*s.KeyCount:]...)
}

func (b *Batch) appendArguments(args []any, s statements.Statement, row *Change) []any {
	first := 0
	if s.Verb == statements.Update { // its key is last
		first = s.KeyCount
	}
	for i := range s.Columns {
		index := (first + i) % len(s.Columns)
		value, isNull := b.value(row, index)
		arg := cells.Argument(b.db.Dialect, s.Columns[index], value, isNull)
		isSought := index < s.KeyCount && (s.Verb == statements.Update || s.Verb == statements.Remove || s.Verb == statements.Lock)
		if (isSought || s.Verb == statements.RemoveEqual) && b.db.Dialect.IsMySQL() {
			arg = cells.StoredKey(b.db.Dialect, s.Columns[index], arg)
		}
		args = append(args, arg)
	}
	return args
}
