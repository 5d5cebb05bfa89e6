package transactions

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
)

// maxSessionPause is how long a session with statements waits for the next transaction.
const maxSessionPause = 5 * time.Second

// session is a connection with the statements that groups of tables have prepared on it.
type session struct {
	batches.KeptStatements
	expiry *time.Timer // closes it while it waits
}

func (s *session) close() {
	s.Clear()
	_ = s.Conn.Close()
}

// takeSession returns the session of the last transaction if that still waits, or else one from the pool.
func (x *Transactor) takeSession(ctx context.Context) (*session, error) {
	if s := x.waiting.Swap(nil); s != nil && s.expiry.Stop() {
		return s, nil
	}
	conn, err := x.DB.Conn(ctx)
	return &session{KeptStatements: batches.KeptStatements{Conn: conn}}, err
}

// returnSession lets a session wait for the next transaction if it has statements.
func (x *Transactor) returnSession(s *session) {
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
