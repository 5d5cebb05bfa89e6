package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// IsDataLoss reports whether the conditions say that data is missing or wrong.
func (g ConditionGroup) IsDataLoss() bool { return g.Severity == "data-loss" }

// Loss is a group of conditions of the severity data-loss in a pipeline. No command reports success for the tables that it
// concerns until it is fixed or acknowledged. Its Connector is always set.
type Loss struct {
	Side string `json:"side"` // such as "the source", "server eu" or "target lake"
	ConditionGroup
}

// String returns a sentence that names the side, the code and the first subjects, and ends with the condition's message.
func (l Loss) String() string {
	const maxNames = 5
	var names []string
	for _, subject := range l.Subjects {
		if name := cmp.Or(subject.Table, subject.Topic, subject.Setting); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if more := len(names) - maxNames; more > 0 {
		names = append(names[:maxNames], fmt.Sprintf("and %d more", more))
	}

	text := l.Side + " has the condition " + l.Code
	if len(names) > 0 {
		text += " (" + strings.Join(names, ", ") + ")"
	}
	return text + ": " + l.Message
}

// AcknowledgeAdvice returns the sentence that follows the losses of a pipeline.
func AcknowledgeAdvice(pipeline string) string {
	return "When you have dealt with that, run penstock pipeline acknowledge " + pipeline
}

// Losses returns all losses of the pipeline's sources and targets.
func (s PipelineStatus) Losses() (losses []Loss) {
	for _, source := range s.AllSources() {
		losses = append(losses, lossesOf(source, source.SourceTitle())...)
	}
	for _, target := range s.Targets {
		losses = append(losses, lossesOf(target, "target "+target.Name)...)
	}
	return losses
}

// LossesIn returns the losses that may concern some tables in some targets. A condition is only left out if its side has none
// of those tables, or if it names another table of the pipeline. So a condition about a whole connector counts for all its tables.
func (s PipelineStatus) LossesIn(isSelected func(table PipelineTable, target string) bool) (losses []Loss) {
	for _, source := range s.AllSources() {
		var tables selectedTables
		for _, table := range s.Tables {
			if table.Server == "" || table.Server == source.Name {
				isInTarget := func(target PipelineConnector) bool { return table.isKeptIn(target) && isSelected(table, target.Name) }
				tables.add(table, *cmp.Or(table.Source, &TableState{}), slices.ContainsFunc(s.Targets, isInTarget))
			}
		}
		losses = append(losses, tables.narrow(lossesOf(source, source.SourceTitle()))...)
	}

	for _, target := range s.Targets {
		var tables selectedTables
		for _, table := range s.Tables {
			tables.add(table, table.Targets[target.Name], table.isKeptIn(target) && isSelected(table, target.Name))
		}
		losses = append(losses, tables.narrow(lossesOf(target, "target "+target.Name))...)
	}
	return losses
}

func (t PipelineTable) isKeptIn(target PipelineConnector) bool {
	_, isKept := t.Targets[target.Name]
	return isKept
}

func lossesOf(side PipelineConnector, title string) (losses []Loss) {
	for _, c := range side.Conditions {
		if c.IsDataLoss() {
			c.Connector = cmp.Or(c.Connector, side.Connector)
			losses = append(losses, Loss{Side: title, ConditionGroup: c})
		}
	}
	return losses
}

// selectedTables knows the names under which the conditions of one side may refer to its tables.
type selectedTables struct {
	isSelected map[string]bool // by topic, and by name. Several tables may share a name, and one that is selected decides
	hasAny     bool            // some table is selected
}

func (t *selectedTables) add(table PipelineTable, state TableState, isSelected bool) {
	if t.isSelected == nil {
		t.isSelected = map[string]bool{}
	}

	for _, name := range []string{table.Topic, table.Name, state.Table} {
		if name != "" {
			t.isSelected[name] = t.isSelected[name] || isSelected
		}
	}
	t.hasAny = t.hasAny || isSelected
}

// isOther reports whether a subject is known to be a table that is not selected.
func (t *selectedTables) isOther(subject ConditionSubject) bool {
	isSelected, isKnown := t.isSelected[subject.Topic]
	if !isKnown {
		isSelected, isKnown = t.isSelected[subject.Table]
	}
	return isKnown && !isSelected
}

// narrow returns the losses without the subjects that are other tables.
func (t *selectedTables) narrow(losses []Loss) (narrowed []Loss) {
	const maxStoredOfCode = 50 // the worker stores no further subjects, so a list of this length may lack any table
	if !t.hasAny {
		return nil
	}

	for _, loss := range losses {
		if len(loss.Subjects) == 0 || len(loss.Subjects) >= maxStoredOfCode {
			narrowed = append(narrowed, loss)
			continue
		}

		subjects := slices.DeleteFunc(slices.Clone(loss.Subjects), t.isOther)
		for i := range subjects {
			subjects[i].Message = loss.MessageAbout(subjects[i])
		}
		if len(subjects) > 0 {
			loss.Subjects, loss.Message = subjects, subjects[0].Message
			narrowed = append(narrowed, loss)
		}
	}
	return narrowed
}
