package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// Without the global read lock, MySQL does not tell at which position of the binlog a transaction begins. The task only
// knows that it is between the end of the binlog before and the end after. The view takes the earlier position, so the
// changes in between may be in the load and in the stream. That does no harm to a table with a key, whose changes are
// upserts. But a table without a key would get such rows twice.
//
// So the task reads that short stretch of the binlog. If it has no change of such a table, the view is exact for that table.
// Otherwise the task begins the view again. If the table is never quiet for long enough, the task locks that table alone,
// for the moment in which the transactions begin.

const (
	exactAttempts     = 60
	attemptsPerLock   = 10
	tableLockPatience = 200 * time.Millisecond
)

// settleKeylessTables notes in a view for which tables without a key it is not exact. It reports whether the view can be
// used. If not, the next one is made exact for the tables that are about to be loaded.
func (t *task) settleKeylessTables(ctx context.Context, v *view) (isUsable bool, err error) {
	if t.replicas == nil || t.loadsRanges() {
		return true, nil
	}

	var keyless []schema.TableID
	for _, definition := range v.definitions.tables {
		if table := definition.Table; len(table.Key) == 0 && !table.IsSequence && t.settings.IsCaptured(table.ID) {
			keyless = append(keyless, table.ID)
		}
	}
	if v.inexact, err = t.conn.WrittenAmong(ctx, keyless, v.position, v.latest); err != nil {
		return false, err
	}

	jobs := t.replicas.Jobs()
	isLoaded := func(id schema.TableID) bool {
		hasJob := slices.ContainsFunc(jobs, func(job sourcedb.Job) bool { return job.Table == schema.ToCDC(id) })
		return hasJob || !t.replicas.Wants(schema.ToCDC(id), 0)
	}
	if hasTried := v.mustBeExact != nil; hasTried || !slices.ContainsFunc(v.inexact, isLoaded) {
		return true, nil
	}

	v.mustBeExact = slices.DeleteFunc(keyless, func(id schema.TableID) bool { return !isLoaded(id) })
	return false, nil
}

// beginExact calls begin, which begins the transactions of the view, until the view is exact for the tables that need it. If it
// gives up, inexact has the tables that were written.
func (v *view) beginExact(ctx context.Context, conn *server.Conn, s *config.Settings, begin func() error) error {
	var busy []schema.TableID
	for attempt := 1; ; attempt++ {
		mayLock := attempt%attemptsPerLock == 0 && s.LockingMode != "none" && !server.IsDenied(v.lockErr)
		if mayLock {
			if err := v.lockBusyTables(ctx, conn, busy); err != nil {
				return err
			}
		}
		err := begin()
		if mayLock {
			v.unlock()
		}
		if err != nil {
			return err
		}

		v.inexact, err = conn.WrittenAmong(ctx, v.mustBeExact, v.position, v.latest)
		if len(v.inexact) == 0 || attempt == exactAttempts {
			return err
		}
		for _, id := range v.inexact {
			if !slices.Contains(busy, id) {
				busy = append(busy, id)
			}
		}
	}
}

// lockBusyTables tries to stop the writers of some tables. It notes in the view why that has failed.
func (v *view) lockBusyTables(ctx context.Context, conn *server.Conn, tables []schema.TableID) (err error) {
	if v.locker, err = conn.Another(ctx); err != nil {
		return err
	}

	if v.lockErr = conn.LockWithin(v.locker, server.LockTablesSQL(tables), tableLockPatience); v.lockErr != nil {
		v.unlock()
	}
	return nil
}

// readWithoutView reads a table without a key whose engine has no snapshots, such as MyISAM. A query of such a table returns the rows
// that it had when the query began. So at the first row, the binlog must have no change of the table since the view's position.
func (s *rangeScan) readWithoutView(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	other, err := s.conn.Another(ctx)
	if err != nil {
		return err
	}
	defer other.Close()

	checkUnwritten := sync.OnceValue(func() error {
		end, err := other.LogEnd()
		if err != nil {
			return err
		}
		written, err := other.WrittenAmong(ctx, []schema.TableID{s.id()}, s.exactAt, end)
		if len(written) > 0 {
			return &sourcedb.WaitError{Reason: "table " + s.id().String() + " has neither a key nor transactions, and is written whenever " +
				"its load begins. Give it a key, convert it to InnoDB, or stop its writers for a moment"}
		}
		return err
	})

	s.columns = nil // so that emit gets the first row
	err = s.tableScan.Read(ctx, c, func(table *sourcedb.Table, row *sourcedb.Row) error {
		if err := checkUnwritten(); err != nil {
			return err
		}
		return emit(table, row)
	})
	if err != nil {
		return err
	}
	return checkUnwritten()
}

// failInexactLoads fails the loads that would get rows twice. They are tried again later, and hold up no other table.
func (s *snapshot) failInexactLoads() {
	for _, job := range s.replicas.Jobs() {
		if id := schema.FromCDC(job.Table); slices.Contains(s.view.inexact, id) {
			failed := s.view.explainInexact(s.conn, s.settings, id)
			s.replicas.Fail(job.Table, 0, failed, failed.Statement)
		}
	}
}

// explainInexact returns the error for a table for which the view is not exact.
func (v *view) explainInexact(conn *server.Conn, s *config.Settings, id schema.TableID) *sourcedb.RangeError {
	const problem = "it has no key, and was written during each attempt to begin its load"
	switch {
	case server.IsDenied(v.lockErr):
		grant := conn.Grant("LOCK TABLES", server.QuoteName(id.Database)+".*")
		return &sourcedb.RangeError{Err: fmt.Errorf("%s. Give it a key, or allow a short lock on it: %s", problem, grant), Statement: grant}
	case s.LockingMode == "none":
		return &sourcedb.RangeError{Err: errors.New(problem + ". Give it a key, or remove snapshot.locking.mode=none")}
	}
	return &sourcedb.RangeError{Err: errors.New(problem + ". Give it a key, or keep its transactions short")}
}
