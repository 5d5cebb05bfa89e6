package control

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// world is a source, its topics and two sinks, as far as the controller sees them.
type world struct {
	t     *testing.T
	now   time.Time
	state State
	flow  Flow

	signals   []streamformat.Signal // that the source has not read
	unread    map[Key][]record
	needsLoad map[Key]bool
	isBroken  map[Key]bool // no load helps
	loads     map[Key][]time.Time
	sent      int
	isPaced   bool // the sinks hold changes back
}

// record is a barrier, or else a load.
type record struct{ barrier int64 }

func topicOf(table string) string {
	return streamformat.TopicOf("p", tablestream.Name{Namespace: "db", Table: table})
}

func newWorld(t *testing.T, tables ...string) *world {
	w := &world{
		t: t, now: time.Unix(1e9, 0),
		unread: map[Key][]record{}, needsLoad: map[Key]bool{}, isBroken: map[Key]bool{}, loads: map[Key][]time.Time{},
		flow: Flow{
			Prefix:  "p",
			Source:  Side{IsRunning: true, Tables: map[string]connectapi.TableStatus{}},
			Targets: []Side{{Name: "all", IsRunning: true}, {Name: "some", IsRunning: true, Patterns: []string{"a*"}}},
		},
	}
	for _, table := range tables {
		w.flow.Source.Tables[topicOf(table)] = connectapi.TableStatus{Topic: topicOf(table), Table: "db." + table, State: connectapi.TableStreaming}
	}
	return w
}

func (w *world) keys() (keys []Key) {
	for _, topic := range slices.Sorted(maps.Keys(w.flow.Source.Tables)) {
		for _, target := range w.flow.Targets {
			if target.Name == "all" || strings.Contains(topic, ".db.a") {
				keys = append(keys, Key{target.Name, topic})
			}
		}
	}
	return keys
}

func (w *world) sink(name string) *Side {
	return &w.flow.Targets[slices.IndexFunc(w.flow.Targets, func(s Side) bool { return s.Name == name })]
}

func (w *world) setSourceState(topic string, state connectapi.TableState) {
	table := w.flow.Source.Tables[topic]
	table.State = state
	w.flow.Source.Tables[topic] = table
}

// control makes a step, and checks what holds for every one.
func (w *world) control() {
	w.t.Helper()
	before := w.state
	kept := maps.Clone(before.tables)
	next, signals := Step(before, w.flow, w.now)
	if again, same := Step(before, w.flow, w.now); !reflect.DeepEqual(next, again) || !reflect.DeepEqual(signals, same) ||
		!maps.Equal(kept, before.tables) {
		w.t.Fatal("the step is no pure function")
	}

	for i, signal := range signals {
		if isLast := i == len(signals)-1; isLast != (signal.Action == streamformat.ActionBarrier) || isLast && signal.Barrier <= before.Barrier {
			w.t.Fatalf("after barrier %d come %+v, which must end with one higher barrier", before.Barrier, signals)
		}
		for _, topic := range signal.Topics {
			for _, target := range signal.Targets {
				key, sink := Key{target, topic}, w.sink(target).Tables[topic]
				if awaited := before.tables[key].awaited; !sink.NeedsLoad || awaited == 0 || sink.Barrier < awaited ||
					w.flow.Source.Tables[topic].State == connectapi.TablePaused {
					w.t.Fatalf("%v gets a load with %+v, and awaits barrier %d", key, sink, awaited)
				}
				if slices.Contains(w.unread[key], record{}) && w.unread[key][len(w.unread[key])-1].barrier >= sink.Barrier {
					w.t.Fatalf("%v gets a load while another is on its way", key)
				}
				w.loads[key] = append(w.loads[key], w.now)
			}
		}
	}
	w.state, w.signals, w.sent = next, append(w.signals, signals...), w.sent+len(signals)
}

