package mysql

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// task captures the changes of one server. Its state belongs to the goroutine that executes run.
type task struct {
	settings  *settings
	host      connectapi.SourceContext
	log       *slog.Logger
	replicaID uint32
	source    *sourceFormat
	out       *cdc.Writer
	status    *cdc.Status
	signals   *cdc.SignalHandler

	conn    *server.Conn // for all but the log and views; replaced after each failure
	offset  offset
	tables  *tables
	history *history
	counts  logCounts

	isNew bool // the task has begun without an offset, and has not looked for an earlier history yet

	damagedAt binlog.Position // where the offset stood when the log last could not be read

	// snapshotThreads is snapshot.max.threads, or less while the server has too few connections for a snapshot.
	snapshotThreads int

	stop    context.CancelFunc
	running sync.WaitGroup
}

// open connects once, so that a task with a wrong configuration fails at its start, and then starts the work.
func open(ctx context.Context, cfg Config, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	s, err := newSettings(cfg)
	if err != nil {
		return nil, err
	}
	conn, err := server.Connect(ctx, &s.connection)
	if server.IsTransient(err) && s.Retries < 0 {
		return nil, connectapi.NotConnectedError(err) // the worker then tries without limit
	}
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	if err := errors.Join(checkLogSettings(s, conn), checkReplicaID(s, conn)); err != nil {
		return nil, err
	}
	s.shape = connectapi.ShapeOf(ctx)
	t := newTask(s, host, conn)
	if err := t.loadOffset(conn); err != nil {
		return nil, err
	}

	ctx, t.stop = context.WithCancel(context.WithoutCancel(ctx))
	t.running.Go(func() { t.out.Close(t.run(ctx)) })
	t.running.Go(func() { t.signals.Run(ctx) })
	return t, nil
}

func newTask(s *settings, host connectapi.SourceContext, conn *server.Conn) *task {
	name := s.connectorName(conn.Flavor())
	t := &task{
		settings:  s,
		host:      host,
		log:       host.Log(),
		replicaID: uint32(s.ServerID),
		source:    newSourceFormat(name, s.Prefix),
		out:       cdc.NewWriter(s.Settings, name),
		status:    cdc.NewStatus(host, s.name(), skippedEvents, replacedValues, unloggedChanges),
	}
	t.signals = cdc.NewSignalHandler(t.out, t.status)
	t.tables = newTables(s, conn.Dialect, t.source, t.status)
	t.history = newHistory(s, t.out, &t.offset)
	t.snapshotThreads = s.SnapshotThreads

	if t.replicaID == 0 {
		const lowestRandomID = 1 << 20 // people choose small numbers
		t.replicaID = lowestRandomID + rand.Uint32N(1<<31)
	}
	return t
}

func (t *task) loadOffset(conn *server.Conn) (err error) {
	stored := t.host.Committed()[t.settings.Partition()]
	t.offset, err = decodeOffset(stored, conn.ParseGTIDs)
	t.isNew = stored == ""

	switch {
	case t.settings.SnapshotMode == "always" || t.offset.hasUnfinishedSnapshot:
		t.forgetOffset()
	case err != nil:
		return fmt.Errorf("reading the stored offset %.500s: %w; %s", stored, err, t.settings.newSnapshotAdvice())
	case stored == "" && t.settings.RecoversHistory && t.settings.SnapshotMode != "configuration_based":
		return cdc.InvalidValue("snapshot.mode", t.settings.SnapshotMode, "the connector has no offset to recover from")
	case t.offset.hasUnfinishedIncremental:
		t.status.WarnOfData("a snapshot that a signal has started in Debezium is not continued; send the signal again")
	}

	return t.noteTableLists(conn)
}

// forgetOffset makes the task begin with a first snapshot.
func (t *task) forgetOffset() {
	t.offset = offset{extension: extension{SnapshotState: cdc.SnapshotState{Signals: t.offset.Signals}, DueSnapshots: t.offset.DueSnapshots}}
}

// Read implements [connectapi.SourceTask].
func (t *task) Read(ctx context.Context, batch *connectapi.Batch) error {
	return t.out.Read(ctx, batch)
}

// Close implements [connectapi.SourceTask].
func (t *task) Close(context.Context) error {
	t.stop()
	t.running.Wait()
	return nil
}

// run captures changes until ctx ends, or until there is an error that a new connection does not mend.
func (t *task) run(ctx context.Context) error {
	err := cdc.RetryLoop{
		Status:      t.status,
		Address:     t.settings.connection.Address(),
		MaxWait:     t.settings.RetryWait,
		Capture:     t.connectAndCapture,
		Flush:       t.flush,
		Progress:    func() (string, string) { return string(t.offset.encode()), t.offset.position.String() },
		ShouldRetry: t.shouldRetry,
	}.Run(ctx)

	if server.Code(err) == mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR {
		return fmt.Errorf("%w. To see the GRANT that is missing, run penstock doctor", err)
	}
	return err
}

func (t *task) shouldRetry(err error, earlierFailures int) bool {
	switch {
	case t.signals.HasInterrupted(), errors.Is(err, errSchemaChanged), errors.Is(err, errDamaged):
		return true
	case t.settings.Retries >= 0 && earlierFailures >= t.settings.Retries:
		return false
	case server.Code(err) == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG:
		return earlierFailures == 0 // the check of the offset may find out why
	case errors.Is(err, binlog.ErrChecksum): // outside the stream, such as in a search of the log
		return earlierFailures == 0
	}
	return server.IsTransient(err) || errors.Is(err, errReplicaBehind)
}

// connectAndCapture works over one connection. It always returns an error; io.EOF if the log is not to be followed.
func (t *task) connectAndCapture(ctx context.Context) (err error) {
	if t.conn, err = server.Connect(ctx, &t.settings.connection); err != nil {
		return err
	}
	defer t.conn.Close()

	// The server may have been restarted with other settings, or be another one.
	if err := checkLogSettings(t.settings, t.conn); err != nil {
		return err
	}
	t.measureRetention()

	for {
		t.status.SetWaiting("")
		err := t.doNextPhase(ctx)

		if lost, ok := errors.AsType[*lostLogError](err); ok && t.settings.SnapshotsIfLogIsLost {
			t.log.Warn("the log no longer has the changes after the offset, so a new snapshot is taken. "+
				"Rows that were deleted in between get no event", "reason", lost.reason)
			t.status.ShowHint(logWasLost, fmt.Sprintf("%sthe log after %s was lost, so a new snapshot was taken. %s",
				connectapi.LastingPrefix, lost.position, fmt.Sprintf(deletedRowsAdvice, lost.connector)))
			t.forgetOffset()
		} else if err != nil {
			return err
		}
	}
}

func (t *task) doNextPhase(ctx context.Context) error {
	switch {
	case t.offset.position.File == "":
		return t.runSnapshot(ctx, t.takeFirstSnapshot)
	case len(t.offset.ConsistentJobs) == 0 && !t.settings.Streams:
		return io.EOF
	case t.tables.catalog == nil:
		return t.loadCatalog(ctx)
	case len(t.offset.ConsistentJobs) > 0:
		return t.runSnapshot(ctx, t.continueSnapshot)
	}
	return t.followLog(ctx)
}

// flush hands the records that were added to the worker, together with the offset.
func (t *task) flush(ctx context.Context) error {
	return t.out.Flush(ctx, cdc.Checkpoint{Offset: t.offset.encode(), IsPartial: t.offset.Partial.Rows > 0})
}
