package herder

import (
	"cmp"
	"maps"
	"math"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/conditionid"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// shownCondition is a condition of a connector with its origin.
type shownCondition struct {
	connectapi.Condition
	tasks    []int // that report it now
	storedAt int64 // Unix ms; 0: it is not stored
}

// mergeConditions returns the conditions of a connector's tasks and its stored ones, each only once. The counts of
// tasks are added up.
func mergeConditions(connector string, tasks []topics.TaskStatus, stored []topics.StoredCondition) []shownCondition {
	var all []shownCondition
	indexes := map[conditionid.ID]int{}
	find := func(c connectapi.Condition) (_ *shownCondition, isNew bool) {
		id := conditionid.Of(c)
		if i, isKnown := indexes[id]; isKnown {
			return &all[i], false
		}
		indexes[id] = len(all)
		all = append(all, shownCondition{Condition: c})
		return &all[len(all)-1], true
	}

	for _, task := range tasks {
		for _, c := range append(flapping(connector, task.Status), task.TaskConditions()...) {
			shown, isNew := find(c)
			if !isNew {
				shown.Count, shown.Severity = addCounts(shown.Count, c.Count), max(shown.Severity, c.Severity)
			}
			shown.tasks = append(shown.tasks, task.ID)
		}
	}

	for _, c := range stored {
		shown, _ := find(c.Condition)
		shown.storedAt, shown.Count, shown.Severity = c.At, max(shown.Count, c.Count), max(shown.Severity, c.Severity)
	}
	return all
}

// addCounts adds two counts, which a plugin can choose, without an overflow.
func addCounts(a, b int64) int64 { return a + min(b, math.MaxInt64-a) }

// groupConditions returns the conditions by code and severity, the most severe first. Those without a subject stay apart if
// their messages differ, since nothing else would tell of them.
func groupConditions(conditions []shownCondition) (groups [][]shownCondition) {
	type groupKey struct {
		code     string
		severity connectapi.Severity
		text     string
	}
	indexes := map[groupKey]int{}

	for _, c := range conditions {
		key := groupKey{code: c.Code, severity: c.Severity, text: conditionid.Of(c.Condition).Text}
		if c.Subject == (connectapi.Subject{}) {
			key.text = c.Message
		}
		if _, isKnown := indexes[key]; !isKnown {
			indexes[key] = len(groups)
			groups = append(groups, nil)
		}
		groups[indexes[key]] = append(groups[indexes[key]], c)
	}

	slices.SortStableFunc(groups, func(a, b []shownCondition) int { return cmp.Compare(b[0].Severity, a[0].Severity) })
	return groups
}

// maxShownSubjects limits the subjects of a group in a status. Its count and its remedy cover all of them.
const maxShownSubjects = 100

// describeGroup returns a group as users see it, without its remedy.
func describeGroup(group []shownCondition) api.ConditionGroup {
	first := group[0]
	described := api.ConditionGroup{Code: first.Code, Severity: first.Severity.String(), Message: first.Message}

	var storedAt int64
	for _, c := range group {
		described.Count = addCounts(described.Count, c.Count)
		described.Tasks = append(described.Tasks, c.tasks...)
		storedAt = max(storedAt, c.storedAt)
		if c.Subject == (connectapi.Subject{}) || len(described.Subjects) == maxShownSubjects {
			continue
		}

		subject := api.ConditionSubject{
			Topic:   c.Subject.Topic,
			Table:   c.Subject.Table,
			Column:  c.Subject.Column,
			Setting: c.Subject.Setting,
			Count:   c.Count,
		}
		if c.Message != first.Message {
			subject.Message = c.Message
		}
		described.Subjects = append(described.Subjects, subject)
	}

	slices.Sort(described.Tasks)
	described.Tasks, described.StoredAt = slices.Compact(described.Tasks), formatTime(storedAt)
	return described
}

// remedyOf returns the remedy of the first condition of a group that has one, widened to the others that have the same
// action. It returns nil if there is none, or if it lacks what its action needs.
func remedyOf(group []shownCondition, isSink bool) *api.Remedy {
	remedy := &api.Remedy{}
	for _, c := range group {
		action := string(c.Remedy.Action)
		if remedy.Action == "" || remedy.Action == api.RemedyRebuild && action == api.RemedyRebuildFromSnapshot {
			remedy.Action = action
		}
		if action == remedy.Action {
			widen(remedy, c.Condition, isSink)
		}
	}

	if !isSink && remedy.Action == api.RemedyRebuildFromSnapshot {
		return replacementOf(group)
	}
	if !isRebuild(remedy.Action) && remedy.Resync == nil && len(remedy.Settings)+len(remedy.Statements) == 0 {
		return nil
	}
	return remedy
}

// replacementOf returns the rebuild that a source carries out itself, since it can't know what its sinks are capable of. It
// truncates the tables of some conditions, and sends their rows again. A condition without a subject concerns all tables.
func replacementOf(group []shownCondition) *api.Remedy {
	request := &api.ResyncRequest{Replace: true}
	concernsAll := false
	for _, c := range group {
		switch {
		case c.Remedy.Action != connectapi.ActionRebuildFromSnapshot:
		case c.Subject.Table != "":
			request.Tables = append(request.Tables, c.Subject.Table)
		case c.Subject == (connectapi.Subject{}):
			concernsAll = true
		}
	}

	if concernsAll {
		request.Tables = nil
	} else if len(request.Tables) == 0 {
		return nil
	}
	return &api.Remedy{Action: api.RemedyResync, Resync: request}
}

// widen adds what a condition needs to a remedy with the same action. Of two values for a setting, the first stays.
func widen(remedy *api.Remedy, c connectapi.Condition, isSink bool) {
	add := func(list []string, text string) []string {
		if text == "" || slices.Contains(list, text) {
			return list
		}
		return append(list, text)
	}

	switch c.Remedy.Action {
	case connectapi.ActionRunStatement:
		remedy.Statements = add(remedy.Statements, c.Remedy.Statement)

	case connectapi.ActionConfigure:
		settings := map[string]string{}
		maps.Copy(settings, c.Remedy.Settings)
		maps.Copy(settings, remedy.Settings)
		remedy.Settings = settings

	case connectapi.ActionResync:
		request := cmp.Or(remedy.Resync, &api.ResyncRequest{})
		if isSink {
			request.Topics = add(request.Topics, c.Subject.Topic)
		} else {
			request.Tables = add(request.Tables, c.Subject.Table)
		}
		if len(request.Topics)+len(request.Tables) > 0 {
			remedy.Resync = request
		}
	}
}
