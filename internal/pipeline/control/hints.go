package control

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/settingname"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/worker/topics"
)

// Hints tell the user of a pipeline where to write the settings that a message mentions. A connector calls a setting by
// its part of the URL or its key in the file (see package settingname), but most settings have neither. The zero value
// adds no hints.
type Hints struct {
	part  namedPart
	known map[string]string // the results of AddTo, since thousands of tables may have the same cause; may be nil
}

// HintsFor returns the hints for a target of a pipeline, or for pipelinefile.SourceName.
func HintsFor(p topics.Pipeline, name string, classes []*plugins.ConnectorClass) Hints {
	part, isFound := findPart(p.File, name, classes)
	if !isFound {
		return Hints{}
	}
	return Hints{part: part}
}

// AddTo returns a message of the connector, followed by its hints.
func (h Hints) AddTo(message string) string {
	if h.part.class == nil || message == "" {
		return message
	}
	if explained, isKnown := h.known[message]; isKnown {
		return explained
	}

	explained := h.explain(message)
	if h.known != nil {
		h.known[message] = explained
	}
	return explained
}

func (h Hints) explain(message string) string {
	names, keys := h.part.names, h.part.class.Config

	var hints, others []string
	isSeen := map[string]bool{}
	for _, match := range settingname.Mention.FindAllStringSubmatch(message, -1) {
		setting := match[1]
		switch _, isOfPlugin := keys.Key(setting); {
		case isSeen[setting], names[setting] == settingname.Config:
		case names[setting] != "": // in a fixed text, or from a connector that was stored without the names
			hints = append(hints, setting+" is "+names.Of(setting))
		case isOfPlugin:
			others = append(others, setting)
		}
		isSeen[setting] = true
	}

	if len(others) > 0 {
		hints = append(hints, "a pipeline file takes "+strings.Join(others, " and ")+" under "+h.part.path+".config")
	}
	if len(hints) > 0 {
		message += " (" + strings.Join(hints, "; ") + ")"
	}
	return message
}

// ExplainStatus adds hints to all messages of a status, and removes the conditions that would tell its user nothing new.
func ExplainStatus(status *api.PipelineStatus, p topics.Pipeline, classes []*plugins.ConnectorClass) {
	source := HintsFor(p, pipelinefile.SourceName, classes)
	source.known = map[string]string{}
	source.explainConnector(&status.Source)
	for i, server := range status.Sources {
		HintsFor(p, pipelinefile.SourcePart(server.Name), classes).explainConnector(&status.Sources[i])
	}

	for i := range status.Targets {
		name := status.Targets[i].Name
		target := HintsFor(p, name, classes)
		target.known = map[string]string{}
		target.explainConnector(&status.Targets[i])

		for _, table := range status.Tables {
			state := table.Targets[name]
			if state.Failure != "" {
				state.Failure = target.AddTo(state.Failure)
				table.Targets[name] = state
			}

			switch {
			case state.Cause == "":
				continue
			case table.Source != nil && state.Cause == table.Source.Cause:
				state.Cause = source.AddTo(state.Cause)
			default:
				state.Cause = target.AddTo(state.Cause)
			}
			table.Targets[name] = state
		}
	}

	for _, table := range status.Tables {
		if table.Source != nil {
			table.Source.Cause = source.AddTo(table.Source.Cause)
		}
	}
}

// repeatsAnother reports whether a warning of the validation says only what a task reports too.
func repeatsAnother(g api.ConditionGroup, all []api.ConditionGroup) bool {
	isRepeated := func(other api.ConditionGroup) bool {
		return other.Code != g.Code && other.Message != "" && strings.HasSuffix(g.Message, other.Message)
	}
	isOneWarning := g.Code == "validation-warning" && len(g.Messages()) == 1 && !strings.Contains(g.Message, "\n")
	return isOneWarning && slices.ContainsFunc(all, isRepeated)
}

func (h Hints) explainConnector(c *api.PipelineConnector) {
	c.Problem = h.AddTo(c.Problem)

	// The topics of a pipeline are missing until its source has defined a table. The states of the tables already show
	// that.
	isAboutTopics := func(group api.ConditionGroup) bool { return group.Code == "topics-missing" }
	c.Conditions = slices.DeleteFunc(slices.Clone(c.Conditions), isAboutTopics) // the connector's own status may share the slice
	all := slices.Clone(c.Conditions)
	c.Conditions = slices.DeleteFunc(c.Conditions, func(g api.ConditionGroup) bool { return repeatsAnother(g, all) })
	for i := range c.Conditions {
		group := &c.Conditions[i]
		group.Message, group.Subjects = h.AddTo(group.Message), slices.Clone(group.Subjects)
		for j := range group.Subjects {
			group.Subjects[j].Message = h.AddTo(group.Subjects[j].Message)
		}
	}
}
