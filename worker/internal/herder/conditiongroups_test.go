package herder

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

func lossIn(table, column string, count int64) connectapi.Condition {
	return connectapi.Condition{
		Code:     "value-lost",
		Subject:  connectapi.Subject{Table: table, Column: column},
		Severity: connectapi.SeverityDataLoss,
		Message:  column + " is cut",
		Remedy:   connectapi.Remedy{Action: connectapi.ActionResync},
		Count:    count,
	}
}

func taskWith(id int, conditions ...connectapi.Condition) topics.TaskStatus {
	task := topics.TaskStatus{ID: id}
	task.SetConditions(conditions)
	return task
}

func TestRepeatsAcrossTasksAndColumnsAreOneEntry(t *testing.T) {
	tasks := []topics.TaskStatus{
		{ID: 0, Status: topics.Status{Warning: "of an earlier release\nanother one"}},
		taskWith(1, lossIn("orders", "price", 2)),
		taskWith(2, lossIn("orders", "price", 3), lossIn("orders", "tax", 1)),
	}
	stored := []topics.StoredCondition{
		{Condition: lossIn("orders", "price", 3), At: 1000},
		{Condition: lossIn("items", "price", 4), At: 2000},
	}

	groups := groupConditions(mergeConditions("c", tasks, stored))

	want := api.ConditionGroup{
		Code:     "value-lost",
		Severity: "data-loss",
		Message:  "price is cut",
		Subjects: []api.ConditionSubject{
			{Table: "orders", Column: "price", Count: 5},
			{Table: "orders", Column: "tax", Count: 1, Message: "tax is cut"},
			{Table: "items", Column: "price", Count: 4},
		},
		Count:    10,
		Tasks:    []int{1, 2},
		StoredAt: "1970-01-01T00:00:02Z",
	}
	if diff := cmp.Diff(want, describeGroup(groups[0])); diff != "" || len(groups) != 3 {
		t.Errorf("there are %d groups. The first: %s", len(groups), diff)
	}

	wantRemedy := &api.Remedy{Action: api.RemedyResync, Resync: &api.ResyncRequest{Tables: []string{"orders", "items"}}}
	if diff := cmp.Diff(wantRemedy, remedyOf(groups[0], false)); diff != "" {
		t.Error(diff)
	}
	if remedy := remedyOf(groups[0], true); remedy != nil {
		t.Errorf("a sink that names no topic has the remedy %+v", remedy)
	}
}

func TestAReloadFixesOnlyWhatItHasWrittenAnew(t *testing.T) {
	started := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	const rebuild, fromSnapshot = connectapi.ActionRebuild, connectapi.ActionRebuildFromSnapshot
	stored := func(action connectapi.Action, subject connectapi.Subject) topics.StoredCondition {
		return topics.StoredCondition{Condition: connectapi.Condition{Code: "x", Subject: subject, Remedy: connectapi.Remedy{Action: action}}}
	}
	whole, laterChange := stored(rebuild, connectapi.Subject{}), stored(rebuild, connectapi.Subject{})
	laterChange.Task, laterChange.At = runtime.ConnectorUnit, started.Add(time.Minute).UnixMilli()

	for name, c := range map[string]struct {
		condition      topics.StoredCondition
		topics, source string
		ofLoader       []topics.StoredCondition
		isFixed        bool
	}{
		"all topics":              {condition: whole, topics: "A,b", isFixed: true},
		"some topics":             {condition: whole, topics: "A"},
		"its topic":               {condition: stored(rebuild, connectapi.Subject{Topic: "A"}), topics: "A", isFixed: true},
		"its table":               {condition: stored(rebuild, connectapi.Subject{Table: "a"}), topics: "A", isFixed: true},
		"another topic":           {condition: stored(rebuild, connectapi.Subject{Topic: "b"}), topics: "A"},
		"no remedy":               {condition: stored("", connectapi.Subject{}), topics: "A,b"},
		"without a snapshot":      {condition: stored(fromSnapshot, connectapi.Subject{}), topics: "A,b"},
		"with a snapshot":         {condition: stored(fromSnapshot, connectapi.Subject{}), topics: "A,b", source: "s", isFixed: true},
		"the loader has it":       {condition: whole, topics: "A,b", ofLoader: []topics.StoredCondition{whole}},
		"a change made meanwhile": {condition: laterChange, topics: "A,b"},
	} {
		r := reload{config: map[string]string{
			"topics":                    c.topics,
			connectapi.RebuildIDKey:     started.Format(reloadTimeLayout),
			connectapi.RebuildSourceKey: c.source,
		}}

		if got := r.fixes(c.condition, []string{"A", "b"}, c.ofLoader); got != c.isFixed {
			t.Errorf("%s: it is fixed: %v", name, got)
		}
	}
}

func TestASourceRebuildsItsTablesByReplacingThem(t *testing.T) {
	of := func(table string) shownCondition {
		remedy := connectapi.Remedy{Action: connectapi.ActionRebuildFromSnapshot}
		return shownCondition{Condition: connectapi.Condition{Subject: connectapi.Subject{Table: table}, Remedy: remedy}}
	}

	for want, group := range map[string][]shownCondition{"a,b": {of("a"), of("b")}, "": {of("a"), of("")}} {
		remedy := remedyOf(group, false)

		if remedy.Action != api.RemedyResync || !remedy.Resync.Replace || strings.Join(remedy.Resync.Tables, ",") != want {
			t.Errorf("the remedy is %+v with %+v, want the tables %q", remedy, remedy.Resync, want)
		}
	}
}
