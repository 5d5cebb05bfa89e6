package source_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablesource"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/test/memorysource"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// inPolledWorld runs a test with a source that polls every ten seconds.
func inPolledWorld(t *testing.T, spec pollspec.Spec, test func(*world)) {
	t.Setenv(pollspec.FolderVariable, t.TempDir())
	spec.Every, spec.CompareEvery = 10*time.Second, time.Hour
	text, _ := json.Marshal(spec)

	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, streamspec.InRanges)
		w.config[pollspec.Key] = string(text)
		test(w)
	})
}

var pollingSeeds = flag.Uint64("seeds", 3, "how many seeds the model of polling has")

func TestPolledTablesBecomeEqualAfterRandomCrashes(t *testing.T) {
	first := testenv.Seed(t)
	for seed := first; seed < first+*pollingSeeds; seed++ {
		loads := []string{streamspec.InRanges, streamspec.InRanges, "blocks"}[seed%3]
		t.Run(fmt.Sprint(seed, "-", loads), func(t *testing.T) {
			inPolledWorld(t, pollspec.Spec{}, func(w *world) {
				w.config["replica.loads"] = loads
				runPollingModel(w, rand.New(rand.NewPCG(seed, 0)))
			})
		})
	}
}

// runPollingModel has few ids and values, so that rows come, go and return to earlier values. They also do so between
// two reads of a range, and between a change and its offset.
func runPollingModel(w *world, random *rand.Rand) {
	const rows = 40
	targets := []*target{w.target, w.addTarget("other")}
	w.target.keepsFirstRead = true
	w.db.Drop("orders")
	w.create("keyed", idKey, rows)
	w.create("keyless", nil, 4)
	w.start()

	for range 250 {
		name, g := []string{"keyed", "keyed", "keyless"}[random.IntN(3)], targets[random.IntN(2)]
		row := rowOf(random.IntN(4)*rows/4, fmt.Sprint(random.IntN(2)))
		switch n := random.IntN(40); {
		case n < 16:
			w.db.Write(name, row)
		case n < 27:
			w.db.Write(name, row[:1])
		case n < 30:
			w.start()
		case n < 32:
			w.resync(name)
		case n < 35:
			w.resync(name, g.name)
		case n < 37:
			g.isDown.Store(!g.isDown.Load())
		default:
			g.isDown.Store(false)
			w.expectEqualIn(g, name)
		}
		time.Sleep(time.Duration(random.IntN(200)) * time.Millisecond)
	}
}

func TestAPolledLoadResumesAndSendsOnlyWhatHasChanged(t *testing.T) {
	inPolledWorld(t, pollspec.Spec{}, func(w *world) {
		w.create("orders", idKey, 400)
		w.start()
		w.await("most rows are read", func() bool { return w.rowsRead() >= 300 })

		w.kill()
		w.db.Write("orders", rowOf(0, "loaded"), rowOf(1, "")[:1], rowOf(399, "not loaded"))
		w.start()

		w.expectEqual("orders")
		if changes := w.target.copyOf("orders").changes; changes != 2 {
			w.t.Errorf("%d changes have followed the load, want those of the two rows that it had before the crash", changes)
		}
	})
}

func TestAPolledLoadThroughATopicBeginsAgainInRanges(t *testing.T) {
	inPolledWorld(t, pollspec.Spec{}, func(w *world) {
		w.config["replica.loads"] = "blocks"
		w.start()
		w.await("half of the rows are read", func() bool { return w.rowsRead() >= 50 })

		w.kill()
		w.config["replica.loads"] = streamspec.InRanges
		w.start()

		w.await("the load ends without a request", func() bool { return w.target.copyOf("orders").loads == 1 })
		w.expectEqual("orders")
		w.expectLoads("orders", 1)
	})
}

func TestARowThatOneTargetsLoadHasMissedIsSentAgain(t *testing.T) {
	inPolledWorld(t, pollspec.Spec{}, func(w *world) {
		other := w.addTarget("other")
		w.sync()

		w.db.Write("orders", rowOf(7, "")[:1])
		w.resync("orders", other.name)
		w.await("the load ends", func() bool { return other.copyOf("orders").loads == 2 })
		w.db.Write("orders", rowOf(7, "first"))

		w.expectEqualIn(other, "orders")
		if r := w.target.copyOf("orders"); r.changes != 1 || r.loads != 1 {
			w.t.Errorf("the first target has got %d changes and %d loads, want one of each", r.changes, r.loads)
		}
	})
}

func TestPollingGoesOnWhileATargetCannotLoad(t *testing.T) {
	inPolledWorld(t, pollspec.Spec{}, func(w *world) {
		other := w.addTarget("other")
		other.isDown.Store(true)
		w.sync()

		w.db.Write("orders", rowOf(98, "updated"), rowOf(99, "")[:1])
		w.expectEqual("orders")
		other.isDown.Store(false)

		w.expectEqualIn(other, "orders")
		if changes := w.target.copyOf("orders").changes; changes != 2 {
			w.t.Errorf("the first target has got %d changes, want 2", changes)
		}
	})
}

func TestPollingSendsNothingForAChangeOfAnExcludedColumn(t *testing.T) {
	inPolledWorld(t, pollspec.Spec{}, func(w *world) {
		w.sync()
		before := w.target.copyOf("orders").position

		w.db.Write("orders", tablesource.Row{int64(1), secret + "2", "first"})
		time.Sleep(time.Minute)

		if after := w.target.copyOf("orders").position; after != before || w.rowsRead() < 500 {
			t.Errorf("after %d rows were read, the replica has moved from %v to %v", w.rowsRead(), before, after)
		}
	})
}

func TestSlowComparisonsKeepTheirRateAndDoNotOverlap(t *testing.T) {
	inPolledWorld(t, pollspec.Spec{RowsPerSecond: 2}, func(w *world) {
		w.sync()
		before := w.rowsRead()

		time.Sleep(200 * time.Second)

		if rows := w.rowsRead() - before; rows < 350 || rows > 402 {
			t.Errorf("%d rows were read in 200 s, want about 400", rows)
		}
	})
}

// withRestlessTable lists a table that seems to be altered whenever it is described.
type withRestlessTable struct{ *memorysource.Session }

func (s withRestlessTable) Tables(ctx context.Context) ([]tablesource.Name, error) {
	names, err := s.Session.Tables(ctx)
	return append(names, memorysource.NameOf("restless")), err
}

func TestATableThatKeepsChangingDoesNotStallTheOthers(t *testing.T) {
	test := func(w *world) {
		w.open = func() tablesource.Source { return withRestlessTable{w.db.Open()} }
		w.sync()

		w.db.Write("orders", rowOf(1, "updated"))

		w.expectEqual("orders")
		w.awaitState("restless", connectapi.TablePaused)
	}
	inEachWorld(t, test)
	inPolledWorld(t, pollspec.Spec{}, test)
}
