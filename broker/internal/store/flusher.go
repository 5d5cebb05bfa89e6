package store

import (
	"sync"
	"sync/atomic"
	"time"
)

// indexFlusher flushes the index to disk when the log has grown by afterBytes, and at the latest an interval after a
// change, so that a restart replays little. Without changes no timer runs.
type indexFlusher struct {
	store        *Store
	afterBytes   int64
	interval     time.Duration
	lastPosition int64 // the log position at the last flush because of afterBytes, or at the start

	isTimerRunning atomic.Bool

	mu        sync.Mutex
	timer     *time.Timer
	isStopped bool
}

func newIndexFlusher(s *Store) *indexFlusher {
	return &indexFlusher{store: s, afterBytes: s.options.FlushLogBytes, interval: s.options.FlushInterval}
}

// committed is called after each commit, with the log position up to which the index holds everything.
func (f *indexFlusher) committed(position int64) error {
	if position-f.lastPosition >= f.afterBytes {
		f.lastPosition = position
		return f.store.batches.Index.AsyncFlush()
	}

	if f.isTimerRunning.Swap(true) {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.timer == nil {
		f.timer = time.AfterFunc(f.interval, f.flush)
	} else {
		f.timer.Reset(f.interval)
	}
	return nil
}

// flush runs on the timer's goroutine.
func (f *indexFlusher) flush() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isStopped {
		return
	}

	f.isTimerRunning.Store(false)
	if err := f.store.batches.Index.AsyncFlush(); err != nil {
		f.store.logger.Error("flushing the index failed", "error", err)
	}
}

// stop returns when no flush begins any more.
func (f *indexFlusher) stop() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isStopped = true
	if f.timer != nil {
		f.timer.Stop()
	}
}
