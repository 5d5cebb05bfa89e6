package mysql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// A cutover must not end a pipeline while a transaction that has written a captured table is open. There are two ways to see one:
//
//   - performance_schema.metadata_locks names the tables. MySQL 8 fills it by default, and MariaDB only on request. An empty list
//     proves nothing, but a list that works has at least the lock of the query that reads it.
//   - information_schema.innodb_trx needs the privilege PROCESS, and names no tables. So that the other databases of a server do
//     not stop a cutover, a transaction only counts if it stays open for a while, and if a read lock on the captured tables is not
//     granted at once. One that commits meanwhile shows in the binlog.

var _ sourcedb.WriteFinder = (*task)(nil)

const (
	tableLocksQuery = `SELECT DISTINCT object_schema, object_name, lock_type FROM performance_schema.metadata_locks
		WHERE object_type = 'TABLE' AND (lock_type LIKE 'SHARED_WRITE%' OR object_name = 'metadata_locks')`

	writingTransactionsQuery = `SELECT trx_id, trx_mysql_thread_id, trx_started FROM information_schema.innodb_trx
		WHERE trx_rows_modified > 0`
)

// WhyWritesAreUnseen implements [sourcedb.WriteFinder].
func (t *task) WhyWritesAreUnseen() (string, error) {
	if locks, err := t.readTableLocks(); len(locks) > 0 || err != nil {
		return "", err
	}

	switch _, err := t.conn.Rows(3, writingTransactionsQuery); {
	case server.IsDenied(err):
		return "its user lacks a privilege. Run " + t.conn.Grant("PROCESS", "*.*"), nil
	case err == nil || server.IsTransient(err):
		return "", err
	default:
		return fmt.Sprintf("the server does not list them (%.200s)", err), nil
	}
}

// FindOpenWrites implements [sourcedb.WriteFinder].
func (t *task) FindOpenWrites(ctx context.Context) (tables []sourcedb.TableID, other string, err error) {
	locks, err := t.readTableLocks()
	if len(locks) == 0 && err == nil {
		other, err = t.findLastingWriter(ctx)
	}
	if err != nil {
		return nil, "", fmt.Errorf("looking for open transactions: %w", err)
	}

	for _, lock := range locks {
		if lock[2] == "SHARED_WRITE" || lock[2] == "SHARED_WRITE_LOW_PRIO" {
			tables = append(tables, sourcedb.TableID{Namespace: lock[0], Name: lock[1]})
		}
	}
	return tables, other, nil
}

// readTableLocks returns no rows if the server does not list its locks, or if the user may not read them.
func (t *task) readTableLocks() ([][]string, error) {
	rows, err := t.conn.Rows(3, tableLocksQuery)
	if server.IsTransient(err) {
		return nil, err
	}
	return rows, nil
}

// findLastingWriter describes a transaction that may have written a captured table and does not end, or returns "".
func (t *task) findLastingWriter(ctx context.Context) (string, error) {
	const looks, pause = 8, 150 * time.Millisecond // the server refreshes its list only if that was not read for 100 ms

	var lasting [][]string
	for look := range looks {
		if !wait.Sleep(ctx, pause) {
			return "", ctx.Err()
		}
		open, err := t.conn.Rows(3, writingTransactionsQuery)
		if look > 0 {
			open = slices.DeleteFunc(open, func(row []string) bool {
				return !slices.ContainsFunc(lasting, func(earlier []string) bool { return earlier[0] == row[0] })
			})
		}
		if lasting = open; len(lasting) == 0 || err != nil {
			return "", err
		}
	}

	if t.canLockCapturedTables(ctx) {
		return "", nil
	}
	if lasting[0][1] == "0" {
		return "a prepared one that XA RECOVER lists", nil
	}
	return fmt.Sprintf("that of connection %s, which began at %s", lasting[0][1], lasting[0][2]), nil
}

// canLockCapturedTables reports whether the server grants a read lock on the captured tables, which is released at once. Without
// autocommit, InnoDB takes a lock of its own, and that has to wait for each transaction that has written the table.
func (t *task) canLockCapturedTables(ctx context.Context) bool {
	const patience = 250 * time.Millisecond
	locker, err := t.conn.Another(ctx)
	if err != nil {
		return false
	}
	defer locker.Close()

	return locker.Exec("SET autocommit=0, innodb_table_locks=1") == nil && t.lockCapturedTables(locker, patience) == nil
}
