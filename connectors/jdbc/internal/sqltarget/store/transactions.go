package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// InTransaction calls run in the shared transaction of ctx, or else in a new one. Its error has passed [Store.Explain].
func (s *Store) InTransaction(ctx context.Context, run func(*batches.Transaction) error) error {
	if lockstep.IsMember(ctx) { // all its statements go to the group
		return s.Explain(run(&batches.Transaction{}))
	}
	if tx := SharedTransactionOf(ctx); tx != nil {
		return s.Explain(run(tx))
	}
	return s.inNewTransaction(ctx, run)
}

func (s *Store) inNewTransaction(ctx context.Context, run func(*batches.Transaction) error) error {
	conn, err := s.DB.Conn(ctx)
	if err != nil {
		return s.Explain(err)
	}
	defer func() { _ = conn.Close() }()
	return s.transact(ctx, conn, run)
}

// transact is like InTransaction with a connection that the caller closes.
func (s *Store) transact(ctx context.Context, conn *sql.Conn, run func(*batches.Transaction) error) error {
	if s.DB.Dialect == sqldb.SQLite {
		turn := SQLiteTurn(s.DB.Database())
		if err := turn.Acquire(ctx, 1); err != nil {
			return err
		}
		defer turn.Release(1)
	}

	tx, err := s.BeginOn(ctx, conn)
	if err != nil {
		return s.Explain(err)
	}
	defer func() { _ = tx.Rollback() }()

	if err = run(tx); err == nil {
		err = tx.Commit()
	}
	return s.Explain(err)
}

// sqliteTurns has a semaphore for each database of SQLite, by its path.
var sqliteTurns sync.Map

// SQLiteTurn returns the semaphore by which the transactions of this process take turns. SQLite itself only polls its
// lock, so the writers of a load could keep the changes of other tables out until those time out.
func SQLiteTurn(path string) *semaphore.Weighted {
	stored, _ := sqliteTurns.LoadOrStore(path, semaphore.NewWeighted(1))
	turn, _ := stored.(*semaphore.Weighted) // the map has nothing else
	return turn
}

// BeginTransaction begins a transaction, which the caller has to release.
func (s *Store) BeginTransaction(ctx context.Context) (*batches.Transaction, error) {
	conn, err := s.DB.Conn(ctx)
	if err != nil {
		return nil, err
	}

	tx, err := s.BeginOn(ctx, conn)
	if err != nil {
		_ = conn.Close()
	}
	return tx, err
}

// BeginOn begins a transaction on a connection that the caller closes.
func (s *Store) BeginOn(ctx context.Context, conn *sql.Conn) (_ *batches.Transaction, err error) {
	const mySQLTimeouts = "SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5"

	settings, err := s.prepareConnection(ctx, conn)
	if err != nil {
		return nil, err
	}

	tx := &batches.Transaction{Conn: conn}
	if tx.Tx, err = conn.BeginTx(ctx, nil); err != nil {
		return nil, err
	}

	// A table that another session has locked must not hold up the others.
	switch d := s.DB.Dialect; {
	case d == sqldb.PostgreSQL:
		_, err = tx.ExecContext(ctx, "SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = 0; "+strings.Join(settings, "; "))
	case s.DB.IsOceanBase():
		_, err = tx.ExecContext(ctx, mySQLTimeouts)
	case d.IsMySQL():
		_, err = tx.ExecContext(ctx, mySQLTimeouts+", "+cmp.Or(strings.Join(settings, ", "), "sql_mode = "+withAllDates))
	}
	if err != nil {
		_ = tx.Rollback()
		return nil, err
	}
	return tx, nil
}

// Release rolls a transaction back unless it is committed, and returns its connection.
func Release(tx *batches.Transaction) {
	_, _ = tx.Rollback(), tx.Conn.Close()
}

// withAllDates is the sql_mode of a session, changed so that MySQL can store zero and impossible dates, and have them
// as defaults. Only originals have such dates. The modes that it replaces would refuse them, and TRADITIONAL would
// bring those back.
const withAllDates = `CONCAT(REPLACE(REPLACE(REPLACE(@@sql_mode, 'TRADITIONAL', 'STRICT_ALL_TABLES'),
	'NO_ZERO_DATE', 'STRICT_ALL_TABLES'), 'NO_ZERO_IN_DATE', 'STRICT_ALL_TABLES'), ',ALLOW_INVALID_DATES')`

// fullSchemaMode also lets a generated column divide by zero, which gives null as it does in the source's rows.
const fullSchemaMode = "REPLACE(REPLACE(" + withAllDates + `, 'NO_BACKSLASH_ESCAPES', 'STRICT_ALL_TABLES'),
	'ERROR_FOR_DIVISION_BY_ZERO', 'STRICT_ALL_TABLES')`

// extendSearchPath lets a transaction find the operators of a key whose type belongs to an extension in another schema.
const extendSearchPath = `SELECT pg_catalog.set_config('search_path', concat_ws(',', NULLIF(current_setting('search_path'), ''),
	string_agg(extnamespace::regnamespace::text, ',')), true) FROM pg_extension WHERE extnamespace <> 'pg_catalog'::regnamespace`

// prepareConnection is called before each transaction. It returns the settings with which that begins. They are statements in
// PostgreSQL, and assignments in MySQL.
func (s *Store) prepareConnection(ctx context.Context, conn *sql.Conn) (settings []string, err error) {
	if s.HasFullSchema {
		if settings, err = s.prepareForFullSchema(ctx, conn); err != nil {
			return nil, err
		}
	}
	return s.limitIdleTime(ctx, conn, settings)
}

