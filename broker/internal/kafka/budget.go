package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// budget limits the memory that all connections together hold for one purpose, such as requests. Each connection
// has a share of it, which grows and shrinks.
//
// What a share holds up to the allowance does not count, so small requests never wait for large ones. For everything
// beyond the allowance, these rules keep the budget fair:
//
//   - A share may only grow if half of its new size is still free afterwards. So large shares can't take the memory
//     that small ones need.
//   - So must a third of what the other shares of its user hold. So one user can't take more than three quarters.
//   - A share that can't grow waits. When memory is released, the shares that will be smallest are served first.
//   - While a share waits, all shares beyond the allowance are asked again and again to make room: see
//     share.makeRoom.
//   - If nothing is released for some time, the shares probably wait for each other. Then the largest of those that
//     wait are refused, which ends their connections and releases what they hold.
type budget struct {
	size      int64
	allowance int64

	makeRoomInterval time.Duration // between two calls of makeRoom, while a share waits
	deadlockTimeout  time.Duration // without a release, after which shares are taken to wait for each other
	maxWait          time.Duration // after which a share is refused in any case

	mu           sync.Mutex
	used         int64               // what all shares use, as computed by counted
	usedBy       map[string]int64    // the same by user, for those who have logged in
	holders      map[*share]struct{} // shares beyond the allowance
	waiters      []*waiter
	lastMakeRoom time.Time
	lastRelease  time.Time // the last release, or when the first waiter began to wait, if that was later
}

// share is what one connection holds of a budget.
type share struct {
	budget *budget
	held   int64  // bytes; guarded by budget.mu
	user   string // empty: none; guarded by budget.mu

	// makeRoom is called again and again while others wait for memory and this share is beyond the allowance. It should
	// end whatever keeps memory without making progress. It must not block.
	makeRoom func(now time.Time)
}

// waiter is a share that waits until it can grow by n bytes.
type waiter struct {
	share  *share
	n      int64
	result chan error // gets nil when the share has grown
}

// sizeAfter returns what the waiter's share will hold when it has grown.
func (w *waiter) sizeAfter() int64 { return w.share.held + w.n }

func newBudget(size, allowance int64) *budget {
	return &budget{
		size:             size,
		allowance:        allowance,
		makeRoomInterval: 500 * time.Millisecond,
		deadlockTimeout:  5 * time.Second,
		maxWait:          30 * time.Second,
		usedBy:           map[string]int64{},
		holders:          map[*share]struct{}{},
	}
}

// newShare returns an empty share.
func (b *budget) newShare(makeRoom func(now time.Time)) *share {
	return &share{budget: b, makeRoom: makeRoom}
}

// counted returns how many bytes of the budget a share uses if it holds that many. The allowance does not count. A
// share never counts as more than half of the budget, so that even the largest request can be served when little else
// is held.
func (b *budget) counted(held int64) int64 {
	return min(max(held-b.allowance, 0), b.size/2)
}

// canGrow reports whether a share may grow by n bytes now. The caller holds mu.
func (b *budget) canGrow(s *share, n int64) bool {
	growth := b.counted(s.held+n) - b.counted(s.held)
	return growth == 0 || b.used+growth+b.mustStayFree(s, n) <= b.size
}

// mustStayFree returns how many bytes must be free after a share has grown by n bytes. The caller holds mu.
func (b *budget) mustStayFree(s *share, n int64) int64 {
	free := b.counted(s.held+n) / 2
	if s.user != "" {
		free += (b.usedBy[s.user] - b.counted(s.held)) / 3
	}
	return free
}

// setUser makes a share count for a user.
func (s *share) setUser(user string) {
	b := s.budget
	b.mu.Lock()
	defer b.mu.Unlock()

	held := s.held
	b.resize(s, -held)
	s.user = user
	b.resize(s, held)
}

// resize changes what a share holds by n bytes. The caller holds mu.
func (b *budget) resize(s *share, n int64) {
	growth := b.counted(s.held+n) - b.counted(s.held)
	s.held += n
	b.used += growth

	if s.user != "" && growth != 0 {
		if b.usedBy[s.user] += growth; b.usedBy[s.user] == 0 {
			delete(b.usedBy, s.user)
		}
	}

	if b.counted(s.held) > 0 {
		b.holders[s] = struct{}{}
	} else {
		delete(b.holders, s)
	}
}

