package herder

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// AcknowledgeWarnings deletes the stored conditions of a connector. If its tasks still show some, they are restarted, which
// makes them forget. Only the leader can do that.
func (c *controller) AcknowledgeWarnings(ctx context.Context, name string) error {
	status, err := c.status.Status(name)
	if err != nil {
		return err
	}

	needsRestart := slices.ContainsFunc(status.Tasks, func(task api.TaskState) bool { return task.Warning != "" })
	return c.acknowledge(ctx, name, needsRestart, func(topics.StoredCondition) bool { return true })
}

// AcknowledgeConditions is like AcknowledgeWarnings, for the conditions with one code.
func (c *controller) AcknowledgeConditions(ctx context.Context, name, code string) error {
	status, err := c.status.Status(name)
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
	return c.acknowledge(ctx, name, isReported, func(stored topics.StoredCondition) bool { return stored.Code == code })
}

func (c *controller) acknowledge(ctx context.Context, name string, needsRestart bool, isMeant func(topics.StoredCondition) bool) error {
	return c.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		if needsRestart {
			const includeTasks, onlyFailed = true, false
			if err := w.PutRestart(ctx, name, includeTasks, onlyFailed); err != nil {
				return err
			}
		}

		c.log.Info("warnings acknowledged", "connector", name)
		return c.statuses.DeleteConditions(ctx, name, isMeant)
	})
}
