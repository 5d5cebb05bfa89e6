package service

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/verify"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// unreadable is a pipeline whose source fails to open any table.
type unreadable struct {
	verify.Pipeline
	err error

	shown    []string
	outcomes []comparisons.Outcome
}

func (*unreadable) Observe() (control.Flow, <-chan struct{}) { return control.Flow{}, nil }
func (*unreadable) Close(context.Context) error              { return nil }

func (u *unreadable) Scan(context.Context, []byte, func([]byte) error) ([]byte, error) {
	return nil, u.err
}

func (u *unreadable) OpenSource(context.Context) (connectapi.Scanner, error) {
	router := requests.Router{}
	comparisons.NoteFailure.Handle(router, func(_ context.Context, f comparisons.Failure) (none requests.None, _ error) {
		u.shown = append(u.shown, f.Message)
		return none, nil
	})
	comparisons.End.Handle(router, func(_ context.Context, o comparisons.Outcome) (none requests.None, _ error) {
		u.outcomes = append(u.outcomes, o)
		return none, nil
	})
	return router.Before(u), nil
}

func TestOnlyFailuresWithoutProgressMakeAComparisonALoad(t *testing.T) {
	const attempts = 3 * maxComparisonFailures
	broken := errors.New("it is broken")
	for name, c := range map[string]struct {
		err             error
		makesProgress   bool
		shown, outcomes int
	}{
		"failures":      {err: broken, shown: maxComparisonFailures - 1, outcomes: 1},
		"with progress": {err: broken, makesProgress: true, shown: attempts},
		"an outage":     {err: connectapi.NotConnectedError(broken), shown: attempts},
		"a pause":       {err: verify.ErrHalted},
	} {
		synctest.Test(t, func(t *testing.T) {
			source := &unreadable{err: c.err}
			worker := &comparer{verifier: &verifier{environment: &environment{log: slog.New(slog.DiscardHandler)}}, local: source}

			for i := range attempts {
				one := comparisons.Comparison{Generation: 7}
				if c.makesProgress {
					one.Done = strconv.Itoa(i)
				}
				var jobs errgroup.Group
				worker.startJobs(t.Context(), []comparisons.Comparison{one}, &jobs, &jobs, nil)
				time.Sleep(time.Minute)
			}

			if len(source.shown) != c.shown || c.shown > 0 && source.shown[0] != "in the source: it is broken" {
				t.Errorf("%s: the status has shown %q", name, source.shown)
			}
			if len(source.outcomes) != c.outcomes || c.outcomes > 0 && source.outcomes[0].Result != comparisons.GivenUp {
				t.Errorf("%s: the outcomes are %+v", name, source.outcomes)
			}
		})
	}
}

func TestTheComparersOfAPipelineShareALimiterUntilItsLimitsChange(t *testing.T) {
	v := &verifier{runs: &verifications{}}
	p := topics.Pipeline{ID: "p"}
	p.File.Targets, p.File.Loads.Readers = map[string]api.PipelineTarget{"lake": {}, "search": {}}, 2
	first := v.limiterOf(p)
	v.runs.comparing.Store("p/search", comparerRun{limits: p.File.Loads, limiter: first})

	if v.limiterOf(p) != first {
		t.Error("a later comparer gets a limiter of its own")
	}
	if p.File.Loads.Readers = 3; v.limiterOf(p) == first {
		t.Error("the former limits stay after an edit")
	}
}
