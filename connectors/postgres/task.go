package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// task captures the changes of one database. Its state belongs to the goroutine that executes run.
type task struct {
	settings *settings
	log      *slog.Logger
	source   *sourceFormat
	out      *cdc.Writer
	status   *cdc.Status
	signals  *cdc.SignalHandler
	monitor  *monitor
	acks     acks

	conn     *server.Conn // for all but streams and views; replaced after each failure
	offset   offset
	coverage *coverage // as of the last survey
	factory  *captureFactory
	counts   streamCounts

	surveyedNames map[uint32]cdc.TableID // see surveyHiddenColumns

	// earlierWriters were open when the stream began, or when a table was published. See awaitEarlierWriters.
	earlierWriters []uint32

	isSnapshotDue bool        // snapshot.mode is always, and the task has not begun its snapshot
	viewFailedAt  time.Time   // see postponeView
	newTableCount int         // tables that were found to be new
	silences      int         // streams that have ended because the server sent nothing, since one has last caught up
	insertOnly    string      // the captured tables without a replica identity, for the status
	lossTimes     []time.Time // when the log was lost within the last hour

	startedWithoutOffset bool // see warnIfSlotWasRead

	stop    context.CancelFunc
	running sync.WaitGroup
}

// open connects once, so that a task with a wrong configuration fails at its start, and then starts the work.
func open(ctx context.Context, cfg Config, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	s, err := newSettings(cfg)
	if err != nil {
		return nil, err
	}
	conn, err := s.target.Connect(ctx)
	if err == nil {
		err = checkServer(s, conn)
		conn.Close()
	}
	if server.IsTransient(err) && s.Retries < 0 {
		return nil, connectapi.NotConnectedError(err) // the worker then tries without limit
	}
	if err != nil {
		return nil, err
	}

	t := newTask(s, host)
	if err := t.loadOffset(host.Committed()[s.Partition()]); err != nil {
		return nil, err
	}

	ctx, t.stop = context.WithCancel(context.WithoutCancel(ctx))
	t.running.Go(func() { t.out.Close(t.run(ctx)) })
	t.running.Go(func() { t.signals.Run(ctx) })
	if s.Streams {
		t.running.Go(func() { t.monitor.run(ctx) })
	}
	return t, nil
}

func newTask(s *settings, host connectapi.SourceContext) *task {
	t := &task{
		settings: s,
		log:      host.Log(),
		source:   newSourceFormat(s),
		out:      cdc.NewWriter(s.Settings, connectorName),
		status:   cdc.NewStatus(host, s.name(), replacedValues, skippedGaps),
	}
	t.out.UseMessages(t.source.schema, s.binary.Schema())
	t.signals = cdc.NewSignalHandler(t.out, t.status)
	t.factory = newCaptureFactory(s, t.source.schema, t.status)
	t.monitor = &monitor{settings: s, status: t.status, acks: &t.acks}
	return t
}

func (t *task) loadOffset(stored connectapi.Offset) (err error) {
	if t.offset, err = decodeOffset(stored); err != nil {
		return fmt.Errorf("reading the stored offset %.500s: %w; %s", stored, err, t.settings.newSnapshotAdvice())
	}
	t.acks.note(t.offset)
	t.startedWithoutOffset = stored == ""
	t.isSnapshotDue = t.settings.SnapshotMode == "always"

	switch {
	case t.offset.hasUnfinishedSnapshot:
		t.forgetOffset()
	case t.offset.hasUnfinishedIncremental:
		t.status.WarnOfData("a snapshot that a signal has started in Debezium is not continued; send the signal again")
	case t.offset.IsInFirstSnapshot() && !t.settings.ReadsRows:
		t.status.WarnOfData("the snapshot is not finished, because snapshot.mode was changed. To send the missing rows, run "+
			"penstock connector snapshot %s with these tables: %.500s", t.settings.name(), t.offset.ConsistentJobs.Names())
		t.offset.ConsistentJobs = nil
	}
	return nil
}

// forgetOffset makes the task begin with a first snapshot.
func (t *task) forgetOffset() {
	t.offset = offset{extension: extension{
		Hidden:        t.offset.Hidden,
		MadeSlot:      t.offset.MadeSlot,
		SnapshotState: cdc.SnapshotState{Signals: t.offset.Signals},
	}}
}

