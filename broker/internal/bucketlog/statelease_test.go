package bucketlog

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/broker/internal/tierstore"
	"github.com/penstockio/penstock/internal/test/memorystore"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// These tests run on the simulated clock of synctest.

var errAway = errors.New("connection refused")

// connection is one run's way to a store. disturb is called before and after each request, and may sleep or fail.
type connection struct {
	tierstore.Store
	disturb func() error
}

func (c connection) send(request func() error) error {
	if err := c.disturb(); err != nil {
		return err
	}
	err := request()
	if lost := c.disturb(); lost != nil {
		return lost
	}
	return err
}

func (c connection) Create(ctx context.Context, name string, content [][]byte) error {
	return c.send(func() error { return c.Store.Create(context.WithoutCancel(ctx), name, content) })
}

func (c connection) ReadAt(ctx context.Context, name string, b []byte, offset int64) error {
	return c.send(func() error { return c.Store.ReadAt(context.WithoutCancel(ctx), name, b, offset) })
}

func (c connection) Delete(ctx context.Context, name string) error {
	return c.send(func() error { return c.Store.Delete(context.WithoutCancel(ctx), name) })
}

func (c connection) List(ctx context.Context) (sizes map[string]int64, err error) {
	err = c.send(func() (err error) {
		sizes, err = c.Store.List(context.WithoutCancel(ctx))
		return err
	})
	return sizes, err
}

func switchable(store tierstore.Store) (connection, *atomic.Bool) {
	isAway := new(atomic.Bool)
	return connection{store, func() error {
		if isAway.Load() {
			return errAway
		}
		return nil
	}}, isAway
}

func acquire(t *testing.T, store tierstore.Store, o LeaseOptions) (l *Lease, waited time.Duration) {
	t.Helper()
	began := time.Now()
	l, err := Acquire(t.Context(), store, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Release)
	return l, time.Since(began)
}

func TestAStandbyTakesOverAtOnceAfterARelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &memorystore.Store{}
		first, _ := acquire(t, store, LeaseOptions{})
		time.AfterFunc(time.Hour, first.Release)

		second, waited := acquire(t, store, LeaseOptions{})
		if waited < time.Hour || waited > time.Hour+3*time.Second || first.Check() == nil || second.Check() != nil {
			t.Errorf("it has waited %v. The first lease says %v, and the second %v", waited, first.Check(), second.Check())
		}
	})
}

func TestARunThatDoesNotWaitNamesALiveHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &memorystore.Store{}
		first, _ := acquire(t, store, LeaseOptions{Holder: Holder{Name: "first"}})

		_, err := Acquire(t.Context(), store, LeaseOptions{OnLive: func(h Holder) error { return errors.New(h.Name) }})
		live, liveErr := LiveHolder(t.Context(), store, 0)
		if fmt.Sprint(err) != "first" || liveErr != nil || live == nil || live.Name != "first" {
			t.Errorf("the error is %v, and the live holder %v, %v", err, live, liveErr)
		}
		if time.Sleep(time.Minute); first.Check() != nil {
			t.Errorf("the first lease has ended: %v", first.Check())
		}
	})
}

func TestARunThatIsCutOffStopsAndIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &memorystore.Store{}
		own, isAway := switchable(store)
		first, _ := acquire(t, own, LeaseOptions{Holder: Holder{KeyID: "key"}})

		// Without another run it goes on after any outage.
		isAway.Store(true)
		if time.Sleep(10 * time.Second); !errors.Is(first.Check(), errAway) {
			t.Errorf("10 s into an outage the lease says %v", first.Check())
		}
		time.Sleep(time.Hour)
		isAway.Store(false)
		if time.Sleep(7 * time.Second); first.Check() != nil {
			t.Errorf("after the outage the lease says %v", first.Check())
		}

		isAway.Store(true)
		second, waited := acquire(t, store, LeaseOptions{OnLive: func(Holder) error { return errors.New("it lives") }})
		if waited < DefaultTerm || waited > 45*time.Second || second.claim.Holder.KeyID != "key" {
			t.Errorf("the second run has waited %v, and its claim is %+v", waited, second.claim.Holder)
		}

		time.Sleep(time.Minute) // the second run deletes the claim of the first
		isAway.Store(false)
		if <-first.Lost(); !errors.Is(first.Check(), ErrTakenOver) || second.Check() != nil {
			t.Errorf("the first lease says %v, and the second %v", first.Check(), second.Check())
		}
	})
}

// Runs come and go, while their requests fail, lose their responses, and stall for longer than a term.
func TestTwoRunsNeverActAtTheSameTime(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	seed := testenv.Seed(t)
	synctest.Test(t, func(t *testing.T) {
		var (
			mu      sync.Mutex
			rng     = rand.New(rand.NewPCG(seed, 0))
			acting  *Lease    // the last one whose check has passed
			endsAt  time.Time // of the work that it may have begun then
			changes int
		)
		random := func(n int) int {
			mu.Lock()
			defer mu.Unlock()
			return rng.IntN(n)
		}
		act := func(l *Lease, isLast bool) {
			mu.Lock()
			defer mu.Unlock()
			switch {
			case isLast && acting == l:
				endsAt = time.Now()
			case isLast || l.Check() != nil:
			case acting != l && time.Now().Before(endsAt):
				t.Errorf("epoch %d acts, although epoch %d may for another %v", l.epoch, acting.epoch, time.Until(endsAt))
			default:
				if acting != l {
					changes++
				}
				acting, endsAt = l, time.Now().Add(DefaultTerm*2/3)
			}
		}

		store := &memorystore.Store{}
		ctx, cancel := context.WithTimeout(t.Context(), 6*time.Hour)
		defer cancel()
		var runs sync.WaitGroup
		for range 4 {
			runs.Go(func() {
				for ctx.Err() == nil {
					var isKilled atomic.Bool
					l, err := Acquire(ctx, connection{store, func() error {
						switch k := random(300); {
						case isKilled.Load() || k < 6:
							return errAway
						case k < 9:
							time.Sleep(time.Duration(random(120)) * time.Second)
						default:
							time.Sleep(time.Duration(random(300)) * time.Millisecond)
						}
						return nil
					}}, LeaseOptions{})
					if time.Sleep(time.Duration(random(100)) * time.Millisecond); err != nil {
						continue
					}

					for range random(100) {
						act(l, false)
						time.Sleep(time.Second)
					}
					if isKilled.Store(random(2) == 0); !isKilled.Load() {
						act(l, true)
					}
					l.Release()
				}
			})
		}
		runs.Wait()

		if changes < 30 {
			t.Errorf("only %d runs have acted", changes)
		}
	})
}
