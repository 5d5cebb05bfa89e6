package load

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/tier"
)

var (
	firstSeed  = flag.Uint64("first", 0, "the first seed of the model")
	seeds      = flag.Uint64("seeds", seedCount(40, 200), "how many seeds the model has")
	largeSeeds = flag.Uint64("large", seedCount(6, 20), "how many of those also run with large ranges and shared snapshots, and with groups")
)

// TestLoadsConvergeUnderChangesAndKills checks each row that reaches a target, and each table whose load ends.
//
//tier:slowrace It takes a minute with the race detector.
func TestLoadsConvergeUnderChangesAndKills(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runModel(newWorld(t, seed)) })
		})
		if seed >= *firstSeed+*largeSeeds {
			continue
		}

		t.Run(fmt.Sprint(seed, " with large ranges and shared snapshots"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				w.snapshots, w.yieldsAfter = map[string]map[int]int{}, int(seed%2*60)
				runModel(w)
			})
		})
		t.Run(fmt.Sprint(seed, " with groups"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				w.createGroup()
				runModel(w)
			})
		})
	}
}

func runModel(w *world) {
	const steps = 150
	w.addTarget("lake", true)
	w.addTarget("sql", false)
	w.create("large", 200).isScattered = w.snapshots != nil
	w.create("small", 15)
	w.create("empty", 0)
	w.create("keyless", 30).isKeyless = true

	w.t.Cleanup(w.tellStory)
	w.faults = 30 + w.random.IntN(200)
	settings := Settings{Readers: w.random.IntN(6), BacklogBytes: int64(w.random.IntN(3) * 5), MaxRangeTime: DefaultRangeTime}
	w.start(w.runSinks)
	task := w.start(w.runTask)
	if len(w.tables) > minGroupTables {
		settings.Readers = 0
		w.await("all loads are queued", func() bool { return w.passed == len(w.log) })
	}
	workers := []*process{w.startWorker("0", settings), w.startWorker("1", settings)}

	for range steps {
		var n int
		w.locked(func() {
			w.pause(200 * time.Millisecond)
			n = w.random.IntN(100)
			w.change(n)
		})

		switch n {
		case 0, 1:
			task.kill()
			task = w.start(w.runTask)
		case 2, 3:
			workers[n-2].kill()
			workers[n-2] = w.startWorker(fmt.Sprint(n-2), settings)
		}
	}

	w.locked(func() { w.faults, w.targets["lake"].isDown, w.targets["sql"].isDown = 0, false, false })
	w.await("all targets have all tables", w.isSettled)
}

// tellStory logs the marks of a test that has failed.
func (w *world) tellStory() {
	for _, r := range w.topic {
		if h := r.mark; w.t.Failed() && h != nil {
			w.t.Logf("%s at %d: %s %v, generation %d for %v", r.table, r.position, h.Ranges.Step, h.Ranges.Ranges, h.Generation, h.Targets)
		}
	}
}

func (w *world) change(n int) {
	table := []string{"large", "large", "large", "small", "keyless"}[w.random.IntN(5)]
	target := w.targets[[]string{"lake", "sql"}[w.random.IntN(2)]]
	key, value := w.random.IntN(420), len(w.log)+2

	switch {
	case n < 4:
	case n < 6:
		target.isDown = !target.isDown
	case n < 7:
		w.commit(entry{table: table, isRedefined: true})
	case n < 9:
		w.commit(entry{table: table, request: &Request{}})
	case n < 11:
		w.commit(entry{table: table, request: &Request{Targets: []string{target.name}}})
	case n < 30: // a row gets another key
		w.commit(entry{table: table, key: key})
		w.commit(entry{table: table, key: w.random.IntN(420), value: value})
	case n < 45:
		w.commit(entry{table: table, key: key})
	default:
		w.commit(entry{table: table, key: key, value: value})
	}
}

// inWorld runs a test in a world with one target and a large table, whose task and sink are running.
func inWorld(t *testing.T, rows int, test func(w *world, task *process)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.addTarget("sql", false)
		w.create("large", rows)
		w.start(w.runSinks)
		test(w, w.start(w.runTask))
	})
}

func TestOnlyUnfinishedRangesAreReadAgainAfterAKill(t *testing.T) {
	const rows, readers = 2000, 2
	inWorld(t, rows, func(w *world, task *process) {
		worker := w.startWorker("0", Settings{Readers: readers})
		w.await("half of the rows are read", func() bool { return w.readRows >= rows/2 })

		task.kill()
		worker.kill()
		w.start(w.runTask)
		w.startWorker("0", Settings{Readers: readers})
		w.await("the table is loaded", w.isSettled)

		if limit := rows + readers*(maxJobsAhead+2)*rowsPerRange; w.readRows > limit {
			t.Errorf("%d rows were read, want at most %d", w.readRows, limit)
		}
	})
}

func TestReadersAreSharedOutAmongWorkers(t *testing.T) {
	inWorld(t, 0, func(w *world, _ *process) {
		for _, id := range []string{"0", "1", "2"} {
			w.startWorker(id, Settings{Readers: 4})
		}
		w.await("the first table is loaded", w.isSettled)

		w.locked(func() {
			for i := range 200 {
				w.create(fmt.Sprint("t", i), 5)
			}
		})
		w.await("all tables are loaded", w.isSettled)

		if w.reads.most != 4 {
			t.Errorf("%d ranges were read at once, want 4", w.reads.most)
		}
	})
}

func TestRowsPerSecondHoldsForAllWorkersTogether(t *testing.T) {
	inWorld(t, 1000, func(w *world, _ *process) {
		began := time.Now()
		w.startWorker("0", Settings{RowsPerSecond: 20})
		w.startWorker("1", Settings{RowsPerSecond: 20})
		w.await("the table is loaded", w.isSettled)

		if took := time.Since(began); took < 49*time.Second || took > 75*time.Second { // of the bubble's clock
			t.Errorf("1,000 rows have taken %v at 20 a second", took)
		}
	})
}

