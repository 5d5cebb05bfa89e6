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
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/history"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/validation"
)

const (
	// serverHeartbeat is how often a quiet server sends something. Signals and timers are looked at that often.
	serverHeartbeat = 200 * time.Millisecond

	// maintenanceInterval is how often Maintain looks for work.
	maintenanceInterval = time.Second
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

	lookahead *server.Lookahead
	verified  map[*schema.Table]binlog.Position // where the log ended when a definition was last verified
	burst     verificationBurst
	temporary schema.TemporaryTables

	visibleUpTo binlog.Position // queries are known to see the transactions before it

	sideEffects sideEffects

	isIdle       bool // the server had nothing more to send
	maintainedAt time.Time

	areWorkTablesShown bool      // no statement has named one since
	searchedTablesAt   time.Time // see findUnseenTables
	domains            []uint32  // of MariaDB's GTIDs before the current file, or before the start of the stream
}

// Follow implements [cdc.Log]. It leaves the log before a snapshot to NextSnapshot.
func (t *task) Follow(ctx context.Context, run func(cdc.Stream) error) error {
	if err := t.loadCatalog(ctx); err != nil {
		return err
	}
	if t.defineCatalog(); len(t.offset.ConsistentJobs) > 0 {
		return nil
	}

	t.snapshotThreads = t.settings.SnapshotThreads
	return t.withStream(ctx, func(s *stream) error { return run(s) })
}

// followLogTo follows the log up to a position.
func (t *task) followLogTo(ctx context.Context, end binlog.Position) error {
	return t.withStream(ctx, func(s *stream) error {
		return t.driver.CatchUp(ctx, s, func() bool { return s.scanner.HasReached(end) })
	})
}

// withStream calls follow with a stream that begins at the offset.
func (t *task) withStream(ctx context.Context, follow func(*stream) error) error {
	request, err := t.locateOffset(ctx)
	if err != nil {
		return err
	}
	err = errors.Join(validation.CheckLoggedDatabases(t.settings, t.conn), validation.CheckReplicaID(t.settings, t.conn))
	if err != nil {
		return err
	}
	if err := t.readForeignKeys(); err != nil {
		return err
	}
	defer t.rollBackChildKeys()
	if err := t.trackChildTables(ctx); err != nil {
		return err
	}
	t.resumeChildReads()
	if err := t.findUnreadRenames(ctx, request); err != nil {
		return t.explainStreamError(err)
	}
	parser, err := t.conn.QueryParser()
	if err != nil {
		return err
	}
	parser.ReadsBegin = t.settings.SendsQueries

	request.ServerID, request.Name = t.replicaID, t.settings.ReplicaName()
	request.Heartbeat, request.Timeout = serverHeartbeat, t.settings.KeepAlive
	t.log.Info("following the binlog", "position", t.offset.Position.String(), "gtids", t.offset.GTIDText(),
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
		if request.After == nil {
			s.domains = slices.Collect(maps.Keys(domainsOf(t.offset.GTIDs)))
		}
		if t.skipReason != "" {
			t.replicas.InvalidateAll(t.skipReason)
			t.skipReason = ""
			t.forgetAllChildRows()
		}
		return follow(s)
	})
	return t.explainStreamError(err)
}

func (t *task) explainStreamError(err error) error {
	const codeSameReplicaID = 4052 // MariaDB; MySQL uses the general code
	isAboutLog := server.Code(err) == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG

	switch {
	case server.Code(err) == codeSameReplicaID || isAboutLog && strings.Contains(err.Error(), "same server_uuid/server_id"):
		return connectapi.ConfigError("database.server.id", fmt.Errorf(
			"another replica has connected with database.server.id=%d: %s", t.replicaID, validation.OwnReplicaIDAdvice))
	case isAboutLog && strings.Contains(err.Error(), "not in the master's binlog"):
		return t.replacedLog("%v", err)
	case isAboutLog && strings.Contains(err.Error(), "GTID_MODE"):
		return fmt.Errorf("gtid_mode was changed before the binlog was read, and now the server refuses to send it: %w. "+
			"Set gtid_mode to ON_PERMISSIVE or OFF_PERMISSIVE until the connector has caught up", err)
	case isAboutLog:
		return fmt.Errorf("the server cannot send its binlog after %s: %w. If that lasts, %s",
			t.offset.Position, err, t.settings.NewSnapshotAdvice())
	}
	return err
}

// ReadNext implements [cdc.Stream].
func (s *stream) ReadNext(ctx context.Context, patience time.Duration) error {
	if err := s.stepChildReads(ctx); err != nil {
		return err
	}
	if patience < serverHeartbeat && !s.reader.Await(patience) {
		return nil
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
		s.unreadRenames.pass(s.conn.Order, step.Transaction.End)
		if err := s.handleTransaction(ctx, step.Transaction); err != nil {
			return err
		}
	}
	if s.childKeys != nil {
		s.childKeys.Commit()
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
		o.Seconds = cmp.Or(int64(t.Seconds), o.Seconds) // what MariaDB logs while it recovers has no time
		o.ServerID, o.Partial = t.ServerID, offsets.PartialTransaction{}
		if t.GTID.IsZero() {
			o.GTIDs = nil // they no longer say what was read
		}
		t.GTID.AddTo(o.GTIDs)
	}

	// A server that is asked by GTIDs begins at the start of a file, and skips what was read.
	isSkipping := o.Server == s.conn.Identity && s.conn.Order.IsBefore(step.Resume, o.Position)
	if step.Resume.File != "" && !isSkipping {
		if o.Server != "" && o.Server != s.conn.Identity {
			s.log.Warn("the binlog of another server is followed now", "before", o.Server, "now", s.conn.Identity)
			o.Partial = offsets.PartialTransaction{} // it may have divided the transaction into other events
		}
		o.Position, o.Fingerprint, o.Server = step.Resume, step.Fingerprint, s.conn.Identity
	}
	return nil
}

// Maintain implements [cdc.Maintainer].
func (s *stream) Maintain(ctx context.Context, now time.Time) error {
	if now.Sub(s.maintainedAt) < maintenanceInterval {
		return nil
	}
	s.maintainedAt = now

	if !s.areWorkTablesShown {
		if err := s.showWorkTables(); err != nil {
			return err
		}
		s.areWorkTablesShown = true
	}
	if err := s.findUnseenTables(ctx, now); err != nil {
		return err
	}
	if s.childKeys != nil {
		if err := s.childKeys.Compact(func() error { return s.out.FlushIfFull(ctx) }); err != nil {
			return err
		}
	}
	if s.history.Length > history.MaxChainLength {
		return s.history.BeginChain(ctx, s.tables.Catalog)
	}
	return nil
}

// Lag implements [cdc.Stream].
func (s *stream) Lag(metrics map[string]float64) (lag cdc.Lag, err error) {
	if lag.Bytes, err = s.unreadBytes(); err != nil {
		return lag, err
	}
	if lag.Bytes > 0 {
		lag.Seconds = max(time.Now().Unix()-s.offset.Seconds, 0)
	}

	metrics["schema_changes"] = float64(s.schemaChanges)
	if time.Since(s.retentionReadAt) >= retentionInterval {
		s.measureRetention()
	}
	return lag, nil
}

func (s *stream) unreadBytes() (uint64, error) {
	if s.isIdle {
		return 0, nil
	}
	read := s.offset.Position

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
