package server

import (
	"cmp"
	"strings"
)

// A session can't import the snapshot of another. But two snapshots are equal if no transaction has become visible between them.
// A mark proves that without a lock and without a privilege. It is a counter that each commit raises before it becomes visible, read
// at a moment at which no commit is between those two steps. While the counter stays, all new snapshots are equal.
//
//   - MariaDB raises binlog_snapshot_position together with the second step. The position does not count what a replica applies.
//   - MySQL raises Binlog_cache_use. Between the steps, a transaction owns a GTID or counts as an ongoing anonymous one.
//   - In any other MariaDB, a commit raises the LSN of InnoDB, and its thread counts as running.

const commitCountersQuery = `SHOW GLOBAL STATUS WHERE Variable_name IN ('Binlog_snapshot_file', 'Binlog_snapshot_position',
	'Slaves_running', 'Binlog_cache_use', 'Binlog_stmt_cache_use', 'Ongoing_anonymous_transaction_count', 'Innodb_lsn_current',
	'Threads_running')`

// QuietMark returns a mark, or "" if a commit is under way or the server can't tell. It must be called outside a transaction.
func (c *Conn) QuietMark() (string, error) {
	first, _, err := c.readCommitCounter()
	if first == "" || err != nil {
		return "", err
	}

	// One statement reads its values in no particular order, so only a second one is known to look after the counter.
	second, isQuiet, err := c.readCommitCounter()
	if second != first || !isQuiet {
		return "", err
	}
	return first, nil
}

// IsAtMark reports whether no transaction has become visible since QuietMark has returned a mark.
func (c *Conn) IsAtMark(mark string) (bool, error) {
	counter, _, err := c.readCommitCounter()
	return mark != "" && counter == mark, err
}

func (c *Conn) readCommitCounter() (counter string, isQuiet bool, _ error) {
	rows, err := c.Rows(2, commitCountersQuery)
	status := map[string]string{}
	for _, row := range rows {
		status[strings.ToLower(row[0])] = row[1]
	}

	var settings []string
	if !c.Dialect.IsMariaDB && err == nil {
		updates := "log_replica_updates"
		if c.Dialect.Version != 0 && c.Dialect.Version < 80026 {
			updates = "log_slave_updates"
		}
		settings, err = c.Row(2, "SELECT @@log_bin AND @@"+updates+", @@global.gtid_owned")
	}

	switch {
	case IsTransient(err):
		return "", false, err
	case err != nil: // the server only speaks MySQL's protocol
		return "", false, nil
	case c.Dialect.IsMariaDB && status["binlog_snapshot_file"] != "" && status["slaves_running"] == "0":
		return status["binlog_snapshot_file"] + ":" + status["binlog_snapshot_position"], true, nil
	case c.Dialect.IsMariaDB:
		return status["innodb_lsn_current"], status["threads_running"] == "1", nil
	case settings[0] == "1" && cmp.Or(status["binlog_cache_use"], status["binlog_stmt_cache_use"]) != "":
		isQuiet = status["ongoing_anonymous_transaction_count"] == "0" && settings[1] == ""
		return status["binlog_cache_use"] + "+" + status["binlog_stmt_cache_use"], isQuiet, nil
	}
	return "", false, nil
}
