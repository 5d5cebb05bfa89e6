package load

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

// A copier has two goroutines. One acquires and reads ranges, and the other writes them. The reader runs ahead of the writer, so that
// the source and the targets work at the same time, and so that the wait for a clearance costs nothing. A usual range fits into
// the copier's memory, so its reader holds no lock while it waits for a target (I5).

const (
	copierBytes  = rangeBytes * 5 / 4   // of the rows that a copier has read and not yet written
	spareBytes   = PieceBytes * 33 / 32 // a piece ends with the row that has filled it
	maxJobsAhead = 4                    // of small tables

	anyLoad = -1
)

// job is a range that a copier has acquired.
type job struct {
	assignment
	ctx    context.Context // ends when the lease is lost or returned
	cancel context.CancelFunc

	rows      atomic.Int64 // that were read
	isWritten atomic.Bool  // all targets have its rows, and it waits for their commit

	ready chan struct{} // closed when the writers are open
	offer Offer         // that the reader gets

	// cleared is closed when the scheduler has responded. refusal is set before, unless the rows may be written.
	cleared chan struct{}
	refusal *Failure

	// pieces has the messages with the rows. It is closed when the read has ended, and report and failure are set before.
	pieces  chan heldPiece
	report  Report
	failure *Failure

	// A job of a group has these. Its Targets are then those that have not stored it.
	receipts   map[string]streamformat.Receipt
	hasWritten bool
}

// newJob returns the job for a lease, which the worker renews from now on.
func (w *Worker) newJob(ctx context.Context, a assignment) *job {
	j := &job{
		assignment: a,
		ready:      make(chan struct{}),
		cleared:    make(chan struct{}),
		pieces:     make(chan heldPiece, copierBytes/PieceBytes+1),
	}
	j.ctx, j.cancel = context.WithCancel(ctx)
	w.add(j)
	return j
}

// awaitWriter returns when the copier's writer has begun with the job.
func (j *job) awaitWriter() {
	select {
	case <-j.ready:
	case <-j.ctx.Done():
	}
}

// heldPiece is a message with rows on its way from the reader to the writers.
type heldPiece struct {
	data []byte
	op   op

	// These are set if data lies in a ring.
	ring      *ring
	reference sharedPiece
}

type copier struct {
	*Worker
	index  int
	room   *semaphore.Weighted
	jobs   chan *job   // nil asks the writer to commit
	spares chan []byte // the memory of pieces that are written
	source session
	ring   *ring // nil until it is needed
	specID int64 // of the spec that the source's session has

	// continues is the load of the last range. It is anyLoad once the writer has ended a commit, so that the copier is free to turn
	// to another load, and 0 when the writer has been asked to commit all that it has.
	continues atomic.Int64

	// The writer sets these for the reader; see formats.go.
	opened  atomic.Pointer[openedOffer]
	refused atomic.Int64 // the last load whose native rows have failed
}

func newCopier(w *Worker, index int) *copier {
	return &copier{
		Worker: w,
		index:  index,
		room:   semaphore.NewWeighted(copierBytes),
		jobs:   make(chan *job, maxJobsAhead),
		spares: make(chan []byte, copierBytes/PieceBytes),
		source: session{open: w.OpenSource},
	}
}

func (c *copier) run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { newCopierWriter(c).run(ctx) })
	defer close(c.jobs)
	defer c.closeSource()

	pauses := wait.Backoff{First: 20 * time.Millisecond, Max: 5 * time.Second}
	for ctx.Err() == nil {
		if err := c.readNext(ctx, &running); err == nil {
			pauses.Reset()
		} else {
			c.Log.Debug("a copier of a load pauses", "copier", c.index, "error", err)
			wait.Sleep(ctx, pauses.Next())
		}
	}
}

func (c *copier) closeSource() {
	c.source.close()
	c.ring.retire()
	c.specID, c.ring = 0, nil
}

// readNext acquires a range and reads it. It returns an error if the copier should pause.
func (c *copier) readNext(ctx context.Context, running *sync.WaitGroup) error {
	a, err := c.acquire(ctx)
	if a.Lease == 0 {
		if !a.HasMore && c.continues.Swap(0) != 0 {
			c.jobs <- nil
		} else if !a.HasMore {
			c.closeSource()
		}
		return err
	}

	j := c.newJob(ctx, a)
	c.continues.Store(a.Load)
	c.jobs <- j
	defer close(j.pieces)

	if j.IsProbe {
		j.awaitWriter()
	}
	j.offer = c.offerFor(j)
	if j.failure = c.read(j, running); j.failure != nil && j.failure.Kind == SourceAway {
		return j.failure // the source may have too few connections, so the copiers that have one should go on
	}
	if j.WithVectors != nil {
		j.awaitWriter() // so that the ranges of other tables never wait behind many that need a model
	}
	return nil
}

func (c *copier) acquire(ctx context.Context) (assignment, error) {
	// A request that is cut off would leave its range to nobody until the lease expires.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaseTime)
	defer cancel()

	request := leaseRequest{
		Worker:        c.ID,
		Copier:        c.index,
		Settings:      c.Settings,
		Continues:     c.continues.Load(),
		KnownSpec:     c.specID,
		LeavesGroups:  c.Settings.takesGroups(),
		TakesOnlyTiny: c.Settings.Readers == 0 && c.index >= defaultCopiers(),
	}
	return call[assignment](ctx, c.Scheduler, opAcquire, request)
}

