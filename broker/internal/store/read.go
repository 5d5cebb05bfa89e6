package store

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/buffer"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
)

// The memory of a result begins with smallBuffer. When that is full, the result moves into a buffer that is large
// enough for the whole budget, but at most largeBuffer; from there on the buffer doubles.
const (
	smallBuffer = 64 << 10
	largeBuffer = 4 << 20
)

// resultBuffers keeps the buffers of released results for later ones.
var resultBuffers = buffer.NewPool(16 << 20)

// frameRoom is in front of the first batch of a result. commitlog.Log.ReadBatch reads the header of the batch's frame
// into it, and so need not move the batch afterwards.
var frameRoom [commitlog.HeaderSize]byte

// Bounds returns the offsets at which a queue begins and ends, see [API].
func (s *Store) Bounds(q queue.ID) (Bounds, error) {
	state, lastStable, ok := s.queues.GetWithLastStable(q)
	if !ok {
		return Bounds{}, ErrNoQueue
	}
	return s.boundsOf(&state, lastStable), nil
}

func (s *Store) boundsOf(state *queue.State, lastStable int64) Bounds {
	return Bounds{
		LogStart:      state.LogStart,
		LastStable:    lastStable,
		HighWatermark: state.HighWatermark,
		End:           state.NextOffset,
		LeaderEpoch:   leaderEpoch(s.dir, state),
	}
}

// Size returns how many bytes of record batches a queue holds, see [API].
func (s *Store) Size(q queue.ID) (int64, error) {
	state, _, ok := s.queues.Get(q)
	if !ok {
		return 0, ErrNoQueue
	}
	return state.Bytes, nil
}

// Read returns record batches from each cursor on, see [API].
func (s *Store) Read(ctx context.Context, budget int, at ...Cursor) (*Result, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	// The bounds are read before the index, which then holds at least that much.
	result := &Result{Parts: make([]Part, len(at))}
	for i, c := range at {
		result.Parts[i] = s.beginPart(c)
	}

	r := &reading{
		ctx:    ctx,
		store:  s,
		budget: budget,
		it:     s.batches.Iterator(),
		buffer: append(resultBuffers.Take(smallBuffer), frameRoom[:]...),
	}
	defer r.it.CloseQuietly()
	partEnds := make([]int, len(at)) // where the stretches of each part end
	for i, c := range at {
		if ctx.Err() == nil { // otherwise the answer is what was read so far
			r.readPart(c, &result.Parts[i])
		}
		partEnds[i] = len(r.stretches)
	}

	// From here on the buffer does not move, so the parts can point into it.
	start := 0
	for i, end := range partEnds {
		r.fillIn(&result.Parts[i], r.stretches[start:end])
		start = end
	}
	s.metrics.readBytes.Add(float64(r.size()))
	result.release = r.release
	return result, nil
}

// beginPart answers what needs no batch: the queue's bounds, or why the cursor is invalid.
func (s *Store) beginPart(c Cursor) Part {
	state, lastStable, ok := s.queues.GetWithLastStable(c.Queue)
	if !ok {
		return Part{Bounds: Bounds{LogStart: -1, LastStable: -1, HighWatermark: -1, End: -1}, Err: ErrNoQueue}
	}

	p := Part{Bounds: s.boundsOf(&state, lastStable)}
	if c.Offset < state.LogStart || c.Offset > state.NextOffset {
		p.Err = &OffsetError{Queue: c.Queue, Offset: c.Offset, LogStart: state.LogStart, End: state.HighWatermark}
	}
	return p
}

// reading is a Read in progress.
type reading struct {
	ctx    context.Context
	store  *Store
	budget int
	it     batches.Iterator

	// The batches of a compacted queue can alternate between the logs.
	mainAhead, coldAhead commitlog.ReadAhead

	buffer       []byte // frameRoom, and then the batches that are in memory
	fileBytes    int    // of batches that stay in their files
	abortedBytes int    // what aborted transactions count for the budget
	stretches    []stretch
	partStart    int // the first stretch of the current part

	downloaded <-chan struct{} // see Part.Downloaded; it is from before the last attempt to read an evicted batch
}