func (w *world) readSignal() {
	if len(w.signals) == 0 {
		return
	}
	signal := w.signals[0]
	w.signals = w.signals[1:]

	for _, key := range w.keys() {
		switch table := w.flow.Source.Tables[key.Topic]; {
		case table.State == connectapi.TablePaused:
		case signal.Action == streamformat.ActionBarrier:
			table.Barrier = signal.Barrier
			w.flow.Source.Tables[key.Topic] = table
			if len(signal.Topics) == 0 || slices.Contains(signal.Topics, key.Topic) {
				w.unread[key] = append(w.unread[key], record{signal.Barrier})
			}
		case slices.Contains(signal.Topics, key.Topic) && slices.Contains(signal.Targets, key.Target):
			w.unread[key] = append(w.unread[key], record{})
		}
	}
}

func (w *world) readRecord(key Key) {
	sink := w.sink(key.Target)
	if len(w.unread[key]) == 0 || !sink.IsRunning {
		return
	}
	r := w.unread[key][0]
	w.unread[key] = w.unread[key][1:]

	w.needsLoad[key] = w.isBroken[key] || w.needsLoad[key] && r.barrier != 0
	w.report(key, r.barrier)
}

func (w *world) report(key Key, barrier int64) {
	sink := w.sink(key.Target)
	if sink.Tables == nil {
		sink.Tables = map[string]connectapi.TableStatus{}
	}
	status := connectapi.TableStatus{Topic: key.Topic, State: connectapi.TableStreaming, Barrier: max(barrier, sink.Tables[key.Topic].Barrier)}
	status.Commits.IsPaced = w.isPaced
	if w.needsLoad[key] {
		status.State, status.NeedsLoad, status.Cause = connectapi.TableResyncing, true, "records are missing"
	}
	sink.Tables[key.Topic] = status
}

// run lets everything work without faults.
func (w *world) run(d time.Duration) {
	w.t.Helper()
	for end := w.now.Add(d); w.now.Before(end); w.now = w.now.Add(500 * time.Millisecond) {
		w.control()
		for len(w.signals) > 0 {
			w.readSignal()
		}
		for _, key := range w.keys() {
			for range w.unread[key] {
				w.readRecord(key)
			}
		}
	}
}

func TestTablesConvergeWhateverIsLostOrRestarted(t *testing.T) {
	seed := testenv.Seed(t)
	for round := range uint64(60) {
		random, w := rand.New(rand.NewPCG(seed, round)), newWorld(t, "a1", "a2", "b")
		keys := w.keys()
		w.isPaced = round%2 == 1

		for range 400 {
			switch key, n := keys[random.IntN(len(keys))], random.IntN(100); {
			case n < 25:
				w.control()
			case n < 40:
				w.readSignal()
			case n < 75:
				w.readRecord(key)
			case n < 85:
				w.now = w.now.Add(time.Duration(random.IntN(3000)) * time.Millisecond)
			case n < 90 && w.sink(key.Target).IsRunning:
				w.needsLoad[key] = true
				w.report(key, 0)
			case n < 92: // the source is killed
				w.signals = nil
			case n < 95:
				sink := w.sink(key.Target)
				sink.IsRunning, sink.Tables = random.IntN(3) > 0, nil
			case n < 97:
				w.setSourceState(key.Topic, []connectapi.TableState{connectapi.TablePaused, connectapi.TableStreaming}[random.IntN(2)])
			case n < 98: // another leader, whose clock is ahead
				w.state, w.now = State{}, w.now.Add(time.Second)
			default:
				var signal streamformat.Signal
				w.state, signal = Request(w.state, w.flow, w.now)
				w.signals = append(w.signals, signal)
			}
		}

		for _, key := range keys {
			w.sink(key.Target).IsRunning = true
			w.setSourceState(key.Topic, connectapi.TableStreaming)
		}
		var requested int64
		if round%4 < 2 { // otherwise the controller's own barriers have to do
			w.state, _ = Request(w.state, w.flow, w.now) // its signal is lost
			requested = w.state.Barrier
		}
		w.run(maxLoadDelay + 2*maxResendDelay)
		if w.isPaced { // barriers are repeated less often
			w.run(2 * longestAutoInterval)
		}

		for _, key := range keys {
			if got := w.sink(key.Target).Tables[key.Topic]; w.needsLoad[key] || got.Barrier < requested {
				t.Fatalf("round %d: %v ends as %+v, want barrier %d", round, key, got, requested)
			}
		}
		sent := w.sent
		if w.run(time.Minute); w.sent != sent || len(w.state.tables) > 0 {
			t.Fatalf("round %d: at rest it sends %d signals and remembers %v", round, w.sent-sent, w.state.tables)
		}
	}
}

