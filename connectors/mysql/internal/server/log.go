package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// LogEnd returns the position after the last transaction in the log.
func (c *Conn) LogEnd() (binlog.Position, error) {
	status, err := c.logStatus()
	if err != nil {
		return binlog.Position{}, err
	}
	return binlog.Position{File: status[0], Pos: toNumber(status[1])}, nil
}

// UnloggedTables returns the wanted tables whose changes the server keeps out of its log.
func (c *Conn) UnloggedTables(isWanted func(schema.TableID) bool) ([]schema.TableID, error) {
	status, err := c.logStatus()
	if err != nil {
		return nil, err
	}
	only, ignored := status[2], status[3]
	if only == "" && ignored == "" {
		return nil, nil
	}

	return c.Tables(func(id schema.TableID) bool {
		if only != "" {
			return isWanted(id) && !slices.Contains(strings.Split(only, ","), id.Database)
		}
		return isWanted(id) && slices.Contains(strings.Split(ignored, ","), id.Database)
	})
}

// logStatus returns the file, the position, binlog-do-db and binlog-ignore-db.
func (c *Conn) logStatus() ([]string, error) {
	rows, err := c.rowsOfEither(4, "SHOW BINARY LOG STATUS", "SHOW MASTER STATUS")
	if err == nil && len(rows) == 0 {
		err = errors.New("binary logging is off")
	}
	if err != nil {
		return nil, fmt.Errorf("reading the server's binlog position: %w", err)
	}
	return rows[0], nil
}

// LogFiles returns the end of each file of the log, oldest first. There is at least one.
func (c *Conn) LogFiles() ([]binlog.Position, error) {
	rows, err := c.Rows(2, "SHOW BINARY LOGS")
	if err == nil && len(rows) == 0 {
		err = errors.New("there are none")
	}
	if err != nil {
		return nil, fmt.Errorf("listing the server's binlog files: %w", err)
	}

	files := make([]binlog.Position, len(rows))
	for i, row := range rows {
		files[i] = binlog.Position{File: row[0], Pos: toNumber(row[1])}
	}
	c.Order = files
	return files, nil
}

// UsesGTIDs reports whether every new transaction gets a GTID.
func (c *Conn) UsesGTIDs() (bool, error) {
	if c.Dialect.IsMariaDB {
		return true, nil
	}

	mode, err := c.Variable("gtid_mode")
	return mode == "ON", err
}

// GTIDs returns the set that an SQL expression yields, or nil for null.
func (c *Conn) GTIDs(expression string) (mysql.GTIDSet, error) {
	text, err := c.Value("IFNULL(" + expression + ", 'null')")
	if err != nil || text == "null" {
		return nil, err
	}
	return c.ParseGTIDs(text)
}

// ParseGTIDs reads a set of GTIDs in the server's form.
func (c *Conn) ParseGTIDs(text string) (mysql.GTIDSet, error) {
	set, err := mysql.ParseGTIDSet(c.Flavor(), strings.Join(strings.Fields(text), ""))
	if err != nil {
		return nil, fmt.Errorf("reading %q as GTIDs of %s: %w", text, c.Flavor(), err)
	}
	return set, nil
}

// MariaDBGTIDsAt returns the GTIDs at a position, or nil if no event begins there.
func (c *Conn) MariaDBGTIDsAt(p binlog.Position) (mysql.GTIDSet, error) {
	return c.GTIDs(fmt.Sprintf("BINLOG_GTID_POS(%s, %d)", QuoteText(p.File), p.Pos))
}

// PurgedGTIDs returns the GTIDs before the start of the oldest file.
func (c *Conn) PurgedGTIDs(logStart binlog.Position) (mysql.GTIDSet, error) {
	if c.Dialect.IsMariaDB {
		return c.MariaDBGTIDsAt(logStart)
	}
	return c.GTIDs("@@global.gtid_purged")
}

