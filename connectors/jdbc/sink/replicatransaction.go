package sink

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/batches"
)

// sharedTransaction is a transaction in which several tables are written.
type sharedTransaction struct {
	target *replicaTarget
	tx     *batches.Transaction
	end    func() // returns the connection, and in SQLite the turn
}

// Begin implements [replica.Transactor].
func (r *replicaTarget) Begin(ctx context.Context) (replica.Transaction, error) {
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()

	endTurn := func() {}
	if r.db.Dialect == sqldb.SQLite {
		turn := sqliteTurn(r.db.Database())
		if err := turn.Acquire(ctx, 1); err != nil {
			cancel()
			return nil, err
		}
		endTurn = func() { turn.Release(1) }
	}

	tx, err := r.begin(lasting)
	if err != nil {
		endTurn()
		cancel()
		return nil, r.explain(err)
	}
	return &sharedTransaction{target: r, tx: tx, end: func() { release(tx); endTurn(); cancel() }}, nil
}

// Commit implements [replica.Transaction].
func (s *sharedTransaction) Commit(context.Context) error {
	err := s.tx.Commit()
	if err != nil {
		s.Rollback()
		return s.target.explain(err)
	}
	s.end()
	return nil
}

// Rollback implements [replica.Transaction]. What the target knows of its tables may have come from the transaction.
func (s *sharedTransaction) Rollback() {
	s.end()
	s.target.known.forgetLayouts()
	s.target.known.forgetKeys()
}

// sharedTransactionOf returns the transaction in which a call has to run, or nil.
func sharedTransactionOf(ctx context.Context) *batches.Transaction {
	if shared, isShared := replica.TransactionOf(ctx).(*sharedTransaction); isShared {
		return shared.tx
	}
	return nil
}

// readerFor returns what sees all rows that the task has written, including those of its open transaction.
func (r *replicaTarget) readerFor(ctx context.Context) sqldb.Querier {
	if tx := sharedTransactionOf(ctx); tx != nil {
		return tx
	}
	return r.db
}
