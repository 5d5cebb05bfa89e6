package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

const (
	// serverHeartbeat is how often a quiet server sends something. Signals and timers are looked at that often.
	serverHeartbeat = 200 * time.Millisecond

	// flushInterval is the shortest time between two flushes of buffers that are not full. A change after a quiet time
	// is flushed at once.
	flushInterval = 5 * time.Millisecond

	// reportInterval is how often the status is updated, and an offset is sent that has moved without records.
	reportInterval = time.Second
)

// stream is a task while it follows the log over one connection.
type stream struct {
	*task
	reader  *binlog.Reader
	scanner *binlog.Scanner
	parser  *binlog.QueryParser

	tableMaps   map[uint64]*mappedTable // by their numbers in the log
	prepared    preparedTransactions
	incremental incremental
	sender      sender
	target      *cdc.SignalTarget

	lookahead *server.Lookahead
	verified  map[*schema.Table]binlog.Position // where the log ended when a definition was last verified
	temporary schema.TemporaryTables

	isIdle        bool // the server had nothing more to send
	flushedAt     time.Time
	reportedAt    time.Time
	heartbeatAt   time.Time
	flushedOffset connectapi.Offset // at the last report

	areWorkTablesShown bool      // no statement has named one since
	searchedTablesAt   time.Time // see findUnseenTables
	heartbeatLockedAt  time.Time // when a lock last kept heartbeat.action.query from running
	domains            []uint32  // of MariaDB's GTIDs before the current file, or before the start of the stream
}

// followLog follows the log until a signal asks for a blocking snapshot.
func (t *task) followLog(ctx context.Context) error {
	return t.withStream(ctx, func(s *stream) error {
		for {
			if err := s.signals.HandleTopic(s.target); err != nil || len(t.offset.ConsistentJobs) > 0 {
				return err
			}

			step := s.readStep
			if s.incremental.isDue() {
				step = s.incremental.step
			}
			if err := step(ctx); err != nil {
				return err
			}
			if err := s.doPeriodicWork(ctx); err != nil {
				return err
			}
		}
	})
}

