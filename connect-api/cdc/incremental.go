package cdc

import (
	"context"
	"errors"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source"
)

// An incremental snapshot reads tables chunk by chunk while the log is followed. For each chunk it does this:
//
//  1. The source reads the chunk into a window, and returns a fence: where the log ends then.
//  2. The stream goes on to the fence. The changes that the chunk may lack are applied to the window, too.
//  3. The rows in the window are sent. They are now exactly as the table has them at the stream's position.

// These errors of a [ChunkReader] end a job.
var (
	// ErrNoKey means that a table can't be divided. Unless a signal has asked for it, it is read by a consistent snapshot.
	ErrNoKey = errors.New("the table has no key to divide it by; name a surrogate-key, or use the type blocking " +
		"(penstock connector snapshot with --blocking)")

	// ErrTableGone means that there is nothing to read.
	ErrTableGone = source.ErrTableGone
)

var errOnlyBlocking = errors.New("the connector has no incremental snapshots; use the type blocking " +
	"(penstock connector snapshot with --blocking)")

// incremental is the state of the incremental snapshot within one stream.
type incremental struct {
	progress  progress
	chunkRows int // for the first job; 0 before its first chunk
	retryAt   time.Time
	waitsFor  string // why no chunk could be read last time
}

// RestartIncremental discards the chunk that waits for its fence. A source calls it when it has changed the first of the
// incremental jobs.
func (d *Driver) RestartIncremental() {
	d.incremental, d.out.window = incremental{}, nil
}

// stepIncremental reads a chunk, or sends the one that the stream has reached. It returns false if it is the stream's turn.
func (d *Driver) stepIncremental(ctx context.Context, s Stream) (isBusy bool, err error) {
	if len(d.state.IncrementalJobs) == 0 || d.state.IsPaused {
		return false, nil
	}
	job, w := &d.state.IncrementalJobs[0], d.out.window

	if w == nil {
		if time.Now().Before(d.incremental.retryAt) {
			return false, nil
		}
		d.incremental.waitsFor = ""
		if err := d.readChunk(ctx, s, job); err != nil {
			return false, d.handleChunkError(*job, err)
		}
		return true, nil
	}

	if isReached, err := w.fence.IsReached(); !isReached || err != nil {
		return false, err
	}
	d.out.window = nil
	if err := w.fence.Pass(); err != nil {
		return false, d.handleChunkError(*job, err)
	}
	return true, d.sendChunk(ctx, job, w)
}

func (d *Driver) readChunk(ctx context.Context, s Stream, job *sourcedb.Job) (err error) {
	reader, ok := s.(ChunkReader)
	if !ok {
		return errOnlyBlocking
	}

	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	defer d.signals.allowInterruption(interrupt)()

	w := &Window{Job: job, IsFirst: d.incremental.chunkRows == 0, driver: d}
	if w.IsFirst {
		d.incremental.chunkRows = d.settings.ChunkRows
	}
	if w.fence, err = reader.ReadChunk(ctx, w); err == nil {
		d.out.window = w
	}
	return err
}

// handleChunkError returns nil if the stream can go on after an error of a job.
func (d *Driver) handleChunkError(job sourcedb.Job, err error) error {
	failed := errorOf(job, err)

	switch waiting, isWaiting := errors.AsType[*sourcedb.WaitError](err); {
	case isWaiting:
		d.incremental.waitsFor, d.incremental.retryAt = waiting.Reason, time.Now().Add(waiting.Pause)
	case job.IsAutomatic() && (errors.Is(err, ErrNoKey) || errors.Is(err, errOnlyBlocking)):
		d.state.ConsistentJobs = append(d.state.ConsistentJobs, job)
		d.state.IncrementalJobs, d.incremental.chunkRows = d.state.IncrementalJobs[1:], 0
	case (job.IsAutomatic() || job.SignalID == sourcedb.SchemaChangeSignal) && errors.Is(err, ErrTableGone):
		d.status.log.Warn("a table is not read, since it is gone or no longer captured", "table", job.Table.String())
		d.finishIncrementalJob(jobFailed)
	case d.endsOnlyJob(failed):
		d.giveUp(failed)
		d.finishIncrementalJob(jobFailed)
	default:
		return failed
	}
	return nil
}

func (d *Driver) sendChunk(ctx context.Context, job *sourcedb.Job, w *Window) error {
	change := sourcedb.Change{Operation: sourcedb.Read, Source: d.db.SnapshotSource(job.Table, "incremental")}
	for _, held := range w.rows {
		if held.row == nil {
			continue
		}

		change.Table, change.After = held.table, held.row
		d.out.addChange(&change)
		job.Rows++
		d.incremental.progress.rows++
		if err := d.out.FlushIfFull(ctx); err != nil {
			return err
		}
	}

	if job.After = w.last; w.last == nil {
		d.status.log.Info("incremental snapshot of a table is done", "table", job.Table.String(), "rows", job.Rows)
		d.noteJobDone(*job)
		d.finishIncrementalJob(jobSucceeded)
	}
	return d.out.Flush(ctx)
}

// finishIncrementalJob removes the first job, and adds the notifications for that.
func (d *Driver) finishIncrementalJob(result string) {
	job := d.state.IncrementalJobs[0]
	d.state.IncrementalJobs, d.incremental.chunkRows = d.state.IncrementalJobs[1:], 0
	if result == jobSucceeded {
		d.state.countForReload(reloadCount{Signal: job.SignalID, Sent: 1})
	}

	d.out.notifyOfIncremental(job.SignalID, "TABLE_SCAN_COMPLETED", scanDetails(job, result))
	if len(d.state.IncrementalJobs) == 0 {
		d.out.notifyOfIncremental(job.SignalID, "COMPLETED", nil)
	}
}

// describeIncremental returns the progress as a part of the task's activity, and adds it to metrics.
func (d *Driver) describeIncremental(metrics map[string]float64) string {
	switch n := &d.incremental; {
	case d.state.IsPaused:
		return "; incremental snapshot: paused"
	case n.waitsFor != "":
		return "; incremental snapshot: waits for " + n.waitsFor
	case n.progress.started.IsZero():
		return ""
	default:
		return "; incremental snapshot: " + n.progress.describe(d.state.IncrementalJobs, metrics)
	}
}
