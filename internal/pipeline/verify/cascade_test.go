package verify

import (
	"context"
	"errors"
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/wait"
)

// withLoadedTarget is a pipeline with a second target, which was loaded during a cascade.
type withLoadedTarget struct {
	*fake
	isDown bool
	opened []string
}

func (p *withLoadedTarget) Observe() (control.Flow, <-chan struct{}) {
	flow, changed := p.fake.Observe()
	loaded := flow.Targets[0]
	loaded.Name = "loaded"
	flow.Targets = append(flow.Targets, loaded)
	return flow, changed
}

func (p *withLoadedTarget) OpenTarget(ctx context.Context, name string) (connectapi.Scanner, error) {
	if p.opened = append(p.opened, name); name == "loaded" && p.isDown {
		return nil, errors.New("connection refused")
	}
	return p.fake.OpenTarget(ctx, name)
}

// repair runs one attempt, and returns its outcome with the targets that it has opened.
func (p *withLoadedTarget) repair(t *testing.T, unchecked []string) (reads.Outcome, []string) {
	c := &reads.Cascade{
		Links:       []reads.Link{{Whole: []string{"t"}}},
		Loaded:      []string{"loaded"},
		MayMoveRows: true,
		Unchecked:   unchecked,
	}
	p.opened = nil
	if err := RepairCascade(t.Context(), p, reads.Client{Scanner: &session{fake: p.fake, isSource: true}}, c, wait.NewMutex()); err != nil {
		t.Fatal(err)
	}
	return p.outcome, slices.Compact(p.opened)
}

func TestHealthyTargetsAreNotComparedAgainWhileALoadedOneIsDown(t *testing.T) {
	p := &withLoadedTarget{fake: newFake(10), isDown: true}
	p.target["3"] = "b"

	first, _ := p.repair(t, nil)
	second, openedWhileDown := p.repair(t, first.Unchecked)
	p.isDown = false
	last, openedAtLast := p.repair(t, second.Unchecked)

	if first.Failure == "" || second.Failure == "" || last.Failure != "" || p.target["3"] != "a" {
		t.Errorf("the outcomes are %+v, %+v and %+v, and the target has %q", first, second, last, p.target["3"])
	}
	if want := []string{"loaded"}; !slices.Equal(openedWhileDown, want) || !slices.Equal(openedAtLast, want) {
		t.Errorf("the later attempts have opened %v and %v", openedWhileDown, openedAtLast)
	}
}
