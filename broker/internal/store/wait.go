package store

import (
	"context"
	"slices"
	"sync"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
)

// waiters are the calls of Wait in progress, by queue. A queue at which nobody waits has no entry.
type waiters struct {
	mu       sync.Mutex
	byQueue  map[queue.ID][]queueWaiter
	isClosed bool
}

// queueWaiter is a call of Wait at one of its queues.
type queueWaiter struct {
	*waiter
	readCommitted bool // it counts only what is below the last stable offset
}

// waiter is one call of Wait. Its fields are guarded by waiters.mu.
type waiter struct {
	missingBytes int64
	isWoken      bool
	woken        chan struct{}
}

func newWaiters() *waiters { return &waiters{byQueue: map[queue.ID][]queueWaiter{}} }

func (w *waiter) wake() {
	if !w.isWoken {
		w.isWoken = true
		close(w.woken)
	}
}

// count notes that there are more bytes to read.
func (w *waiter) count(bytes int64) {
	w.missingBytes -= bytes
	if w.missingBytes <= 0 {
		w.wake()
	}
}

// stableMove is a move of a queue's last stable offset.
type stableMove struct {
	queue    queue.ID
	from, to int64
}

// countAdvances counts the bytes that queues got, for readers of uncommitted records. The lock must be held.
func (w *waiters) countAdvances(advances []Advance, bytes []int64) {
	if len(w.byQueue) == 0 {
		return
	}
	for i := range advances {
		for _, x := range w.byQueue[advances[i].Queue] {
			if !x.readCommitted {
				x.count(bytes[i])
			}
		}
	}
}

// countStable counts the bytes that have become stable, for readers of committed records. The end of a transaction
// makes batches stable that were appended long before, so their sizes are read from the index, but no more of them than
// the readers wait for. The lock must be held.
func (w *waiters) countStable(r *batches.Reader, moves []stableMove) {
	if len(w.byQueue) == 0 {
		return
	}
	it := r.Iterator()
	defer it.CloseQuietly()

	for _, m := range moves {
		most := int64(0)
		for _, x := range w.byQueue[m.queue] {
			if x.readCommitted {
				most = max(most, x.missingBytes)
			}
		}
		if most <= 0 {
			continue
		}

		bytes, err := bytesBetween(&it, m.queue, m.from, m.to, most)
		for _, x := range w.byQueue[m.queue] {
			if !x.readCommitted {
				continue
			}
			x.count(bytes)
			if err != nil {
				x.wake() // its next Read meets the error, too
			}
		}
	}
}

// wakeAll wakes everybody who waits at a queue, since their cursors may have become invalid. The lock must be held.
func (w *waiters) wakeAll(q queue.ID) {
	for _, x := range w.byQueue[q] {
		x.wake()
	}
}

func (w *waiters) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isClosed = true
	for q := range w.byQueue {
		w.wakeAll(q)
	}
}

// Wait blocks until there is enough to read at the cursors, see [API].
func (s *Store) Wait(ctx context.Context, minBytes int, at ...Cursor) error {
	if err := ctx.Err(); err != nil {
		return err
	}

	enough := max(int64(minBytes), 1)
	w := &waiter{missingBytes: enough, woken: make(chan struct{})}
	ends, isValid, err := s.addWaiter(w, at)
	if err != nil {
		return err
	}
	defer s.waiters.remove(w, at)
	if !isValid {
		return nil
	}

	// Bytes that come from now on are counted by the applier, those before the ends here.
	var downloaded <-chan struct{}
	if s.tier != nil {
		downloaded = s.tier.Changed()
	}
	uploaded, isHeldBack := s.gate.nextMove(), false
	for i, c := range at {
		end := s.readableEnd(c, ends[i])
		ends[i], isHeldBack = end, isHeldBack || end < ends[i]
	}
	bytes, hasDownloads, err := s.readableBytes(at, ends, enough)
	if err != nil {
		return err
	}
	s.waiters.mu.Lock()
	w.count(bytes)
	s.waiters.mu.Unlock()

	if !hasDownloads {
		downloaded = nil
	}
	if !isHeldBack {
		uploaded = nil
	}
	select {
	case <-w.woken:
	case <-downloaded:
	case <-uploaded:
	case <-ctx.Done():
		return ctx.Err()
	}
	s.waiters.mu.Lock()
	defer s.waiters.mu.Unlock()
	if s.waiters.isClosed {
		return ErrClosed
	}
	return nil
}

