package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/slots"
	"github.com/penstockio/penstock/connectors/postgres/internal/validation"
	"github.com/penstockio/penstock/connectors/postgres/internal/versions"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// task captures the changes of one database. It is the [cdc.Database] of its driver, to whose goroutine its
// state belongs.
type task struct {
	settings *config.Settings
	log      *slog.Logger
	source   *sourceFormat
	driver   *cdc.Driver
	out      *cdc.Writer
	status   *relational.Status

	// capturedUntil is the last time at which the task had all changes. It outlasts a connection, or the lag of an idle database
	// would jump to the age of its last commit.
	capturedUntil time.Time

	replicas *cdc.Replicator // nil without replica.enabled
	monitor  *slots.Monitor
	acks     slots.Acks

	conn     *server.Conn // for all but streams and views; replaced after each failure
	offset   offsets.Offset
	coverage *publications.Coverage // as of the last survey
	factory  *captures.Factory
	counts   streamCounts

	firstConn atomic.Pointer[server.Conn] // that open has made, until Connect takes it

	surveyedNames map[uint32]sourcedb.TableID // see surveyHiddenColumns

	// earlierWriters were open when the stream began, or when a table was published. See awaitEarlierWriters.
	earlierWriters []uint32

	// endedForLook is the last stream if it has only ended for the loads that a look has defined, and else nil. The next stream
	// goes on with the transactions that it has tracked, so that other open transactions hold up no load.
	endedForLook *stream

	isSnapshotDue bool        // snapshot.mode is always, and the task has not begun its snapshot
	viewFailedAt  time.Time   // see postponeView
	newTableCount int         // tables that were found to be new
	silences      int         // streams that have ended because the server sent nothing, since one has last caught up
	insertOnly    string      // the captured tables without a replica identity, for the status
	lossTimes     []time.Time // when the log was lost within the last hour

	startedWithoutOffset bool // see warnIfSlotWasRead

	// These are for table streams.
	looked              map[uint32]lookedMark            // by the OIDs of the tables
	seamless            map[uint32]publications.Seamless // by the OIDs of the leaves
	openWhenPublished   map[uint32][]uint32              // by the OIDs of the tables; see earlierWritersOf
	truncations         map[uint32]versions.Truncation   // by the OIDs of the tables
	logName             logName
	hasPublishingFailed bool

	stopMonitor context.CancelFunc
	monitoring  sync.WaitGroup
}

// open connects once, so that a task with a wrong configuration fails at its start, and then starts the work.
func open(ctx context.Context, cfg Config, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	s, err := config.New(cfg.Raw)
	if err != nil {
		return nil, err
	}
	lasting, abort := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, abort)()
	conn, err := connectAndCheck(lasting, s)
	if server.IsTransient(err) && s.Retries < 0 {
		return nil, connectapi.NotConnectedError(err) // the worker then tries without limit
	}
	if err != nil {
		return nil, err
	}

	t := newTask(s, host)
	if err := t.loadOffset(host.Committed()[s.Partition()]); err != nil {
		conn.Close()
		return nil, err
	}
	t.firstConn.Store(conn)

	t.driver.Start(ctx)
	ctx, t.stopMonitor = context.WithCancel(context.WithoutCancel(ctx))
	if s.Streams {
		t.monitoring.Go(func() { t.monitor.Run(ctx) })
	}
	return t, nil
}

