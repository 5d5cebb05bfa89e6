package source_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablesource"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/memorysource"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// sync starts a world, and waits until the first load is in the stored offset.
func (w *world) sync() {
	w.t.Helper()
	w.start()
	w.expectEqual("orders")
	time.Sleep(2 * offsetInterval)
}

func TestChangesAndRestartsNeedNoSecondLoad(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.create("keyless", nil, 10)
		w.sync()

		for i := range 10 {
			for _, name := range []string{"orders", "keyless"} {
				w.db.Write(name, rowOf(i, "updated"), rowOf(200+i, "inserted"), rowOf(i/2, "")[:1])
			}
			time.Sleep(time.Duration(i) * offsetInterval / 5)
			w.start()
		}

		for _, name := range []string{"orders", "keyless"} {
			w.expectEqual(name)
			w.expectLoads(name, 1)
		}
	})
}

func TestALoadResumesAfterACrash(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.create("orders", idKey, 400)
		w.start()
		w.await("most rows are read", func() bool { return w.rowsRead() >= 300 })

		w.kill()
		before := w.rowsRead()
		w.db.Write("orders", rowOf(0, "loaded"), rowOf(399, "not loaded"))
		w.start()

		w.expectEqual("orders")
		if again := w.rowsRead() - before; again > 250 { // the offset lags behind the reads
			w.t.Errorf("%d of 400 rows were read after the crash", again)
		}
	})
}

func TestALoadBeginsAgainWithTheOtherLoader(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.start()
		w.await("half of the rows are read", func() bool { return w.rowsRead() >= 50 })

		w.kill()
		w.config["replica.loads"] = map[string]string{"ranges": "blocks", "blocks": "ranges"}[w.config["replica.loads"]]
		w.start()

		w.await("the load ends without a request", func() bool { return w.target.copyOf("orders").loads == 1 })
		w.expectEqual("orders")
	})
}

func TestAResyncShowsItsReasonAndLoadsOnlyItsTable(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.create("items", idKey, 5)
		w.sync()

		w.signal(streamformat.Signal{Action: streamformat.ActionLoad, Topics: []string{topicOf("orders")}, Reason: "a test"})

		if cause := w.awaitState("orders", connectapi.TableResyncing); cause != "a test" {
			w.t.Errorf("the cause is %q", cause)
		}
		w.expectEqual("orders")
		w.expectLoads("orders", 2)
		w.expectLoads("items", 1)
	})
}

func TestAnUnreadableTableIsRetriedWithBackoff(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.db.Drop("orders")
		w.create("orders", idKey, 5)
		w.setFault(func(method string) error { return map[string]error{"Read": errors.New("access denied")}[method] })
		w.start()

		cause := w.awaitState("orders", connectapi.TableFailed)
		time.Sleep(100 * time.Second)

		if tries := w.rowsRead(); tries != 5 || !strings.Contains(cause, "access denied") { // after 0, 5, 15, 35 and 75 seconds
			w.t.Errorf("the table was tried %d times, and shows %q", tries, cause)
		}
		w.setFault(nil)
		w.awaitState("orders", connectapi.TableStreaming)
		w.expectEqual("orders")
	})
}

func TestATableThatCannotBeDescribedPausesUntilItCan(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.sync()

		w.setFault(func(method string) error { return map[string]error{"Describe": errors.New("access denied")}[method] })
		w.awaitState("orders", connectapi.TablePaused)
		w.db.Write("orders", rowOf(1, "missed"))
		w.setFault(nil)

		w.expectEqual("orders")
	})
}

func TestAValueOfAWrongTypeFailsItsTableAndIsNotShown(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.create("items", idKey, 5)
		w.sync()

		w.db.Write("items", tablesource.Row{int64(1), 987654})
		w.db.Write("orders", rowOf(1, "later"))

		if cause := w.awaitState("items", connectapi.TableFailed); !strings.Contains(cause, "column hidden") || strings.Contains(cause, "987654") {
			w.t.Errorf("the cause is %q", cause)
		}
		w.expectEqual("orders")
	})
}

func TestARenamedHiddenColumnPausesItsTable(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.start()
		w.await("half of the rows are read", func() bool { return w.rowsRead() >= 50 })

		w.db.Create("orders", idKey, "renamed", "text")
		w.db.Write("orders", rowOf(1, "after the rename"))

		if cause := w.awaitState("orders", connectapi.TablePaused); !strings.Contains(cause, "lacks the column hidden") {
			w.t.Errorf("the cause is %q", cause)
		}
		loads := w.target.copyOf("orders").loads // a snapshot from before the rename may have ended its load
		w.start()
		w.resync("orders")
		time.Sleep(time.Minute)
		w.expectLoads("orders", loads)

		w.db.Create("orders", idKey, "hidden", "text")
		w.expectEqual("orders")
	})
}

func TestAColumnWithAnIDStaysHiddenWhenAnotherTakesItsName(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.db.Create("orders", idKey, "hidden#1", "text#2")
		w.sync()

		w.db.Create("orders", idKey, "old#1", "text#2", "hidden#3")
		time.Sleep(time.Minute)

		w.expectLoads("orders", 2) // the target fails the test if it gets a hidden value
	})
}

