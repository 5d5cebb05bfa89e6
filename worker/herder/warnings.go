package herder

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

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

// withFlappingWarning returns the warnings of a task, with one more if it runs but keeps failing.
func withFlappingWarning(connector string, task topics.Status) string {
	failures := recentFailures(task)
	if failures < flappingFailures || task.State != string(api.Running) {
		return task.Warning
	}

	return strings.TrimSpace(fmt.Sprintf("the task keeps failing: it was restarted %d times, last after a failure at %s. "+
		"For the reasons, run penstock connector logs %s\n%s", failures, formatTime(task.LastFailure), connector, task.Warning))
}

// earlierWarnings returns the lasting warnings of a connector that none of its tasks shows now.
func (h *Herder) earlierWarnings(name string, tasks []api.TaskState) (texts []string) {
	for _, warning := range h.cfg.Statuses.Warnings(name) {
		if isShown(warning, tasks) {
			continue
		}

		origin := "at " + formatTime(warning.At)
		if warning.Task != runtime.ConnectorUnit {
			origin = fmt.Sprintf("task %d, %s", warning.Task, origin)
		}
		texts = append(texts, fmt.Sprintf("%s: %s. When that is dealt with, run penstock connector acknowledge %s",
			origin, warning.Text, name))
	}
	return texts
}

func isShown(warning topics.Warning, tasks []api.TaskState) bool {
	return slices.ContainsFunc(tasks, func(task api.TaskState) bool { return warning.IsPartOf(task.Warning) })
}

// withdrawChangeWarnings deletes the warnings about changes of a sink that a finished reload has mended.
func (h *Herder) withdrawChangeWarnings(r reload) {
	isLeftOut := func(topic string) bool { return !slices.Contains(r.topics(), topic) }
	if slices.ContainsFunc(h.ActiveTopics(r.sink), isLeftOut) {
		return
	}

	for _, warning := range h.cfg.Statuses.Warnings(r.sink) {
		if strings.HasPrefix(warning.Text, runtime.ChangeWarningPrefix) && warning.At < r.startedAt().UnixMilli() {
			h.statusWriter.deleteWarnings(r.sink, warning.Text)
		}
	}
}

// AcknowledgeWarnings deletes the lasting warnings of a connector. If its tasks still show some, they are restarted, which
// makes them forget. Only the leader can do that.
func (h *Herder) AcknowledgeWarnings(ctx context.Context, name string) error {
	status, err := h.Status(name)
	if err != nil {
		return err
	}
	needsRestart := slices.ContainsFunc(status.Tasks, func(task api.TaskState) bool { return task.Warning != "" })

	return h.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		if needsRestart {
			const includeTasks, onlyFailed = true, false
			if err := w.PutRestart(ctx, name, includeTasks, onlyFailed); err != nil {
				return err
			}
		}

		h.log.Info("warnings acknowledged", "connector", name)
		return h.cfg.Statuses.DeleteWarnings(ctx, name, "")
	})
}
