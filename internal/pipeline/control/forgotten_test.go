package control

import (
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
)

// newWorldWithUnlistedTable returns a world in which a target loads a table that the source does not list, and a function
// that returns the state of that table.
func newWorldWithUnlistedTable(t *testing.T, listed ...string) (*world, func() string) {
	w := newWorld(t, listed...)
	w.run(time.Minute)

	sink := w.sink("all")
	if sink.Tables == nil {
		sink.Tables = map[string]connectapi.TableStatus{}
	}
	sink.Tables[topicOf("z")] = connectapi.TableStatus{Topic: topicOf("z"), Table: "db.z", State: connectapi.TableLoading}
	return w, func() string { return Tables(w.flow, w.state, Lags{}, w.now)[len(listed)].Targets["all"].State }
}

func TestATableThatTheSourceHasForgottenIsShownAsDropped(t *testing.T) {
	for _, listed := range [][]string{{"a", "b"}, nil} {
		w, stateOf := newWorldWithUnlistedTable(t, listed...)

		w.run(2 * maxListingDelay)
		sent := w.sent
		w.run(time.Minute)

		if stateOf() != api.TableDropped || w.sent != sent || !w.state.IsSettled() {
			t.Errorf("beside the tables %v it is %s, and %d more signals were sent", listed, stateOf(), w.sent-sent)
		}
	}
}

func TestATableIsNotForgottenBeforeTheSourceHasPassedABarrier(t *testing.T) {
	w, stateOf := newWorldWithUnlistedTable(t, "a")

	for range 60 { // the source is behind, or its signals are lost
		w.control()
		w.now, w.signals = w.now.Add(time.Second), nil
	}
	if stateOf() != api.TableLoading {
		t.Errorf("without an answer of the source it is %s", stateOf())
	}

	if w.run(2 * maxResendDelay); stateOf() != api.TableDropped {
		t.Errorf("after an answer it is %s", stateOf())
	}
}

func TestATableThatTheSourceListsLateNeedsNoBarrier(t *testing.T) {
	for _, listed := range [][]string{{"a"}, nil} {
		w, stateOf := newWorldWithUnlistedTable(t, listed...)
		sent := w.sent

		w.run(maxListingDelay / 2)
		early := stateOf()
		w.flow.Source.Tables[topicOf("z")] = w.sink("all").Tables[topicOf("z")]
		w.run(time.Minute)

		if early != api.TableLoading || stateOf() != api.TableLoading || w.sent != sent {
			t.Errorf("beside the tables %v it was %s, and is %s after %d signals", listed, early, stateOf(), w.sent-sent)
		}
	}
}

func TestAForgottenTableStaysDroppedThroughARestartAndAPause(t *testing.T) {
	w, stateOf := newWorldWithUnlistedTable(t, "a")
	w.run(2 * maxListingDelay)
	sink := w.sink("all")
	reported := sink.Tables

	sink.IsRunning, sink.Tables = false, nil
	w.control()
	sink.IsRunning, sink.Tables = true, reported
	w.setSourceState(topicOf("a"), connectapi.TablePaused)
	w.control()

	if stateOf() != api.TableDropped {
		t.Errorf("it is %s", stateOf())
	}
}
