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

func TestAMethodPassesItsArgumentsItsResultAndItsProblem(t *testing.T) {
	want := cutovers.Sequences{Sequences: []tablescan.Sequence{{Column: "id", Next: "7"}}}
	router := calls.Router{}
	cutovers.ReadSequences.Handle(router, func(context.Context, calls.None) (cutovers.Sequences, error) { return want, nil })
	cutovers.SetSequences.Handle(router, func(_ context.Context, s cutovers.Sequences) (calls.None, error) {
		return calls.None{}, fmt.Errorf("%w: %v", tablescan.ErrAltered, s.Sequences[0].Next)
	})

	read, err := cutovers.ReadSequences.Call(t.Context(), router, calls.None{})
	if err != nil || !slices.Equal(read.Sequences, want.Sequences) {
		t.Fatalf("the result is %v and %v", read, err)
	}
	_, err = cutovers.SetSequences.Call(t.Context(), router, read)
	if !errors.Is(err, tablescan.ErrAltered) || !strings.HasSuffix(err.Error(), ": 7") {
		t.Errorf("the problem arrives as %v", err)
	}
	if _, err := cutovers.HandOver.Call(t.Context(), router, calls.None{}); err == nil {
		t.Error("a request without a handler succeeds")
	}
}

func TestEachRequestBeginsWithItsName(t *testing.T) {
	for request, want := range map[string]calls.Name{
		loadmagic.Prefix + "x\n":          calls.Loads,
		"reads\n" + `{"op":"digests"}`:    calls.Reads,
		"plan\n{}":                        "plan",
		`{"op":"plan"}`:                   "",
		strings.Repeat("x", 100) + "\n{}": "",
		"":                                "",
	} {
		if got := calls.NameOf([]byte(request)); got != want {
			t.Errorf("%q has the name %q, want %q", request, got, want)
		}
	}
}
