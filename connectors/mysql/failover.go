package mysql

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// errReplicaBehind means that no log is lost. The task connects again until the replica has caught up.
var errReplicaBehind = errors.New("waiting for a replica that is behind the connector")

// isReplicaBehind reports whether a server that lacks transactions can be expected to get them. It must be a replica,
// and have nothing that was not read. Otherwise it may have been promoted without them.
func (t *task) isReplicaBehind() (bool, error) {
	isReplica, err := t.conn.IsReplica()
	if server.IsDenied(err) {
		return false, nil
	}
	if err != nil || !isReplica {
		return false, err
	}

	if t.conn.Dialect.IsMariaDB {
		current, err := t.conn.GTIDs("@@global.gtid_current_pos")
		return current != nil && t.offset.GTIDs.Contain(current) && !current.Contain(t.offset.GTIDs), err
	}
	unread, err := t.conn.Value("GTID_SUBTRACT(@@global.gtid_executed, " + server.QuoteText(t.offset.GTIDText()) + ")")
	return t.includedGTIDs(unread) == "", err
}

// detectInheritedID marks the offset as that of another server if a replica of MariaDB has taken over its server_id.
// A server whose log was reset or restored can have the same id and GTIDs, too. But it has not got the transactions by
// replication, and their times are different.
func (t *task) detectInheritedID(ctx context.Context, files []binlog.Position) error {
	if !t.conn.Dialect.IsMariaDB || t.offset.Server != t.conn.Identity {
		return nil
	}

	applied, err := t.conn.GTIDs("@@global.gtid_slave_pos")
	if applied == nil || !applied.Contain(t.offset.GTIDs) {
		return err
	}

	isLogged, err := t.hasLoggedLastTransaction(ctx, files)
	if err == nil && isLogged {
		t.offset.Server += " (former)"
	}
	return err
}

// hasLoggedLastTransaction reports whether MariaDB's log has a transaction with the GTID and the time of the last one
// that was read.
func (t *task) hasLoggedLastTransaction(ctx context.Context, files []binlog.Position) (bool, error) {
	for _, end := range slices.Backward(files) {
		start := binlog.Position{File: end.File, Pos: binlog.FirstEvent}
		earlier, err := t.conn.MariaDBGTIDsAt(start)
		if earlier == nil {
			return false, err
		}
		if earlier.Contain(t.offset.GTIDs) {
			continue
		}

		lastGTIDs := strings.Split(t.offset.GTIDText(), ",")
		isFound := false
		err = t.conn.ScanLog(ctx, start, end, func(logged *binlog.Transaction) {
			if int64(logged.Seconds) == t.offset.Seconds && slices.Contains(lastGTIDs, logged.GTID.String()) {
				isFound = true
			}
		})
		return isFound, err
	}
	return false, nil
}

func isSameGTID(a, b *mysql.MariadbGTID) bool {
	return a != nil && b != nil && *a == *b
}