// connectAndCheck returns a session on a server that can do what the settings ask for.
func connectAndCheck(ctx context.Context, s *config.Settings) (*server.Conn, error) {
	conn, err := s.Target.Connect(ctx)
	if err != nil {
		return nil, err
	}
	if err := validation.CheckServer(s, conn); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func newTask(s *config.Settings, host connectapi.SourceContext) *task {
	t := &task{settings: s, log: host.Log(), source: newSourceFormat(s)}
	t.driver = cdc.NewDriver(host, s.Settings.Settings, t, cdc.Options{
		Connector:            connectorName,
		Address:              s.Target.Address(),
		State:                &t.offset.SnapshotState,
		SendsCommits:         s.Consistency == streamspec.Transactional,
		SnapshotsOnly:        !s.Streams,
		MaxRetries:           s.Retries,
		MaxRetryWait:         s.RetryWait,
		OffsetInterval:       s.ConfirmInterval,
		Counters:             []string{captures.ReplacedValues, skippedGaps},
		SplitsBeforeSkipping: true,
		ReadsRanges:          true,
		ReadsStructures:      s.ReplicaSchema == streamspec.FullSchema,
	})
	t.out, t.status = t.driver.Writer(), &relational.Status{Status: t.driver.Status(), Connector: s.ConnectorName()}
	t.replicas, t.status.IsReplica, t.looked = t.driver.Replicator(), s.IsReplica, map[uint32]lookedMark{}
	t.seamless, t.openWhenPublished = map[uint32]publications.Seamless{}, map[uint32][]uint32{}
	t.truncations = map[uint32]versions.Truncation{}
	t.out.UseMessages(t.source.schema, s.BinaryMode.Schema())
	t.factory = captures.NewFactory(s, t.source.schema, t.status)
	t.monitor = slots.NewMonitor(s, t.status, &t.acks)
	return t
}

func (t *task) loadOffset(stored connectapi.Offset) (err error) {
	if t.offset, err = offsets.Decode(stored); err != nil {
		return fmt.Errorf("reading the stored offset %.500s: %w; %s", stored, err, t.settings.NewSnapshotAdvice())
	}
	t.acks.Note(t.offset)
	t.startedWithoutOffset = stored == ""
	t.isSnapshotDue = t.settings.SnapshotMode == "always"

	switch {
	case t.offset.HasUnfinishedSnapshot:
		t.forgetOffset()
	case t.offset.HasUnfinishedIncremental:
		t.status.ShowDebeziumsSnapshot()
	case t.offset.IsInFirstSnapshot() && !t.settings.ReadsRows:
		t.status.ShowCancelledSnapshot(t.offset.ConsistentJobs)
		t.offset.ConsistentJobs = nil
	}
	return nil
}

// forgetOffset makes the task begin with a first snapshot.
func (t *task) forgetOffset() {
	t.endedForLook = nil
	t.offset = offsets.Offset{Extension: offsets.Extension{
		Hidden:          t.offset.Hidden,
		MadeSlot:        t.offset.MadeSlot,
		CheckedPatterns: t.offset.CheckedPatterns,
		SnapshotState:   t.offset.Cleared(),
	}}
}

// Read implements [connectapi.SourceTask].
func (t *task) Read(ctx context.Context, batch *connectapi.Batch) error {
	return t.driver.Read(ctx, batch)
}

// Close implements [connectapi.SourceTask].
func (t *task) Close(ctx context.Context) error {
	t.stopMonitor()
	err := t.driver.Close(ctx)
	t.monitoring.Wait()
	if unused := t.firstConn.Swap(nil); unused != nil {
		unused.Close()
	}
	if err != nil || !t.settings.DropsOnStop || !t.settings.Streams {
		return err
	}

	conn, err := t.settings.Target.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return slots.Drop(ctx, t.settings, conn)
}

// Connect implements [cdc.Database].
func (t *task) Connect(ctx context.Context) (err error) {
	if t.conn = t.firstConn.Swap(nil); t.conn != nil {
		context.AfterFunc(ctx, t.conn.Abort)
		return nil
	}

	t.conn, err = connectAndCheck(ctx, t.settings) // the server may have been restarted with other settings, or be another one
	return err
}

// Disconnect implements [cdc.Database].
func (t *task) Disconnect() {
	t.endedForLook = nil
	t.conn.Close()
}

// Classify implements [cdc.Database].
func (t *task) Classify(err error) sourcedb.Failure {
	return classify(err)
}

func classify(err error) sourcedb.Failure {
	bad, isBadValue := errors.AsType[*captures.ValueError](err)
	switch {
	case errors.Is(err, server.ErrTableChanged), isBadValue && bad.NeedsJSON():
		return sourcedb.Outdated
	case server.Code(err) == server.CodeWrongState, server.Code(err) == server.CodeUndefinedObject:
		return sourcedb.Unclear // the check of the slot may find out why
	case server.IsTransient(err), errors.Is(err, server.ErrNotYet):
		return sourcedb.Transient
	}
	return sourcedb.Fatal
}

// Recover implements [cdc.Recoverer]. It begins a new snapshot after the log was lost, if the configuration allows that.
func (t *task) Recover(ctx context.Context, err error) error {
	const maxPerHour = 3
	if t.replicas != nil {
		return t.recoverReplicas(ctx, err)
	}

	lost, isLost := errors.AsType[*lostLogError](err)
	if !isLost {
		return err
	}

	t.lossTimes = slices.DeleteFunc(t.lossTimes, func(at time.Time) bool { return time.Since(at) > time.Hour })
	switch {
	case lost.isSlotMissing && t.settings.DropsOnStop && !t.settings.SnapshotsIfLogIsLost:
		return t.replaceDroppedSlot(ctx)
	case !t.settings.SnapshotsIfLogIsLost:
		return lost
	case len(t.lossTimes) >= maxPerHour:
		return fmt.Errorf("%s. That has happened %d times within an hour, so no further snapshot is taken by itself. "+
			"Fix the cause, and restart the connector", lost.reason, maxPerHour+1)
	}
	t.lossTimes = append(t.lossTimes, time.Now())

	t.status.ShowTaskLoss(relational.CodeLogLost, relational.Rebuild, "the changes after %s were lost, so a new snapshot is "+
		"taken: %s. Rows that were deleted in between get no event, and stay in the targets", t.offset.Position, lost.reason)
	t.forgetOffset()
	return nil
}

// Tables implements [cdc.Catalog].
func (t *task) Tables() (ids []sourcedb.TableID, err error) {
	if err := t.refreshCoverage(); err != nil {
		return nil, err
	}
	for _, table := range t.coverage.Readable() {
		ids = append(ids, table.ID)
	}
	return ids, nil
}

// EstimateRows implements [cdc.Catalog]. It goes by the last survey, so it never fails.
func (t *task) EstimateRows(id sourcedb.TableID) (int64, error) {
	if table := t.coverage.TableNamed(id); table != nil {
		return table.Rows, nil
	}
	return 0, nil
}

// EstimateSize implements [sourcedb.SizeEstimator].
func (t *task) EstimateSize(id sourcedb.TableID) (tablescan.Size, error) {
	if table := t.coverage.TableNamed(id); table != nil {
		return tablescan.Size{Rows: table.Rows, Bytes: table.Bytes}, nil
	}
	return tablescan.Size{}, nil
}

// Checkpoint implements [cdc.Log].
func (t *task) Checkpoint() cdc.Checkpoint {
	return cdc.Checkpoint{Offset: t.offset.Stored(), IsPartial: t.offset.Partial.XID != 0}
}

// Position implements [cdc.Log].
func (t *task) Position() string {
	return t.offset.Position.String()
}

// Exec implements [cdc.Executor].
func (t *task) Exec(statement string) error {
	switch err := t.conn.Exec(statement); {
	case err == nil, t.conn.IsBroken():
		return err
	case server.Code(err) == server.CodeLockTimeout:
		return &sourcedb.WaitError{Reason: err.Error(), Pause: lockedPause}
	default:
		return &sourcedb.WaitError{Reason: err.Error()}
	}
}

// Ack implements [connectapi.Acker].
func (t *task) Ack(ctx context.Context, positions []connectapi.Position) error {
	for _, position := range positions {
		durable, err := offsets.Decode(position.Offset)
		if err != nil {
			return err
		}
		t.acks.Note(durable)
	}
	return t.driver.Ack(ctx, positions)
}
