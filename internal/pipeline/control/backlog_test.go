package control

import (
	"fmt"
	"maps"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

var limitsOfUser = Limits{Bytes: MaxBacklogBytes, Wait: patience, PausesSource: true}

func TestOnlyRecordsThatAllTargetsHaveAreDeleted(t *testing.T) {
	w, a, b, small := newWorld(t, "a", "b", "small"), topicOf("a"), topicOf("b"), topicOf("small")
	backlogs := Backlogs{
		Topics:    map[string]Topic{a: {End: 10, Bytes: 5 << 20}, b: {End: 10, Bytes: 5 << 20}, small: {End: 1, Bytes: 100}},
		Committed: map[Key]int64{{"all", a}: 9, {"some", a}: 4, {"all", b}: 7, {"all", small}: 1},
	}

	pacing, first := Pace(Pacing{}, w.flow, backlogs, w.now)
	_, later := Pace(pacing, w.flow, backlogs, w.now.Add(sweepInterval))

	if !maps.Equal(first, map[string]int64{a: 4, b: 7}) || !maps.Equal(later, map[string]int64{a: 4, b: 7, small: 1}) || pacing.IsThrottled {
		t.Errorf("it deletes %v, then %v, with %+v", first, later, pacing)
	}
}

func TestOfManyTopicsTheLargestAreTrimmedFirst(t *testing.T) {
	var names []string
	backlogs := Backlogs{Topics: map[string]Topic{}, Committed: map[Key]int64{}}
	for i := range maxDeletions + 1 {
		name := fmt.Sprint("t", i)
		names = append(names, name)
		backlogs.Topics[topicOf(name)] = Topic{End: 1, Bytes: int64(smallTopicBytes + i)}
		backlogs.Committed[Key{"all", topicOf(name)}] = 1
	}
	w := newWorld(t, names...)

	_, deleted := Pace(Pacing{}, w.flow, backlogs, w.now)

	if _, hasSmallest := deleted[topicOf("t0")]; len(deleted) != maxDeletions || hasSmallest {
		t.Errorf("it trims %d topics, and the smallest: %v", len(deleted), hasSmallest)
	}
}

func TestSourceWaitsForASlowTargetButNotForAStuckOne(t *testing.T) {
	w, a := newWorld(t, "a"), topicOf("a")
	var pacing Pacing
	expect := func(after time.Duration, fast, slow int64, isThrottled bool, deleted int64) {
		t.Helper()
		var got map[string]int64
		w.now = w.now.Add(after)
		pacing, got = Pace(pacing, w.flow, Backlogs{
			Limits:    limitsOfUser,
			Topics:    map[string]Topic{a: {End: 100, Bytes: 2 * MaxBacklogBytes}},
			Committed: map[Key]int64{{"all", a}: fast, {"some", a}: slow},
		}, w.now)
		if pacing.IsThrottled != isThrottled || got[a] != deleted {
			t.Errorf("at %d and %d it deletes %v, with %+v", fast, slow, got, pacing)
		}
	}

	expect(0, 10, 10, true, 10)
	expect(time.Hour, 10, 10, true, 10) // nobody is held up
	expect(time.Second, 100, 20, true, 20)
	expect(2*patience, 100, 60, true, 60) // it gets on
	expect(patience, 100, 60, false, 60)  // the other goes on, and the changes stay
	expect(time.Second, 100, 90, false, 90)
}

func TestAFailedTableHoldsUpNoOther(t *testing.T) {
	w, b := newWorld(t, "b"), topicOf("b")
	w.sink("all").Tables = map[string]connectapi.TableStatus{b: {Topic: b, State: connectapi.TableFailed}}
	backlogs := Backlogs{Limits: limitsOfUser, Topics: map[string]Topic{b: {End: 100, Bytes: 10 * MaxBacklogBytes}}}

	pacing, deleted := Pace(Pacing{}, w.flow, backlogs, w.now)

	if pacing.IsThrottled || len(deleted) > 0 {
		t.Errorf("it deletes %v, with %+v", deleted, pacing)
	}
}

func TestChangesThatHaveWaitedForALoadDoNotPauseTheSource(t *testing.T) {
	w, b := newWorld(t, "b"), topicOf("b")
	var pacing Pacing
	expect := func(loads string, unread int64, isThrottled bool) {
		t.Helper()
		w.sink("all").Tables = map[string]connectapi.TableStatus{b: {Topic: b, Loads: loads}}
		backlogs := Backlogs{Limits: limitsOfUser, Topics: map[string]Topic{b: {End: 1, Bytes: unread * MaxBacklogBytes}}}
		pacing, _ = Pace(pacing, w.flow, backlogs, w.now)
		if pacing.IsThrottled != isThrottled {
			t.Errorf("with %d times the limit, the pacing is %+v", unread, pacing)
		}
	}

	expect("[{}]", 5, false)
	expect("", 5, false)
	expect("", 2, false)
	expect("", 4, true) // it falls behind by itself
}

func TestAnUnfinishedTransactionDoesNotPauseTheSource(t *testing.T) {
	w, b := newWorld(t, "b"), topicOf("b")
	w.sink("all").IsTransactional = true
	backlogs := Backlogs{Limits: limitsOfUser, Topics: map[string]Topic{b: {End: 100, Bytes: 4 * MaxBacklogBytes}}}

	for taken, isThrottled := range map[int64]bool{10: true, 95: false} {
		w.sink("all").Tables = map[string]connectapi.TableStatus{b: {Topic: b, State: connectapi.TableStreaming, Taken: taken}}
		pacing, deleted := Pace(Pacing{}, w.flow, backlogs, w.now)

		if pacing.IsThrottled != isThrottled || len(deleted) > 0 {
			t.Errorf("when the target has taken %d records, it deletes %v, with %+v", taken, deleted, pacing)
		}
	}
}

func TestCommitsAreKeptForTransactionalTargets(t *testing.T) {
	w := newWorld(t)
	commits := w.flow.CommitsTopic()
	w.sink("all").IsTransactional = true

	for bytes, want := range map[int64]int64{5 << 20: 40, 4 * MaxBacklogBytes: 99} {
		_, deleted := Pace(Pacing{}, w.flow, Backlogs{
			Topics:    map[string]Topic{commits: {End: 100, Bytes: bytes}},
			Committed: map[Key]int64{{"all", commits}: 40},
		}, w.now)

		if deleted[commits] != want {
			t.Errorf("of commits with %d bytes it deletes those before %d, want %d", bytes, deleted[commits], want)
		}
	}
}

func TestTheLastRecordOfAnIgnoredTableIsKeptForTransactionalTargets(t *testing.T) {
	w, b := newWorld(t, "b"), topicOf("b")
	w.sink("some").IsTransactional = true

	for committed, want := range map[int64]int64{40: 99, 100: 100} {
		_, deleted := Pace(Pacing{}, w.flow, Backlogs{
			Topics:    map[string]Topic{b: {End: 100, Bytes: 1 << 20}},
			Committed: map[Key]int64{{"all", b}: 100, {"some", b}: committed},
		}, w.now)

		if deleted[b] != want {
			t.Errorf("with the target at %d it deletes the records before %d, want %d", committed, deleted[b], want)
		}
	}
}

func TestChangesThatATargetHoldsBackAreCommittedBeforeTheyReachALimit(t *testing.T) {
	w, b := newWorld(t, "b"), topicOf("b")
	waiting := connectapi.TableStatus{Topic: b, State: connectapi.TableStreaming, Taken: 100}
	waiting.Commits.Interval = time.Minute
	w.sink("all").Tables = map[string]connectapi.TableStatus{b: waiting}

	for name, backlogs := range map[string]Backlogs{
		"the limit of a target": {Limits: Limits{Bytes: 4 << 20, Wait: patience, PausesSource: true}},
		"the budget":            {Budget: Budget{Bytes: 4 << 20}},
	} {
		for bytes, needsBarrier := range map[int64]bool{1 << 20: false, 3 << 20: true, 8 << 20: true} {
			backlogs.Topics = map[string]Topic{b: {End: 100, Bytes: bytes}}

			pacing, deleted := Pace(Pacing{}, w.flow, backlogs, w.now)
			next, _ := Pace(pacing, w.flow, backlogs, w.now.Add(time.Second))

			if pacing.NeedsBarrier != needsBarrier || next.NeedsBarrier || next.IsThrottled || len(deleted) > 0 {
				t.Errorf("%s, with %d bytes: it deletes %v, with %+v and then %+v", name, bytes, deleted, pacing, next)
			}
		}
	}
}
