package pipelineclient

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

func TestCatchingUpEndsWhenNothingIsLeftToWaitFor(t *testing.T) {
	const never = time.Duration(-1)
	set := func(state string, barrier int64) func(*api.PipelineStatus) {
		return func(s *api.PipelineStatus) {
			s.Tables[0].Targets["x"] = api.TableState{State: state, Barrier: barrier, Cause: "why"}
		}
	}

	for name, c := range map[string]struct {
		change  func(*api.PipelineStatus)
		after   time.Duration
		problem string
	}{
		"a later barrier":    {set(api.TableDropped, 6), 0, ""},
		"an earlier barrier": {set(api.TableStreaming, 4), never, ""},
		"a pending resync":   {set(api.TableResyncing, 5), never, ""},
		"a failed table":     {set(api.TableFailed, 0), failedTablePatience, "table a has failed in target x: why"},
		"a paused table":     {set(api.TablePaused, 0), pausePatience, "table a is paused in target x: why"},
		"a failed table beside a load": {func(s *api.PipelineStatus) {
			set(api.TableFailed, 0)(s)
			s.Tables[0].Targets["y"] = api.TableState{State: api.TableLoading}
		}, never, ""},
		"an old list":       {func(s *api.PipelineStatus) { s.Tables[0].Source.Barrier = 4 }, never, ""},
		"no tables":         {func(s *api.PipelineStatus) { s.Tables = nil }, failedTablePatience, ""},
		"a paused pipeline": {func(s *api.PipelineStatus) { s.IsPaused = true }, 0, "pipeline resume"},
		"a target that is away": {
			func(s *api.PipelineStatus) { s.Targets[0].IsUnreachable = true }, time.Minute, "target x has been unreachable for 60 s",
		},
		"no tables from a source that is away": {func(s *api.PipelineStatus) {
			s.Tables, s.Source.IsUnreachable, s.Source.Problem = nil, true, "it waits"
		}, time.Minute, "the source has been unreachable"},
		"a failed source": {func(s *api.PipelineStatus) {
			s.Source.State, s.Source.HasListed = api.Failed, false
		}, failedTaskPatience, "the source has failed"},
	} {
		done := api.TableState{State: api.TableStreaming, Barrier: 5}
		status := api.PipelineStatus{
			Source:  api.PipelineConnector{Connector: "p.source", HasListed: true},
			Targets: []api.PipelineConnector{{Name: "x", Connector: "p.x"}, {Name: "y", Connector: "p.y"}},
			Tables:  []api.PipelineTable{{Name: "a", Topic: "a", Source: new(done), Targets: map[string]api.TableState{"x": done, "y": done}}},
		}
		c.change(&status)
		goal, start := NewCatchUpGoal(), time.Now()
		goal.Barrier = 5

		after, problem := never, ""
		for waited := time.Duration(0); waited < 2*time.Minute && after == never; waited += time.Second {
			if isOver, problems := goal.Check(status, start.Add(waited)); isOver {
				after, problem = waited, strings.Join(problems, "\n")
			}
		}

		if after != c.after || !strings.Contains(problem, c.problem) || c.problem == "" && problem != "" {
			t.Errorf("%s: it ends after %v with %q, want %v and %q", name, after, problem, c.after, c.problem)
		}
	}
}

// The source passes an edited rule on to the target, which may end the failure.
func TestAFailedTableGetsItsTimeAfterASlowSourceHasAnswered(t *testing.T) {
	source := &api.TableState{State: api.TableStreaming, Barrier: 4}
	status := api.PipelineStatus{
		Source:  api.PipelineConnector{Connector: "p.source", HasListed: true},
		Targets: []api.PipelineConnector{{Name: "x", Connector: "p.x"}},
		Tables: []api.PipelineTable{
			{Name: "a", Topic: "a", Source: source, Targets: map[string]api.TableState{"x": {State: api.TableFailed}}},
		},
	}
	goal, start := NewCatchUpGoal(), time.Now()
	goal.Barrier = 5

	const answerAfter = 20 * time.Second
	var waited time.Duration
	for ; waited < time.Minute; waited += time.Second {
		if isOver, _ := goal.Check(status, start.Add(waited)); isOver {
			break
		}
		if waited == answerAfter {
			source.Barrier = 5
		}
	}

	// The goal sees the answer with its next check.
	if want := answerAfter + time.Second + failedTablePatience; waited != want {
		t.Errorf("the table is given up after %v, want %v", waited, want)
	}
}

func TestRetriesBeforeASlowSourceHasAnsweredDoNotCount(t *testing.T) {
	goal := NewCatchUpGoal()
	goal.Barrier = 5

	for _, step := range []struct {
		barrier, failedAttempts int64
		isOver                  bool
	}{{4, 1, false}, {4, 3, false}, {5, 4, false}, {5, 5, true}} {
		failed := api.TableState{State: api.TableFailed, Retry: api.RetryDue, FailedAttempts: step.failedAttempts}
		source := &api.TableState{State: api.TableStreaming, Barrier: step.barrier}
		status := api.PipelineStatus{
			Source:  api.PipelineConnector{Connector: "p.source", HasListed: true},
			Targets: []api.PipelineConnector{{Name: "x", Connector: "p.x"}},
			Tables:  []api.PipelineTable{{Name: "a", Topic: "a", Source: source, Targets: map[string]api.TableState{"x": failed}}},
		}

		if isOver, _ := goal.Check(status, time.Now()); isOver != step.isOver {
			t.Errorf("%+v: got %t", step, isOver)
		}
	}
}

func TestTargetsKeepTheirNamesWhenTheirURLsAreReordered(t *testing.T) {
	stored := map[string]api.PipelineTarget{"db": {URL: "db://u:[hidden]@a/d"}, "db2": {URL: "db://b/d"}}

	got, err := nameTargets([]string{"db://c/d", "index+http://h", "db://b/d", "db://u:new@a/d"}, stored)

	if names := slices.Sorted(maps.Keys(got)); err != nil || !slices.Equal(names, []string{"db", "db2", "db3", "index"}) ||
		got["db"].URL != "db://u:new@a/d" || got["db2"].URL != "db://b/d" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestCatchingUpWaitsOnlyForARetryThatIsDue(t *testing.T) {
	goal, start := NewCatchUpGoal(), time.Now()
	for _, step := range []struct {
		table, retry string
		attempts     int64
		after        time.Duration
		isGivenUp    bool
	}{
		{"a", api.RetryNone, 0, 0, true},
		{"b", api.RetryDue, 7, 0, false},
		{"b", api.RetryDue, 7, time.Minute, false},
		{"b", api.RetryDue, 8, time.Minute, true},
		{"c", api.RetryDue, 1, 0, false},
		{"c", api.RetryDue, 2, 0, false},
		{"c", api.RetryDue, 3, 0, true},
	} {
		state := api.TableState{State: api.TableFailed, Retry: step.retry, FailedAttempts: step.attempts}

		isGivenUp, _ := goal.checkTable(api.PipelineTable{Topic: step.table}, api.PipelineConnector{}, state, start.Add(step.after))

		if isGivenUp != step.isGivenUp {
			t.Errorf("%+v: got %v", step, isGivenUp)
		}
	}
}