// stretch is batches that stand side by side in the buffer, or one batch in its file.
type stretch struct {
	from, to int // in the buffer; to is 0 for a batch in its file
	file     commitlog.Range
}

func (s *stretch) isInFile() bool { return s.to == 0 }

// size returns how many bytes of batches were read.
func (r *reading) size() int { return len(r.buffer) - len(frameRoom) + r.fileBytes }

// readPart adds the batches for one cursor.
func (r *reading) readPart(c Cursor, p *Part) {
	r.partStart = len(r.stretches)
	end := p.HighWatermark
	if c.ReadCommitted {
		end = p.LastStable
	}
	end = r.store.readableEnd(c, end)
	isBudgetSpent := r.size() > 0 && r.size()+r.abortedBytes >= r.budget
	if p.Err != nil || c.Offset >= end || isBudgetSpent {
		return
	}

	bufferStart, abortedStart := len(r.buffer), r.abortedBytes
	var readTo int64
	readTo, p.Err = r.addBatches(c, end)
	if errors.Is(p.Err, errHeldBack) {
		p.IsHeldBack, p.Err = true, nil
	}
	if errors.Is(p.Err, bucketlog.ErrDownloading) {
		p.Downloaded, p.Err = r.downloaded, nil
	}
	if !c.ReadCommitted || readTo <= c.Offset {
		return
	}

	var err error
	p.Aborted, err = r.abortedTransactions(c.Queue, c.Offset, readTo, nil)
	if errors.Is(err, errManyAborted) && c.AllowFiles { // the producers are only known of batches in memory
		r.undo(bufferStart, r.partStart)
		r.abortedBytes, c.AllowFiles = abortedStart, false
		r.readPart(c, p)
		return
	}
	if errors.Is(err, errManyAborted) {
		p.Aborted, err = r.abortedTransactions(c.Queue, c.Offset, readTo, producersOf(r.buffer[bufferStart:]))
	}
	if err != nil {
		p.Err = err
		r.undo(bufferStart, r.partStart)
	}
}

var errHeldBack = errors.New("the batch is too large to be copied")

// maxLookups bounds how often a batch is looked up again because it was relocated before it could be read.
const maxLookups = 5

// addBatches adds the batches of a queue from the cursor's offset up to an end, as far as the limits allow.
// It returns the offset after the last one, -1 if there is none.
func (r *reading) addBatches(c Cursor, end int64) (readTo int64, err error) {
	readTo = -1
	start, next, relocations := r.size(), c.Offset, 0
	ok, err := r.it.Seek(c.Queue, next)
	for ok && err == nil {
		e := &r.it.Entry
		isTooMuch := r.size()+e.Size > r.budget || r.size()-start+e.Size > c.MaxBytes
		isTooFar := c.Before > 0 && e.Base >= c.Before && r.size() > start
		if e.Last >= end || isTooFar || r.size() > 0 && isTooMuch {
			break
		}

		var added bool
		added, err = r.addBatch(c, e)
		if errors.Is(err, commitlog.ErrGone) && relocations < maxLookups {
			if c.ReadCommitted && readTo >= 0 {
				return readTo, nil // abortedTransactions needs the iterator that found these batches
			}
			relocations++
			r.it.CloseQuietly()
			r.coldAhead = commitlog.ReadAhead{} // the index can now name copies that were written since
			ok, err = r.it.Seek(c.Queue, next)
			continue
		}
		if added {
			readTo = e.Last + 1
			r.store.metrics.readBatches.Inc()
		}
		if err == nil {
			next = e.Last + 1
			ok, err = r.it.Next()
		}
	}

	if errors.Is(err, commitlog.ErrGone) { // the index names it again and again, but its segment is not there
		err = &commitlog.CorruptError{
			File:     r.store.dir.Path,
			Position: r.it.Entry.Position,
			Reason:   "no segment holds it",
		}
	}
	r.store.damage.NoteUnreadable(err, &r.it.Entry)
	if r.size() > start {
		return readTo, nil // the reader gets the batches before the damage, and the error with its next call
	}
	return readTo, err
}