func TestAReplacedDatabaseWaitsForAUser(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.sync()

		w.db.Purge("second")
		w.db.Write("orders", rowOf(1, "in the other database"))
		time.Sleep(time.Minute)

		w.awaitState("orders", connectapi.TablePaused)
		w.expectLoads("orders", 1)
		w.signal(streamformat.Signal{Action: streamformat.ActionResume})
		w.expectEqual("orders")
	})
}

func TestASourceWithoutALogIsResyncedForANewRevision(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.open = func() tablesource.Source { return struct{ tablesource.Source }{w.db.Open()} }
		w.sync()
		w.sync()
		w.expectLoads("orders", 1)

		w.db.Write("orders", rowOf(1, "changed"))
		w.db.Create("orders", idKey, "hidden", "text")

		w.expectEqual("orders")
		w.expectLoads("orders", 2)
	})
}

// errorDropper is a source whose Read stops at an error of emit, but does not return it.
type errorDropper struct{ *memorysource.Session }

func (s errorDropper) Read(ctx context.Context, t tablesource.Table, r tablesource.Range, emit func(tablesource.Row) error) error {
	_ = s.Session.Read(ctx, t, r, emit)
	return nil
}

func TestALoadFailsIfItsSourceDropsTheErrorOfARow(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.open = func() tablesource.Source { return errorDropper{w.db.Open()} }
		w.db.Write("orders", tablesource.Row{int64(1), 987654})

		w.start()

		w.awaitState("orders", connectapi.TableFailed)
		w.expectLoads("orders", 0)
	})
}

// sparseLog is a source whose log moves before and after each snapshot. It returns an empty transaction only as the last one.
type sparseLog struct {
	*memorysource.Session
	db *memorysource.Database
}

func (s sparseLog) BeginSnapshot(ctx context.Context) (tablesource.Position, error) {
	s.db.Write("orders")
	defer s.db.Write("orders")
	return s.Session.BeginSnapshot(ctx)
}

func (s sparseLog) Changes(ctx context.Context, after tablesource.Position) ([]tablesource.Transaction, error) {
	all, err := s.Session.Changes(ctx, after)
	if len(all) == 0 {
		return nil, err
	}
	end := all[len(all)-1].End
	return slices.DeleteFunc(all, func(tx tablesource.Transaction) bool { return tx.Changes == nil && tx.End != end }), nil
}

func TestASnapshotNeedsNoTransactionThatEndsAtItsPosition(t *testing.T) {
	inEachWorld(t, func(w *world) {
		w.open = func() tablesource.Source { return sparseLog{w.db.Open(), w.db} }
		w.runRandomly(1)
	})
}

// A seed fixes the steps and their times. Goroutines that wake at the same instant may still run in any order.
func TestReplicasBecomeEqualUnderRandomFailures(t *testing.T) {
	first := testenv.Seed(t)
	for round := range uint64(testenv.Rounds(5, 300)) {
		t.Run(fmt.Sprint(first+round), func(t *testing.T) {
			inEachWorld(t, func(w *world) { w.runRandomly(first + round) })
		})
	}
}

func (w *world) runRandomly(seed uint64) {
	steps, faults := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
	names, keys := []string{"orders", "items", "keyless"}, map[string][]string{"orders": idKey, "items": idKey}
	w.create("items", idKey, 25)
	w.create("keyless", nil, 10)
	w.start()

	for range 4 {
		w.setFault(func(string) error {
			if faults.IntN(200) == 0 {
				return connectapi.NotConnectedError(errors.New("the connection is lost"))
			}
			return nil
		})
		for range 40 {
			name := names[steps.IntN(len(names))]
			w.step(steps, name, keys[name])
			time.Sleep(time.Duration(steps.Int64N(int64(offsetInterval))))
		}

		w.setFault(nil)
		for _, name := range names {
			w.expectEqual(name)
		}
	}
}

func (w *world) step(random *rand.Rand, name string, key []string) {
	switch n := random.IntN(100); {
	case n < 8:
		w.start()
	case n < 12:
		w.resync(name)
	case n < 15:
		w.db.Create(name, key, []string{"hidden", "text", "more"}[:2+random.IntN(2)]...)
	case n < 17:
		w.db.Drop(name)
		time.Sleep(time.Duration(random.IntN(7)) * time.Second)
		w.create(name, key, 15)
	case n < 19:
		w.db.Purge("first")
	default:
		text := fmt.Sprint("v", random.Uint32())
		w.db.Write(name, rowOf(random.IntN(110), text), rowOf(random.IntN(20), text), rowOf(random.IntN(50), "")[:1])
	}
}

//tier:race Its goroutines share state.

func TestATaskWithTooManyTablesFailsAndLosesNothing(t *testing.T) {
	tier.In(t, tier.Oracle)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, streamspec.InRanges)
		w.sync()
		w.kill()
		w.db.CreateLike("orders", connectapi.MaxTables)
		w.db.Write("orders", rowOf(1, "during the failure"))

		w.failures = make(chan error, 1)
		w.start()
		w.await("the task fails", func() bool { return len(w.failures) > 0 })
		w.kill()
		if err := <-w.failures; !strings.Contains(err.Error(), "selects 20001 tables") || len(w.tables) > connectapi.MaxTables {
			t.Errorf("the task reports %d tables, and fails with %v", len(w.tables), err)
		}

		w.failures, w.config["replica.rules"] = nil, strings.Replace(hidingRules, "*", "orders", 1)
		w.start()
		w.expectEqual("orders")
		w.expectLoads("orders", 1)
	})
}
