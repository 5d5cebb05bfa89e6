package load

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// comparingTask is a source's task that only notes its marks.
type comparingTask struct {
	*Scheduler
	now    time.Time
	marks  []string
	loaded []string // the targets that can't stand in for others
}

func newComparingTask() *comparingTask {
	k := &comparingTask{Scheduler: NewScheduler(slog.New(slog.DiscardHandler)), now: time.Now()}
	k.workers.takeSettings(Settings{Targets: []Target{
		{Name: "history"}, {Name: "lake", MayCompare: true, Adopts: []string{"orders"}}, {Name: "search", MayCompare: true},
	}})
	return k
}

func (*comparingTask) EstimateSize(string, *tablestream.Scope) (tablescan.Size, error) {
	return tablescan.Size{Rows: 10 * smallRows}, nil
}
func (*comparingTask) HasPassed(sourcedb.Place) (bool, error) { return true, nil }
func (*comparingTask) Note(string, json.RawMessage)           {}
func (*comparingTask) Fail(string, *Failure) error            { return nil }

func (*comparingTask) Describe(string, *tablestream.Scope) (*Description, error) {
	return &Description{Members: []string{"t"}}, nil
}

func (k *comparingTask) NoteLoaded(_ string, targets []string) {
	k.loaded = append(k.loaded, targets...)
}

func (k *comparingTask) Send(topic string, h streamformat.Header, _ *sourcedb.Place) {
	k.marks = append(k.marks, fmt.Sprintf("%s %s %s", topic, h.Ranges.Step, strings.Join(h.Targets, "+")))
}

func (k *comparingTask) request(topic string, r Request) {
	k.Loads.Queue(topic, tablestream.Name{Table: topic}, r)
}

// expectMarks lets some time pass, and fails the test unless the next step sends just some marks.
func (k *comparingTask) expectMarks(t *testing.T, after time.Duration, want ...string) {
	t.Helper()
	k.now = k.now.Add(after + reviewInterval)
	k.workers.noteCall("worker", k.now)
	if _, err := k.Step(k.now, k); err != nil {
		t.Fatal(err)
	}

	if !slices.Equal(k.marks, want) {
		t.Errorf("the marks are %q, want %q", k.marks, want)
	}
	k.marks = nil
}

func TestAllComparisonsBeginAtOnceWhileLargeLoadsTakeTurns(t *testing.T) {
	k := newComparingTask()

	k.request("items", Request{Compares: ComparesAny})
	k.request("orders", Request{Compares: ComparesAny})

	k.expectMarks(t, 0, "items compare lake", "items compare search", "orders compare lake", "orders compare search", "items begin history")
	if loadsFor := k.Loads.LoadsFor("orders"); loadsFor != "history,lake,search" {
		t.Errorf("barriers wait for the targets %q", loadsFor)
	}
}

func TestOnlyATargetThatAdoptsANewTableComparesIt(t *testing.T) {
	k := newComparingTask()

	k.request("orders", Request{Compares: ComparesAdopted})

	k.expectMarks(t, 0, "orders compare lake", "orders begin history+search")
}

func TestARequestForALoadWinsOverOneForAComparison(t *testing.T) {
	k := newComparingTask()

	k.request("orders", Request{Targets: []string{"lake"}})
	k.request("orders", Request{Targets: []string{"lake", "search"}, Compares: ComparesAny})
	k.expectMarks(t, 0, "orders compare search", "orders begin lake")

	k.request("orders", Request{Targets: []string{"search"}})
	if left := k.Comparisons.List(); len(left) > 0 {
		t.Errorf("a load has not replaced %+v", left)
	}
}

func TestEachOutcomeOfAComparisonHasItsSequel(t *testing.T) {
	for result, want := range map[comparisons.Result][]string{
		comparisons.Equal:    {"orders compared lake"},
		comparisons.Declined: nil,
		comparisons.Ignored:  {"orders begin lake"},
		comparisons.GivenUp:  {"orders begin lake"},
	} {
		k := newComparingTask()
		k.request("orders", Request{Targets: []string{"lake"}, Compares: ComparesAny})
		k.expectMarks(t, 0, "orders compare lake")

		k.Comparisons.End(comparisons.Outcome{Generation: k.Comparisons.List()[0].Generation, Result: result}, k)

		k.expectMarks(t, 0, want...)
		if k.Comparisons.HasAny() {
			t.Errorf("the result %s has not ended the comparison", result)
		}
		if result == comparisons.Equal && !slices.Equal(k.loaded, []string{"lake"}) {
			t.Errorf("after a comparison, the targets %q count as loaded", k.loaded)
		}
	}
}

func TestTheStatusShowsTheErrorOfAComparisonUntilItMakesProgress(t *testing.T) {
	k := newComparingTask()
	k.request("orders", Request{Targets: []string{"lake"}, Compares: ComparesAny})
	k.expectMarks(t, 0, "orders compare lake")
	generation := k.Comparisons.List()[0].Generation

	k.Comparisons.NoteFailure(comparisons.Failure{Generation: generation, Message: "too many connections"})
	failing := k.Status("orders", k.now).Loads[0]
	k.Comparisons.NoteProgress(generation, comparisons.Progress{Rows: 1})

	if later := k.Status("orders", k.now).Loads[0]; !strings.HasSuffix(failing.Cause, ": too many connections") || later.Cause != "" {
		t.Errorf("the causes are %q and then %q", failing.Cause, later.Cause)
	}
}

func TestTheNextTaskResumesAComparisonWithProgressAndRepeatsAnyOther(t *testing.T) {
	k := newComparingTask()
	k.request("orders", Request{Compares: ComparesAny})
	k.expectMarks(t, 0, "orders compare lake", "orders compare search", "orders begin history")
	lake := k.Comparisons.List()[0]
	lake.Progress = comparisons.Progress{Done: "1-3", Rows: 300}
	k.Comparisons.NoteProgress(lake.Generation, lake.Progress)
	stored := k.Checkpoint()

	next := newComparingTask()
	nameOf := func(topic string) (tablestream.Name, bool) { return tablestream.Name{Table: topic}, true }
	if err := next.Restore(map[string]Request{"orders": *stored.Requests["orders"]}, stored.Progress, nameOf); err != nil {
		t.Fatal(err)
	}

	next.expectMarks(t, 0, "orders compare search", "orders begin history")
	if resumed := next.Comparisons.List()[0]; resumed.Generation != lake.Generation || resumed.Progress != lake.Progress {
		t.Errorf("the comparison goes on as %+v, want %+v", resumed, lake)
	}
}
