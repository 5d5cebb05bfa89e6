package api

import (
	"fmt"
	"slices"
	"testing"
)

func lossAbout(code string, subjects ...ConditionSubject) ConditionGroup {
	return ConditionGroup{Code: code, Severity: "data-loss", Message: "first", Subjects: subjects}
}

func describeLosses(losses []Loss) (texts []string) {
	for _, loss := range losses {
		texts = append(texts, loss.String())
	}
	return texts
}

func tableIn(name, server string, targets ...string) PipelineTable {
	table := PipelineTable{Name: name, Topic: server + "topic." + name, Server: server, Targets: map[string]TableState{}}
	for _, target := range targets {
		table.Targets[target] = TableState{Table: target + "_" + name}
	}
	return table
}

func TestASelectionOnlyCountsTheLossesThatMayConcernIt(t *testing.T) {
	status := PipelineStatus{
		Source: PipelineConnector{Conditions: []ConditionGroup{
			lossAbout("value-replaced", ConditionSubject{Table: "b", Column: "x"}),
			{Code: "replaced-as-allowed", Severity: "warning"},
		}},
		Targets: []PipelineConnector{
			{Name: "audit", Conditions: []ConditionGroup{
				lossAbout("changes-missing", ConditionSubject{Topic: "topic.a"}, ConditionSubject{Table: "audit_b", Message: "second"}),
			}},
			{Name: "hook", Conditions: []ConditionGroup{
				lossAbout("records-discarded"),
				lossAbout("target-lost", ConditionSubject{Table: "unknown"}),
			}},
			{Name: "lake"},
		},
		Tables: []PipelineTable{tableIn("a", "", "audit", "lake"), tableIn("b", "", "audit"), tableIn("c", "", "hook", "lake")},
	}
	const ofSource = "the source has the condition value-replaced (b): first"

	for selection, want := range map[string][]string{
		"lake": nil,
		"a":    {"target audit has the condition changes-missing (topic.a): first"},
		"b":    {ofSource, "target audit has the condition changes-missing (audit_b): second"},
		"hook": {
			"target hook has the condition records-discarded: first",
			"target hook has the condition target-lost (unknown): first",
		},
	} {
		losses := status.LossesIn(func(table PipelineTable, target string) bool {
			return table.Name == selection || target == selection
		})
		if got := describeLosses(losses); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", selection, got, want)
		}
	}
	if got := describeLosses(status.Losses()); len(got) != 4 || got[0] != ofSource {
		t.Errorf("all losses are %q", got)
	}
}

func TestAFullListOfSubjectsCountsForEveryTable(t *testing.T) {
	status := PipelineStatus{Tables: []PipelineTable{tableIn("unnamed", "", "audit")}}
	gap := lossAbout("changes-missing")
	for i := range 50 {
		table := tableIn(fmt.Sprint("t", i), "", "audit")
		status.Tables, gap.Subjects = append(status.Tables, table), append(gap.Subjects, ConditionSubject{Topic: table.Topic})
	}
	status.Targets = []PipelineConnector{{Name: "audit", Conditions: []ConditionGroup{gap}}}

	losses := status.LossesIn(func(table PipelineTable, _ string) bool { return table.Name == "unnamed" })

	if len(losses) != 1 {
		t.Errorf("the losses are %q", describeLosses(losses))
	}
}

func TestALossNamesTheServerAndTheConnectorThatHaveIt(t *testing.T) {
	ofFollower := lossAbout("records-discarded")
	ofFollower.Connector = "p.hook.follower"
	status := PipelineStatus{
		Sources: []PipelineConnector{
			{Name: "eu", Connector: "p.eu"},
			{Name: "us", Connector: "p.us", Conditions: []ConditionGroup{lossAbout("cascade-missed")}},
		},
		Targets: []PipelineConnector{{Name: "hook", Connector: "p.hook", Conditions: []ConditionGroup{ofFollower}}},
		Tables:  []PipelineTable{tableIn("a", "eu", "hook"), tableIn("a", "us", "hook")},
	}

	all := status.Losses()
	inEurope := status.LossesIn(func(table PipelineTable, _ string) bool { return table.Server == "eu" })

	if len(all) != 2 || all[0].Side != "server us" || all[0].Connector != "p.us" || all[1].Connector != "p.hook.follower" {
		t.Errorf("the losses are %+v", all)
	}
	if len(inEurope) != 1 || inEurope[0].Side != "target hook" {
		t.Errorf("the losses of one server are %q", describeLosses(inEurope))
	}
}