func TestASmallTableDoesNotWaitForALargeOne(t *testing.T) {
	inWorld(t, 5000, func(w *world, _ *process) {
		w.startWorker("0", Settings{Readers: 1})
		w.await("the large table is being read", func() bool { return w.readRows > 100 })

		w.locked(func() { w.create("small", 5) })
		w.await("the small table is loaded", func() bool { return w.hasTable("sql", "small") })

		w.locked(func() {
			if w.readRows > 1000 {
				t.Errorf("it has waited for %d rows of the large one", w.readRows)
			}
		})
	})
}

func TestATinyTableDoesNotWaitForAThrottledSmallOne(t *testing.T) {
	inWorld(t, 0, func(w *world, _ *process) {
		w.locked(func() {
			w.create("a", 5000)
			w.create("tiny", 3)
		})
		w.startWorker("0", Settings{RowsPerSecond: 40})
		w.await("the tiny table is loaded", func() bool { return w.hasTable("sql", "tiny") })

		w.locked(func() {
			if w.readRows > 1000 {
				t.Errorf("it has waited for %d rows of the other", w.readRows)
			}
		})
	})
}

func TestATargetThatIsDownHoldsUpNoOtherAndShowsAsFailed(t *testing.T) {
	inWorld(t, 300, func(w *world, _ *process) {
		w.locked(func() {
			w.addTarget("lake", true)
			w.targets["lake"].isDown = true
		})
		w.startWorker("0", Settings{})
		w.await("the other target has the table", func() bool { return w.hasTable("sql", "large") })

		time.Sleep(2 * outagePatience)
		status := w.scheduler.Status("large", time.Now())
		p, _ := ProgressOf(EncodeProgress(status.Loads...), "lake")
		if status.For != "lake" || p.State != connectapi.TableFailed || !strings.Contains(p.Cause, "waits for target lake: it is away") {
			t.Errorf("the status is %+v", status)
		}

		w.locked(func() { w.targets["lake"].isDown = false })
		w.await("both targets have the table", w.isSettled)
		if loads := w.targets["sql"].tables["large"].loads; loads != 1 {
			t.Errorf("the other target was loaded %d times", loads)
		}
	})
}

func TestALateSinkDoesNotLeaveTheFirstLargeRangeToOneReader(t *testing.T) {
	inWorld(t, 900, func(w *world, _ *process) {
		const rangeTime = 30 * time.Second // of each third of the table
		w.locked(func() { w.tables["large"].isScattered, w.targets["sql"].isLate = true, true })
		w.startWorker("0", Settings{Readers: 3, MaxRangeTime: DefaultRangeTime})
		time.Sleep(10 * time.Second)

		began := time.Now()
		w.locked(func() { w.targets["sql"].isLate, w.rowTime = false, rangeTime/300 })
		time.Sleep(rangeTime / 3)
		if p := w.scheduler.Status("large", time.Now()).Loads[0]; p.Cause != "" {
			t.Errorf("while rows are read, the status says that %s", p.Cause)
		}

		w.await("the table is loaded", w.isSettled)
		if took := time.Since(began); took > rangeTime*3/2 { // of the bubble's clock
			t.Errorf("three readers have taken %v for three ranges of %v", took, rangeTime)
		}
	})
}

func TestMalformedMessagesAreRefused(t *testing.T) {
	s := NewScheduler(nil)
	for _, request := range []string{"", "{}", magic, magic + "\xff", string(encode(nil, "other", 1)), string(encode(nil, opAcquire, "text"))} {
		if _, err := s.Dispatcher.Serve(t.Context(), []byte(request)); err == nil {
			t.Errorf("%q is accepted", request)
		}
	}
}

func TestLargeRangesFillWholeTurnsOfTheReaders(t *testing.T) {
	for _, c := range []struct {
		free, want           int
		rows, bytes, maxRows int64
	}{
		{free: 3, rows: 1e6, bytes: 1e8, want: 3},
		{free: 1, rows: 1e6, bytes: 1e8, want: 1},
		{free: 3, rows: 1e6, bytes: 1e10, want: 6},
		{free: 2, rows: 1e6, maxRows: 3e5, want: 5},
		{free: 3, rows: 1e8, maxRows: 1e9, want: 6},
	} {
		large := LargeRanges{Readers: 3, Free: c.free, MaxRows: c.maxRows, MaxTime: DefaultRangeTime}
		if got := large.Parts(c.rows, c.bytes); got != c.want {
			t.Errorf("%+v gets %d ranges", c, got)
		}
	}
}

func (w *world) createGroup() {
	for i := range minGroupTables {
		w.create(fmt.Sprint("tiny", i), i).isKeyless = i%3 == 0
	}
}

func TestTinyTablesAreReadOnceForATargetWithGroupsAndOneWithout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.addTarget("lake", true)
		w.addTarget("sql", false)
		w.createGroup()
		w.start(w.runSinks)
		w.start(w.runTask)
		w.await("all loads are queued", func() bool { return w.passed == len(w.log) })

		w.startWorker("0", Settings{})
		w.await("all targets have all tables", w.isSettled)

		if rows := minGroupTables * (minGroupTables - 1) / 2; w.groupedRanges != minGroupTables || w.readRows != rows {
			t.Errorf("%d tables were written in groups, and %d of %d rows were read", w.groupedRanges, w.readRows, rows)
		}
	})
}

// seedCount returns how many seeds a model has by default. make chaos runs many.
func seedCount(inCI, many uint64) uint64 {
	if tier.IsLong() {
		return many
	}
	return inCI
}
