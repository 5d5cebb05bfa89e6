package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// LockNeed is what a step needs of its table, and decides which locks of other sessions can be in its way.
type LockNeed int

// The needs of a step.
const (
	ToWrite LockNeed = iota // readers are not in its way
	ToAlter
)

// These queries return the id and a description of the sessions that have locked a table, the oldest first. They leave out the
// sessions' statements, which may have values. A session that has locked some rows also has a weak lock on their table.
const (
	postgreSQLLockHolders = `SELECT l.pid::text, concat_ws(', ', 'user ' || a.usename, 'application ' || NULLIF(a.application_name, ''))
	FROM pg_locks l JOIN pg_stat_activity a ON a.pid = l.pid
	WHERE l.granted AND l.relation = to_regclass($1) AND a.datname = current_database() AND l.pid <> pg_backend_pid()
		AND l.mode <> $2 AND a.usename IS NOT NULL
	GROUP BY l.pid, a.usename, a.application_name ORDER BY min(a.xact_start), l.pid LIMIT 3`

	mySQLLockHolders = `SELECT t.processlist_id, CONCAT('user ', COALESCE(t.processlist_user, '?'))
	FROM performance_schema.metadata_locks l JOIN performance_schema.threads t ON t.thread_id = l.owner_thread_id
	WHERE l.object_type = 'TABLE' AND l.lock_status = 'GRANTED' AND l.object_schema = COALESCE(NULLIF(?, ''), DATABASE())
		AND l.object_name = ? AND l.lock_type <> ? AND t.processlist_id <> CONNECTION_ID()
	GROUP BY t.processlist_id, t.processlist_user ORDER BY t.processlist_id LIMIT 3`
)

// ExplainLock adds to the error of a step that has waited for a lock in vain. It says that the step is retried, and names the
// sessions that have locked the table. err has passed [Store.Explain], and any other error is returned as it is.
func (s *Store) ExplainLock(ctx context.Context, t *replica.Table, need LockNeed, err error) error {
	_, isBlocked := errors.AsType[*replica.BlockedError](err)
	if !isBlocked || sqldb.Classify(err) != sqldb.Conflict || lockstep.IsMember(ctx) { // a member tries again alone
		return err
	}

	if holders := s.lockHolders(ctx, s.SQLName(t.Name), need); len(holders) > 0 {
		err = fmt.Errorf("%w. The table is locked by %s", err, strings.Join(holders, " and "))
	}
	if s.IsCopy {
		return err
	}
	return fmt.Errorf("%w. Penstock retries by itself, and goes on when that transaction has ended", err)
}

// lockHolders describes the sessions whose locks on a table can be in the way. It returns none if the server does not tell:
// MySQL needs a privilege on performance_schema, which is off by default in MariaDB.
func (s *Store) lockHolders(ctx context.Context, name sqldb.TableName, need LockNeed) (holders []string) {
	const timeout = 2 * time.Second
	harmless := func(readersLock string) string {
		if need == ToWrite {
			return readersLock
		}
		return ""
	}

	var rows [][]string
	switch d := s.DB.Dialect; {
	case d == sqldb.PostgreSQL: // the error has aborted a shared transaction, and released its locks
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		rows, _ = sqldb.Texts(ctx, s.DB, postgreSQLLockHolders, d.QuoteTable(name), harmless("AccessShareLock"))
	case d.IsMySQL(): // a shared transaction still has its locks, so it has to ask itself, and a timeout would close its connection
		rows, _ = sqldb.Texts(ctx, s.ReaderFor(ctx), mySQLLockHolders, name.Catalog, name.Table, harmless("SHARED_READ"))
	}

	for _, row := range rows {
		holders = append(holders, fmt.Sprintf("session %s (%.100s)", row[0], row[1]))
	}
	return holders
}
