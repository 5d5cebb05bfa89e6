package control

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/rest/api"
)

func TestASourceIsQuietOnlyWithoutChangesAndOpenWrites(t *testing.T) {
	orders := tablestream.Name{Namespace: "shop", Table: "orders"}
	first := cutovers.Writes{Task: 1, Changes: 5, LastTable: orders}

	for want, later := range map[string]cutovers.Writes{
		"<nil>":                             first,
		"table shop.orders has had changes": {Task: 1, Changes: 6, LastTable: orders},
		"written table shop.orders is open": {Task: 1, Changes: 5, OpenTable: orders},
		"was created, dropped or altered":   {Task: 1, Changes: 5, Schema: 7},
		"task was restarted":                {Task: 2, Changes: 5},
	} {
		if got := fmt.Sprint(CheckQuiet(cutovers.Activity{Activity: first}, cutovers.Activity{Activity: later})); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func statusWith(states ...api.TableState) api.PipelineStatus {
	status := api.PipelineStatus{Source: api.PipelineConnector{HasListed: true}}
	for i, state := range states {
		table := api.PipelineTable{Name: fmt.Sprint("t", i), Source: &api.TableState{}, Targets: map[string]api.TableState{"new": state}}
		status.Tables = append(status.Tables, table)
	}
	return status
}

func TestACutoverWaitsForEachTable(t *testing.T) {
	current := api.TableState{State: api.TableStreaming, Barrier: 7}

	for _, c := range []struct {
		other       api.TableState
		hasCaughtUp bool
		obstacle    string
	}{
		{current, true, ""},
		{api.TableState{State: api.TableStreaming, Barrier: 6}, false, ""},
		{api.TableState{State: api.TableResyncing, Barrier: 7}, false, ""},
		{api.TableState{State: api.TablePaused, Cause: "why"}, false, "table t1 is paused in target new: why"},
	} {
		if hasCaughtUp, obstacle := HasCaughtUp(statusWith(current, c.other), 7); hasCaughtUp != c.hasCaughtUp || obstacle != c.obstacle {
			t.Errorf("with %+v: got %t and %q", c.other, hasCaughtUp, obstacle)
		}
	}
}

func TestACutoverCountsTheLastVerdicts(t *testing.T) {
	verified := func(last *api.LastVerified) api.TableState {
		return api.TableState{State: api.TableStreaming, Verified: last}
	}
	status := statusWith(verified(nil), verified(&api.LastVerified{EqualAt: 9}), verified(&api.LastVerified{EqualAt: 4}),
		verified(&api.LastVerified{EqualAt: 2, IsWrong: true}))

	got := CountVerified(status, []string{"new"})

	if want := (api.CutoverVerified{Equal: 2, Different: 1, Unknown: 1, OldestAt: 4}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestRefusedObjectsAreNamedFirst(t *testing.T) {
	gaps := make([]tablescan.SchemaGap, 2*maxNamedGaps)
	for i := range gaps {
		gaps[i].Object = fmt.Sprint("view ", i)
	}
	gaps = append(gaps, tablescan.SchemaGap{Omission: tablestream.Omission{Object: "index by_name"}, IsRefused: true})

	sentences := DescribeGaps("copy", gaps)

	if len(sentences) != maxNamedGaps+1 || !strings.Contains(sentences[0], "by_name") {
		t.Errorf("there are %d sentences, and the first is %q", len(sentences), sentences[0])
	}
}

func TestEachFlagOfACutoverAcceptsOnlyItsOwnShortfall(t *testing.T) {
	status := statusWith(api.TableState{State: api.TableStreaming, Verified: &api.LastVerified{IsWrong: true}})
	status.Source.Conditions = []api.ConditionGroup{{Code: "cascade-missed", Severity: "data-loss", Message: "a cascade"}}
	status.Targets = []api.PipelineConnector{
		{Name: "new", Conditions: []api.ConditionGroup{{Code: "invalid-date", Severity: "data-loss", Message: "a date"}}},
		{Name: "lake", Conditions: []api.ConditionGroup{{Code: "invalid-date", Severity: "data-loss", Message: "in the lake"}}},
	}
	s := ShortfallOf(status, []string{"new"})
	s.Missing, s.WhyUnseen = []string{"a trigger"}, "a privilege"

	for accepted, request := range map[string]api.CutoverRequest{
		"":            {},
		"a trigger":   {AllowsMissing: true},
		"a date":      {AllowsReplaced: true},
		"a privilege": {AllowsUnseen: true},
	} {
		text := strings.Join(s.Obstacles(request), "\n")
		for _, part := range []string{"a trigger", "a date", "a privilege", "a cascade", "verify --repair"} {
			if strings.Contains(text, part) == (part == accepted) || strings.Contains(text, "in the lake") {
				t.Errorf("with %+v, the obstacles are wrong about %s:\n%s", request, part, text)
			}
		}
	}
}

func TestAnObjectThatChangesDuringACutoverIsFound(t *testing.T) {
	with := func(objects ...dbobjects.Object) *dbobjects.Database { return &dbobjects.Database{Objects: objects} }
	view := dbobjects.Object{Kind: dbobjects.View, Identity: "v", SQL: "SELECT 1"}
	altered := dbobjects.Object{Kind: dbobjects.View, Identity: "v", SQL: "SELECT 2"}

	got := []string{
		FindChangedObject(with(view), with(view)), FindChangedObject(with(), with(view)),
		FindChangedObject(with(view), with()), FindChangedObject(with(view), with(altered)),
	}

	if want := ",view v,view v,view v"; strings.Join(got, ",") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}
