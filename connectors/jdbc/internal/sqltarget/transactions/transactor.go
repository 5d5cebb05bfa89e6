// Package transactions lets a pipeline write several replicas in one transaction, so that those of its source stay whole.
// Package replica decides when to commit, and passes the open transaction to each step in its context.
package transactions

import (
	"context"
	"sync/atomic"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// Transactor implements [replica.Transactor].
type Transactor struct {
	*store.Store
	waiting atomic.Pointer[session]
}

// sharedTransaction is a transaction in which several tables are written.
type sharedTransaction struct {
	store   *store.Store
	session *session
	tx      *batches.Transaction
	end     func() // returns the connection, and in SQLite the turn
}

// Begin implements [replica.Transactor].
func (x *Transactor) Begin(ctx context.Context) (replica.Transaction, error) {
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()

	endTurn := func() {}
	if x.DB.Dialect == sqldb.SQLite {
		turn := store.SQLiteTurn(x.DB.Database())
		if err := turn.Acquire(ctx, 1); err != nil {
			cancel()
			return nil, err
		}
		endTurn = func() { turn.Release(1) }
	}

	var tx *batches.Transaction
	s, err := x.takeSession(lasting)
	if err == nil {
		if tx, err = x.BeginOn(lasting, s.Conn); err != nil {
			s.close()
		}
	}
	if err != nil {
		endTurn()
		cancel()
		return nil, x.Explain(err)
	}

	end := func() {
		_ = tx.Rollback() // unless it is committed
		x.returnSession(s)
		endTurn()
		cancel()
	}
	return &sharedTransaction{store: x.Store, session: s, tx: tx, end: end}, nil
}

// Tx implements [store.SharedTransaction].
func (s *sharedTransaction) Tx() *batches.Transaction { return s.tx }

// Commit implements [replica.Transaction].
func (s *sharedTransaction) Commit(context.Context) error {
	err := s.tx.Commit()
	if err != nil {
		s.Rollback()
		return s.store.Explain(err)
	}
	s.end()
	return nil
}

// Rollback implements [replica.Transaction]. What the target knows of its tables may have come from the transaction.
func (s *sharedTransaction) Rollback() {
	s.session.Clear()
	s.end()
	s.store.Cache.Layouts.Clear()
	s.store.Cache.HasKey.Clear()
}
