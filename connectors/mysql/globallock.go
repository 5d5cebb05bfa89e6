package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// lock stops writers, unless the configuration forbids it. It takes the global read lock, or if the user may not, locks
// on the captured tables.
//
// The server grants the lock only when the running statements have ended, and all writers wait from the moment it is asked
// for. So the task does not ask while it sees a long statement. Since the user may not be allowed to see that statement, it
// also gives up a request after a second, and lets writers work for a while before the next one.
func (t *task) lock(ctx context.Context, v *view) error {
	const lookInterval, pauseAfterRequest = 250 * time.Millisecond, 4 * time.Second
	if !t.settings.TakesGlobalLock() || t.loadsRanges() || v.locker != nil {
		return nil
	}
	defer t.status.SetWaiting("")

	for deadline := time.Now().Add(t.settings.LockTimeout); ; {
		obstacle, pause := t.conn.LongStatement(), lookInterval
		if obstacle == "" {
			t.status.SetWaiting("a read lock for the snapshot")
			if err := t.requestLock(ctx, v); !errors.Is(err, server.ErrLocked) {
				return t.explainLockError(err)
			}
			pause = pauseAfterRequest
		}

		obstacle = cmp.Or(obstacle, "a long statement may be in the way, see SHOW PROCESSLIST")
		if time.Now().After(deadline) {
			return fmt.Errorf("the read lock was not granted within snapshot.lock.timeout.ms: %s", obstacle)
		}
		t.status.SetWaiting("a read lock for the snapshot: " + obstacle)
		if !wait.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}

func (t *task) requestLock(ctx context.Context, v *view) (err error) {
	const patience = time.Second
	if v.locker, err = t.conn.Another(ctx); err != nil {
		return err
	}

	err = t.conn.LockWithin(v.locker, "FLUSH TABLES WITH READ LOCK", patience)
	if server.IsDenied(err) && t.settings.LockingMode != "minimal_percona_no_table_locks" {
		t.log.Info("the user may not take the global read lock, so the captured tables are locked instead")
		err = t.lockCapturedTables(v.locker, patience)
	}
	if err != nil {
		v.unlock()
	}
	return err
}

// explainLockError returns nil if the snapshot can do without the lock that the user may not take.
func (t *task) explainLockError(err error) error {
	switch isOptional := t.conn.Dialect.IsMariaDB && t.settings.LockingMode != "extended"; {
	case !server.IsDenied(err):
		return err
	case isOptional:
		return nil
	}
	return fmt.Errorf("the user may not lock tables: %w. Run %s, or set snapshot.locking.mode=none",
		err, t.conn.Grant("RELOAD, LOCK TABLES", "*.*"))
}

// unlockableTables are the server's own tables that it refuses to lock. It does not log what it writes to them.
var unlockableTables = []string{"mysql.general_log", "mysql.slow_log", "mysql.innodb_index_stats", "mysql.innodb_table_stats"}

func (t *task) lockCapturedTables(locker *server.Conn, patience time.Duration) error {
	ids, err := locker.Tables(func(id schema.TableID) bool {
		return t.settings.IsCaptured(id) && !slices.Contains(unlockableTables, id.String())
	})
	if err != nil || len(ids) == 0 {
		return err
	}

	err = t.conn.LockWithin(locker, server.LockTablesSQL(ids), patience)
	if server.IsMissing(err) { // the next attempt lists the tables again
		return fmt.Errorf("%w: %w", errSchemaChanged, err)
	}
	return err
}