// maxQueuesLocked bounds to how many queues a waiter is added, or from how many it is removed, without a pause. The
// applier needs the lock, too, and appends must not wait because somebody reads thousands of queues.
const maxQueuesLocked = 256

// pauseLock lets others have the lock after each maxQueuesLocked queues. i is how many were done.
func (w *waiters) pauseLock(i int) {
	if i > 0 && i%maxQueuesLocked == 0 {
		w.mu.Unlock()
		w.mu.Lock()
	}
}

// addWaiter adds a waiter to the queue of each cursor. It returns where each queue ended at that moment, and whether
// all cursors are valid.
func (s *Store) addWaiter(w *waiter, at []Cursor) (ends []int64, isValid bool, err error) {
	s.waiters.mu.Lock()
	defer s.waiters.mu.Unlock()
	if s.waiters.isClosed {
		return nil, false, ErrClosed
	}

	ends, isValid = make([]int64, len(at)), true
	for i, c := range at {
		s.waiters.pauseLock(i)
		state, lastStable, ok := s.queues.GetWithLastStable(c.Queue)
		if !ok || c.Offset < state.LogStart || c.Offset > state.NextOffset {
			isValid = false
		}
		ends[i] = state.HighWatermark
		if c.ReadCommitted {
			ends[i] = lastStable
		}
		s.waiters.byQueue[c.Queue] = append(s.waiters.byQueue[c.Queue], queueWaiter{w, c.ReadCommitted})
	}
	return ends, isValid, nil
}

func (w *waiters) remove(gone *waiter, at []Cursor) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, c := range at {
		w.pauseLock(i)
		left := slices.DeleteFunc(w.byQueue[c.Queue], func(x queueWaiter) bool { return x.waiter == gone })
		if len(left) == 0 {
			delete(w.byQueue, c.Queue)
		} else {
			w.byQueue[c.Queue] = left
		}
	}
}

// readableBytes adds up the sizes of the batches between cursors and ends. It stops when there are enough. Cursors that
// await a download count nothing.
func (s *Store) readableBytes(at []Cursor, ends []int64, enough int64) (bytes int64, hasDownloads bool, err error) {
	it := s.batches.Iterator()
	defer it.CloseQuietly()
	for i, c := range at {
		if c.Offset >= ends[i] {
			continue
		}
		awaits, err := s.awaitsDownload(&it, c)
		if awaits {
			hasDownloads = true
			continue
		}
		if err != nil {
			return bytes, hasDownloads, err
		}

		n, err := bytesBetween(&it, c.Queue, c.Offset, ends[i], enough-bytes)
		bytes += n
		if err != nil || bytes >= enough {
			return bytes, hasDownloads, err
		}
	}
	return bytes, hasDownloads, nil
}

// bytesBetween adds up the sizes of a queue's batches between two offsets. It stops when there are enough.
func bytesBetween(it *batches.Iterator, q queue.ID, from, to, enough int64) (bytes int64, err error) {
	ok, err := it.Seek(q, from)
	for ; ok && err == nil && it.Entry.Base < to; ok, err = it.Next() {
		if it.Entry.Count > 0 { // earlier versions left batches without records, which are not served
			bytes += int64(it.Entry.Size)
		}
		if bytes >= enough {
			return bytes, nil
		}
	}
	return bytes, err
}

// WaitingReaders returns how many calls of Wait are in progress.
// Only tests call it.
func (s *Store) WaitingReaders() int {
	s.waiters.mu.Lock()
	defer s.waiters.mu.Unlock()
	all := map[*waiter]bool{}
	for _, list := range s.waiters.byQueue {
		for _, x := range list {
			all[x.waiter] = true
		}
	}
	return len(all)
}

// watchers are the functions that were given to Watch.
type watchers struct {
	mu    sync.Mutex
	funcs []func([]Advance)
}

// Watch registers a function that is called when queues get new records, see [API]. Like PendingAppend.OnDone, f is
// called from a goroutine of the store.
func (s *Store) Watch(f func([]Advance)) {
	s.watchers.mu.Lock()
	defer s.watchers.mu.Unlock()
	s.watchers.funcs = append(s.watchers.funcs, f)
}

func (w *watchers) notify(advances []Advance) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.funcs {
		f(advances)
	}
}
