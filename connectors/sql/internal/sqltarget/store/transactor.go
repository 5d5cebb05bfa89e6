package store

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
)

// Transactor implements [replica.Transactor]. It lets a pipeline write several replicas in one transaction, so that
// those of its source stay whole. The engine decides when to commit, and passes the open transaction to each step in
// its context.
type Transactor struct {
	*Store
	waiting atomic.Pointer[keptSession]
}

// sharedTransaction is a transaction in which several tables are written.
type sharedTransaction struct {
	store   *Store
	session *keptSession
	tx      *batches.Transaction
	end     func() // returns the connection, and lets other writers begin
}

// Begin implements [replica.Transactor].
func (x *Transactor) Begin(ctx context.Context) (replica.Transaction, error) {
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()

	endTurn, err := x.Dialect.AwaitWriters(ctx)
	if err != nil {
		cancel()
		return nil, err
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

// Tx implements [SharedTransaction].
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

// maxSessionPause is how long a session with statements waits for the next transaction.
const maxSessionPause = 5 * time.Second

// keptSession is a connection with the statements that groups of tables have prepared on it.
type keptSession struct {
	batches.KeptStatements
	expiry *time.Timer // closes it while it waits
}

func (s *keptSession) close() {
	s.Clear()
	_ = s.Conn.Close()
}

// takeSession returns the session of the last transaction if that still waits, or else one from the pool.
func (x *Transactor) takeSession(ctx context.Context) (*keptSession, error) {
	if s := x.waiting.Swap(nil); s != nil && s.expiry.Stop() {
		return s, nil
	}
	conn, err := x.DB.Conn(ctx)
	return &keptSession{KeptStatements: batches.KeptStatements{Conn: conn}}, err
}

// returnSession lets a session wait for the next transaction if it has statements.
func (x *Transactor) returnSession(s *keptSession) {
	if s.IsEmpty() {
		s.close()
		return
	}
	s.expiry = time.AfterFunc(maxSessionPause, s.close)
	x.waiting.Store(s)
}

// KeptStatementsOf returns the statements of the connection that has the shared transaction of ctx, or nil.
func KeptStatementsOf(ctx context.Context) *batches.KeptStatements {
	if shared, isShared := replica.TransactionOf(ctx).(*sharedTransaction); isShared {
		return &shared.session.KeptStatements
	}
	return nil
}
