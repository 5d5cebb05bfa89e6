package batches

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// MaxIdleInTransaction is how long the server keeps the locks of a task that has gone silent. Its successor waits for
// them.
const MaxIdleInTransaction = time.Minute

// Attempt is a way to write a batch. Each one is tried if the one before has ended with the error of a record.
type Attempt uint8

// The attempts, in their order.
const (
	AllAtOnce          Attempt = iota
	InHalves                   // so that the records which the database refuses are found
	InHalvesUndeferred         // like InHalves, but with no constraint deferred, since one of those has failed
)

// Transaction is an open transaction.
type Transaction struct {
	*sql.Tx
	Conn    *sql.Conn
	Attempt Attempt
	Loader  *DataLoader     // nil unless it writes a load into MySQL
	Kept    *KeptStatements // nil unless it writes a group of tables into MySQL

	// AllowsRanges reports whether updates may replace upserts, see keyranges.go. It is nil except for a backlog into MySQL.
	AllowsRanges func() (bool, error)

	Gate Gate // nil if ExecAll runs each statement at once

	// The last prepared statement. A server allows only so many.
	prepared     *sql.Stmt
	preparedAs   statements.Statement
	preparedRows int
}

func (tx *Transaction) prepare(ctx context.Context, d sqldb.Dialect, s statements.Statement, rows int) (_ *sql.Stmt, err error) {
	if tx.prepared != nil && tx.preparedAs == s && tx.preparedRows == rows {
		return tx.prepared, nil
	}
	if tx.prepared != nil {
		_ = tx.prepared.Close() // a broken connection shows in the next call
	}

	tx.preparedAs, tx.preparedRows = s, rows
	tx.prepared, err = tx.PrepareContext(ctx, s.SQL(d, rows))
	return tx.prepared, err
}

// A Gate returns when a statement may run. The function leave is called after the statement.
type Gate func(ctx context.Context, tx *Transaction, statement string) (leave func(), err error)

// ExecAll runs statements, and ends at the first error.
func (tx *Transaction) ExecAll(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if err := tx.exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

func (tx *Transaction) exec(ctx context.Context, statement string) error {
	if tx.Gate != nil {
		leave, err := tx.Gate(ctx, tx, statement)
		if err != nil {
			return err
		}
		defer leave()
	}

	_, err := tx.ExecContext(ctx, statement)
	return err
}

// ExecCounting runs a statement, and returns the number of rows that it has found.
func (tx *Transaction) ExecCounting(ctx context.Context, statement string, args ...any) (int64, error) {
	result, err := tx.ExecContext(ctx, statement, args...)
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}

// Transact calls work in a transaction, and commits unless it fails.
func (b *Batch) Transact(ctx context.Context, work func(*Transaction) error) error {
	conn, err := b.db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()

	tx, err := conn.BeginTx(ctx, &sql.TxOptions{Isolation: isolationOf(b.db.Dialect)})
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()

	open := &Transaction{Tx: tx, Conn: conn}
	if err := open.SetUp(ctx, b.db.Dialect); err != nil {
		return err
	}
	if err := work(open); err != nil {
		return err
	}

	if err := tx.Commit(); err != nil {
		return fmt.Errorf("committing: %w", b.blameRows(err))
	}
	return nil
}

// SetUp makes the server end the transaction after [MaxIdleInTransaction].
func (tx *Transaction) SetUp(ctx context.Context, d sqldb.Dialect) error {
	if setup := setupOf(d); setup != "" {
		return tx.ExecAll(ctx, setup)
	}
	return nil
}

// isolationOf returns the isolation of the task's transactions. At a stricter level, PostgreSQL would show CheckUnchanged
// a table as it was when the transaction began.
func isolationOf(d sqldb.Dialect) sql.IsolationLevel {
	if d == sqldb.PostgreSQL {
		return sql.LevelReadCommitted
	}
	return sql.LevelDefault
}

// setupInPostgreSQL also makes a commit wait for the disk, if the database does not. Otherwise its crash would lose records
// that count as written.
const setupInPostgreSQL = `
SELECT set_config('idle_in_transaction_session_timeout', '%d', true),
	CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'local', true) END`

// setupOf returns the statement with which a transaction begins, or "". It sets MaxIdleInTransaction.
func setupOf(d sqldb.Dialect) string {
	switch {
	case d == sqldb.PostgreSQL:
		return fmt.Sprintf(setupInPostgreSQL, MaxIdleInTransaction.Milliseconds())
	case d.IsMySQL():
		return fmt.Sprintf("SET SESSION wait_timeout = %.0f", MaxIdleInTransaction.Seconds())
	}
	return ""
}

// ExecContext runs a statement, in the group of ctx if that has one.
func (tx *Transaction) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	return lockstep.Or(ctx, tx.Tx).ExecContext(ctx, query, args...)
}

// QueryContext runs a query, in the group of ctx if that has one.
func (tx *Transaction) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	return lockstep.Or(ctx, tx.Tx).QueryContext(ctx, query, args...)
}

// QueryRowContext runs a query, in the group of ctx if that has one.
func (tx *Transaction) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	return lockstep.Or(ctx, tx.Tx).QueryRowContext(ctx, query, args...)
}
