package store

import (
	"context"
	"io"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// API is the interface of a Store for the packages above.
type API interface {
	// Append appends entries side by side: after a crash all of them are there, or none. Offsets are given, and
	// producers' sequences checked, in the order of calls. If one record batch is refused, the other entries are
	// appended all the same, except for those that depend on it.
	//
	// An append of record batches alone waits while the memory for what is not yet durable is full. One with
	// a metadata record never does, so a state machine may append while it holds a lock that its Apply needs.
	Append(d Durability, entries ...Entry) *PendingAppend
	// SetAppendCheck sets a function that may refuse record batches of idempotent producers. It is not asked about
	// duplicates and transaction markers. No other append comes between its answer and the batch. It must be quick and
	// must not call the store. Call SetAppendCheck before Start.
	SetAppendCheck(check func(q queue.ID, b batch.Batch) error)

	// HasLease reports whether records only last once the object store has them. AwaitUpload returns when it has all that is
	// durable now.
	HasLease() bool
	AwaitUpload(ctx context.Context) error

	// Read returns record batches from each cursor on. Cursors are served in order, until the answer has
	// budget bytes. The first batch of the answer may be larger, so that readers don't get stuck (KIP-74).
	Read(ctx context.Context, budget int, at ...Cursor) (*Result, error)
	// Wait returns nil when there are minBytes to read at the cursors together. It also does if a cursor is invalid, or
	// may be since records of its queue were deleted: Read tells. It returns an error when ctx ends or the store is
	// closed.
	Wait(ctx context.Context, minBytes int, at ...Cursor) error
	// Watch calls f each time that queues got new records which can be read. f must neither block nor keep the slice.
	Watch(f func([]Advance))

	// Bounds returns the offsets at which a queue begins and ends.
	Bounds(q queue.ID) (Bounds, error)
	// OffsetForTime returns the offset and the timestamp of the first record with a timestamp at or after ms; -1 and -1
	// if there is none.
	OffsetForTime(ctx context.Context, q queue.ID, ms int64) (offset, timestamp int64, err error)
	// MaxTimestamp returns the offset and the timestamp of the record with the highest timestamp; -1 and -1 if there is
	// no record.
	MaxTimestamp(ctx context.Context, q queue.ID) (offset, timestamp int64, err error)
	// EndOfEpoch returns the largest leader epoch that is not above the one asked for, and the offset at which it
	// ended; -1 and -1 for an epoch that has not begun yet.
	EndOfEpoch(q queue.ID, epoch int32) (largest int32, end int64, err error)
	// Size returns how many bytes of record batches a queue holds.
	Size(q queue.ID) (bytes int64, err error)

	// DeleteRecords deletes the records of a queue below an offset, -1 for all that are durable. It returns
	// the new log start.
	DeleteRecords(q queue.ID, before int64) (logStart int64, err error)
	// SetRetentionHold sets a function that returns the offset from which a queue's records must not be deleted because
	// of their age, or because they are in transit. It is called in the background. Call SetRetentionHold before Start.
	SetRetentionHold(heldFrom func(q queue.ID) (offset int64, err error))

	// Producers returns the idempotent producers that a queue knows, in the order of their ids. Clients can
	// invent any number of them, so it asks hasRoom, unless that is nil, before it reads each one.
	Producers(q queue.ID, hasRoom func() bool) ([]ProducerState, error)
	// ExpireProducers forgets, in all queues, the idempotent producers that have appended nothing since a
	// time in Unix ms and have no open transaction. It returns how many they were.
	ExpireProducers(ctx context.Context, before int64) (int, error)

	// Register adds a state machine. It applies the metadata records of these kinds, and its keys in the index begin
	// with the prefix. Call Register before Start.
	Register(m StateMachine, p index.Prefix, kinds ...commitlog.Kind)
	// Start recovers the logs, brings the index up to their end and begins to accept appends. ctx bounds the start
	// alone.
	Start(ctx context.Context) error
	// Health returns a *StorageError if the store can't do all its work, or if something was lost.
	Health() error
	// Close waits until everything that was appended is durable, and closes the data directory. It does all of that
	// even if ctx has ended; then it returns ctx's error.
	Close(ctx context.Context) error
}

// Durability is a degree of safety that an append can wait for.
type Durability uint8

// The degrees of durability, in the order in which an entry reaches them.
const (
	Buffered Durability = iota // accepted, with its offsets (acks=0)
	Written                    // handed to the operating system (acks=1)
	Durable                    // on disk, and visible to readers (acks=all)
)

// Entry is one thing to append: a record batch for a queue, or a metadata record of a state machine.
type Entry struct {
	Kind       commitlog.Kind
	Queue      queue.ID
	Batch      batch.Batch // of KindData. Base offset and leader epoch are written into the log's copy of it, not here
	Payload    []byte      // of every other kind
	FreesSpace bool        // the entry leads to free disk space, so it may use what is kept for that on a full disk

	// DependsOnPrevious leaves a metadata record out if the entry before it is refused.
	DependsOnPrevious bool

	// GetsAppendTime makes the log set the batch's timestamp, as it does for a queue with LogAppendTime. Such timestamps
	// are in the order of the offsets.
	GetsAppendTime bool

	isOwn      bool // a record of the store's own kinds, which others can't append
	dropsQueue bool // once this entry is accepted, its queue takes no others
}

// AppendResult is the outcome for one record batch.
type AppendResult struct {
	BaseOffset int64 // for a duplicate, that of the original; -1 if the batch was refused
	AppendTime int64 // in Unix ms, -1 if the queue keeps the producer's timestamps
	LogStart   int64
	Duplicate  bool
	Err        error // why this batch alone was refused, such as a *queue.SequenceError or ErrNoQueue
}

// Cursor is a place to read from.
type Cursor struct {
	Queue         queue.ID
	Offset        int64
	MaxBytes      int
	Before        int64 // no batch but the first may begin at or after this offset; 0: no limit
	ReadCommitted bool  // only what is below the last stable offset
	AllowFiles    bool  // batches may be returned as places in their files; see Part.Pieces

	// MaxFirstBatch is the size up to which the first batch of a result may be copied into memory; 0: any. See Part.IsHeldBack.
	MaxFirstBatch int

	// SkipsDownloads makes Read end before a batch that has to come from tiered storage, even if the part is empty then. The
	// download goes on, and Wait waits for it. Otherwise Read does.
	SkipsDownloads bool
}

// Bounds are the offsets at which a queue begins and ends.
type Bounds struct {
	LogStart      int64
	LastStable    int64 // first offset of the oldest open transaction, HighWatermark without one
	HighWatermark int64 // the first offset that is not durable yet: readers see only what is below
	End           int64 // the next offset to be given
	LeaderEpoch   int32
}

// Policy holds the settings of a queue.
type Policy = queue.Policy

// Advance is a range of a queue's records that can be read from now on. To is exclusive.
type Advance struct {
	Queue    queue.ID
	From, To int64
}

// Result is the answer to a Read.
type Result struct {
	Parts   []Part // one for each cursor, in the same order
	release func()
}

// Release frees the memory of the result. No part may be used afterwards.
func (r *Result) Release() {
	if r.release != nil {
		r.release()
		r.release = nil
	}
}

// Part is the answer to one cursor.
type Part struct {
	Bounds

	// Batches holds whole record batches, one after the other. If some are to be sent from their files, Pieces holds
	// all of them in order, and Batches is nil.
	Batches []byte
	Pieces  []Piece

	Aborted []AbortedTransaction // those that a reader of the batches needs, if the cursor asked for committed records
	Err     error                // such as ErrNoQueue, *OffsetError or *commitlog.CorruptError; then there are no batches

	IsHeldBack bool // the part is empty because its first batch is above Cursor.MaxFirstBatch

	// Downloaded is not nil if the part is empty because of Cursor.SkipsDownloads. It is closed when another Read may get
	// further. During an outage it may stay open, so wait for it no longer than DownloadRetry.
	Downloaded <-chan struct{}
}

// Size returns how many bytes of batches the part has, and how much memory they and its aborted transactions take.
func (p *Part) Size() (total, inMemory int) {
	total, inMemory = len(p.Batches), len(p.Batches)+len(p.Aborted)*abortedMemory
	for i := range p.Pieces {
		total += p.Pieces[i].Size()
		inMemory += len(p.Pieces[i].Bytes)
	}
	return total, inMemory
}

// Piece is record batches in memory, or, without Bytes, one record batch in its file.
type Piece struct {
	Bytes []byte
	Range commitlog.Range
}

// Size returns how many bytes the piece has.
func (p *Piece) Size() int {
	if p.Bytes != nil {
		return len(p.Bytes)
	}
	return p.Range.Size()
}

// AbortedTransaction is an aborted transaction that overlaps a Part.
type AbortedTransaction struct{ ProducerID, FirstOffset int64 }

// ProducerState is the state of an idempotent producer in a queue.
type ProducerState struct {
	ID               int64
	Epoch            int16
	LastSequence     int32 // -1 if it has appended nothing but a marker
	LastTimestamp    int64 // of its last append, in Unix ms
	TransactionStart int64 // first offset of its open transaction, -1 without one
}

// StateMachine is a component whose state follows from the metadata records of its kinds.
type StateMachine interface {
	// Version returns the version of the machine's keys in the index. An index with another version is rebuilt.
	Version() uint8
	// Load reads the state from the index. It is called once, before frames are replayed.
	Load(db *index.DB) error
	// Apply applies one record, in the order of the log, at replay and in normal operation. What it writes becomes
	// visible together with the log position, so state and log can't disagree. It must read no clock, only the frame's
	// time. It can't refuse a record, which is in the log already: after an error the store refuses all writes until a
	// restart.
	Apply(f commitlog.Frame, b *index.Batch) error
	// Snapshot writes the machine's keys.
	Snapshot(at *index.Snapshot, w io.Writer) error
	// Restore puts back what Snapshot wrote. It must know every version there ever was: the log may not hold the
	// records from before a snapshot any more.
	Restore(version uint8, r io.Reader, newBatch func() *index.Batch) error
}
