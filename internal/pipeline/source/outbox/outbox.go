// Package outbox buffers the records of a source that follows a log, and hands them to the worker with their offsets.
// The pipeline engine adds table streams to it, and package cdc adds Debezium's events.
package outbox

import (
	"context"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const (
	// bufferBytes is the size at which a buffer is full. Larger ones are no faster.
	bufferBytes = 256 << 10

	// FlushInterval is the shortest time between two flushes of buffers that are not full. A change after a quiet time
	// is flushed at once.
	FlushInterval = 5 * time.Millisecond

	// steadyInterval is the least average time between two flushes of a pipeline's changes. Each flush wakes three processes, and
	// leads to a sync of the broker and a commit of the target. A short series may be ahead of the interval by steadyBurst.
	steadyInterval, steadyBurst = 36 * time.Millisecond, 120 * time.Millisecond

	// trickleInterval counts instead after a flush of less than trickleBytes. Nearly all of its cost is that of the flush itself.
	// It also reaches the target sooner than a larger one, so its changes can wait longer and still have no greater lag.
	trickleInterval, trickleBytes = 54 * time.Millisecond, 1 << 10

	// backlogInterval counts instead for changes that are older than backlogAge. A flush costs the worker as much as hundreds of rows.
	backlogInterval, backlogAge = 50 * time.Millisecond, 2 * time.Second
)

// Checkpoint is the state of a task after some records.
type Checkpoint struct {
	Offset    connectapi.Offset // empty if the task could not resume there
	IsPartial bool              // more records of the same transaction follow
}

// Options connect an outbox to its task. All functions are required.
type Options struct {
	Partition         connectapi.Partition
	MarksTransactions bool // transaction.boundary is connector

	Checkpoint func() Checkpoint                // describes the records that were added so far
	Err        func() error                     // an error keeps the records from being sent
	HeadersOf  func(*connectapi.Route) []Header // that all records of a route have; Read calls it
}

// Collector collects rows before it adds them to an outbox as one record.
type Collector interface {
	// PendingBytes returns the size of the rows that it has not added yet.
	PendingBytes() int

	// EndBuffer adds all that has to be flushed together with the records so far.
	EndBuffer()

	// Checkpoint brings its part of the offset up to date, and reports whether a task could resume from that.
	Checkpoint() (canResume bool)
}

// Outbox belongs to the goroutine that follows the log. Only Read is called by another one.
type Outbox struct {
	Current     *Buffer
	Collector   Collector // may be nil
	FlushedAt   time.Time // of the last call of Flush
	CommittedAt time.Time // of the last change since then, in its database; may be zero

	options Options
	flushed chan *Buffer // closed by Close
	free    chan *Buffer
	err     error // passed to Close

	steadyPause time.Duration // what is left of the interval after FlushedAt; negative while a series may go on
	isHeld      bool          // Hold was called since the last Flush

	isInTransaction bool // belongs to Read
}

// New returns an empty outbox.
func New(options Options) *Outbox {
	return &Outbox{Current: &Buffer{}, options: options, flushed: make(chan *Buffer), free: make(chan *Buffer, 2)}
}

// Add adds a copy of a record whose key and value are encoded. Nil is null.
func (o *Outbox) Add(route *connectapi.Route, key, value []byte, headers ...Header) {
	b := o.Current
	b.NoteTime()
	b.Records = append(b.Records, Record{Route: route, Key: b.keep(key), Value: b.keep(value), Headers: headers})
}

// AddValue adds a record without a key, whose value is encoded straight into the buffer.
func (o *Outbox) AddValue(route *connectapi.Route, appendValue func(dst []byte) []byte) {
	b := o.Current
	b.NoteTime()
	b.Records = append(b.Records, Record{Route: route, Value: b.Extend(appendValue(b.Data))})
}

// Size returns the number of bytes that wait for the next flush.
func (o *Outbox) Size() int {
	if o.Collector != nil {
		return len(o.Current.Data) + o.Collector.PendingBytes()
	}
	return len(o.Current.Data)
}

// IsFull reports whether the outbox must be flushed before more is added.
func (o *Outbox) IsFull() bool { return o.Size() >= bufferBytes }

// Hold waits for a call of Read, and keeps it from returning before the next [Outbox.Flush], which must follow soon. So the
// worker gets the records up to there even if it stops the task meanwhile.
func (o *Outbox) Hold(ctx context.Context) error {
	o.isHeld = true
	return o.send(ctx, Checkpoint{IsPartial: true})
}

// Flush hands the records to the worker, with a checkpoint. It waits while the worker takes none.
func (o *Outbox) Flush(ctx context.Context) error {
	o.isHeld = false
	interval := steadyInterval
	if o.Size() < trickleBytes {
		interval = trickleInterval
	}

	checkpoint := Checkpoint{IsPartial: true}
	if o.Collector == nil || o.Collector.Checkpoint() {
		checkpoint = o.options.Checkpoint()
	}

	err := o.send(ctx, checkpoint)
	quiet := min(time.Since(o.FlushedAt), time.Hour) // the first flush comes after the zero time
	o.steadyPause = min(max(o.steadyPause-quiet, -steadyBurst), 0) + interval
	o.FlushedAt, o.CommittedAt = time.Now(), time.Time{}
	return err
}

// FlushIfFull makes room for more records where the task could not resume.
func (o *Outbox) FlushIfFull(ctx context.Context) error {
	if !o.IsFull() {
		return nil
	}
	return o.send(ctx, Checkpoint{IsPartial: true})
}

// FlushIfDue is called before a wait for the next transaction. It returns how long that wait may take without holding
// records back, which is at most patience. It flushes a buffer that is nearly full, so that the transaction is not split.
func (o *Outbox) FlushIfDue(ctx context.Context, patience time.Duration) (time.Duration, error) {
	size := o.Size()
	if size == 0 {
		return patience, nil
	}

	interval := FlushInterval
	if !o.CommittedAt.IsZero() && o.FlushedAt.Sub(o.CommittedAt) > backlogAge {
		interval = backlogInterval
	} else if isHurried := patience <= FlushInterval; !o.CommittedAt.IsZero() && !isHurried {
		interval = max(interval, o.steadyPause)
	}
	if left := interval - time.Since(o.FlushedAt); left > 0 && size < bufferBytes*3/4 {
		return min(left, patience), nil
	}
	return patience, o.Flush(ctx)
}

func (o *Outbox) send(ctx context.Context, checkpoint Checkpoint) error {
	if err := o.options.Err(); err != nil {
		return err
	}

	if o.Collector != nil {
		o.Collector.EndBuffer()
	}
	o.Current.checkpoint, o.Current.isContinued = checkpoint, o.isHeld
	select {
	case o.flushed <- o.Current:
	case <-ctx.Done():
		return ctx.Err()
	}

	select {
	case o.Current = <-o.free:
	default:
		o.Current = &Buffer{}
	}
	return nil
}

// Close makes Read return err after all records that were flushed.
func (o *Outbox) Close(err error) {
	o.err = err
	close(o.flushed)
}

// Read adds the next flushed buffer to a batch. It is called by the SDK's goroutine. After [Outbox.Hold], it adds all buffers
// up to the next flush, even if ctx ends. The SDK waits ten seconds for that.
func (o *Outbox) Read(ctx context.Context, batch *connectapi.Batch) error {
	for stopped := ctx.Done(); ; stopped = nil {
		select {
		case <-stopped:
			return nil
		case b, isOpen := <-o.flushed:
			if !isOpen {
				return o.err
			}

			isContinued := b.isContinued
			if err := o.fill(batch, b); err != nil || !isContinued {
				return err
			}
		}
	}
}

func (o *Outbox) fill(batch *connectapi.Batch, b *Buffer) error {
	defer o.recycle(b)
	if o.options.MarksTransactions && !o.isInTransaction {
		batch.BeginTransaction()
		o.isInTransaction = true
	}

	for i := range b.Records {
		r := &b.Records[i]
		if common := o.options.HeadersOf(r.Route); common != nil {
			r.Headers = slices.Concat(r.Headers, common)
		}

		if r.Headers == nil {
			batch.AppendEncoded(r.Route, b.Millis, r.Key, r.Value, connectapi.Headers{})
		} else if err := appendWithHeaders(batch, r, b.Millis); err != nil {
			return err
		}
	}

	if b.checkpoint.Offset != "" {
		batch.Position(o.options.Partition, b.checkpoint.Offset)
	}
	if o.isInTransaction && !b.checkpoint.IsPartial {
		batch.CommitTransaction()
		o.isInTransaction = false
	}
	return nil
}

func appendWithHeaders(batch *connectapi.Batch, r *Record, millis int64) error {
	row := batch.Begin(r.Route, time.UnixMilli(millis))
	if r.Key != nil {
		row.Key.Encoded(r.Key)
	}
	if r.Value != nil {
		row.Value.Encoded(r.Value)
	}

	for _, h := range r.Headers {
		value, err := h.Value.Decode()
		if err != nil {
			return err
		}
		row.Header(h.Name, h.Value.Schema(), value)
	}
	return row.End()
}

func (o *Outbox) recycle(b *Buffer) {
	if cap(b.Data) > 4*bufferBytes { // it held a very large row
		return
	}

	clear(b.Records)
	b.Records, b.Data, b.Times = b.Records[:0], b.Data[:0], b.Times[:0]
	select {
	case o.free <- b:
	default:
	}
}
