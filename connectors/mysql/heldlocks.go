package mysql

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// heldLocks keeps a [snapshotPool] from blocking an application. It is safe for concurrent use.
//
// A session of MariaDB that writes to the binlog keeps its metadata locks when it rolls back to a savepoint, and only a privileged
// user may turn the binlog off. An ALTER TABLE of a table that was read would then wait for the end of the copy, and all statements
// on that table behind it. So the pool watches for such a statement, and aborts its connections if it finds one.
type heldLocks struct {
	mu      sync.Mutex
	keepers []*server.Conn  // the connections that keep their locks
	touches map[string]bool // a query for each table that they have read
}

// addConnection is called before a connection begins its transaction.
func (h *heldLocks) addConnection(conn *server.Conn) {
	if !conn.Dialect.IsMariaDB || conn.Exec("SET sql_log_bin=0") == nil {
		return
	}
	if logs, _ := conn.Value("@@log_bin"); logs == "0" {
		return
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	h.keepers = append(slices.DeleteFunc(h.keepers, (*server.Conn).IsAborted), conn)
}

func (h *heldLocks) isNeeded() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.keepers) > 0
}

// note is called with a query that takes the locks which a connection has got.
func (h *heldLocks) note(touchSQL string) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.touches == nil {
		h.touches = map[string]bool{}
	}
	h.touches["("+touchSQL+")"] = true
}

// watch runs until ctx ends or the observer is closed. After an error of its own connection, it connects again.
func (h *heldLocks) watch(ctx context.Context, observer *server.Conn) {
	for !observer.IsAborted() && wait.Sleep(ctx, time.Second) {
		conn, err := observer.Another(ctx)
		if err != nil {
			continue
		}

		err = conn.UnlessLocked(func() error { return h.touchUntilBlocked(ctx, conn) })
		if conn.Close(); errors.Is(err, server.ErrLocked) {
			h.giveWay()
		}
	}
}

// touchUntilBlocked queries all tables again and again. A query has to wait only if a request for a lock is queued before it.
func (h *heldLocks) touchUntilBlocked(ctx context.Context, conn *server.Conn) error {
	const interval, tablesPerQuery = 500 * time.Millisecond, 50
	for wait.Sleep(ctx, interval) {
		h.mu.Lock()
		touches := slices.Collect(maps.Keys(h.touches))
		h.mu.Unlock()

		for some := range slices.Chunk(touches, tablesPerQuery) {
			if err := conn.Exec(strings.Join(some, " UNION ALL ")); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

func (h *heldLocks) giveWay() {
	h.mu.Lock()
	defer h.mu.Unlock()

	for _, conn := range h.keepers {
		conn.Abort()
	}
	h.keepers, h.touches = nil, nil
}
