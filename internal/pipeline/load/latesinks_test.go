package load

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// inWorldWithALateSink runs a test with some tables of so many rows, and a target whose sink prepares none of them.
func inWorldWithALateSink(t *testing.T, tables, rows int, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.addTarget("lake", true)
		w.addTarget("search", false)
		w.targets["search"].isLate = true
		for i := range tables {
			w.create(fmt.Sprint("t", i), rows)
		}
		w.start(w.runSinks)
		w.start(w.runTask)
		w.await("all loads are queued", func() bool { return w.passed == len(w.log) })

		w.startWorker("0", Settings{})
		test(w)
	})
}

func TestASinkThatIsSomeSecondsLateCausesNoSecondRead(t *testing.T) {
	for _, c := range []struct{ tables, rows int }{{1, 5}, {1, 200}, {3, 50}, {minGroupTables, 5}} {
		inWorldWithALateSink(t, c.tables, c.rows, func(w *world) {
			time.Sleep(8 * time.Second)
			w.locked(func() { w.targets["search"].isLate = false })

			w.await("all targets have all tables", w.isSettled)

			if w.readRows != c.tables*c.rows {
				t.Errorf("%d rows were read of %d tables with %d each", w.readRows, c.tables, c.rows)
			}
		})
	}
}

func TestTheOtherTargetsWaitOnlyOnceForASinkThatDoesNotRun(t *testing.T) {
	const tables = minGroupTables - 1
	inWorldWithALateSink(t, tables, 50, func(w *world) {
		time.Sleep(2 * lateSinkPatience)

		w.locked(func() {
			for name := range w.tables {
				if table := w.targets["lake"].tables[name]; table == nil || table.loads == 0 {
					t.Errorf("the lake lacks table %s", name)
				}
			}
		})
	})
}

func TestASinkThatPreparesOnlySomeTablesIsNotAwaitedWithEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tables = 10
		var sinks lateSinks
		start := time.Now()

		for range tables {
			for began := time.Now(); sinks.mayAwait("search", began); {
				time.Sleep(minSinkPatience / 10)
			}
			sinks.noteReady([]string{"search"})
		}

		if waited := time.Since(start); waited > lateSinkPatience+tables*minSinkPatience {
			t.Errorf("the copier has waited for %s", waited)
		}
	})
}

func TestASinkThatWasOverdueIsAwaitedAgainLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sinks lateSinks
		sinks.mayAwait("search", time.Now().Add(-lateSinkPatience))

		isAwaited := false
		for end := time.Now().Add(overdueTime + lateSinkPatience); time.Now().Before(end); {
			sinks.noteReady([]string{"search"})
			time.Sleep(2 * minSinkPatience)
			isAwaited = sinks.mayAwait("search", time.Now().Add(-2*minSinkPatience))
		}

		if !isAwaited {
			t.Error("a sink that needs two seconds for each table is given up for good")
		}
	})
}