// addBatch adds one batch. It reports false for one that has no record for the cursor.
func (r *reading) addBatch(c Cursor, e *index.Entry) (bool, error) {
	if c.AllowFiles && e.Store == index.StoreMain && isComplete(e) {
		if file, ok := r.store.dir.Log.Range(e.Position, e.Size); ok {
			r.stretches = append(r.stretches, stretch{file: file})
			r.fileBytes += e.Size
			return true, nil
		}
	}

	if r.size() == 0 && c.MaxFirstBatch > 0 && e.Size > c.MaxFirstBatch {
		return false, errHeldBack
	}

	start := len(r.buffer)
	if need := start + commitlog.HeaderSize + e.Size; need > cap(r.buffer) {
		r.growBuffer(need)
	}
	ahead := &r.mainAhead
	if e.Store == index.StoreCold {
		ahead = &r.coldAhead
	}
	grown, err := r.store.batches.LogOf(e.Store).ReadNextBatch(r.buffer, uint32(c.Queue), e.Position, e.Size, ahead)
	if errors.Is(err, commitlog.ErrEvicted) {
		grown, err = r.readEvicted(c, e)
	}
	if err != nil || !hasRecordFrom(grown[start:], e, c.Offset) {
		return false, err
	}
	if err := r.store.setPlace(grown[start:], c.Queue, e); err != nil {
		return false, err
	}

	r.buffer = grown
	if last := len(r.stretches) - 1; last >= r.partStart && !r.stretches[last].isInFile() {
		r.stretches[last].to = len(grown)
	} else {
		r.stretches = append(r.stretches, stretch{from: start, to: len(grown)})
	}
	return true, nil
}

// isComplete reports whether no record of a batch was compacted away.
func isComplete(e *index.Entry) bool { return int64(e.Count) == e.Last-e.Base+1 }

// hasRecordFrom reports whether a batch has a record at or above an offset. Compaction can take the last records out of
// a batch, and earlier versions left batches without any. A client that gets only records below the offset it asked for
// would ask for the same again and again.
func hasRecordFrom(b batch.Batch, e *index.Entry, offset int64) bool {
	if e.Count == 0 {
		return false
	}
	if isComplete(e) || offset <= e.Base {
		return true
	}

	found := false
	err := b.Walk(func(m batch.Meta) error {
		if found = e.Base+int64(m.OffsetDelta) >= offset; found {
			return batch.ErrStop
		}
		return nil
	})
	return found || err != nil // the reader sees what is wrong with the batch
}

// setPlace writes the base offset and the leader epoch that the index knows into the copy of a batch; see
// batches.Reader.Read.
func (s *Store) setPlace(b batch.Batch, q queue.ID, e *index.Entry) error {
	b.SetBaseOffset(e.Base)
	epoch, err := s.epochAt(q, e.Base)
	if err != nil {
		return err
	}
	b.SetLeaderEpoch(epoch)
	return nil
}

// growBuffer moves what was read into a buffer of at least need bytes.
func (r *reading) growBuffer(need int) {
	size := min(r.budget+commitlog.HeaderSize, largeBuffer)
	if size <= cap(r.buffer) {
		size = 2 * cap(r.buffer)
	}
	r.buffer = resultBuffers.Grow(r.buffer, max(need, size))
}

// fillIn puts the batches that were read for a part into it.
func (r *reading) fillIn(p *Part, read []stretch) {
	if len(read) == 0 {
		return
	}
	if len(read) == 1 && !read[0].isInFile() {
		p.Batches = r.bytes(&read[0])
		return
	}

	p.Pieces = make([]Piece, len(read))
	for i := range read {
		if read[i].isInFile() {
			p.Pieces[i].Range = read[i].file
		} else {
			p.Pieces[i].Bytes = r.bytes(&read[i])
		}
	}
}

func (r *reading) bytes(s *stretch) []byte { return r.buffer[s.from:s.to:s.to] }

// undo forgets what was read since the buffer had a length, and since there was a number of stretches.
func (r *reading) undo(length, stretches int) {
	for i := stretches; i < len(r.stretches); i++ {
		if s := &r.stretches[i]; s.isInFile() {
			r.fileBytes -= s.file.Size()
			s.file.Release()
		}
	}
	r.buffer, r.stretches = r.buffer[:length], r.stretches[:stretches]
}

func (r *reading) release() {
	r.undo(0, 0)
	resultBuffers.Give(r.buffer)
}