// Read implements [connectapi.SourceTask].
func (t *task) Read(ctx context.Context, batch *connectapi.Batch) error {
	return t.out.Read(ctx, batch)
}

// Close implements [connectapi.SourceTask].
func (t *task) Close(ctx context.Context) error {
	t.stop()
	t.running.Wait()
	if !t.settings.DropsOnStop || !t.settings.Streams {
		return nil
	}

	conn, err := t.settings.target.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return t.settings.dropSlot(ctx, conn)
}

// run captures changes until ctx ends, or until there is an error that a new connection does not mend.
func (t *task) run(ctx context.Context) error {
	return cdc.RetryLoop{
		Status:      t.status,
		Address:     t.settings.target.Address(),
		MaxWait:     t.settings.RetryWait,
		Capture:     t.connectAndCapture,
		Flush:       t.flush,
		Progress:    func() (string, string) { return string(t.offset.encode()), t.offset.position.String() },
		ShouldRetry: t.shouldRetry,
	}.Run(ctx)
}

// errNotYet is wrapped by the errors for a state of the server that is expected to pass.
var errNotYet = errors.New("the task tries again")

func (t *task) shouldRetry(err error, earlierFailures int) bool {
	switch {
	case t.signals.HasInterrupted(), errors.Is(err, server.ErrTableChanged):
		return true
	case err == io.EOF, t.settings.Retries >= 0 && earlierFailures >= t.settings.Retries:
		return false
	case server.Code(err) == server.CodeWrongState || server.Code(err) == server.CodeUndefinedObject:
		return earlierFailures == 0 // the check of the slot may find out why
	}
	return server.IsTransient(err) || errors.Is(err, errNotYet)
}

// connectAndCapture works over one connection. It always returns an error; io.EOF if no slot is to be read.
func (t *task) connectAndCapture(ctx context.Context) (err error) {
	if t.conn, err = t.settings.target.Connect(ctx); err != nil {
		return err
	}
	defer t.conn.Close()

	// The server may have been restarted with other settings, or be another one.
	if err := checkServer(t.settings, t.conn); err != nil {
		return err
	}

	for {
		t.status.SetWaiting("")
		err := t.doNextPhase(ctx)
		if lost, ok := errors.AsType[*lostLogError](err); ok {
			err = t.recoverFrom(ctx, lost)
		}
		if err != nil {
			return err
		}
	}
}

func (t *task) doNextPhase(ctx context.Context) error {
	switch {
	case t.offset.position == 0:
		return t.takeFirstSnapshot(ctx)
	case t.settings.Streams:
		if err := t.followLog(ctx); err != nil {
			return err
		}
	case len(t.offset.ConsistentJobs) == 0:
		return io.EOF
	}
	return t.continueSnapshot(ctx)
}

// recoverFrom begins a new snapshot after the log was lost, or returns the error if the configuration does not allow that.
func (t *task) recoverFrom(ctx context.Context, lost *lostLogError) error {
	const maxPerHour = 3

	t.lossTimes = slices.DeleteFunc(t.lossTimes, func(at time.Time) bool { return time.Since(at) > time.Hour })
	switch {
	case lost.isSlotMissing && t.settings.DropsOnStop && !t.settings.SnapshotsIfLogIsLost:
		return t.replaceDroppedSlot(ctx)
	case !t.settings.SnapshotsIfLogIsLost:
		return lost
	case len(t.lossTimes) >= maxPerHour:
		return fmt.Errorf("%s. That has happened %d times within an hour, so no further snapshot is taken by itself. "+
			"Mend the cause, and restart the connector", lost.reason, maxPerHour+1)
	}
	t.lossTimes = append(t.lossTimes, time.Now())

	text := fmt.Sprintf("the changes after %s were lost, so a new snapshot is taken: %s. Rows that were deleted in between get no "+
		"event, and stay in the targets", t.offset.position, lost.reason)
	t.log.Warn(text)
	t.status.ShowHint(logWasLost, connectapi.LastingPrefix+text)
	t.forgetOffset()
	return nil
}

// flush hands the records that were added to the worker, together with the offset.
func (t *task) flush(ctx context.Context) error {
	return t.out.Flush(ctx, cdc.Checkpoint{Offset: t.offset.encode(), IsPartial: t.offset.Partial.XID != 0})
}
