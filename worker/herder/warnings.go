package herder

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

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
