package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

const (
	// maxWindowBytes limits the chunk of an incremental snapshot. A larger one is read again with fewer rows.
	maxWindowBytes = 32 << 20

	// lockedPause is how long the stream goes on before a statement is tried again that has met a lock.
	lockedPause = 3 * time.Second

	// maxStreamed is how many transactions are remembered before those that queries see are forgotten.
	maxStreamed = 1 << 16
)

// incremental reads tables chunk by chunk while the log is followed. It writes nothing. For each chunk it does this:
//
//  1. It begins a transaction, and makes sure that this sees all transactions that were streamed. A commit is streamed
//     before queries see it, and while a synchronous standby is away, that may be for hours.
//  2. It reads the chunk into a window, and notes where the log ends then. That position is the fence.
//  3. The stream goes on to the fence. It applies the changes that the chunk has not seen to the window, too.
//  4. The rows in the window are sent. They are now as the table has them at the stream's position.
//
// If the table's columns change before the fence, the chunk is read again.
type incremental struct {
	*stream
	streamed []uint32 // transactions that no query is known to have seen

	scan     *tableScan        // of the first job; nil before its first chunk
	pending  *pendingChunk     // nil between step 4 and step 2
	lastSeen server.Visibility // of the last chunk whose fence the stream has reached
	progress cdc.Progress
	retryAt  time.Time
	waitsFor string // why no chunk could be read last time
}

// tableScan is what stays the same for the chunks of one definition of a table.
type tableScan struct {
	*tablePlan
	highest cdc.Bound // rows after it are new, and come from the stream
}

// pendingChunk is a chunk that waits for the stream.
type pendingChunk struct {
	seen      server.Visibility
	fence     pgoutput.LSN
	flushedAt time.Time   // see placeFence
	window    *cdc.Window // nil if the chunk has to be read again
	last      cdc.Bound
}

// waitError is the error for a chunk that can't be read yet. It is tried again after the pause.
type waitError struct {
	reason string
	pause  time.Duration
}

func (e *waitError) Error() string {
	return e.reason
}

// reset makes the snapshot begin again with the jobs that are left.
func (n *incremental) reset() {
	*n = incremental{stream: n.stream, streamed: n.streamed}
}

// isDue reports whether step has something to do.
func (n *incremental) isDue() bool {
	if len(n.offset.IncrementalJobs) == 0 || n.offset.IsPaused || n.replay.isRunning {
		return false
	}
	if n.pending == nil {
		return time.Now().After(n.retryAt)
	}
	return n.offset.position >= n.pending.fence || n.pending.isOverdue()
}

// step reads a chunk, or sends the one that the stream has reached.
func (n *incremental) step(ctx context.Context) error {
	job := &n.offset.IncrementalJobs[0]
	if chunk := n.pending; chunk != nil && n.offset.position < chunk.fence {
		flushed, err := n.conn.LogEnd()
		chunk.fence, chunk.flushedAt = min(chunk.fence, flushed), time.Time{}
		return err
	}
	if chunk := n.pending; chunk != nil {
		n.pending, n.lastSeen = nil, chunk.seen
		return n.sendChunk(ctx, job, chunk)
	}

	defer n.signals.AllowInterruption(n.conn.Abort)()
	err := n.readChunk(job)
	n.waitsFor = ""

	switch waiting, isWaiting := errors.AsType[*waitError](err); {
	case err == nil:
	case isWaiting:
		n.waitsFor, n.retryAt = waiting.reason, time.Now().Add(waiting.pause)
	case server.Code(err) == server.CodeLockTimeout:
		n.waitsFor, n.retryAt = "a lock of another session on "+job.Table.String(), time.Now().Add(lockedPause)
	case errors.Is(err, server.ErrTableChanged):
		n.scan, n.retryAt = nil, time.Now().Add(idleWait)
		n.counts.chunksAgain++
		return n.refreshCoverage()
	case errors.Is(err, errNoKey) && isAutomatic(*job):
		n.offset.ConsistentJobs = append(n.offset.ConsistentJobs, *job)
		n.offset.IncrementalJobs = n.offset.IncrementalJobs[1:]
	case errors.Is(err, errTableGone) && isAutomatic(*job):
		n.log.Warn("a table is not read, since it is gone or no longer captured", "table", job.Table.String())
		n.finishJob(cdc.JobFailed)
	case !isFinal(err) || job.SignalID == "": // the first snapshot must not end without the table
		return n.failure(*job, err)
	default:
		n.giveUp(n.failure(*job, err))
		n.finishJob(cdc.JobFailed)
	}
	return nil
}

