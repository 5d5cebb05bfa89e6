package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

const (
	// lockedPause is how long the stream goes on before a statement is tried again that has met a lock.
	lockedPause = 3 * time.Second

	// maxStreamed is how many transactions are remembered before those that queries see are forgotten.
	maxStreamed = 1 << 16
)

// incremental is the stream's [cdc.ChunkReader]. It writes nothing. For each chunk it begins a transaction, and makes
// sure that this sees all transactions that were streamed. A commit is streamed before queries see it, and while a
// synchronous standby is away, that may be for hours.
//
// If the table's columns change before the fence, the chunk is read again.
type incremental struct {
	*stream
	streamed []uint32 // transactions that no query is known to have seen

	scan      *tableScan        // of the first job; nil before its first chunk
	highest   sourcedb.Bound    // rows after it are new, and come from the stream
	fence     *fence            // of the last chunk; nil before the first
	lastSeen  server.Visibility // of the last chunk whose fence the stream has reached
	isScanned bool              // the change that is being sent belongs to the scan's table
}

// fence is the [cdc.Fence] of a chunk.
type fence struct {
	*incremental
	seen      server.Visibility
	position  pgoutput.LSN
	flushedAt time.Time // see placeFence
	isStale   bool      // the table's columns have changed
}

// ReadChunk implements [cdc.ChunkReader].
func (s *stream) ReadChunk(ctx context.Context, w *cdc.Window) (cdc.Fence, error) {
	defer context.AfterFunc(ctx, s.conn.Abort)()
	n := &s.incremental
	if w.IsFirst {
		n.scan = nil
	}
	if s.replay.isRunning {
		return nil, &sourcedb.WaitError{}
	}

	switch err := n.readChunk(ctx, w); {
	case err == nil:
		return n.fence, nil
	case server.Code(err) == server.CodeLockTimeout:
		return nil, &sourcedb.WaitError{Reason: "a lock of another session on " + w.Job.Table.String(), Pause: lockedPause}
	case errors.Is(err, server.ErrTableChanged):
		n.scan = nil
		return nil, n.readAgain(idleWait)
	default:
		return nil, failure(s.settings, *w.Job, err)
	}
}

// readAgain returns the error that has the chunk of an altered table read again.
func (n *incremental) readAgain(pause time.Duration) error {
	n.counts.chunksAgain++
	if err := n.refreshCoverage(); err != nil {
		return err
	}
	return &sourcedb.WaitError{Pause: pause}
}

func (f *fence) MayLack() bool {
	return f.isScanned && (f.conn.IsStandby || !f.seen.Has(f.sender.tx.XID))
}

func (f *fence) IsReached() (bool, error) {
	isOverdue := !f.flushedAt.IsZero() && time.Now().After(f.flushedAt) // all commits before it are on disk by now
	if f.offset.Position < f.position && isOverdue {
		flushed, err := f.conn.LogEnd()
		if err != nil {
			return false, err
		}
		f.position, f.flushedAt = min(f.position, flushed), time.Time{}
	}
	return f.offset.Position >= f.position, nil
}

func (f *fence) Pass() error {
	f.lastSeen = f.seen
	if f.isStale {
		return f.readAgain(0)
	}

	f.offset.Sent = max(f.offset.Sent, f.position)
	return nil
}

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

// observeChange is called before a change of a table is sent.
func (n *incremental) observeChange(table *streamedTable) {
	n.isScanned = n.scan != nil && n.scan.table.OID == table.Relation.OID
	if !n.isScanned || table.capture.Layout == n.scan.capture.Layout {
		return
	}

	n.scan, n.isScanned = nil, false
	if n.fence != nil {
		n.fence.isStale = true
	}
}

// readChunk fills the window, and sets the fence.
func (n *incremental) readChunk(ctx context.Context, w *cdc.Window) error {
	job := w.Job
	if n.scan == nil {
		table := n.coverage.Resolve(job)
		if table == nil {
			return cdc.ErrTableGone
		}
		if err := n.awaitEarlierWriters(table); err != nil {
			return err
		}
	}

	f := &fence{incremental: n}
	err := n.conn.InSnapshot(func(v server.Visibility) (err error) {
		if n.streamed = slices.DeleteFunc(n.streamed, v.Has); len(n.streamed) > 0 {
			n.counts.chunksAgain++
			return &sourcedb.WaitError{
				Reason: fmt.Sprintf("transaction %d, which is logged but not yet visible", n.streamed[0]),
				Pause:  10 * time.Millisecond,
			}
		}
		if n.scan == nil {
			if n.scan, err = n.beginScan(job); err != nil {
				return err
			}
		} else if err := n.scan.chunker.Hold(n.conn, n.scan.capture.Names()); err != nil {
			return err
		}

		f.seen = v
		return w.Fill(ctx, n.scan, n.highest)
	})
	if err != nil {
		return err
	}

	n.fence = f
	return n.placeFence(f)
}

// placeFence finds a position after all commits that a chunk has seen. With synchronous_commit=off, those may not be on
// disk yet. But the end of the log may also be a record that nobody flushes soon, so the stream does not wait long for it.
func (n *incremental) placeFence(f *fence) (err error) {
	if f.seen.Equal(n.lastSeen) {
		f.position = n.offset.Position
		return nil
	}

	var flushTime time.Duration
	f.position, flushTime, err = n.conn.UnflushedEnd()
	f.flushedAt = time.Now().Add(flushTime)
	return err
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
			return &sourcedb.WaitError{
				Reason: fmt.Sprintf("the end of transaction %d, which has written to %s", xid, table.ID),
				Pause:  idleWait,
			}
		}
	}
	return err
}

func (n *incremental) beginScan(job *sourcedb.Job) (*tableScan, error) {
	definitions, err := n.conn.Definitions(job.TableNumber)
	if err != nil {
		return nil, err
	}
	definition := cmp.Or(definitions[job.TableNumber], &server.Definition{})

	plan, err := n.planTable(n.conn, withKey(*job, definition, n.settings), definition)
	if err != nil {
		return nil, err
	}
	if err := plan.chunker.Hold(n.conn, plan.capture.Names()); err != nil {
		return nil, err
	}
	if !plan.chunker.HasKey() {
		return nil, cdc.ErrNoKey
	}

	job.UseOrder(plan.job.Order)
	if n.highest, err = plan.chunker.HighestKey(n.conn); err != nil {
		return nil, err
	}
	return plan, nil
}

// withKey lets a job for a table without a key go by the first column of message.key.columns.
func withKey(job sourcedb.Job, d *server.Definition, s *config.Settings) sourcedb.Job {
	if len(d.Key) > 0 || job.SurrogateKey != "" {
		return job
	}

	var names []string
	for _, column := range d.Columns {
		names = append(names, column.Name)
	}
	if key := s.RulesFor(job.Table, names, relational.Lineage{}).Key(nil); len(key) > 0 {
		job.SurrogateKey = key[0]
	}
	return job
}