// prepareForFullSchema returns the settings with which no foreign key is checked, and no trigger of PostgreSQL fires.
func (s *Store) prepareForFullSchema(ctx context.Context, conn *sql.Conn) (settings []string, err error) {
	if err := s.readSchemaServer(ctx, conn); err != nil {
		return nil, err
	}

	switch d := s.DB.Dialect; {
	case d == sqldb.SQLite:
		_, err = conn.ExecContext(ctx, "PRAGMA foreign_keys = OFF")
	case d.IsMySQL():
		settings = []string{"foreign_key_checks = 0", "sql_mode = " + fullSchemaMode}
	case s.SchemaServer().TurnsOffForeignKeys:
		settings = []string{extendSearchPath, turnOffTriggers}
	default:
		settings = []string{extendSearchPath}
	}
	return settings, err
}

// SharedTransaction is a [replica.Transaction] of a store.
type SharedTransaction interface{ Tx() *batches.Transaction }

// SharedTransactionOf returns the transaction in which a call has to run, or nil.
func SharedTransactionOf(ctx context.Context) *batches.Transaction {
	if shared, isShared := replica.TransactionOf(ctx).(SharedTransaction); isShared {
		return shared.Tx()
	}
	return nil
}

// ReaderFor returns what sees all rows that the task has written, including those of its open transaction.
func (s *Store) ReaderFor(ctx context.Context) sqldb.Querier {
	if tx := SharedTransactionOf(ctx); tx != nil {
		return tx
	}
	return s.DB
}

// transactFunc runs a function in a transaction.
type transactFunc = func(context.Context, func(*batches.Transaction) error) error

// InDDLTransaction is like InTransaction for DDL. If another session has a lock that it needs, the table waits.
func (s *Store) InDDLTransaction(ctx context.Context, run func(*batches.Transaction) error) error {
	return waitingForLocks(s.InTransaction(ctx, run))
}

// InSeparateTransaction is like InDDLTransaction, but never uses the transaction that tables share. A new label of an
// enum can only be used after its commit.
func (s *Store) InSeparateTransaction(ctx context.Context, run func(*batches.Transaction) error) error {
	return waitingForLocks(s.inNewTransaction(ctx, run))
}

func waitingForLocks(err error) error {
	if _, isBlocked := errors.AsType[*replica.BlockedError](err); isBlocked && sqldb.Classify(err) == sqldb.Conflict {
		return fmt.Errorf("%w: %w", replica.ErrPending, err)
	}
	return err
}

// Attempt runs a function in a transaction. It returns the server's error as a refusal if trying again would not help.
func Attempt(ctx context.Context, transact transactFunc, run func(*batches.Transaction) error) (refusal, err error) {
	err = transact(ctx, func(tx *batches.Transaction) (err error) {
		if tx == SharedTransactionOf(ctx) || lockstep.IsMember(ctx) { // it has to outlast a refusal
			refusal, err = TrySavepoint(ctx, tx, func() error { return run(tx) })
			return cmp.Or(err, refusal)
		}
		refusal = run(tx)
		return refusal
	})
	if refusal == nil || IsTransient(ctx, refusal) || errors.Is(refusal, replica.ErrNeedsLoad) {
		return nil, err
	}
	return refusal, nil
}

// TrySavepoint undoes what run has done if the server refuses one of its statements, and returns that error as the cause.
func TrySavepoint(ctx context.Context, tx *batches.Transaction, run func() error) (cause, err error) {
	const savepoint = "SAVEPOINT " + OwnPrefix + "try"
	if lockstep.IsMember(ctx) { // after an error, the table tries again alone
		return nil, run()
	}
	if err := tx.ExecAll(ctx, savepoint); err != nil {
		return nil, err
	}

	if cause = run(); cause == nil {
		return nil, tx.ExecAll(ctx, "RELEASE "+savepoint)
	} else if IsTransient(ctx, cause) {
		return nil, cause
	}
	if err := tx.ExecAll(ctx, "ROLLBACK TO "+savepoint, "RELEASE "+savepoint); err != nil {
		return nil, err
	}
	return cause, nil
}

// TurnOff turns a variable of a MySQL session off. If restore fails, the connection is broken, and is not used again.
func TurnOff(ctx context.Context, tx *batches.Transaction, variable string) (restore func(), err error) {
	saved := "@" + OwnPrefix + variable
	err = tx.ExecAll(ctx, "SET "+saved+" = @@SESSION."+variable, "SET SESSION "+variable+" = 0")
	return func() { _, _ = tx.Conn.ExecContext(context.WithoutCancel(ctx), "SET SESSION "+variable+" = "+saved) }, err
}

// turnOffForeignKeysInSQLite disables foreign keys on a connection. Both it and restore must be called outside a transaction.
func turnOffForeignKeysInSQLite(ctx context.Context, conn *sql.Conn) (restore func(), err error) {
	var setting string
	if err := conn.QueryRowContext(ctx, "PRAGMA foreign_keys").Scan(&setting); err != nil {
		return nil, err
	}
	_, err = conn.ExecContext(ctx, "PRAGMA foreign_keys = OFF")
	return func() { _, _ = conn.ExecContext(context.WithoutCancel(ctx), "PRAGMA foreign_keys = "+setting) }, err
}
