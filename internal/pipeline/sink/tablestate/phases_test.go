package tablestate

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func TestEachTransitionLeadsToItsPhaseAlsoAfterARestart(t *testing.T) {
	s, r := State{Mode: replica.Mirror}, &streamformat.Record{}
	r.Ranges = &streamformat.RangeMark{Step: streamformat.StepBegin}
	for i, step := range []struct {
		take func()
		want follow.Phase
	}{
		{func() { s.NeedLoad("it is new") }, follow.AwaitingLoad},
		{func() { s.BeginRanges(r, 1, false) }, follow.Copying},
		{func() { s.BeginReplay(2, &streamformat.RangeMark{Step: streamformat.StepReplay}) }, follow.Replaying},
		{func() { s.BeginRound(2) }, follow.Copying},
		{func() { s.BeginReplay(3, &streamformat.RangeMark{Step: streamformat.StepEnd}) }, follow.Replaying},
		{func() { s.RefuseSwap(replica.ErrPending) }, follow.AwaitingSwap},
		{s.EndLoad, follow.Streaming},
		{func() { s.BeginRanges(r, 4, true) }, follow.Copying},
		{func() { s.NeedLoad("the old table can't follow") }, follow.Copying},
		{func() { s.ForgetRanges("") }, follow.AwaitingLoad},
		{func() { s.BeginLoad(&streamformat.Record{}) }, follow.InBlocks},
		{func() { s.FailLoad(replica.ErrNeedsLoad, true) }, follow.AwaitingLoad},
	} {
		step.take()

		data, err := Encode(s)
		if err == nil {
			s, err = Decode(data)
		}
		if err != nil || s.Phase() != step.want {
			t.Fatalf("step %d leads to phase %d, want %d: %v", i, s.Phase(), step.want, err)
		}
	}
}

func TestOnlyATableThatHasMissedChangesMayBeCompared(t *testing.T) {
	r := &streamformat.Record{Header: streamformat.Header{Generation: 7}}
	for name, c := range map[string]struct {
		take func(*State)
		want bool
	}{
		"a gap":                      {func(s *State) { s.NeedResync("a gap") }, true},
		"two gaps":                   {func(s *State) { s.NeedResync("a gap"); s.NeedResync("another") }, true},
		"a gap in a comparison":      {func(s *State) { s.BeginComparison(r, nil); s.NeedResync("a gap") }, true},
		"a gap after a refusal":      {func(s *State) { s.FailLoad(replica.ErrNeedsLoad, false); s.NeedResync("a gap") }, false},
		"a refusal in a comparison":  {func(s *State) { s.BeginComparison(r, nil); s.FailLoad(replica.ErrNeedsLoad, false) }, false},
		"a doubt of the target":      {func(s *State) { s.FailLoad(replica.ErrMayLackChanges, false) }, true},
		"a doubt in a load":          {func(s *State) { s.BeginLoad(r); s.FailLoad(replica.ErrMayLackChanges, true) }, false},
		"a gap in a load":            {func(s *State) { s.BeginLoad(r); s.NeedResync("a gap") }, false},
		"a gap before the first end": {func(s *State) { s.HasLoaded = false; s.NeedResync("a gap") }, false},
	} {
		s := State{Mode: replica.Mirror, HasLoaded: true}

		c.take(&s)

		if !s.NeedsLoad || s.IsComparing || s.MayCompare != c.want {
			t.Errorf("after %s, the state is %+v", name, s)
		}
	}
}

func TestAStoredTableThatIsBeingComparedNeedsNoLoad(t *testing.T) {
	s := State{Version: 1, Mode: replica.Mirror, HasLoaded: true, Hidden: "of former rules"}
	s.NeedResync("the replication slot is lost")
	s.BeginComparison(&streamformat.Record{Header: streamformat.Header{Generation: 7, Hidden: "9f2c"}}, nil)

	expectStored(t, "state-v1-comparing.json", s)
}
