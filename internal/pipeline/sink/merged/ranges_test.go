package merged

import (
	"math/rand/v2"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

// beginRanges gives the part of a server a load in ranges. All servers choose the same generation.
func (f *fakeTarget) beginRanges(t *testing.T, server string) {
	g, s := f.step(t, server)
	own, err := tablestate.Decode(s.State.Data)
	must(t, err)
	own.Generation, own.Load = 7, &tablestate.RangeLoad{Start: 1}
	s.State.Data, err = tablestate.Encode(own)
	must(t, err)
	must(t, g.Create(t.Context(), s))
}

func TestLoadsOfServersGetGenerationsOfTheirOwn(t *testing.T) {
	f := &fakeTarget{}
	f.beginRanges(t, "eu")
	f.beginRanges(t, "us")

	expectStored(t, "state-v5.json", f.state.Data)
	if s, err := decodeState(f.state.Data); err != nil || s.Parts["eu"].Load != 7 || s.Parts["us"].Load != 8 {
		t.Errorf("the state is %s, with the error %v", f.state.Data, err)
	}
}

func TestAnAlterationEndsTheRangesOfOtherServers(t *testing.T) {
	f := &fakeTarget{}
	f.beginRanges(t, "eu")

	g, step := f.step(t, "us", "note")
	must(t, g.Create(t.Context(), step))

	s, err := decodeState(f.state.Data)
	must(t, err)
	if eu := s.Parts["eu"]; eu.State.Phase() != follow.AwaitingLoad || eu.Revision != 2 {
		t.Errorf("the state is %s", f.state.Data)
	}
}

func TestRowNumbersKeepTheirOrderAndTheirPart(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		p := part{RowBase: random.Int64N(partsPerTurn) * rowsPerPart}
		own := random.Int64N(1 << random.IntN(55))
		later := own + 1 + random.Int64N(1<<random.IntN(54))

		got := p.numberInTable(own)
		isInOwnBlock := got/rowsPerPart%partsPerTurn == p.RowBase/rowsPerPart
		if !isInOwnBlock || p.ownNumber(got) != own || p.numberInTable(later) <= got {
			t.Fatalf("row %d of the part at %d has the number %d", own, p.RowBase, got)
		}
	}
}
