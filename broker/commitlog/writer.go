package commitlog

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// writerState is the state of a log's writing half.
type writerState int

const (
	writerNotStarted writerState = iota
	writerOpen
	writerClosed
)

// writer is the part of a Log that appends. Begin takes the lock mu, and End releases it.
type writer struct {
	mu    sync.Mutex
	state writerState
	hooks Hooks

	epoch          uint32 // the writer epoch of the frames that are placed
	startEpoch     uint32 // the writer epoch of this start; frames have it from the epoch frame on
	lastTime       int64  // of an append, Unix ms
	nextPosition   int64
	currentSegment *segment

	// Sync batches that the writing goroutine has not taken yet. filling is the last of them while it takes
	// frames, or nil.
	pending []*SyncBatch
	filling *SyncBatch

	unreleasedBytes int64     // memory of sync batches for which Release was not called yet
	memoryReleased  sync.Cond // also signalled when a sync batch is durable, and when the state changes
	batchPending    sync.Cond // also signalled when the state changes

	failure      error // set when a write or an fdatasync failed, or by Fence
	space        spaceState
	zeroFill     zeroFiller
	bytesWritten int64         // since the start
	done         chan struct{} // closed when the writing goroutine has ended
}

func (l *Log) initWriter() {
	l.memoryReleased.L, l.batchPending.L = &l.mu, &l.mu
	l.done = make(chan struct{})
	l.zeroFill.init()
}

// Start opens the log for writing at the end that Recover has found. It returns when the epoch frame is on
// disk. Nothing may be appended before that. After a *SpaceError it may be called again.
func (l *Log) Start(rec Recovery, e EpochRecord, h Hooks) error {
	l.mu.Lock()
	if l.state != writerNotStarted { // an earlier call found no space for the epoch frame
		l.mu.Unlock()
		return l.beginEpoch(rec, e)
	}

	l.epoch, l.startEpoch, l.lastTime, l.hooks = rec.Epoch, e.Epoch, rec.Time, h
	if i := l.indexOfSegment(rec.End); i >= 0 && rec.End < l.segments[i].end() {
		l.currentSegment = l.segments[i]
	}
	l.zeroFill.reset(rec.End)
	l.state = writerOpen
	l.mu.Unlock()

	go l.writeBatches()
	go l.fillZeros()
	return l.beginEpoch(rec, e)
}

// beginEpoch writes the epoch frame and waits until it is on disk. If the current segment has no room for it, BeginAs
// ends that segment first, with frames that still belong to the previous epoch.
func (l *Log) beginEpoch(rec Recovery, e EpochRecord) error {
	e.PreviousEnd, e.Previous = rec.End, rec.Epoch
	payload := e.AppendTo(nil)
	if err := l.BeginAs(ForFreeing, FrameSize(len(payload)), true); err != nil {
		return err
	}
	l.epoch = e.Epoch
	l.openBatch(withoutSyncedFrame) // the epoch frame has to be the first of its epoch
	l.Put(KindEpoch, 0, payload, false)
	end := l.nextPosition
	l.Seal()
	l.End()

	l.mu.Lock()
	defer l.mu.Unlock()
	for l.failure == nil && l.durable.Load() < end {
		l.memoryReleased.Wait()
	}
	return l.failure
}

// Begin reserves space for frames that take size bytes together; see FrameSize. After success the caller
// holds the log's lock until it calls End. After an error nothing has changed. If wait is true, Begin waits while too
// much memory is in use. A caller that holds a lock which the functions in Hooks may need must not wait.
func (l *Log) Begin(size int64, wait bool) error { return l.BeginAs(ForData, size, wait) }

// BeginAs is Begin for a purpose that may use space which data has to leave free.
func (l *Log) BeginAs(purpose Purpose, size int64, wait bool) error {
	l.mu.Lock()
	for wait && l.failure == nil && l.state != writerClosed && l.isMemoryFull(size) {
		l.memoryReleased.Wait()
	}

	l.lastTime = max(l.lastTime, l.options.Now().UnixMilli())
	err := l.makeRoom(purpose, size)
	if err != nil {
		l.mu.Unlock()
	}
	return err
}

// isMemoryFull reports whether an append group would take more memory than the end of the log may have. A
// single group is always accepted.
func (l *Log) isMemoryFull(size int64) bool {
	return l.unreleasedBytes > 0 && l.unreleasedBytes+size > l.options.TailBytes
}

// End hands what was placed to the writing goroutine and releases the lock.
func (l *Log) End() {
	if len(l.pending) > 0 {
		l.batchPending.Signal()
	}
	l.mu.Unlock()
}

// writeBatches is the goroutine that writes sync batches. While it syncs one, the next one fills.
func (l *Log) writeBatches() {
	defer close(l.done)
	for {
		b := l.nextBatch()
		if b == nil {
			return
		}
		if err := l.writeBatch(b); err != nil {
			l.mu.Lock()
			l.fail(err)
			failure := l.failure
			l.mu.Unlock()
			l.hooks.Failed(b, failure)
		}
	}
}

