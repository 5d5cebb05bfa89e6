package runtime

import (
	"reflect"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/conditionid"
	"github.com/penstockio/penstock/runtime/policy"
)

const (
	// maxConditionsBytes bounds the conditions in the status of a task, which is one record of the status topic.
	maxConditionsBytes = 64 << 10

	// conditionOverhead is about what a condition takes there besides its texts, in bytes.
	conditionOverhead = 100
)

// conditionKeeper has a task's conditions of data loss stored, and its resolutions carried out, each only once.
type conditionKeeper struct {
	store   func(connectapi.Condition)
	resolve func(connectapi.Resolution)

	stored   map[conditionid.ID]connectapi.Condition // those of the last report, as they were stored
	resolved map[connectapi.Resolution]bool          // of the last report
}

// keep passes on what is new in a status. A condition whose count has changed is only stored again with withUpdates. Another
// message alone is stored at once, or the end of the task would bring back a condition that a user has acknowledged meanwhile.
func (k *conditionKeeper) keep(status connectapi.StatusReport, withUpdates bool) {
	resolved := map[connectapi.Resolution]bool{}
	for _, r := range status.Resolved {
		if !k.resolved[r] && !resolved[r] {
			k.resolve(r)
		}
		resolved[r] = true
	}

	stored := map[conditionid.ID]connectapi.Condition{}
	for _, c := range status.Conditions {
		id := conditionid.Of(c)
		if _, isRepeated := stored[id]; isRepeated || c.Severity != connectapi.SeverityDataLoss {
			continue
		}

		last, isStored := k.stored[id]
		isReworded := last.Count == c.Count && last.Message != c.Message
		if !isStored || isReworded || withUpdates && !reflect.DeepEqual(last, c) {
			k.store(c)
			last = c
		}
		stored[id] = last
	}
	k.stored, k.resolved = stored, resolved
}

// withoutSecrets returns a status whose texts have no secrets, and are cut to the size that a status takes. A remedy that
// names a secret is left out, since it would be wrong without that. hideLong is for subjects and remedies, in which
// short secrets stay.
func withoutSecrets(status connectapi.StatusReport, hide, hideLong func(string) string) connectapi.StatusReport {
	forStatus := func(text string) string { return policy.CutAtWord(hide(text), maxActivityBytes) }
	hideSubject := func(s connectapi.Subject) connectapi.Subject {
		return connectapi.Subject{
			Topic:   hideLong(s.Topic),
			Table:   hideLong(s.Table),
			Column:  hideLong(s.Column),
			Setting: hideLong(s.Setting),
		}
	}
	shown := connectapi.StatusReport{Activity: forStatus(status.Activity)}

	for _, c := range status.Conditions {
		subject, remedy := hideSubject(c.Subject), remedyText(c.Remedy)
		if hideLong(remedy) != remedy || subject != c.Subject && c.Remedy.Action == connectapi.ActionResync {
			c.Remedy = connectapi.Remedy{}
		}
		c.Subject, c.Message = subject, forStatus(c.Message)
		shown.Conditions = append(shown.Conditions, c)
	}

	for _, r := range status.Resolved {
		r.Subject, r.MessagePrefix = hideSubject(r.Subject), forStatus(r.MessagePrefix)
		shown.Resolved = append(shown.Resolved, r)
	}

	if s := status.Signals; s != nil {
		shown.Signals = &connectapi.SignalOutcomes{Failed: map[string]string{}}
		for _, id := range s.Accepted {
			shown.Signals.Accepted = append(shown.Signals.Accepted, hide(id))
		}
		for id, reason := range s.Failed {
			shown.Signals.Failed[hide(id)] = forStatus(reason)
		}
	}
	return shown
}

// remedyText returns all that a plugin can choose of a remedy.
func remedyText(r connectapi.Remedy) string {
	text := string(r.Action) + "\n" + r.Statement
	for key, value := range r.Settings {
		text += "\n" + key + "=" + value
	}
	return text
}

// fitting returns the conditions that fit into a status, in their order. The least severe ones are left out first.
func fitting(conditions []connectapi.Condition) []connectapi.Condition {
	size := func(c connectapi.Condition) int {
		subject := len(c.Subject.Topic) + len(c.Subject.Table) + len(c.Subject.Column) + len(c.Subject.Setting)
		return conditionOverhead + len(c.Code) + subject + len(c.Message) + len(remedyText(c.Remedy))
	}
	total := 0
	for _, c := range conditions {
		total += size(c)
	}

	for severity := connectapi.SeverityInfo; severity <= connectapi.SeverityError; severity++ {
		for i := len(conditions) - 1; i >= 0 && total > maxConditionsBytes; i-- {
			if conditions[i].Severity == severity {
				total -= size(conditions[i])
				conditions = slices.Delete(conditions, i, i+1)
			}
		}
	}
	return conditions
}

// warningOf returns the messages of the conditions that need attention, one in each line.
func warningOf(conditions []connectapi.Condition) string {
	var lines []string
	for _, c := range conditions {
		if c.Severity != connectapi.SeverityInfo {
			lines = append(lines, strings.ReplaceAll(c.Message, "\n", " "))
		}
	}
	return policy.CutAtWord(strings.Join(lines, "\n"), maxActivityBytes)
}
