package server

import (
	"fmt"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// LockTablesSQL returns the statement that stops the writers of some tables.
func LockTablesSQL(tables []schema.TableID) string {
	locks := make([]string, len(tables))
	for i, id := range tables {
		locks[i] = QuoteTable(id) + " READ"
	}
	return "LOCK TABLES " + strings.Join(locks, ", ")
}

// LockWithin has another session run a statement that takes locks, and returns ErrLocked if that takes too long. Writers
// queue behind a request for a lock, and the server's own timeout is at least a second. So this session interrupts the
// statement. After an error the other session must be closed, since it may have got the locks at the last moment.
func (c *Conn) LockWithin(locker *Conn, statement string, patience time.Duration) error {
	id, err := locker.Value("CONNECTION_ID()")
	if err != nil {
		return err
	}
	if err := locker.Exec(fmt.Sprintf("SET lock_wait_timeout=%d", int(patience.Seconds())+1)); err != nil {
		return err
	}

	result := make(chan error, 1)
	go func() { result <- locker.Exec(statement) }()
	select {
	case err := <-result:
		if Code(err) == mysql.ER_LOCK_WAIT_TIMEOUT {
			return ErrLocked
		}
		return err
	case <-time.After(patience):
	}

	_ = c.Exec(fmt.Sprint("KILL QUERY ", toNumber(id))) // if that fails, the server's timeout ends the statement

	<-result //nolint:errcheck // even if the statement has got its lock by now, it was too late
	return ErrLocked
}

// LongStatement describes a statement that has run for two seconds or more, without its text. It is empty if the user can
// see none. The statements of other users are visible with PROCESS, or with SELECT on the performance schema.
func (c *Conn) LongStatement() string {
	// The threads that apply a replica's log are left out, since they show the command Query also while they are idle.
	const condition = ` WHERE command IN ('Query', 'Execute') AND time >= 2 AND id <> CONNECTION_ID() AND user <> 'system user'
		ORDER BY time DESC LIMIT 1`
	const threads = `(SELECT processlist_id AS id, processlist_user AS user, processlist_time AS time,
		processlist_command AS command FROM performance_schema.threads WHERE name LIKE '%/one_connection') t`

	for _, sessions := range []string{"information_schema.processlist", threads} {
		if row, err := c.Row(3, "SELECT id, user, time FROM "+sessions+condition); err == nil && row[0] != "" {
			return fmt.Sprintf("the statement of connection %s (user %s) has run for %s s", row[0], row[1], row[2])
		}
	}
	return ""
}
