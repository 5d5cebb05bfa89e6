package remoting

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// stalledClient is a holder that has always stalled.
type stalledClient struct{ isEvicted atomic.Bool }

func (c *stalledClient) evictIfStalled() { c.isEvicted.Store(true) }

// beginTake calls take in a goroutine, and returns a flag that is set when the call has succeeded.
func beginTake(ctx context.Context, b *budget, h holder, n int) *atomic.Bool {
	isGranted := new(atomic.Bool)
	go func() { isGranted.Store(b.take(ctx, h, n) == nil) }()
	synctest.Wait()
	return isGranted
}

func TestSmallRequestsDoNotStarveALargeOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, c := &budget{limit: 10}, new(stalledClient)
		b.add(c, 5)
		large, small := beginTake(t.Context(), b, c, 10), beginTake(t.Context(), b, c, 1)
		nothing := beginTake(t.Context(), b, c, 0)

		b.add(c, -5)
		synctest.Wait()

		if !large.Load() || small.Load() || !nothing.Load() {
			t.Errorf("large: %t, small: %t, nothing: %t", large.Load(), small.Load(), nothing.Load())
		}
	})
}

func TestWaiterThatGivesUpKeepsNothingAndLetsTheNextGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, c := &budget{limit: 10}, new(stalledClient)
		share := &budget{limit: 8, parent: all}
		all.add(c, 5)
		ctx, giveUp := context.WithCancel(t.Context())
		first, next := beginTake(ctx, share, c, 8), beginTake(t.Context(), all, c, 1)

		giveUp()
		synctest.Wait()

		if first.Load() || !next.Load() || share.inUse() != 0 || all.inUse() != 6 {
			t.Errorf("first: %t, next: %t, in use: %d of %d", first.Load(), next.Load(), share.inUse(), all.inUse())
		}
	})
}

func TestFullShareEvictsOnlyItsOwnHoldersAndDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newPools(800, 400)
		greedy, modest := all.share(3), all.share(3)
		holding, withOtherBudget, ofOtherUser := new(stalledClient), new(stalledClient), new(stalledClient)
		greedy.responses.add(holding, 300)
		greedy.largeRequests.add(withOtherBudget, 100)

		waiting := beginTake(t.Context(), greedy.responses, new(stalledClient), 1)
		other := beginTake(t.Context(), modest.responses, ofOtherUser, 100)
		time.Sleep(stallUnderPressure)

		if waiting.Load() || !other.Load() {
			t.Errorf("the full share has granted: %t, and the other one: %t", waiting.Load(), other.Load())
		}
		if !holding.isEvicted.Load() || withOtherBudget.isEvicted.Load() || ofOtherUser.isEvicted.Load() {
			t.Errorf("evicted are the holder: %t, that of another budget: %t, and another user: %t",
				holding.isEvicted.Load(), withOtherBudget.isEvicted.Load(), ofOtherUser.isEvicted.Load())
		}
	})
}