var (
	errTableGone = errors.New("the table is gone or no longer captured")
	errNoKey     = errors.New("the table has no key that it can be divided by; name a surrogate-key, or use the type blocking " +
		"(penstock connector snapshot with --blocking)")
)

// observeCommit notes that a transaction was streamed.
func (n *incremental) observeCommit(xid uint32) error {
	if n.streamed = append(n.streamed, xid); len(n.streamed)%maxStreamed != 0 {
		return nil
	}

	seen, err := n.conn.Visibility()
	if err == nil {
		n.streamed = slices.DeleteFunc(n.streamed, seen.Has)
	}
	return err
}

// observeChange applies a change to the window, unless the chunk is known to contain it.
func (n *incremental) observeChange(table *streamedTable, change *cdc.Change, xid uint32) {
	if n.scan == nil || n.scan.table.OID != table.relation.OID {
		return
	}

	chunk := n.pending
	switch {
	case table.capture.layout != n.scan.capture.layout:
		n.scan = nil
		if chunk != nil {
			chunk.window = nil
		}
	case chunk != nil && chunk.window != nil && (n.conn.IsStandby || !chunk.seen.Has(xid)):
		chunk.window.Apply(change)
	}
}

// readChunk does the steps 1 and 2.
func (n *incremental) readChunk(job *cdc.Job) error {
	if n.scan == nil {
		table := n.coverage.resolve(job)
		if table == nil {
			return errTableGone
		}
		if err := n.awaitEarlierWriters(table); err != nil {
			return err
		}
	}

	chunk := &pendingChunk{}
	err := n.conn.InSnapshot(func(v server.Visibility) (err error) {
		if n.streamed = slices.DeleteFunc(n.streamed, v.Has); len(n.streamed) > 0 {
			n.counts.chunksAgain++
			return &waitError{fmt.Sprintf("transaction %d, which is logged but not yet visible", n.streamed[0]), 10 * time.Millisecond}
		}
		if n.scan == nil {
			if n.scan, err = n.beginScan(job); err != nil {
				return err
			}
		} else if err := n.scan.chunker.Hold(n.conn, n.scan.capture.names()); err != nil {
			return err
		}

		chunk.seen = v
		return n.readWindow(job, chunk)
	})
	if err != nil {
		return err
	}

	if err := n.placeFence(chunk); err != nil {
		return err
	}
	n.pending = chunk
	return nil
}

// placeFence finds a position after all commits that a chunk has seen. With synchronous_commit=off, those may not be on
// disk yet. But the end of the log may also be a record that nobody flushes soon, so the stream does not wait long for it.
func (n *incremental) placeFence(chunk *pendingChunk) (err error) {
	if chunk.seen.Equal(n.lastSeen) {
		chunk.fence = n.offset.position
		return nil
	}

	var flushTime time.Duration
	chunk.fence, flushTime, err = n.conn.UnflushedEnd()
	chunk.flushedAt = time.Now().Add(flushTime)
	return err
}

// isOverdue reports whether all commits before the fence are on disk by now.
func (c *pendingChunk) isOverdue() bool {
	return !c.flushedAt.IsZero() && time.Now().After(c.flushedAt)
}

// awaitEarlierWriters waits for the transactions whose changes of a table may be neither in a chunk nor still to come in
// the stream. An earlier stream may have sent them before they became visible, or the table was published after them.
func (n *incremental) awaitEarlierWriters(table *server.Table) error {
	if len(n.earlierWriters) == 0 {
		return nil
	}

	writers, err := n.conn.WritersOf(table)
	for _, xid := range writers {
		if slices.Contains(n.earlierWriters, xid) {
			return &waitError{fmt.Sprintf("the end of transaction %d, which has written to %s", xid, table.ID), idleWait}
		}
	}
	return err
}