func TestLoadsThatDoNotHelpBackOffAndFailTheirTable(t *testing.T) {
	w, broken := newWorld(t, "a", "b"), Key{"all", topicOf("a")}
	w.isBroken[broken] = true
	stateOf := func() api.TableState { return Tables(w.flow, w.state, Lags{}, w.now)[0].Targets["all"] }

	w.run(15 * time.Second)
	if got := stateOf(); len(w.loads[broken]) != MaxLoads-1 || got.State != api.TableResyncing {
		t.Errorf("after %d loads it is %+v", len(w.loads[broken]), got)
	}
	w.run(20 * time.Minute)

	var pauses []time.Duration
	for i, at := range w.loads[broken][1:] {
		pauses = append(pauses, at.Sub(w.loads[broken][i]))
	}
	if got, want := fmt.Sprint(pauses), "[1s 2s 4s 8s 16s 32s 1m4s 2m8s 4m16s 5m0s 5m0s]"; got != want || len(w.loads) != 1 {
		t.Errorf("%d tables got loads, with the pauses %s, want %s", len(w.loads), got, want)
	}
	if got := stateOf(); got.State != api.TableFailed || !strings.Contains(got.Cause, "records are missing") {
		t.Errorf("it is %+v", got)
	}

	w.isBroken[broken] = false
	if w.run(maxLoadDelay); stateOf().State != api.TableStreaming {
		t.Errorf("after a load has helped it is %+v", stateOf())
	}
}

func TestALoadAfterAnEditIsNotDelayed(t *testing.T) {
	w, key := newWorld(t, "a", "b"), Key{"all", topicOf("a")}
	w.isBroken[key] = true
	w.run(10 * time.Second)
	before := len(w.loads[key])

	w.flow.Config = "edited"
	if w.run(time.Second); len(w.loads[key]) == before {
		t.Errorf("after %d loads, the next one has waited", before)
	}
}

