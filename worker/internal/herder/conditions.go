package herder

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/conditionid"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

// flappingFailures is the number of recent failures from which a task that runs has a warning.
const flappingFailures = 3

// recentFailures returns the length of a task's streak of failures, or 0 if that has ended.
func recentFailures(task topics.Status) int {
	if time.Since(time.UnixMilli(task.LastFailure)) > runtime.FailureStreakGap {
		return 0
	}
	return task.Failures
}

// flapping returns a condition if a task runs but keeps failing.
func flapping(connector string, task topics.Status) []connectapi.Condition {
	failures := recentFailures(task)
	if failures < flappingFailures || task.State != string(api.Running) {
		return nil
	}

	return []connectapi.Condition{{
		Code:     "task-flapping",
		Severity: connectapi.SeverityWarning,
		Message: fmt.Sprintf("the task keeps failing: it was restarted %d times, last after a failure at %s. "+
			"For the reasons, run penstock connector logs %s", failures, formatTime(task.LastFailure), connector),
	}}
}

// taskWarning returns the conditions of a task as text.
func taskWarning(connector string, task topics.Status) string {
	if conditions := flapping(connector, task); len(conditions) > 0 {
		return strings.TrimSpace(conditions[0].Message + "\n" + task.Warning)
	}
	return task.Warning
}

// conditionsOf returns the conditions of a connector's tasks, and its stored ones.
func (s *statusReader) conditionsOf(name string, taskCount int) []shownCondition {
	tasks := slices.DeleteFunc(s.statuses.Tasks(name), func(task topics.TaskStatus) bool { return task.ID >= taskCount })
	return mergeConditions(name, tasks, s.statuses.StoredConditions(name))
}

func warningsWith(code string, messages ...string) (conditions []shownCondition) {
	for _, message := range messages {
		c := connectapi.Condition{Code: code, Severity: connectapi.SeverityWarning, Message: message}
		conditions = append(conditions, shownCondition{Condition: c})
	}
	return conditions
}

// mismatchConditions returns the warnings about a connector that does not fit another one. It looks at all connectors, so
// lists of connectors do without it.
func (s *statusReader) mismatchConditions(name string, config map[string]string) []shownCondition {
	return append(warningsWith("consumer-group-shared", s.groupWarnings(name, config)...),
		warningsWith("source-mismatch", s.sourceWarnings(name, config)...)...)
}

// configConditions returns the warnings about the configuration of a connector.
func (s *statusReader) configConditions(name string, connector topics.Connector, status topics.Status) (conditions []shownCondition) {
	add := func(code string, messages ...string) {
		conditions = append(conditions, warningsWith(code, messages...)...)
	}

	add("setting-unused", s.keyWarnings(name, connector.Config)...)
	if status.Warning != "" {
		add("validation-warning", strings.Split(status.Warning, "\n")...)
	}

	limit, _ := strconv.Atoi(connectapi.TrimValue(connector.Config["tasks.max"])) // it was validated
	if len(connector.Tasks) == 1 && limit > 1 && !awaitsNewTasks(connector) {
		add("setting-unused", fmt.Sprintf("tasks.max=%d has no effect: this connector works with one task", limit))
	}
	return conditions
}

// describeConditions returns the conditions of a connector as users see them.
func (s *statusReader) describeConditions(name string, config map[string]string, conditions []shownCondition) (described []api.ConditionGroup) {
	isSink := s.catalog.typeOf(config) == "sink"
	for _, group := range groupConditions(conditions) {
		shown := describeGroup(group)
		if remedy := remedyOf(group, isSink); remedy != nil && s.isCapableOf(name, config, remedy) {
			shown.Remedy = remedy
			if remedy.Action != api.RemedyRunStatement {
				remedy.Command = "penstock connector fix " + shellWord(name) + " " + shown.Code
			}
		}
		described = append(described, shown)
	}
	return described
}

var plainWord = regexp.MustCompile(`^[\w.,:/@+-]+$`)

// shellWord returns a text as one argument of a command.
func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// isCapableOf reports whether a remedy can be carried out for a connector.
func (s *statusReader) isCapableOf(name string, config map[string]string, remedy *api.Remedy) bool {
	hasSource := func(topics []string) bool {
		sources := s.catalog.changeSourcesOf(context.Background(), topics) // which they are is not shown
		if len(sources) != 1 {
			return false
		}
		source, _ := s.configs.Get(sources[0])
		return s.catalog.Capabilities(source.Config).TakesSignals()
	}

	switch remedy.Action {
	case api.RemedyRebuild:
		return s.describeCapabilities(config).CanRebuild
	case api.RemedyRebuildFromSnapshot:
		return s.describeCapabilities(config).CanRebuild && hasSource(s.statuses.ActiveTopics(name))
	case api.RemedyResync:
		if len(remedy.Resync.Topics) > 0 {
			return hasSource(remedy.Resync.Topics)
		}
		return s.describeCapabilities(config).CanResync
	}
	return true
}

// remedyForFailure returns the rebuild that ends the failure of a task, or "" if its error names none or the connector is not
// capable of it.
func (s *statusReader) remedyForFailure(name string, config map[string]string, task int) string {
	status, _ := s.statuses.Task(name, task)
	if !isRebuild(status.RemedyAction) || !s.isCapableOf(name, config, &api.Remedy{Action: status.RemedyAction}) {
		return ""
	}
	return status.RemedyAction
}

func isRebuild(action string) bool {
	return action == api.RemedyRebuild || action == api.RemedyRebuildFromSnapshot
}

// describeCapabilities returns what a connector can do with a configuration.
func (s *statusReader) describeCapabilities(config map[string]string) api.Capabilities {
	can := s.catalog.Capabilities(config)
	isLoader := config[connectapi.RebuildIDKey] != ""
	described := api.Capabilities{
		CanRebuild:    s.catalog.typeOf(config) == "sink" && can.CanRebuild.Holds(config) && !isLoader,
		CanResync:     can.TakesSignals(),
		AppendsOnly:   can.AppendsOnly.Holds(config),
		NeedsOrder:    can.NeedsOrder.Holds(config) && !can.AppendsOnly.Holds(config),
		StoresOffsets: can.StoresOffsets.Holds(config),
	}

	if prefix := can.TopicPrefix(config); prefix != "" {
		described.Changes = &api.ChangeStream{
			TopicPrefix:        prefix,
			HistoryTopic:       can.Changes.HistoryTopic.Of(config),
			SendsRows:          can.Changes.SendsRows.Holds(config),
			NamesTopicsByTable: can.Changes.NamesTopicsByTable.Holds(config),
		}
	}
	return described
}

// earlierWarnings returns the stored conditions of a connector that none of its tasks shows now, as texts.
func (s *statusReader) earlierWarnings(name string, tasks []api.TaskState) (texts []string) {
	stored := s.statuses.StoredConditions(name)
	if len(stored) == 0 {
		return nil
	}

	var shown strings.Builder
	for _, task := range tasks {
		shown.WriteString(conditionid.WithoutNumbers(task.Warning) + "\n")
	}

	for _, c := range stored {
		if strings.Contains(shown.String(), conditionid.WithoutNumbers(c.Message)) {
			continue
		}

		origin := "at " + formatTime(c.At)
		if c.Task != runtime.ConnectorUnit {
			origin = fmt.Sprintf("task %d, %s", c.Task, origin)
		}
		texts = append(texts, fmt.Sprintf("%s: %s. When that is dealt with, run penstock connector acknowledge %s",
			origin, c.Message, name))
	}
	return texts
}
