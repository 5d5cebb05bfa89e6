package store

import (
	"context"
	"database/sql"
	"fmt"
	"sync"
	"time"

	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/internal/wait"
)

// A task that freezes within a transaction keeps its locks, and the task that takes over its tables waits for them. So the server
// ends each transaction of the sink whose client has gone silent.
//
// The transaction of a load may wait longer than that for its next rows, and would begin again each time. So it sends
// keepalive statements. A transaction that keeps the source's transactions whole sends none. If its records stop
// coming, it is better rolled back, and written again from the topics.

// maxIdle is how long the server waits for the next statement of a transaction.
const maxIdle = 30 * time.Second

// probeClient turns on TCP keepalives, so that PostgreSQL notices when the client's machine is gone. A session does not
// count as idle while it waits for the rest of a COPY.
var probeClient = []string{
	"SET LOCAL tcp_keepalives_idle = 20",
	"SET LOCAL tcp_keepalives_interval = 5",
	"SET LOCAL tcp_keepalives_count = 4",
}

// limitIdleTime is called before a transaction. It returns the settings with which that begins, with the limits added.
// MySQL has no limit for a transaction, so there it limits the session.
func (s *Store) limitIdleTime(ctx context.Context, conn *sql.Conn, settings []string) (_ []string, err error) {
	switch d := s.DB.Dialect; {
	case d == sqldb.PostgreSQL:
		settings = append(settings, fmt.Sprint("SET LOCAL idle_in_transaction_session_timeout = ", s.MaxIdle.Milliseconds()))
		settings = append(settings, probeClient...)
	case d.IsMySQL():
		_, err = conn.ExecContext(ctx, fmt.Sprintf("SET wait_timeout = %.0f", s.MaxIdle.Seconds()))
	}
	return settings, err
}

// KeepAlive runs a statement in a transaction periodically, until ctx ends. Whoever else uses the transaction must hold inUse.
func (s *Store) KeepAlive(ctx context.Context, tx *batches.Transaction, inUse *sync.Mutex) {
	for wait.Sleep(ctx, s.MaxIdle/6) {
		if inUse.TryLock() {
			_, _ = tx.ExecContext(ctx, "SELECT 1") // a broken transaction shows in its next use
			inUse.Unlock()
		}
	}
}
