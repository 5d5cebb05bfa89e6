package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/wait"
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
	return s.TransactOn(ctx, conn, run)
}

// TransactOn is like InTransaction with a connection that the caller closes.
func (s *Store) TransactOn(ctx context.Context, conn *sql.Conn, run func(*batches.Transaction) error) error {
	done, err := s.Dialect.AwaitWriters(ctx)
	if err != nil {
		return err
	}
	defer done()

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
	first, err := s.Dialect.PrepareConnection(ctx, conn)
	if err != nil {
		return nil, err
	}

	tx := &batches.Transaction{Conn: conn, Gate: s.Gate}
	if tx.Tx, err = conn.BeginTx(ctx, nil); err != nil {
		return nil, err
	}

	if err := tx.ExecAll(ctx, first...); err != nil {
		_ = tx.Rollback()
		return nil, err
	}
	return tx, nil
}

// Release rolls a transaction back unless it is committed, and returns its connection.
func Release(tx *batches.Transaction) {
	_, _ = tx.Rollback(), tx.Conn.Close()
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

// A task that freezes within a transaction keeps its locks, and the task that takes over its tables waits for them. So the server
// ends each transaction of the sink whose client has gone silent.
//
// The transaction of a load may wait longer than that for its next rows, and would begin again each time. So it sends
// keepalive statements. A transaction that keeps the source's transactions whole sends none. If its records stop
// coming, it is better rolled back, and written again from the topics.

// maxIdle is how long the server waits for the next statement of a transaction.
const maxIdle = 30 * time.Second

// KeepAlive runs a statement in a transaction periodically, until ctx ends. Whoever else uses the transaction must hold inUse.
func (s *Store) KeepAlive(ctx context.Context, tx *batches.Transaction, inUse *sync.Mutex) {
	for wait.Sleep(ctx, s.MaxIdle/6) {
		if inUse.TryLock() {
			_, _ = tx.ExecContext(ctx, "SELECT 1") // a broken transaction shows in its next use
			inUse.Unlock()
		}
	}
}
