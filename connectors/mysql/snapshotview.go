package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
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

	// Without a lock, the readers may also see some of the changes between position and latest. See keyless.go.
	latest      binlog.Position
	mustBeExact []schema.TableID // tables without a key that are about to be loaded
	inexact     []schema.TableID // tables without a key that have such changes
	lockErr     error            // why those could not be locked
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
// If the configuration allows a global lock, writers are stopped as briefly as possible: on MySQL while the transactions
// begin, and on MariaDB not at all. Only if the server is too busy for that are they stopped until the definitions are
// read, too.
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
		if err := v.beginExact(ctx, t.conn, t.settings, func() error { return t.beginView(ctx, v) }); err != nil {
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
		if slices.ContainsFunc(v.definitions.changed, t.settings.IsCaptured) {
			continue
		}

		if isUsable, err := t.settleKeylessTables(ctx, v); err != nil {
			return nil, err
		} else if isUsable {
			return v, nil
		}
	}
	return nil, errSchemaChanged
}

func lockTimeoutSQL(s *config.Settings) string {
	return fmt.Sprintf("SET lock_wait_timeout=%.0f", max(s.LockTimeout.Seconds(), 1))
}

// beginView starts the transactions of the readers, and notes their position.
func (t *task) beginView(ctx context.Context, v *view) error {
	if t.conn.Dialect.IsMariaDB {
		err := t.beginMariaDBView(ctx, v)
		v.latest = v.position
		return err
	}

	// The GTIDs may lack the last few before the position, until the next file of the log lists them.
	const executed = "IF(@@global.gtid_mode = 'ON', @@global.gtid_executed, NULL)"
	var err error
	if v.gtids, err = t.conn.GTIDs(executed); err != nil {
		return err
	}

	if holdsGlobalLock := v.locker != nil && t.settings.TakesGlobalLock(); holdsGlobalLock {
		return v.beginMySQLReaders(t.conn, func() error { return nil })
	}
	return v.beginMySQLReaders(t.conn, t.conn.AwaitVisible)
}

// beginMySQLReaders takes the position first. Without a lock the readers may then see later changes, which are sent twice.
func (v *view) beginMySQLReaders(conn *server.Conn, awaitVisible func() error) (err error) {
	if v.position, err = conn.LogEnd(); err != nil {
		return err
	}
	if err := awaitVisible(); err != nil {
		return err
	}
	for _, reader := range v.readers {
		if _, err := reader.BeginView(); err != nil {
			return err
		}
	}

	v.latest, err = conn.LogEnd()
	return err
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
