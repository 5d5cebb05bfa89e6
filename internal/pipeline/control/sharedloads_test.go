package control

import (
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestALoadWaitsForATargetThatIsStarting(t *testing.T) {
	table := connectapi.TableStatus{Table: "shop.orders", Topic: "p.table.shop.orders"}
	for name, c := range map[string]struct {
		target    Side
		isAwaited bool
	}{
		"without a task yet":   {Side{}, true},
		"without a report yet": {Side{IsRunning: true}, true},
		"failed":               {Side{Failure: "it has failed"}, false},
		"paused":               {Side{IsPaused: true}, false},
		"unreachable":          {Side{IsRunning: true, IsUnreachable: true}, false},
		"with other tables":    {Side{IsRunning: true, Patterns: []string{"customers"}}, false},
	} {
		c.target.Name = "lake"

		got := State{}.hasUndecidedTarget(Flow{Prefix: "p", Targets: []Side{c.target}}, table, 1)

		if got != c.isAwaited {
			t.Errorf("a target %s is awaited: %t, want %t", name, got, c.isAwaited)
		}
	}
}

// runWithout is like run while one table of a target reads nothing.
func (w *world) runWithout(stalled Key, d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); w.now = w.now.Add(500 * time.Millisecond) {
		w.control()
		for len(w.signals) > 0 {
			w.readSignal()
		}
		for _, key := range w.keys() {
			for key != stalled && len(w.unread[key]) > 0 {
				w.readRecord(key)
			}
		}
	}
}

// newWorldWithANeed returns a world in which two targets need a load, and only the first has found that out.
func newWorldWithANeed(t *testing.T) (w *world, first, second Key) {
	w, first, second = newWorld(t, "a"), Key{"all", topicOf("a")}, Key{"some", topicOf("a")}
	w.run(5 * time.Second)
	w.needsLoad[first], w.needsLoad[second] = true, true
	w.report(first, 0)
	return w, first, second
}

func TestTargetsShareALoadWhoseNeedTheyFindAtDifferentTimes(t *testing.T) {
	w, first, second := newWorldWithANeed(t)

	w.runWithout(second, 5*time.Second)
	w.run(time.Minute)

	if a, b := w.loads[first], w.loads[second]; len(a) != 1 || len(b) != 1 || a[0] != b[0] {
		t.Errorf("the targets are loaded at %v and at %v", a, b)
	}
}

func TestALoadWaitsOnlyAWhileForAStalledTargetAndNotForOneThatIsDown(t *testing.T) {
	for isDown, limit := range map[bool]time.Duration{true: time.Second, false: 21 * time.Second} {
		w, first, second := newWorldWithANeed(t)
		w.sink(second.Target).IsUnreachable = isDown

		w.runWithout(second, limit)

		if len(w.loads[first]) != 1 {
			t.Errorf("after %v the other target has had %d loads", limit, len(w.loads[first]))
		}
	}
}

func TestASingleRunWaitsLongerUnlessTransactionsAreWhole(t *testing.T) {
	for isTransactional, wantLoads := range map[bool]int{false: 0, true: 1} {
		w, first, second := newWorldWithANeed(t)
		w.flow.RunsOnce, w.sink(second.Target).IsTransactional = true, isTransactional

		w.runWithout(second, 90*time.Second)
		early := len(w.loads[first])
		w.runWithout(second, time.Minute)

		if late := len(w.loads[first]); early != wantLoads || late != 1 {
			t.Errorf("with whole transactions %t, there were %d loads early and %d late", isTransactional, early, late)
		}
	}
}
