package control

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

const gigabyte = 1_000_000_000

// withRecords returns backlogs in which each table has so many records of 10 MB, and the budget has room for 1,000.
func withRecords(counts map[string]int64) Backlogs {
	b := Backlogs{Budget: Budget{Bytes: 10 * gigabyte}, Topics: map[string]Topic{}, Committed: map[Key]int64{}}
	for table, count := range counts {
		b.Topics[topicOf(table)] = Topic{End: count, Bytes: count * 10_000_000}
	}
	return b
}

func TestATargetThatIsDownFillsOurDiskBeforeThatOfTheSource(t *testing.T) {
	w := newWorld(t, "b")
	w.sink("all").Mode = "history"

	within, deleted := Pace(Pacing{}, w.flow, withRecords(map[string]int64{"b": 1000}), w.now)
	if within.IsThrottled || len(deleted) > 0 || within.Usage.Bytes != 10*gigabyte {
		t.Errorf("within the budget it deletes %v, with %+v", deleted, within)
	}

	pacing := within
	for _, c := range []struct {
		committed   int64
		isThrottled bool
	}{{0, true}, {100, true}, {102, false}} {
		b := withRecords(map[string]int64{"b": 1001})
		b.Committed[Key{"all", topicOf("b")}] = c.committed
		if pacing, deleted = Pace(pacing, w.flow, b, w.now); pacing.IsThrottled != c.isThrottled || deleted[topicOf("b")] != c.committed {
			t.Errorf("at offset %d it deletes %v, with %+v", c.committed, deleted, pacing)
		}
	}
}

func TestTheLargestBacklogOfAMirrorIsGivenUpFirst(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.sink("some").Mode = "history"
	b := withRecords(map[string]int64{"a": 700, "b": 200, "c": 150})

	pacing, deleted := Pace(Pacing{}, w.flow, b, w.now)

	if pacing.IsThrottled || !maps.Equal(deleted, map[string]int64{topicOf("b"): 199}) {
		t.Errorf("it deletes %v, with %+v", deleted, pacing)
	}

	// The mirror is resynced anyway, so its later changes are not kept either.
	b.Topics[topicOf("b")] = Topic{Start: 199, End: 210, Bytes: 110_000_000}
	if _, deleted = Pace(pacing, w.flow, b, w.now); !maps.Equal(deleted, map[string]int64{topicOf("b"): 209}) {
		t.Errorf("later it deletes %v", deleted)
	}
}

func TestAPipelineLeavesItToAnotherThatHasMore(t *testing.T) {
	for name, c := range map[string]struct {
		mode        string
		other       Usage
		isThrottled bool
	}{
		"a larger mirror":         {"mirror", Usage{Bytes: 7 * gigabyte, Replaceable: 7 * gigabyte}, false},
		"a smaller mirror":        {"history", Usage{Bytes: 7 * gigabyte, Replaceable: gigabyte}, false},
		"a larger history":        {"history", Usage{Bytes: 7 * gigabyte}, false},
		"one that is paused, too": {"history", Usage{Bytes: 7 * gigabyte, IsHeld: true}, true},
	} {
		w, b := newWorld(t, "b"), withRecords(map[string]int64{"b": 400})
		w.sink("all").Mode, b.Budget.Others = c.mode, []Usage{c.other}

		pacing, deleted := Pace(Pacing{}, w.flow, b, w.now)

		if pacing.IsThrottled != c.isThrottled || len(deleted) > 0 {
			t.Errorf("beside %s it deletes %v, with %+v", name, deleted, pacing)
		}
	}
}

func TestAHistoryLosesOnlyItsOldestChangesAtTheEndOfTheBudget(t *testing.T) {
	topic := topicOf("b")
	for name, arrange := range map[string]func(*world){
		"a paused table": func(w *world) {
			w.sink("all").Tables = map[string]connectapi.TableStatus{topic: {Topic: topic, State: connectapi.TablePaused}}
		},
		"a load": func(w *world) {
			w.sink("all").Tables = map[string]connectapi.TableStatus{topic: {Topic: topic, Loads: "[{}]"}}
		},
		"too much WAL": func(w *world) { w.flow.MaxRetainedBytes, w.flow.Source.Log.RetainedBytes = gigabyte, gigabyte+1 },
	} {
		w := newWorld(t, "b")
		w.sink("all").Mode = "history"
		arrange(w)

		pacing, deleted := Pace(Pacing{}, w.flow, withRecords(map[string]int64{"b": 1100}), w.now)

		if before := deleted[topic]; pacing.IsThrottled || before < 200 || before > 202 {
			t.Errorf("with %s it deletes %v, with %+v", name, deleted, pacing)
		}
	}
}

func TestAHistoryThatIsDownHoldsUpTheOthersOnlyForAWhile(t *testing.T) {
	w, a := newWorld(t, "a"), topicOf("a")
	w.sink("some").Mode = "history"
	b := withRecords(map[string]int64{"a": 1100})
	b.Committed[Key{"all", a}] = 1100

	first, deleted := Pace(Pacing{}, w.flow, b, w.now)
	if !first.IsThrottled || len(deleted) > 0 {
		t.Errorf("at first it deletes %v, with %+v", deleted, first)
	}

	later, deleted := Pace(first, w.flow, b, w.now.Add(patience))
	if later.IsThrottled || deleted[a] < 200 || deleted[a] > 202 {
		t.Errorf("later it deletes %v, with %+v", deleted, later)
	}
}

