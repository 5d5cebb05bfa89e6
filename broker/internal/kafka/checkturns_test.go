package kafka

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/penstockio/penstock/broker/batch"
)

func TestCheckWaitsOnlyForTheTurnsOfItsUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var turns userTurns
		for range runtime.GOMAXPROCS(0) {
			turns.of("eve") <- struct{}{}
		}

		var checked atomic.Int32
		for _, user := range []string{"eve", "shop"} {
			go func() {
				_, _ = turns.check(user, nil, batch.Rules{})
				checked.Add(1)
			}()
		}
		if synctest.Wait(); checked.Load() != 1 {
			t.Errorf("%d batches were checked, want that of shop", checked.Load())
		}

		<-turns.of("eve")
		if synctest.Wait(); checked.Load() != 2 || len(turns.of("shop")) != 0 {
			t.Errorf("%d batches were checked, and shop holds %d turns", checked.Load(), len(turns.of("shop")))
		}
	})
}
