package control

import (
	"slices"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

// lagWorld has one table in one target.
type lagWorld struct {
	*world
	key              Key
	records          []streamformat.Header
	start, committed int64
	lags             Lags
	searches         int
	isUnreadable     bool
}

func newLagWorld(t *testing.T) *lagWorld {
	w := &lagWorld{world: newWorld(t, "b"), key: Key{"all", topicOf("b")}}
	w.setState(connectapi.TableStreaming)
	w.expect(0, 0)
	return w
}

func (w *lagWorld) setState(state connectapi.TableState) {
	stale := time.Hour // of its last commit
	w.sink("all").Tables = map[string]connectapi.TableStatus{w.key.Topic: {Topic: w.key.Topic, State: state, Lag: stale}}
}

func (w *lagWorld) add(h streamformat.Header, age time.Duration) {
	h.Millis = w.now.Add(-age).UnixMilli()
	w.records = append(w.records, h)
}

func (w *lagWorld) find(target string, searches map[string]Search) map[string]Finding {
	w.searches++
	if w.isUnreadable {
		return nil
	}
	s := searches[w.key.Topic]
	for offset := s.From; offset < s.End; offset++ {
		if h := &w.records[offset]; IsChange(h, target) {
			return map[string]Finding{w.key.Topic: {Next: offset, Time: h.Time()}}
		}
	}
	return map[string]Finding{w.key.Topic: {Next: s.End}}
}

func (w *lagWorld) status() api.PipelineStatus {
	status := api.PipelineStatus{Targets: []api.PipelineConnector{{Name: "all"}}, Tables: Tables(w.flow, State{}, w.lags, w.now)}
	status.Source.LagMillis = w.lags.OfSource(w.now).Milliseconds()
	Summarize(&status)
	return status
}

// expect measures after some time.
func (w *lagWorld) expect(after, want time.Duration) {
	w.t.Helper()
	w.now = w.now.Add(after)
	w.lags = MeasureLags(w.lags, w.flow, Backlogs{
		Topics:    map[string]Topic{w.key.Topic: {Start: w.start, End: int64(len(w.records))}},
		Committed: map[Key]int64{w.key: w.committed},
	}, w.now, w.find)

	if got := time.Duration(w.status().LagMillis) * time.Millisecond; got != want {
		w.t.Errorf("the lag is %v, not %v", got, want)
	}
}

var (
	aChange  = streamformat.Header{Kind: streamformat.Changes}
	aBarrier = streamformat.Header{Kind: streamformat.Describe, Barrier: 1}
)

func TestLagIsTheAgeOfTheFirstChangeThatIsNotCommitted(t *testing.T) {
	w := newLagWorld(t)
	w.add(aBarrier, time.Hour)
	w.add(aChange, 9*time.Second)
	w.add(aChange, 0)

	w.expect(time.Second, time.Second) // it is not searched yet
	w.expect(time.Second, 11*time.Second)
	w.expect(time.Hour, time.Hour+11*time.Second)
	if problems := w.status().Problems; w.searches != 1 || !slices.Equal(problems, []string{"target all is 1h0m11s behind"}) {
		t.Errorf("after %d searches, the problems are %q", w.searches, problems)
	}

	w.committed = 2
	w.expect(0, time.Hour+2*time.Second)
	w.committed = 3
	w.expect(time.Second, 0)
}

func TestBarriersAndTheLoadsOfOtherTargetsAreNoLag(t *testing.T) {
	w := newLagWorld(t)
	w.add(aBarrier, 0)
	w.add(streamformat.Header{Kind: streamformat.Describe, Targets: []string{"some"}, Ranges: &streamformat.RangeMark{Step: streamformat.StepBegin}}, 0)

	w.expect(0, 0)
	w.expect(time.Minute, 0)
	w.expect(time.Minute, 0)
	if w.searches != 1 {
		t.Errorf("the topic was searched %d times", w.searches)
	}
}

func TestAChangeCountsAfterItsRecordWasDeleted(t *testing.T) {
	w := newLagWorld(t)
	w.add(aChange, 0)
	w.expect(0, 0)
	w.expect(time.Minute, time.Minute)

	w.start = 1
	w.expect(time.Minute, 2*time.Minute)

	w.lags = Lags{} // a new leader only knows that something is missing
	w.expect(time.Minute, 0)
	w.expect(time.Minute, time.Minute)
}

func TestRecordsThatCannotBeReadCountAsChanges(t *testing.T) {
	w := newLagWorld(t)
	w.isUnreadable = true
	w.add(aBarrier, 0)

	w.expect(0, 0)
	w.expect(time.Minute, time.Minute)
	w.expect(time.Minute, 2*time.Minute)
	w.isUnreadable = false
	w.expect(time.Minute, 0)
}

func TestATableCountsFromTheStartOfItsLoadOrPause(t *testing.T) {
	for _, state := range []connectapi.TableState{
		connectapi.TableLoading, connectapi.TableResyncing, connectapi.TablePaused, connectapi.TableFailed,
	} {
		w := newLagWorld(t)
		w.setState(state)
		w.expect(time.Minute, 0)
		w.expect(time.Hour, time.Hour)

		status := w.status()
		isHalted := state == connectapi.TablePaused || state == connectapi.TableFailed
		if isHalted != slices.Equal(status.Problems, []string{string(state) + " in target all: db.b"}) || !isHalted && status.Problems != nil {
			t.Errorf("the problems of a table that is %s are %q", state, status.Problems)
		}

		w.setState(connectapi.TableStreaming)
		if lag := w.status().LagMillis; lag != 0 {
			t.Errorf("a table that was %s keeps a lag of %d ms until the next measurement", state, lag)
		}
	}
}

func TestANewLeaderFindsTheStartOfALoadInItsTopic(t *testing.T) {
	w := newLagWorld(t)
	w.setState(connectapi.TableLoading)
	w.add(streamformat.Header{Kind: streamformat.Describe, Targets: []string{"all"}, Ranges: &streamformat.RangeMark{Step: streamformat.StepBegin}}, time.Hour)

	w.expect(0, 0)
	w.expect(time.Second, time.Hour+time.Second)
}

func TestAllTablesHaveTheLagOfTheirSource(t *testing.T) {
	w := newLagWorld(t)
	source := &w.flow.Source

	source.Log.Behind = time.Second
	w.expect(time.Second, 0)
	source.Log.Behind = time.Minute
	w.expect(time.Second, time.Minute)
	source.Log.Behind = 0
	w.expect(time.Second, 0)

	source.IsUnreachable = true
	w.expect(time.Minute, time.Minute)
	source.Log.Behind, source.ReportedAt = 90*time.Second, w.now // it had lost its server before it said so
	w.expect(time.Minute, 150*time.Second)
	source.IsRunning, source.IsUnreachable, source.Tables = false, false, nil
	w.expect(time.Minute, 210*time.Second)
}

func TestLagGrowsWhenItCannotBeMeasured(t *testing.T) {
	w := newLagWorld(t)
	w.now = w.now.Add(time.Minute)

	if lag := w.status().LagMillis; lag != time.Minute.Milliseconds() {
		t.Errorf("the lag is %d ms", lag)
	}
}