// nextBatch waits for a sync batch and takes it. It returns nil when the log was closed and nothing is left
// to be written, or cannot be.
func (l *Log) nextBatch() *SyncBatch {
	l.mu.Lock()
	defer l.mu.Unlock()

	for len(l.pending) == 0 && l.state != writerClosed && l.failure == nil {
		l.batchPending.Wait()
	}
	if l.failure != nil {
		l.failPending()
		for l.state != writerClosed {
			l.batchPending.Wait()
		}
		return nil
	}
	if len(l.pending) == 0 {
		return nil
	}

	b := l.pending[0]
	l.pending[0] = nil
	l.pending = l.pending[1:]
	if len(l.pending) == 0 {
		l.pending = nil // releases the array
	}
	if l.filling == b {
		l.filling = nil
	}
	return b
}

// failPending reports all pending sync batches as failed. The caller holds the lock, which is released during
// the calls.
func (l *Log) failPending() {
	pending, failure := l.pending, l.failure
	l.pending, l.filling = nil, nil

	l.mu.Unlock()
	for _, b := range pending {
		l.hooks.Failed(b, failure)
	}
	l.mu.Lock()
}

// writeBatch writes a sync batch to its segment and makes it durable.
func (l *Log) writeBatch(b *SyncBatch) error {
	f, err := b.segment.file(l.fs)
	if err != nil {
		return fmt.Errorf("opening %s: %w", b.segment.path, err)
	}

	b.completeSyncedFrame(l.durable.Load())
	l.zeroFill.claim(b.segment, b.Start, b.End)
	for _, p := range b.pieces {
		if _, err := f.WriteAt(p.buf, b.segment.fileOffset(p.position)); err != nil {
			return fmt.Errorf("writing %d bytes to %s at log position %d: %w", len(p.buf), b.segment.path, p.position, err)
		}
	}
	l.hooks.Written(b)

	begun := time.Now()
	if err := f.SyncData(); err != nil {
		return fmt.Errorf("syncing %s: %w", b.segment.path, err)
	}
	l.metrics.syncSeconds.Observe(time.Since(begun).Seconds())
	l.metrics.syncBatches.Inc()
	l.metrics.bytesWritten.Add(float64(b.End - b.Start))

	for i := range b.Frames {
		if frame := &b.Frames[i]; frame.Kind == KindData {
			l.markChecked(b.segment, frame.Position, len(frame.Payload))
		}
	}
	l.durable.Store(b.End)
	l.hooks.Synced(b)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.bytesWritten += b.End - b.Start
	if l.bytesWritten >= l.options.FillAfter && l.options.FillAhead > 0 {
		l.zeroFill.wake.Set()
	}
	l.memoryReleased.Broadcast()
	return nil
}

// Release allows the memory of a synced batch to be used again.
func (l *Log) Release(b *SyncBatch) {
	l.tail.evict(b.End)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.unreleasedBytes -= b.memory
	l.memoryReleased.Broadcast()
}

// Health returns why appends are refused: a *FailedError, a *SpaceError or nil. If space is missing, it tries
// again, so that a log that gets no appends because of its health can recover.
func (l *Log) Health() error {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.failure == nil && l.space.err != nil && l.state != writerClosed {
		if l.space.isFillingBlocked {
			l.retryZeroFill()
		} else if err := l.roll(0); err == nil && len(l.pending) > 0 {
			l.batchPending.Signal()
		}
	}
	if l.failure != nil {
		return l.failure
	}
	return l.space.err
}

// Fence ends writing until the log is opened again. The store calls it when the index can't follow the log.
func (l *Log) Fence(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fail(err)
}

// fail ends writing. The caller holds the lock.
func (l *Log) fail(err error) {
	if l.failure == nil {
		l.failure = &FailedError{err}
		l.metrics.isFenced.Set(1)
		l.logger.Error("writing to the log failed; it is fenced until a restart", "error", err)
	}
	l.memoryReleased.Broadcast()
	l.batchPending.Broadcast()
}

// Close marks the log as closed properly, waits until everything is written, and closes the files. Appends
// that wait return ErrClosed. It returns the failure that ended writing, if there was one.
func (l *Log) Close() error {
	l.mu.Lock()
	wasOpen := l.state == writerOpen
	if wasOpen && l.failure == nil && l.makeRoom(ForFreeing, FrameSize(0)) == nil {
		l.Put(KindClosed, 0, nil, false)
	}
	l.state = writerClosed
	l.memoryReleased.Broadcast()
	l.batchPending.Broadcast()
	l.mu.Unlock()

	if wasOpen {
		<-l.done
		l.zeroFill.stop()
	}

	l.mu.Lock()
	failure := l.failure
	l.mu.Unlock()
	return errors.Join(failure, l.closeFiles())
}
