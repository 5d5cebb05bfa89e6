package tablestate

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
)

func TestEachTransitionLeadsToItsPhaseAlsoAfterARestart(t *testing.T) {
	s, r := State{Mode: contract.Mirror}, &tablestream.Record{}
	r.Ranges = &tablestream.RangeMark{Step: tablestream.StepBegin}
	for i, step := range []struct {
		take func()
		want follow.Phase
	}{
		{func() { s.NeedLoad("it is new") }, follow.AwaitingLoad},
		{func() { s.BeginCopy(r, 1, false) }, follow.Copying},
		{func() { s.BeginReplay(2, &tablestream.RangeMark{Step: tablestream.StepReplay}) }, follow.Replaying},
		{func() { s.BeginRound(2) }, follow.Copying},
		{func() { s.BeginReplay(3, &tablestream.RangeMark{Step: tablestream.StepEnd}) }, follow.Replaying},
		{func() { s.RefuseSwap(contract.ErrPending) }, follow.AwaitingSwap},
		{s.EndLoad, follow.Streaming},
		{func() { s.BeginCopy(r, 4, true) }, follow.Copying},
		{func() { s.NeedLoad("the old table can't follow") }, follow.Copying},
		{func() { s.ForgetRanges("") }, follow.AwaitingLoad},
		{func() { s.BeginLoad(&tablestream.Record{}) }, follow.InBlocks},
		{func() { s.FailLoad(contract.ErrNeedsLoad, true) }, follow.AwaitingLoad},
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