// The targets of one pipeline stop, fail and recover at random, while the source writes unless it is paused.
func TestTheBudgetBoundsTheTopicsAndNothingElseDeletesChanges(t *testing.T) {
	const recordBytes, budget, mostAtOnce = 10_000_000, 10 * gigabyte, 20
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	w := newWorld(t, "a1", "a2", "b")
	w.sink("some").Mode = "history"
	b, isStopped := withRecords(nil), map[string]bool{}
	var pacing Pacing

	for range 20_000 {
		w.now = w.now.Add(time.Second)
		key := w.keys()[random.IntN(len(w.keys()))]
		switch n := random.IntN(1000); {
		case n < 3:
			isStopped[key.Target] = !isStopped[key.Target]
		case n < 6:
			w.sink(key.Target).Tables = map[string]connectapi.TableStatus{key.Topic: {Topic: key.Topic, State: connectapi.TableFailed}}
		case n < 9:
			w.sink(key.Target).Tables = nil
		}

		if topic := b.Topics[key.Topic]; !pacing.IsThrottled {
			topic.End += random.Int64N(mostAtOnce)
			b.Topics[key.Topic] = Topic{topic.Start, topic.End, (topic.End - topic.Start) * recordBytes}
		}
		var total int64
		for _, key := range w.keys() {
			if !isStopped[key.Target] && !isHalted(w.sink(key.Target).Tables[key.Topic]) {
				b.Committed[key] = b.Topics[key.Topic].End
			}
		}
		for _, topic := range b.Topics {
			total += topic.Bytes
		}

		var deleted map[string]int64
		wasExhausted := pacing.IsExhausted
		pacing, deleted = Pace(pacing, w.flow, b, w.now)
		for name, before := range deleted {
			key, topic := Key{"some", name}, b.Topics[name]
			isLost := w.flow.Keeps(*w.sink("some"), w.flow.Source.Tables[name]) && before > max(b.Committed[key], topic.Start)
			if isLost && total <= budget && !wasExhausted {
				t.Fatalf("with %d bytes it deletes changes of a history: %v of %+v", total, deleted, b)
			}
			b.Topics[name] = Topic{before, topic.End, (topic.End - before) * recordBytes}
		}
		if total > budget+budget/10 {
			t.Fatalf("the topics have %d bytes: %+v, with %+v", total, b, pacing)
		}
	}
}

func TestTheDefaultBudgetIsHalfOfWhatIsFreeOrTaken(t *testing.T) {
	w, b := newWorld(t, "b"), withRecords(map[string]int64{"b": 3000})
	b.FreeBytes = 60 * gigabyte
	others := []Usage{{Bytes: 10 * gigabyte}}

	if got := BudgetOf(w.flow, b, others).Bytes; got != 50*gigabyte {
		t.Errorf("the default is %d", got)
	}
	if b.Limits.Budget = 7; BudgetOf(w.flow, b, others).Bytes != 7 {
		t.Errorf("a budget of 7 gives %+v", BudgetOf(w.flow, b, others))
	}
}

func TestAPausedPipelineGivesUpOnlyTheBacklogsOfMirrors(t *testing.T) {
	for mode, want := range map[string]map[string]int64{"mirror": {topicOf("b"): 949}, "history": {}} {
		w, b := newWorld(t, "b"), withRecords(map[string]int64{"b": 950})
		w.sink("all").Mode, b.Budget.Others = mode, []Usage{{Bytes: gigabyte}}

		if pacing, deleted := Hold(Pacing{}, w.flow, b); !pacing.Usage.IsHeld || !maps.Equal(deleted, want) {
			t.Errorf("for a %s it deletes %v, with %+v", mode, deleted, pacing)
		}
	}
}

func TestTheChangesOfAFinishedLoadCountAtTheEndOfTheBudget(t *testing.T) {
	w, topic := newWorld(t, "b"), topicOf("b")
	w.sink("all").Mode = "history"
	w.sink("all").Tables = map[string]connectapi.TableStatus{topic: {Topic: topic, Loads: "[{}]"}}
	pacing, _ := Pace(Pacing{}, w.flow, withRecords(map[string]int64{"b": 990}), w.now)

	w.sink("all").Tables = nil
	if pacing, deleted := Pace(pacing, w.flow, withRecords(map[string]int64{"b": 1010}), w.now); !pacing.IsThrottled || len(deleted) > 0 {
		t.Errorf("it deletes %v, with %+v", deleted, pacing)
	}
}

func TestTheSinksKeepTheNamesThatEarlierRulesHaveGiven(t *testing.T) {
	before := api.Pipeline{Tables: []api.TableRule{{Match: "users", To: "clients"}, {Match: "a", To: "b"}, {Match: "*"}}}
	after := api.Pipeline{Tables: []api.TableRule{{Match: "users"}, {Match: "a", To: "b"}}}
	configs := map[string]map[string]string{"shop.copy": {streamspec.HidingKey: `{"former_names": ["customers"]}`}}

	if got := FindFormerNames(before, after, configs).Streams; !slices.Equal(got, []string{"clients", "customers"}) {
		t.Errorf("the former names are %q", got)
	}
}

func TestTheTrendSaysHowLongTheBudgetLasts(t *testing.T) {
	var trend Trend
	now := time.Unix(1e9, 0)
	for second := range int64(600) {
		trend.Note(now.Add(time.Duration(second)*time.Second), 1000*min(second, 400))
		if got := trend.TimeUntil(1_000_000); second == 300 && got != 700*time.Second || second == 599 && got != 0 {
			t.Errorf("after %d seconds it lasts %v", second, got)
		}
	}
}
