package server

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// commitPatience is how long a transaction that is in the binlog may take to become visible.
const commitPatience = 10 * time.Second

// ErrUncommitted says that a transaction in the binlog has not become visible in time. It is transient.
var ErrUncommitted = mysql.NewError(mysql.ER_LOCK_WAIT_TIMEOUT,
	"a transaction in the binlog is not committed after "+commitPatience.String())

// AwaitVisible waits until queries see all transactions that are in the binlog. It takes no lock, and needs neither GTIDs
// nor privileges.
func (c *Conn) AwaitVisible() error {
	isCertain, err := c.AwaitLoggedCommits()
	if isCertain || err != nil {
		return err
	}
	return c.awaitAnonymousCommits()
}

// awaitAnonymousCommits is AwaitVisible for MySQL without GTIDs.
//
// MySQL counts a transaction as ongoing from the moment it is written to the binlog until it is visible. So all is visible
// when that count is zero. On a busy server it may never be. But transactions become visible in the order of the binlog, so
// the ongoing ones are the last ones in it. It is therefore enough that as many transactions have been logged since the
// call as are ongoing.
func (c *Conn) awaitAnonymousCommits() error {
	const pollsPerScan = 20 // a scan needs a connection of its own
	scanned, err := c.LogEnd()
	if err != nil {
		return err
	}

	newer, deadline := uint64(0), time.Now().Add(commitPatience)
	for poll := 1; time.Now().Before(deadline); poll++ {
		end, err := c.LogEnd()
		if err != nil {
			return err
		}
		row, err := c.Row(2, "SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'")
		if err != nil {
			return err
		}

		ongoing := toNumber(row[1])
		if ongoing > newer && poll%pollsPerScan == 0 {
			if err := c.ScanLog(c.aborted, scanned, end, func(*binlog.Transaction) { newer++ }); err != nil {
				return err
			}
			scanned = end
		}
		if ongoing <= newer {
			return nil
		}
		time.Sleep(min(time.Duration(poll)*50*time.Microsecond, 50*time.Millisecond))
	}
	return ErrUncommitted
}

// WrittenAmong returns those of some tables whose rows may have been changed between two positions of the binlog.
func (c *Conn) WrittenAmong(ctx context.Context, tables []schema.TableID, from, to binlog.Position) ([]schema.TableID, error) {
	if len(tables) == 0 {
		return nil, nil
	}

	isWritten, areAllWritten := map[schema.TableID]bool{}, false
	noteTable := func(_ int, e *binlog.Event) error {
		if e.Type != replication.TABLE_MAP_EVENT {
			return nil
		}
		id, err := e.MappedTable()
		isWritten[c.Dialect.Normalize(id)] = true
		return err
	}
	err := c.ScanLog(ctx, from, to, func(t *binlog.Transaction) {
		// The rows of an XA transaction were logged when it was prepared.
		if t.Outcome == binlog.XACommitted || !t.IsInMemory() || t.Visit(noteTable) != nil {
			areAllWritten = true
		}
	})
	if err != nil {
		return nil, fmt.Errorf("looking for changes after %s: %w", from, err)
	}

	isUntouched := func(id schema.TableID) bool { return !areAllWritten && !isWritten[c.Dialect.Normalize(id)] }
	return slices.DeleteFunc(slices.Clone(tables), isUntouched), nil
}
