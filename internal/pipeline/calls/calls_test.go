package calls_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/calls"
	"github.com/penstockio/penstock/internal/pipeline/calls/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/load/loadmagic"
)

func TestTypedRequestsAndReleasedMessagesUnderstandEachOther(t *testing.T) {
	want := []tablescan.Sequence{{Column: "id", Next: "7"}}
	var got []tablescan.Sequence
	typed := calls.Router{}
	cutovers.SetSequences.Handle(typed, func(_ context.Context, s cutovers.Sequences) (calls.None, error) {
		got = s.Sequences
		return calls.None{}, tablescan.ErrMissing
	})
	serveAsReleased := calls.OfReads(func(_ context.Context, r *tablescan.Request, _ *tablescan.Output) (tablescan.Result, error) {
		if r.Op == tablescan.OpSequences {
			return tablescan.Result{Sequences: got}, nil
		}
		return tablescan.Result{}, fmt.Errorf("%w: %v", tablescan.ErrAltered, r.Sequences[0].Next)
	})
	released := calls.Router{"sequences": serveAsReleased, "set-sequences": serveAsReleased}

	if err := (tablescan.Client{Scanner: typed}).SetSequences(t.Context(), want); !errors.Is(err, tablescan.ErrMissing) {
		t.Errorf("a released worker gets the error %v", err)
	}
	read, err := cutovers.ReadSequences.Call(t.Context(), released, calls.None{})
	if err != nil || !slices.Equal(read.Sequences, want) {
		t.Fatalf("a released plugin returns %v and %v", read, err)
	}
	_, err = cutovers.SetSequences.Call(t.Context(), released, read)
	if !errors.Is(err, tablescan.ErrAltered) || !strings.HasSuffix(err.Error(), ": 7") {
		t.Errorf("a released plugin returns the error %v", err)
	}
}

func TestEachRequestHasOneName(t *testing.T) {
	for request, want := range map[string]calls.Name{
		loadmagic.Prefix + "x":             calls.Loads,
		`{"op":"objects/dump"}`:            calls.Objects,
		`{"op":"digests"}`:                 calls.Reads,
		`{"x":{"op":"rows"}, "op":"plan"}`: "plan",
		`{"op":1}`:                         "",
		`{"x`:                              "",
		"":                                 "",
	} {
		if got := calls.NameOf([]byte(request)); got != want {
			t.Errorf("%q has the name %q, want %q", request, got, want)
		}
	}
}