// read passes the rows of a job to the writer.
func (c *copier) read(j *job, running *sync.WaitGroup) *Failure {
	hasStarted := false
	defer func() {
		if !hasStarted {
			close(j.cleared) // no rows follow
		}
	}()
	if err := j.ctx.Err(); err != nil {
		return Fail(Released, err)
	}

	request := j.Read
	if request.Offer = j.offer; c.index != groupCopierIndex { // a group has more pieces than a ring has slots
		if c.ring == nil || c.ring.isSpoiled.Load() {
			c.ring.retire()
			c.ring = newRing()
		}
		request.Ring = c.ring.address
	}

	var result readResult
	err := c.source.request(j.ctx, encode(nil, opRead, request), func(data []byte) error {
		m, err := decode(data)
		switch {
		case err != nil:
			return err
		case m.op == opStart && !hasStarted:
			clearing := clearance{Lease: j.Lease}
			if err := json.Unmarshal(m.body, &clearing.Start); err != nil {
				return err
			}
			hasStarted = true
			running.Go(func() { c.awaitClearance(j, clearing) })
			return nil
		case m.op == opHashes && hasStarted:
			return c.passHashes(j, m)
		case !m.hasRows() && m.op != opShared || !hasStarted:
			return errors.New("the reader has sent its messages in the wrong order")
		}
		return c.pass(j, m, data)
	}, &result)
	if err != nil {
		c.closeSource()
	}
	switch {
	case err != nil && j.ctx.Err() != nil:
		return Fail(Released, err)
	case err != nil:
		return Fail(SourceAway, err)
	case result.Failure == nil && !hasStarted:
		return Fail(SourceFailed, errors.New("the reader has not described the range"))
	}

	c.specID, j.report = j.Read.SpecID, result.Report
	j.rows.Store(result.Report.Rows)

	failure := c.source.hide(result.Failure)
	if failure == nil {
		c.logFormat(j, &result.Report)
	} else if failure.Kind == NotNative {
		return c.fallBackToRows(j, failure)
	}
	return failure
}

// pass waits until the copier has room for a piece, and hands it to the writer.
func (c *copier) pass(j *job, m message, data []byte) (err error) {
	held := heldPiece{data: data}
	if m.op == opShared {
		if held, m, err = c.resolve(m); err != nil {
			return err
		}
	}

	var p piece
	if err := json.Unmarshal(m.body, &p); err != nil {
		return err
	}
	j.rows.Store(p.Read)
	held.op = m.op

	if err := c.room.Acquire(j.ctx, weightOf(held.data)); err != nil {
		return err
	}
	if held.ring == nil {
		held.data = append(c.bufferFor(data), data...)
	}
	j.pieces <- held // the writer drains the channel whatever happens
	return nil
}

// resolve returns the piece in the ring that a message of opShared refers to, and its message.
func (c *copier) resolve(m message) (held heldPiece, _ message, err error) {
	var p sharedPiece
	if err := json.Unmarshal(m.body, &p); err != nil {
		return held, m, err
	}

	held = heldPiece{ring: c.ring, reference: p}
	if held.data, err = c.ring.message(p); err == nil {
		m, err = decode(held.data)
	}
	return held, m, err
}

// bufferFor returns empty memory for the copy of a piece. It is nil unless the piece has the usual size.
func (c *copier) bufferFor(data []byte) []byte {
	if len(data) < PieceBytes || len(data) > spareBytes {
		return nil
	}

	select {
	case buffer := <-c.spares:
		return buffer
	default:
		return make([]byte, 0, spareBytes)
	}
}

// recycle is called when the writers have a piece, or will never get it.
func (c *copier) recycle(p heldPiece) {
	c.room.Release(weightOf(p.data))
	switch {
	case p.ring != nil:
		p.ring.free(p.reference.Slot)
	case cap(p.data) == spareBytes:
		select {
		case c.spares <- p.data[:0]:
		default:
		}
	}
}

// abandon is called in the place of recycle when a writer may still be reading a piece.
func (c *copier) abandon(p heldPiece) {
	c.room.Release(weightOf(p.data))
	if p.ring != nil {
		p.ring.isSpoiled.Store(true)
	}
}

// weightOf returns how much of a copier's room a piece takes. A row that is larger than all of it passes alone.
func weightOf(piece []byte) int64 { return min(int64(len(piece)), copierBytes) }

func (c *copier) awaitClearance(j *job, clearing clearance) {
	defer close(j.cleared)
	for {
		v, err := call[verdict](j.ctx, c.Scheduler, opClear, clearing)
		if err == nil && !v.IsCleared {
			err = j.ctx.Err() // a scheduler in this process responds at once then
		}
		if j.refusal = v.Failure; err != nil {
			j.refusal = Fail(Released, err)
		}
		if v.IsCleared || j.refusal != nil {
			return
		}
	}
}