func (n *incremental) beginScan(job *cdc.Job) (*tableScan, error) {
	if n.progress.Started.IsZero() {
		n.progress = n.estimateProgress(n.offset.IncrementalJobs)
	}

	definitions, err := n.conn.Definitions(job.TableNumber)
	if err != nil {
		return nil, err
	}
	definition := cmp.Or(definitions[job.TableNumber], &server.Definition{})

	plan, err := n.planTable(n.conn, withKey(*job, definition, n.settings), definition)
	if err != nil {
		return nil, err
	}
	if err := plan.chunker.Hold(n.conn, plan.capture.names()); err != nil {
		return nil, err
	}
	if !plan.chunker.HasKey() {
		return nil, errNoKey
	}

	job.UseOrder(plan.job.Order)
	plan.chunkRows = n.settings.ChunkRows
	highest, err := plan.chunker.HighestKey(n.conn)
	if err != nil {
		return nil, err
	}
	return &tableScan{plan, highest}, nil
}

// withKey lets a job for a table without a key go by the first column of message.key.columns.
func withKey(job cdc.Job, d *server.Definition, s *settings) cdc.Job {
	if len(d.Key) > 0 || job.SurrogateKey != "" {
		return job
	}

	var names []string
	for _, column := range d.Columns {
		names = append(names, column.Name)
	}
	if key := s.Select(job.Table, names, nil).KeyNames; len(key) > 0 {
		job.SurrogateKey = key[0]
	}
	return job
}

var errWindowFull = errors.New("too many rows have the same surrogate-key")

func (n *incremental) readWindow(job *cdc.Job, chunk *pendingChunk) (err error) {
	for scan := n.scan; ; scan.chunkRows /= 2 {
		keys := server.Range{After: job.After, Last: scan.highest}
		if chunk.last, err = scan.chunker.NextBound(n.conn, keys, scan.chunkRows); err != nil {
			return err
		}
		if chunk.last != nil {
			keys.Last = chunk.last
		}

		var row cdc.Row
		chunk.window = cdc.NewWindow(scan.capture.events)
		err = n.conn.Select(scan.chunker.Query(scan.capture.names(), keys), nil, func(texts [][]byte) error {
			if chunk.window.Size() > maxWindowBytes {
				return errWindowFull
			}
			if err := scan.capture.readRow(&row, texts, nil); err != nil {
				return err
			}
			chunk.window.Add(&row)
			return nil
		})
		if !errors.Is(err, errWindowFull) || scan.chunkRows == 1 {
			return err
		}
	}
}

// sendChunk is step 4.
func (n *incremental) sendChunk(ctx context.Context, job *cdc.Job, chunk *pendingChunk) error {
	if chunk.window == nil {
		n.counts.chunksAgain++
		return n.refreshCoverage()
	}

	change := cdc.Change{Table: n.scan.capture.events, Operation: cdc.Read, Source: n.snapshotSource(job.Table, "incremental")}
	for change.After = range chunk.window.Rows() {
		n.out.AddChange(&change)
		job.Rows++
		n.progress.Rows++
		if err := n.out.FlushIfFull(ctx); err != nil {
			return err
		}
	}

	n.offset.Sent = max(n.offset.Sent, chunk.fence)
	if job.After = chunk.last; chunk.last == nil {
		n.log.Info("incremental snapshot of a table is done", "table", job.Table.String(), "rows", job.Rows)
		n.finishJob(cdc.JobSucceeded)
	}
	return n.flush(ctx)
}

func (n *incremental) finishJob(result string) {
	n.offset.FinishIncrementalJob(n.out, result)
	n.scan = nil
}

// describe returns the progress as a part of the task's activity, and adds it to metrics.
func (n *incremental) describe(metrics map[string]float64) string {
	switch {
	case n.offset.IsPaused:
		return "; incremental snapshot: paused"
	case n.waitsFor != "":
		return "; incremental snapshot: waits for " + n.waitsFor
	case n.progress.Started.IsZero():
		return ""
	}
	return "; incremental snapshot: " + n.progress.Describe(n.offset.IncrementalJobs, metrics)
}
