package control

import (
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

func TestATableThatVerifyHasFoundWrongIsAProblem(t *testing.T) {
	table := func(name string, isWrong bool) api.PipelineTable {
		state := api.TableState{State: api.TableStreaming, Verified: &api.LastVerified{IsWrong: isWrong}}
		return api.PipelineTable{Name: name, Targets: map[string]api.TableState{"copy": state}}
	}
	status := api.PipelineStatus{
		Targets: []api.PipelineConnector{{Name: "copy"}},
		Tables:  []api.PipelineTable{table("shop.a", false), table("shop.b", true)},
	}

	got := problemsOf(&status)

	if want := []string{"verify has found differences in target copy: shop.b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheLagBetweenTwoRoundsOfPollingIsNoProblem(t *testing.T) {
	var file api.Pipeline
	file.Source.Changes, file.Source.Every = "poll", "1h"

	for lag, want := range map[time.Duration]int{64 * time.Minute: 0, 66 * time.Minute: 1} {
		status := api.PipelineStatus{
			PollMillis: PollInterval(file).Milliseconds(),
			Targets:    []api.PipelineConnector{{Name: "copy"}},
			Tables:     streamingIn("copy", api.TableState{LagMillis: lag.Milliseconds()}),
		}
		if got := problemsOf(&status); len(got) != want {
			t.Errorf("a lag of %s gives the problems %q", lag, got)
		}
	}
}

func streamingIn(target string, states ...api.TableState) (tables []api.PipelineTable) {
	for _, state := range states {
		state.State = api.TableStreaming
		tables = append(tables, api.PipelineTable{Targets: map[string]api.TableState{target: state}})
	}
	return tables
}

func TestEachTableMayLagByItsOwnCommitInterval(t *testing.T) {
	hourly := api.TableState{LagMillis: (64 * time.Minute).Milliseconds(), CommitIntervalMillis: time.Hour.Milliseconds()}

	for lag, want := range map[time.Duration]int{5 * time.Minute: 0, 6 * time.Minute: 1} {
		status := api.PipelineStatus{
			Targets: []api.PipelineConnector{{Name: "lake"}},
			Tables:  streamingIn("lake", hourly, api.TableState{LagMillis: lag.Milliseconds(), CommitIntervalMillis: 10_000}),
		}
		if Summarize(&status); len(status.Problems) != want || status.Targets[0].TroubledTables != want {
			t.Errorf("a lag of %s gives the problems %q, and %+v", lag, status.Problems, status.Targets[0])
		}
	}
}

func TestEveryDataLossIsAProblem(t *testing.T) {
	lost := api.ConditionGroup{Code: "deletes-lost", Severity: "data-loss", Message: "a row stays"}
	allowed := api.ConditionGroup{Code: "replaced-as-allowed", Severity: "warning"}
	status := api.PipelineStatus{
		Name:    "shop",
		Sources: []api.PipelineConnector{{Name: "eu", Conditions: []api.ConditionGroup{lost}}},
		Targets: []api.PipelineConnector{{Name: "copy", Conditions: []api.ConditionGroup{allowed, lost}}},
	}

	got := problemsOf(&status)

	const rest = " has the condition deletes-lost: a row stays. When you have dealt with that, run penstock pipeline acknowledge shop"
	if want := []string{"server eu" + rest, "target copy" + rest}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
