package requests_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/load/loadmagic"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
)

func TestAMethodPassesItsArgumentsItsResultAndItsProblem(t *testing.T) {
	want := cutovers.Sequences{Sequences: []tablescan.Sequence{{Column: "id", Next: "7"}}}
	router := requests.Router{}
	cutovers.ReadSequences.Handle(router, func(context.Context, requests.None) (cutovers.Sequences, error) { return want, nil })
	cutovers.SetSequences.Handle(router, func(_ context.Context, s cutovers.Sequences) (requests.None, error) {
		return requests.None{}, fmt.Errorf("%w: %v", tablescan.ErrAltered, s.Sequences[0].Next)
	})

	read, err := cutovers.ReadSequences.Call(t.Context(), router, requests.None{})
	if err != nil || !slices.Equal(read.Sequences, want.Sequences) {
		t.Fatalf("the result is %v and %v", read, err)
	}
	_, err = cutovers.SetSequences.Call(t.Context(), router, read)
	if !errors.Is(err, tablescan.ErrAltered) || !strings.HasSuffix(err.Error(), ": 7") {
		t.Errorf("the problem arrives as %v", err)
	}
	if _, err := cutovers.HandOver.Call(t.Context(), router, requests.None{}); err == nil {
		t.Error("a request without a handler succeeds")
	}
}

func TestEachRequestBeginsWithItsName(t *testing.T) {
	for request, want := range map[string]requests.Name{
		loadmagic.Prefix + "x\n":          requests.Loads,
		"reads\n" + `{"op":"digests"}`:    requests.Reads,
		"plan\n{}":                        "plan",
		`{"op":"plan"}`:                   "",
		strings.Repeat("x", 100) + "\n{}": "",
		"":                                "",
	} {
		if got := requests.NameOf([]byte(request)); got != want {
			t.Errorf("%q has the name %q, want %q", request, got, want)
		}
	}
}
