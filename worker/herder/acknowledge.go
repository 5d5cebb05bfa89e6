package herder

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/errs"
	"github.com/penstockio/penstock/worker/topics"
)

// AcknowledgeWarnings deletes the stored conditions of a connector. If its tasks still show some, they are restarted, which
// makes them forget. Only the leader can do that.
func (h *Herder) AcknowledgeWarnings(ctx context.Context, name string) error {
	status, err := h.Status(name)
	if err != nil {
		return err
	}

	needsRestart := slices.ContainsFunc(status.Tasks, func(task api.TaskState) bool { return task.Warning != "" })
	return h.acknowledge(ctx, name, needsRestart, func(topics.StoredCondition) bool { return true })
}

// AcknowledgeConditions is like AcknowledgeWarnings, for the conditions with one code.
func (h *Herder) AcknowledgeConditions(ctx context.Context, name, code string) error {
	status, err := h.Status(name)
	if err != nil {
		return err
	}

	isStored, isReported := false, false
	for _, group := range status.Conditions {
		if group.Code == code {
			isStored, isReported = isStored || group.StoredAt != "", isReported || len(group.Tasks) > 0
		}
	}
	if !isStored && !isReported {
		return errs.Errorf(errs.NotFound, "Connector %s has no condition %.100q that can be acknowledged; its status has the codes",
			name, code)
	}
	return h.acknowledge(ctx, name, isReported, func(c topics.StoredCondition) bool { return c.Code == code })
}

func (h *Herder) acknowledge(ctx context.Context, name string, needsRestart bool, isMeant func(topics.StoredCondition) bool) error {
	return h.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		if needsRestart {
			const includeTasks, onlyFailed = true, false
			if err := w.PutRestart(ctx, name, includeTasks, onlyFailed); err != nil {
				return err
			}
		}

		h.log.Info("warnings acknowledged", "connector", name)
		return h.cfg.Statuses.DeleteConditions(ctx, name, isMeant)
	})
}