func TestOneSignalLoadsAllTablesOfTheSameTargets(t *testing.T) {
	w := newWorld(t, "a1", "a2", "b1", "b2")
	for _, key := range w.keys() {
		w.needsLoad[key] = true
	}

	w.run(500 * time.Millisecond)
	w.control()

	var got []string
	for _, signal := range w.signals {
		got = append(got, fmt.Sprintf("%s %d %v", signal.Action, len(signal.Topics), signal.Targets))
	}
	if want := []string{"load 2 [all some]", "load 2 [all]", "barrier 0 []"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBarriersPassThoseOfALeaderWithAFasterClock(t *testing.T) {
	w := newWorld(t, "a")
	w.run(time.Second)
	earlier := w.state.Barrier

	if _, signal := Request(State{}, w.flow, w.now.Add(-time.Hour)); signal.Barrier <= earlier {
		t.Errorf("barrier %d follows %d", signal.Barrier, earlier)
	}
}

func TestATargetThatIsAwayDoesNotMakeALakeCommitAllTheTime(t *testing.T) {
	w := newWorld(t, "a")
	w.run(time.Second)
	lake := w.sink("all").Tables[topicOf("a")]
	lake.Commits.IsPaced = true
	w.sink("all").Tables[topicOf("a")] = lake

	w.state, _ = Request(w.state, w.flow, w.now)
	w.sent = 0
	for range 3600 {
		w.now = w.now.Add(time.Second)
		w.control()
	}

	if w.sent < 12 || w.sent > 20 {
		t.Errorf("a barrier without an answer is sent %d more times in an hour", w.sent)
	}
}

func TestAResyncSendsNoBarrierThroughOtherTablesOfALakeUnlessAUserWaits(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.isPaced = true
	w.run(time.Minute)
	resynced, other := Key{"some", topicOf("a")}, Key{"all", topicOf("b")}
	barrierOf := func(key Key) int64 { return w.sink(key.Target).Tables[key.Topic].Barrier }

	before := barrierOf(other)
	w.needsLoad[resynced] = true
	w.report(resynced, 0)
	if w.run(time.Minute); w.needsLoad[resynced] {
		t.Fatal("the table got no load")
	}
	if barrierOf(other) != before {
		t.Errorf("the other table has gone from barrier %d to %d", before, barrierOf(other))
	}

	w.state, _ = Request(w.state, w.flow, w.now) // its signal is lost
	w.needsLoad[resynced] = true
	w.report(resynced, 0)
	if w.run(time.Millisecond); barrierOf(other) < w.state.requested { // that is one step
		t.Errorf("the other table has barrier %d, and a user waits for %d", barrierOf(other), w.state.requested)
	}
}

func TestNamesWithDotsAreMatched(t *testing.T) {
	for _, name := range []tablestream.Name{{Namespace: "a.b", Table: "c"}, {Namespace: "a", Table: "b.c"}, {Namespace: "Ä", Table: "x y"}} {
		if got := (Flow{Prefix: "p"}).NameOf(connectapi.TableStatus{Topic: streamformat.TopicOf("p", name), Table: name.String()}); got != name {
			t.Errorf("got %#v, want %#v", got, name)
		}
	}
}

func TestATargetThatRefusesEachLoadGetsNoFurtherOneUntilAnEdit(t *testing.T) {
	w, topic := newWorld(t, "b"), topicOf("b")
	sink := connectapi.TableStatus{Topic: topic, State: connectapi.TableFailed, NeedsLoad: true, Cause: "a row is refused", Rows: 1}
	loadsInADay := func() (loads int) {
		for range 24 * 60 {
			sink.Barrier, w.now = w.state.Barrier, w.now.Add(time.Minute)
			w.sink("all").Tables = map[string]connectapi.TableStatus{topic: sink}
			var signals []streamformat.Signal
			if w.state, signals = Step(w.state, w.flow, w.now); len(signals) > 1 {
				loads++
			}
		}
		return loads
	}

	loads, cause := loadsInADay(), Tables(w.flow, w.state, Lags{}, w.now)[0].Targets["all"].Cause
	if loads != MaxLoads || !strings.HasPrefix(cause, sink.Cause) || !strings.HasSuffix(cause, "penstock pipeline resync") {
		t.Errorf("it gets %d loads, and has the cause %q", loads, cause)
	}

	w.flow.Config = "edited"
	if loads := loadsInADay(); loads != MaxLoads {
		t.Errorf("after an edit it gets %d loads", loads)
	}
}

func TestATableIsAProblemFromItsFailureUntilItStreams(t *testing.T) {
	w, topic := newWorld(t, "b"), topicOf("b")
	for _, c := range []struct {
		state    connectapi.TableState
		problems int
	}{{"resyncing", 0}, {"failed", 1}, {"resyncing", 1}, {"resyncing", 1}, {"streaming", 0}, {"resyncing", 0}} {
		w.sink("all").Tables = map[string]connectapi.TableStatus{topic: {Topic: topic, State: c.state, Cause: "why"}}
		w.state, _ = Step(w.state, w.flow, w.now)

		status := api.PipelineStatus{Targets: []api.PipelineConnector{{Name: "all"}}, Tables: Tables(w.flow, w.state, Lags{}, w.now)}
		if Summarize(&status); len(status.Problems) != c.problems {
			t.Errorf("in the state %s, the problems are %q", c.state, status.Problems)
		}
	}
}

func TestASourceThatCannotWriteToItsBrokerIsNotStreaming(t *testing.T) {
	source := api.PipelineConnector{State: api.Running, HasListed: true, IsStalled: true, Problem: "it waits: the broker"}
	status := api.PipelineStatus{Source: source}

	Summarize(&status)

	if status.State != api.TableFailed || !slices.Equal(status.Problems, []string{"the source makes no progress (it waits: the broker)"}) {
		t.Errorf("the state is %s, with the problems %q", status.State, status.Problems)
	}
}