// BeginView starts a transaction that sees all tables as they are now. MariaDB tells which position of the log that is.
// For MySQL the result is zero.
func (c *Conn) BeginView() (binlog.Position, error) {
	var p binlog.Position
	err := c.Exec("ROLLBACK", "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
		"START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY")
	if err != nil || !c.Dialect.IsMariaDB {
		return p, err
	}

	rows, err := c.Rows(2, "SHOW STATUS LIKE 'binlog_snapshot_%'")
	for _, row := range rows {
		switch strings.ToLower(row[0]) {
		case "binlog_snapshot_file":
			p.File = row[1]
		case "binlog_snapshot_position":
			p.Pos = toNumber(row[1])
		}
	}
	if err == nil && p.File == "" {
		err = errors.New("the server does not tell the binlog position of a snapshot (binlog_snapshot_file)")
	}
	return p, err
}

// ownerPattern matches the thread after each GTID in gtid_owned.
var ownerPattern = regexp.MustCompile(`#\d+`)

// AwaitLoggedCommits waits until all transactions that are in the log can be seen by queries. A server logs a
// transaction first and commits it afterwards, with semi-synchronous replication much later. It reports false if the
// server can't tell, which is so for MySQL without GTIDs.
func (c *Conn) AwaitLoggedCommits() (bool, error) {
	if c.Dialect.IsMariaDB {
		end, err := c.LogEnd()
		for deadline := time.Now().Add(commitPatience); err == nil; time.Sleep(time.Millisecond) {
			var visible binlog.Position
			if visible, err = c.BeginView(); err == nil && !visible.IsBefore(end) {
				return true, c.Exec("ROLLBACK")
			}
			if time.Now().After(deadline) {
				err = ErrUncommitted
			}
		}
		return false, err
	}

	row, err := c.Row(2, "SELECT @@global.gtid_mode, @@global.gtid_owned")
	if err != nil || row[0] != "ON" || row[1] == "" {
		return row[0] == "ON", err
	}
	underWay := QuoteText(ownerPattern.ReplaceAllString(row[1], ""))
	for deadline := time.Now().Add(commitPatience); time.Now().Before(deadline); {
		timedOut, err := c.Value("WAIT_FOR_EXECUTED_GTID_SET(" + underWay + ", 1)")
		if timedOut != "1" {
			return true, err
		}

		// A session that has set gtid_next, as the applier of a replica does, owns its GTID long before it is logged.
		if isCommitted, err := c.isLogCommitted(); isCommitted || err != nil {
			return true, err
		}
	}
	return true, ErrUncommitted
}

// isLogCommitted reports whether MySQL has committed all transactions that were in its log at the call.
func (c *Conn) isLogCommitted() (bool, error) {
	end, err := c.LogEnd()
	if err != nil {
		return false, err
	}
	committed, err := c.GTIDs("@@global.gtid_executed")
	if err != nil {
		return false, err
	}

	firstOther, err := c.PositionAfter(c.aborted, committed)
	return err == nil && !firstOther.IsBefore(end), err
}

// Replicas returns the host names of the replicas that are connected, by their server ids.
func (c *Conn) Replicas() (map[uint32]string, error) {
	rows, err := c.rowsOfEither(2, "SHOW REPLICAS", "SHOW SLAVE HOSTS")

	hosts := map[uint32]string{}
	for _, row := range rows {
		hosts[uint32(toNumber(row[0]))] = row[1]
	}
	return hosts, err
}

// IsReplica reports whether the server replicates from another.
func (c *Conn) IsReplica() (bool, error) {
	if c.Dialect.IsMariaDB { // unlike the statement below, this needs no privilege, and counts named connections too
		running, err := c.Row(2, "SHOW GLOBAL STATUS LIKE 'Slaves_running'")
		if err != nil || toNumber(running[1]) > 0 {
			return err == nil, err
		}
	}

	rows, err := c.rowsOfEither(0, "SHOW REPLICA STATUS", "SHOW SLAVE STATUS")
	return len(rows) > 0, err
}