// tryReserve makes the share n bytes larger if that is possible now, and reports whether it was.
func (s *share) tryReserve(n int64) bool {
	b := s.budget
	b.mu.Lock()
	defer b.mu.Unlock()

	if !b.canGrow(s, n) {
		return false
	}
	b.resize(s, n)
	return true
}

// reserve makes the share n bytes larger, and waits until that is possible.
func (s *share) reserve(ctx context.Context, n int64) error {
	b := s.budget
	b.mu.Lock()
	if b.canGrow(s, n) {
		b.resize(s, n)
		b.mu.Unlock()
		return nil
	}

	if len(b.waiters) == 0 {
		b.lastRelease = time.Now()
	}
	w := &waiter{share: s, n: n, result: make(chan error, 1)}
	b.waiters = append(b.waiters, w)
	b.mu.Unlock()

	return b.wait(ctx, w)
}

func (b *budget) wait(ctx context.Context, w *waiter) error {
	timeout := time.NewTimer(b.maxWait)
	defer timeout.Stop()
	makeRoom := time.NewTicker(b.makeRoomInterval)
	defer makeRoom.Stop()

	for {
		select {
		case err := <-w.result:
			return err
		case <-makeRoom.C:
			b.makeRoom()
		case <-ctx.Done():
			return b.stopWaiting(w, context.Cause(ctx))
		case <-timeout.C:
			return b.stopWaiting(w,
				fmt.Errorf("waited %s for %d bytes of memory, which other connections hold", b.maxWait, w.n))
		}
	}
}

// stopWaiting removes a waiter and returns the reason, unless the waiter got its result in the same moment.
func (b *budget) stopWaiting(w *waiter, reason error) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	i := slices.Index(b.waiters, w)
	if i < 0 {
		return <-w.result
	}
	b.waiters = slices.Delete(b.waiters, i, i+1)
	return reason
}

// release makes the share n bytes smaller and serves those who wait.
func (s *share) release(n int64) {
	b := s.budget
	b.mu.Lock()
	defer b.mu.Unlock()

	usedBefore := b.used
	b.resize(s, -n)
	if len(b.waiters) == 0 {
		return
	}

	if b.used < usedBefore { // a release within the allowance, as after every heartbeat, frees nothing for others
		b.lastRelease = time.Now()
	}
	b.sortWaiters()
	b.waiters = slices.DeleteFunc(b.waiters, func(w *waiter) bool {
		if !b.canGrow(w.share, w.n) {
			return false
		}
		b.resize(w.share, w.n)
		w.result <- nil
		return true
	})
}

// sortWaiters puts the waiter first whose share will be smallest. The caller holds mu.
func (b *budget) sortWaiters() {
	slices.SortStableFunc(b.waiters, func(x, y *waiter) int { return cmp.Compare(x.sizeAfter(), y.sizeAfter()) })
}

// makeRoom asks all holders to release memory, and refuses some waiters if they seem to wait for each other.
// Every waiter calls it, but it does something only once in an interval.
func (b *budget) makeRoom() {
	now := time.Now()
	b.mu.Lock()
	if now.Sub(b.lastMakeRoom) < b.makeRoomInterval {
		b.mu.Unlock()
		return
	}
	b.lastMakeRoom = now

	if len(b.waiters) > 0 && now.Sub(b.lastRelease) >= b.deadlockTimeout {
		b.refuseLargest()
	}
	holders := slices.AppendSeq(make([]*share, 0, len(b.holders)), maps.Keys(b.holders))
	b.mu.Unlock()

	for _, s := range holders {
		s.makeRoom(now)
	}
}

// refuseLargest refuses waiters, the largest first, until the memory that these hold would be enough for the
// smallest one. The caller holds mu.
func (b *budget) refuseLargest() {
	b.sortWaiters()
	smallest := b.waiters[0]
	missing := b.used + b.counted(smallest.sizeAfter()) + b.mustStayFree(smallest.share, smallest.n) - b.size

	for i := len(b.waiters) - 1; i > 0 && missing > 0; i-- {
		w := b.waiters[i]
		if held := b.counted(w.share.held); held > 0 {
			missing -= held
			b.waiters = slices.Delete(b.waiters, i, i+1)
			w.result <- fmt.Errorf("no memory for %d more bytes: the connections that hold it all wait for more", w.n)
		}
	}
}

// inUse returns how many bytes of the budget are used.
func (b *budget) inUse() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// close releases everything that the share holds.
func (s *share) close() {
	s.budget.mu.Lock()
	held := s.held
	s.budget.mu.Unlock()
	s.release(held)
}
