package kafka

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func ignoreMakeRoom(time.Time) {}

// fillBudget makes shares of n bytes until no more of them fit, and returns how many there are.
func fillBudget(b *budget, n int64) int {
	shares := 0
	for {
		s := b.newShare(ignoreMakeRoom)
		if !b.canGrow(s, n) {
			return shares
		}
		b.resize(s, n)
		shares++
	}
}

func TestShareWithinItsAllowanceNeverWaits(t *testing.T) {
	b := newBudget(1<<20, 1<<10)
	fillBudget(b, 100<<10)
	if b.used > b.size || b.used < b.size/2 {
		t.Fatalf("%d of %d bytes are in use", b.used, b.size)
	}

	small := b.newShare(ignoreMakeRoom)
	if err := small.reserve(t.Context(), 1<<10); err != nil {
		t.Fatal(err)
	}
	small.close()
}

func TestLargeSharesLeaveRoomForSmallOnes(t *testing.T) {
	b := newBudget(1<<20, 0)
	large := fillBudget(b, 200<<10)
	if large == 0 || !b.canGrow(b.newShare(ignoreMakeRoom), 50<<10) {
		t.Errorf("beside %d large shares there is no room for a small one: %d of %d bytes are in use", large, b.used, b.size)
	}
}

func TestOneUserLeavesRoomForOthers(t *testing.T) {
	b := newBudget(1<<20, 0)
	shareOf := func(user string) *share {
		s := b.newShare(ignoreMakeRoom)
		s.setUser(user)
		return s
	}

	var shares []*share
	for s := shareOf("mallory"); b.canGrow(s, 1<<10); s = shareOf("mallory") {
		b.resize(s, 1<<10)
		shares = append(shares, s)
	}
	if !b.canGrow(shareOf("ann"), 150<<10) {
		t.Errorf("one user holds %d of %d bytes", b.used, b.size)
	}

	for _, s := range shares {
		s.close()
	}
	if len(b.usedBy) > 0 {
		t.Errorf("the budget still counts %v", b.usedBy)
	}
}

func TestShareLargerThanTheBudgetFitsAlone(t *testing.T) {
	b := newBudget(1<<20, 0)
	if !b.canGrow(b.newShare(ignoreMakeRoom), 1<<30) {
		t.Error("it was refused")
	}
}

func TestSmallestWaiterIsServedFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget(1000, 0)
		holder := b.newShare(ignoreMakeRoom)
		if err := holder.reserve(t.Context(), 500); err != nil {
			t.Fatal(err)
		}
		served := make(chan int64, 2)
		for _, n := range []int64{400, 340} {
			s := b.newShare(ignoreMakeRoom)
			go func() {
				if err := s.reserve(t.Context(), n); err != nil {
					t.Error(err)
				}
				served <- n
			}()
			synctest.Wait()
		}

		holder.release(100)
		if n := <-served; n != 340 {
			t.Errorf("%d bytes were served first", n)
		}
		holder.close()
		if n := <-served; n != 400 {
			t.Errorf("%d bytes were served last", n)
		}
	})
}

func TestSomeAreRefusedWhenSharesWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget(1000, 0)
		results := make(chan error, 9)
		for range cap(results) {
			s := b.newShare(ignoreMakeRoom)
			if err := s.reserve(t.Context(), 100); err != nil {
				t.Fatal(err)
			}
			go func() {
				err := s.reserve(t.Context(), 100)
				time.Sleep(time.Millisecond)
				s.close()
				results <- err
			}()
		}

		began := time.Now()
		served := 0
		for range cap(results) {
			if err := <-results; err == nil {
				served++
			}
		}
		if d := time.Since(began); served == 0 || d > b.deadlockTimeout+2*b.makeRoomInterval {
			t.Errorf("%d of %d were served after %v", served, cap(results), d)
		}
	})
}

func TestHoldersAreAskedToMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget(1000, 0)
		var asked atomic.Int32
		stubborn := b.newShare(func(time.Time) { asked.Add(1) })
		var cooperative *share
		cooperative = b.newShare(func(time.Time) { go cooperative.close() })
		for _, s := range []*share{stubborn, cooperative} {
			if err := s.reserve(t.Context(), 300); err != nil {
				t.Fatal(err)
			}
		}

		waiting := b.newShare(ignoreMakeRoom)
		if err := waiting.reserve(t.Context(), 400); err != nil {
			t.Fatal(err)
		}
		if asked.Load() == 0 {
			t.Error("the stubborn holder was not asked")
		}
	})
}

func TestWaitingForMemoryEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget(1000, 0)
		holder, waiting := b.newShare(ignoreMakeRoom), b.newShare(ignoreMakeRoom)
		if err := holder.reserve(t.Context(), 600); err != nil {
			t.Fatal(err)
		}

		began := time.Now()
		if err := waiting.reserve(t.Context(), 500); err == nil || time.Since(began) != b.maxWait {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := waiting.reserve(ended, 500); err == nil {
			t.Error("a connection that has ended got memory")
		}

		waiting.close()
		holder.close()
		if b.used != 0 || len(b.holders) != 0 || len(b.waiters) != 0 {
			t.Errorf("%d bytes, %d holders and %d waiters are left", b.used, len(b.holders), len(b.waiters))
		}
	})
}

func TestSmallRequestsDoNotHideThatSharesWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget(1000, 10)
		shares := []*share{b.newShare(ignoreMakeRoom), b.newShare(ignoreMakeRoom)}
		for _, s := range shares {
			b.resize(s, 400)
		}
		var served atomic.Int32
		for _, s := range shares {
			go func() {
				defer s.close()
				if s.reserve(t.Context(), 100) == nil {
					served.Add(1)
				}
			}()
		}

		heartbeats := b.newShare(ignoreMakeRoom)
		for began := time.Now(); time.Since(began) < 2*b.deadlockTimeout; time.Sleep(time.Second) {
			if err := heartbeats.reserve(t.Context(), 10); err != nil {
				t.Fatal(err)
			}
			heartbeats.release(10)
		}

		if n := served.Load(); n != 1 {
			t.Errorf("%d shares were served, want 1", n)
		}
	})
}