// QueryParser returns a parser for the statements in the server's log.
func (c *Conn) QueryParser() (*binlog.QueryParser, error) {
	// Since MariaDB 10.10 a collation can belong to several character sets, and only the first table has all ids.
	const query = "SELECT id, character_set_name FROM information_schema."
	rows, err := c.Rows(2, query+"collation_character_set_applicability")
	if Code(err) == mysql.ER_BAD_FIELD_ERROR {
		rows, err = c.Rows(2, query+"collations")
	}
	if err != nil {
		return nil, fmt.Errorf("listing collations: %w", err)
	}

	parser := &binlog.QueryParser{Dialect: c.Dialect, Charsets: map[uint64]string{}}
	for _, row := range rows {
		parser.Charsets[toNumber(row[0])] = charsetName(row[1])
	}
	return parser, nil
}

func charsetName(name string) string {
	if name == "utf8" {
		return "utf8mb3"
	}
	return name
}

// ReadLog calls read with a reader on another connection, which is closed afterwards.
func (c *Conn) ReadLog(ctx context.Context, request binlog.Request, read func(*binlog.Reader) error) error {
	conn, err := c.Another(ctx)
	if err != nil {
		return err
	}
	defer conn.Abort()

	request.IsMariaDB, request.Order = c.Dialect.IsMariaDB, c.Order
	request.Timeout = cmp.Or(request.Timeout, time.Minute)
	reader, err := binlog.NewReader(conn.Client, request)
	if err != nil {
		return err
	}
	return read(reader)
}

// ScanLog calls each with the transactions between two positions.
func (c *Conn) ScanLog(ctx context.Context, from, to binlog.Position, each func(*binlog.Transaction)) error {
	return c.scanLogWhile(ctx, from, to, func(t *binlog.Transaction) bool {
		each(t)
		return true
	})
}

// scanLogWhile is like ScanLog, but stops when each returns false.
func (c *Conn) scanLogWhile(ctx context.Context, from, to binlog.Position, each func(*binlog.Transaction) bool) error {
	if !c.Order.IsBefore(from, to) {
		return nil
	}
	return c.scanRequestedWhile(ctx, binlog.Request{From: from}, to, each)
}

// ScanRequestedLog is like ScanLog for the transactions that a request asks for, which may be by their GTIDs.
func (c *Conn) ScanRequestedLog(ctx context.Context, request binlog.Request, to binlog.Position, each func(*binlog.Transaction)) error {
	return c.scanRequestedWhile(ctx, request, to, func(t *binlog.Transaction) bool {
		each(t)
		return true
	})
}

func (c *Conn) scanRequestedWhile(
	ctx context.Context, request binlog.Request, to binlog.Position, each func(*binlog.Transaction) bool,
) error {
	parser, err := c.QueryParser()
	if err != nil {
		return err
	}

	return c.ReadLog(ctx, request, func(r *binlog.Reader) error {
		for scanner := binlog.NewScanner(r, parser); !scanner.HasReached(to); {
			step, err := scanner.Next()
			if err == io.EOF && request.After != nil { // the server has skipped the last transactions, or is shutting down
				return c.Exec("DO 1")
			}
			if err == io.EOF {
				return fmt.Errorf("%w: the server has stopped sending its binlog before %s", mysql.ErrBadConn, to)
			}
			if err != nil {
				return err
			}
			if step.Transaction != nil && !each(step.Transaction) {
				return nil
			}
		}
		return nil
	})
}

// FingerprintAt returns the fingerprint of the event that begins at a position. It is zero if none does.
func (c *Conn) FingerprintAt(ctx context.Context, p binlog.Position) (fingerprint binlog.Fingerprint, err error) {
	err = c.ReadLog(ctx, binlog.Request{From: p}, func(r *binlog.Reader) error {
		fingerprint, err = r.FirstFingerprint()
		return err
	})

	if Code(err) == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG || err == io.EOF || errors.Is(err, binlog.ErrMalformed) {
		// The same errors come from a server that is shutting down.
		return binlog.Fingerprint{}, c.Exec("DO 1")
	}
	return fingerprint, err
}