// followLogTo follows the log up to a position.
func (t *task) followLogTo(ctx context.Context, end binlog.Position) error {
	return t.withStream(ctx, func(s *stream) error {
		for !s.scanner.HasReached(end) {
			if err := s.signals.HandleTopic(s.target); err != nil {
				return err
			}
			if err := s.readStep(ctx); err != nil {
				return err
			}
			if err := s.doPeriodicWork(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// withStream calls follow with a stream that begins at the offset.
func (t *task) withStream(ctx context.Context, follow func(*stream) error) error {
	request, err := t.locateOffset(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(checkLoggedDatabases(t.settings, t.conn), checkReplicaID(t.settings, t.conn)); err != nil {
		return err
	}
	parser, err := t.conn.QueryParser()
	if err != nil {
		return err
	}
	parser.ReadsBegin = t.settings.SendsQueries

	request.ServerID, request.Name = t.replicaID, t.settings.replicaName()
	request.Heartbeat, request.Timeout = serverHeartbeat, t.settings.KeepAlive
	t.log.Info("following the log", "position", t.offset.position.String(), "gtids", t.offset.gtidText(),
		"by_gtids", request.After != nil, "server", t.conn.Identity, "replica_id", fmt.Sprint(t.replicaID))

	err = t.conn.ReadLog(ctx, request, func(reader *binlog.Reader) error {
		s := &stream{
			task:      t,
			reader:    reader,
			scanner:   binlog.NewScanner(reader, parser),
			parser:    parser,
			tableMaps: map[uint64]*mappedTable{},
			lookahead: server.NewLookahead(t.conn),
			verified:  map[*schema.Table]binlog.Position{},
			temporary: schema.TemporaryTables{},
		}
		s.incremental.stream, s.target = s, s.signalTarget()
		if request.After == nil {
			s.domains = slices.Collect(maps.Keys(domainsOf(t.offset.gtids)))
		}
		return follow(s)
	})
	if err != nil {
		return t.explainStreamError(err)
	}
	return t.flush(ctx)
}

func (t *task) explainStreamError(err error) error {
	const codeSameReplicaID = 4052 // MariaDB; MySQL uses the general code
	isAboutLog := server.Code(err) == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG

	switch {
	case server.Code(err) == codeSameReplicaID || isAboutLog && strings.Contains(err.Error(), "same server_uuid/server_id"):
		return connectapi.ConfigError("database.server.id", fmt.Errorf(
			"another replica has connected with database.server.id=%d: %s", t.replicaID, ownReplicaIDAdvice))
	case isAboutLog && strings.Contains(err.Error(), "not in the master's binlog"):
		return t.lostLog("%v", err)
	case isAboutLog && strings.Contains(err.Error(), "GTID_MODE"):
		return fmt.Errorf("gtid_mode was changed before the log was read, and now the server refuses to send it: %w. "+
			"Set gtid_mode to ON_PERMISSIVE or OFF_PERMISSIVE until the connector has caught up", err)
	case isAboutLog:
		return fmt.Errorf("the server cannot send its log after %s: %w. If that lasts, %s",
			t.offset.position, err, t.settings.newSnapshotAdvice())
	}
	return err
}

// readStep reads and sends the next transaction. Records are not held back while it waits for that.
func (s *stream) readStep(ctx context.Context) error {
	if s.out.Size() > 0 {
		left := flushInterval - time.Since(s.flushedAt)
		if left <= 0 || s.out.IsNearlyFull() || !s.reader.Await(left) {
			if err := s.flush(ctx); err != nil {
				return err
			}
			s.flushedAt = time.Now()
		}
	}

	step, err := s.scanner.Next()
	if server.IsDamage(err) {
		return s.handleDamage(ctx, err)
	}
	if step.FileAfterGap != "" {
		err = s.checkGap(ctx, step.FileAfterGap)
	}
	if err != nil {
		return err
	}
	s.isIdle = step.IsHeartbeat

	if step.Transaction != nil {
		if err := s.handleTransaction(ctx, step.Transaction); err != nil {
			return err
		}
	}
	return s.advanceOffset(step)
}

// advanceOffset moves the offset after what was read.
func (s *stream) advanceOffset(step binlog.Step) error {
	if step.EarlierGTIDs != nil {
		if err := s.addEarlierGTIDs(step.EarlierGTIDs); err != nil {
			return err
		}
	}
	if step.Domains != nil {
		s.forgetDeletedDomains(step.Domains)
	}

	o := &s.offset
	if t := step.Transaction; t != nil {
		o.seconds = cmp.Or(int64(t.Seconds), o.seconds) // what MariaDB logs while it recovers has no time
		o.serverID, o.Partial = t.ServerID, partialTransaction{}
		if t.GTID.IsZero() {
			o.gtids = nil // they no longer say what was read
		}
		t.GTID.AddTo(o.gtids)
	}

	// A server that is asked by GTIDs begins at the start of a file, and skips what was read.
	isSkipping := o.Server == s.conn.Identity && s.conn.Order.IsBefore(step.Resume, o.position)
	if step.Resume.File != "" && !isSkipping {
		if o.Server != "" && o.Server != s.conn.Identity {
			s.log.Warn("the log of another server is followed now", "before", o.Server, "now", s.conn.Identity)
			o.Partial = partialTransaction{} // it may have divided the transaction into other events
		}
		o.position, o.Fingerprint, o.Server = step.Resume, step.Fingerprint, s.conn.Identity
	}
	return nil
}

func (s *stream) doPeriodicWork(ctx context.Context) error {
	now := time.Now()
	if interval := s.settings.HeartbeatInterval; interval > 0 && now.Sub(s.heartbeatAt) >= interval {
		s.heartbeatAt = now
		if err := s.sendHeartbeat(); err != nil {
			return err
		}
	}
	if now.Sub(s.reportedAt) < reportInterval {
		return nil
	}

	s.reportedAt = now
	if err := s.signals.HandleFile(s.target); err != nil {
		return err
	}
	if err := s.reportLag(); err != nil {
		return err
	}
	if !s.areWorkTablesShown {
		if err := s.showWorkTables(); err != nil {
			return err
		}
		s.areWorkTablesShown = true
	}
	if err := s.findUnseenTables(ctx, now); err != nil {
		return err
	}
	if s.history.length > maxChainLength {
		if err := s.history.beginChain(ctx, s.tables.catalog); err != nil {
			return err
		}
	}

	// The offset also moves while the captured tables are quiet, so that it stays within the logs that the server keeps.
	if current := s.offset.encode(); current != s.flushedOffset {
		s.flushedOffset = current
		return s.flush(ctx)
	}
	return nil
}

func (s *stream) sendHeartbeat() error {
	s.out.AddHeartbeat()
	if s.settings.HeartbeatQuery == "" || time.Since(s.heartbeatLockedAt) < lockedPause {
		return nil
	}

	err := s.conn.UnlessLocked(func() error { return s.conn.Exec(s.settings.HeartbeatQuery) })
	if errors.Is(err, server.ErrLocked) {
		s.heartbeatLockedAt = time.Now()
	}
	if err != nil && !errors.Is(err, mysql.ErrBadConn) {
		s.status.Warn(cdc.Warning{Subject: "heartbeat.action.query", Message: "a statement has failed"}, "error", err)
		s.status.ShowHint(heartbeatQueryFails, fmt.Sprintf("heartbeat.action.query has failed: %.300s", err))
		return nil
	}

	s.status.ClearHint(heartbeatQueryFails)
	return err
}

func (s *stream) reportLag() error {
	bytes, err := s.unreadBytes()
	if err != nil {
		return err
	}
	var seconds int64
	if bytes > 0 {
		seconds = max(time.Now().Unix()-s.offset.seconds, 0)
	}

	metrics := map[string]float64{"seconds_behind_source": float64(seconds), "bytes_behind_source": float64(bytes)}
	activity := fmt.Sprintf("streaming, %d s and %d bytes behind", seconds, bytes) + s.incremental.describe(metrics)
	s.addLogMetrics(metrics)
	s.status.Report(activity, s.offset.describe(), metrics)
	return nil
}

func (s *stream) unreadBytes() (uint64, error) {
	if s.isIdle {
		return 0, nil
	}
	read := s.offset.position

	end, err := s.conn.LogEnd()
	files := []binlog.Position{end}
	if err == nil && end.File != read.File {
		files, err = s.conn.LogFiles()
	}

	var bytes uint64
	for _, end := range files {
		switch {
		case !s.conn.Order.IsBefore(read, end):
		case read.File == end.File:
			bytes += end.Pos - read.Pos
		default:
			bytes += end.Pos
		}
	}
	return bytes, err
}
