package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// errSchemaChanged means that a view can't be used any more. The snapshot goes on with a new one.
var errSchemaChanged = errors.New("the definition of a table has changed during the snapshot")

// view shows the tables as they are at one position of the log.
type view struct {
	readers     []*server.Conn // each in a transaction that sees this position
	locker      *server.Conn   // holds the lock that stops writers; nil if there is none
	position    binlog.Position
	gtids       mysql.GTIDSet
	definitions definitions
}

func (v *view) unlock() {
	if v.locker != nil {
		v.locker.Close()
		v.locker = nil
	}
}

func (v *view) close() {
	v.unlock()
	for _, reader := range v.readers {
		reader.Close()
	}
	v.readers = nil
}

// openView returns a view with so many readers, and with the definitions of the wanted tables.
//
// Writers are stopped as briefly as possible: on MySQL while the transactions begin, and on MariaDB not at all. Only if
// the server is too busy for that are they stopped until the definitions are read, too.
func (t *task) openView(ctx context.Context, readers int, isWanted func(schema.TableID) bool) (_ *view, err error) {
	v := &view{}
	defer func() {
		if err != nil {
			v.close()
			err = fmt.Errorf("starting a consistent snapshot: %w", err)
		}
	}()

	for range readers {
		reader, err := t.conn.Another(ctx)
		if err != nil {
			return nil, err
		}
		v.readers = append(v.readers, reader)
	}

	const gentleAttempts = 3
	isExtended := t.settings.LockingMode == "extended"
	for attempt := range gentleAttempts + 1 {
		keepsLock := isExtended || attempt == gentleAttempts
		needsLock := readers > 0 && !t.conn.Dialect.IsMariaDB
		if needsLock || keepsLock {
			if err := t.lock(ctx, v); err != nil {
				return nil, err
			}
		}
		if err := t.beginView(ctx, v); err != nil {
			return nil, err
		}
		if !keepsLock {
			v.unlock()
		}

		if v.definitions, err = t.readDefinitions(ctx, v.position, isWanted); err != nil {
			return nil, err
		}
		if !isExtended {
			v.unlock()
		}
		if !slices.ContainsFunc(v.definitions.changed, t.settings.IsCaptured) {
			return v, nil
		}
	}
	return nil, errSchemaChanged
}

// lock stops writers, unless the configuration forbids it. It takes the global read lock, or if the user may not, locks
// on the captured tables.
func (t *task) lock(ctx context.Context, v *view) (err error) {
	if t.settings.LockingMode == "none" || v.locker != nil {
		return nil
	}
	if v.locker, err = t.conn.Another(ctx); err != nil {
		return err
	}
	t.status.SetWaiting("a read lock for the snapshot")
	defer t.status.SetWaiting("")

	err = v.locker.Exec(lockTimeoutSQL(t.settings), "FLUSH TABLES WITH READ LOCK")
	if server.IsDenied(err) && t.settings.LockingMode != "minimal_percona_no_table_locks" {
		t.log.Info("the user may not take the global read lock, so the captured tables are locked instead")
		err = t.lockTables(v.locker)
	}

	isOptional := t.conn.Dialect.IsMariaDB && t.settings.LockingMode != "extended"
	switch {
	case server.IsDenied(err) && isOptional:
		v.unlock()
		return nil
	case server.IsDenied(err):
		return fmt.Errorf("the user may not lock tables: %w. Run %s, or set snapshot.locking.mode=none",
			err, t.conn.Grant("RELOAD, LOCK TABLES", "*.*"))
	case server.Code(err) == mysql.ER_LOCK_WAIT_TIMEOUT:
		// This is not tried again at once, because writers have waited, too.
		return fmt.Errorf("the read lock was not granted within snapshot.lock.timeout.ms: %s",
			cmp.Or(t.conn.LongestQuery(), "a long query may be in the way, see SHOW PROCESSLIST"))
	}
	return err
}

func lockTimeoutSQL(s *config.Settings) string {
	return fmt.Sprintf("SET lock_wait_timeout=%.0f", max(s.LockTimeout.Seconds(), 1))
}

// unlockableTables are the server's own tables that it refuses to lock. It does not log what it writes to them.
var unlockableTables = []string{"mysql.general_log", "mysql.slow_log", "mysql.innodb_index_stats", "mysql.innodb_table_stats"}

func (t *task) lockTables(locker *server.Conn) error {
	ids, err := locker.Tables(func(id schema.TableID) bool {
		return t.settings.IsCaptured(id) && !slices.Contains(unlockableTables, id.String())
	})
	if err != nil || len(ids) == 0 {
		return err
	}

	locks := make([]string, len(ids))
	for i, id := range ids {
		locks[i] = server.QuoteTable(id) + " READ"
	}

	err = locker.Exec("LOCK TABLES " + strings.Join(locks, ", "))
	if server.IsMissing(err) { // the next attempt lists the tables again
		return fmt.Errorf("%w: %w", errSchemaChanged, err)
	}
	return err
}

// beginView starts the transactions of the readers, and notes their position.
func (t *task) beginView(ctx context.Context, v *view) error {
	if t.conn.Dialect.IsMariaDB {
		return t.beginMariaDBView(ctx, v)
	}

	// Without a lock the position is taken first. The readers may then see later changes, which are sent twice.
	// The GTIDs may lack the last few before the position, until the next file of the log lists them.
	const executed = "IF(@@global.gtid_mode = 'ON', @@global.gtid_executed, NULL)"
	var err error
	if v.gtids, err = t.conn.GTIDs(executed); err != nil {
		return err
	}
	if v.position, err = t.conn.LogEnd(); err != nil {
		return err
	}

	if v.locker == nil {
		isCertain, err := t.conn.AwaitLoggedCommits()
		if err != nil {
			return err
		}
		if !isCertain && len(v.readers) > 0 {
			wait.Sleep(ctx, time.Second)
		}
	}
	for _, reader := range v.readers {
		if _, err := reader.BeginView(); err != nil {
			return err
		}
	}
	return nil
}

// beginMariaDBView needs no lock if nothing is committed while the transactions begin.
func (t *task) beginMariaDBView(ctx context.Context, v *view) (err error) {
	if v.position, err = t.conn.LogEnd(); err != nil {
		return err
	}
	if _, err := t.conn.AwaitLoggedCommits(); err != nil {
		return err
	}

	const attemptsWithoutLock = 20
	for attempt := 1; ; attempt++ {
		agreeing, err := v.beginMariaDBReaders()
		if err != nil {
			return err
		}
		if agreeing == len(v.readers) {
			break
		}

		if attempt == attemptsWithoutLock {
			if err := t.lock(ctx, v); err != nil {
				return err
			}
		} else if attempt > attemptsWithoutLock {
			t.log.Warn("without the global read lock, the snapshot has fewer threads", "threads", agreeing)
			for _, reader := range v.readers[agreeing:] {
				reader.Close()
			}
			v.readers = v.readers[:agreeing]
			break
		}
	}
	return nil
}

// beginMariaDBReaders starts transactions until one has another position than the first. It returns how many agree.
func (v *view) beginMariaDBReaders() (int, error) {
	for i, reader := range v.readers {
		position, err := reader.BeginView()
		if err != nil || i > 0 && position != v.position {
			return i, err
		}
		v.position = position
	}
	return len(v.readers), nil
}
