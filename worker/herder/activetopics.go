package herder

import (
	"context"

	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

// ActiveTopics returns the topics that a connector has used since it was created, or since they were reset.
func (h *Herder) ActiveTopics(connector string) []string {
	return h.cfg.Statuses.ActiveTopics(connector)
}

// ResetActiveTopics forgets which topics a connector has used. That is written to the status topic. It goes through
// writeGate all the same, since it has to wait for this worker's membership like other calls of users.
func (h *Herder) ResetActiveTopics(ctx context.Context, connector string) error {
	return h.writeGate.write(ctx, func(ctx context.Context) error {
		return h.cfg.Statuses.ResetActiveTopics(ctx, connector)
	})
}

// TopicUsed notes that a task here uses a topic. It is part of [runtime.TopicTracker].
func (h *Herder) TopicUsed(connector string, task int, topic runtime.UsedTopic) {
	h.statusWriter.putActiveTopic(connector, task, topics.ActiveTopic{Name: topic.Name, ID: topic.ID, Partitions: topic.Partitions})
}

// TopicResets returns a number that changes when topics may have been forgotten. It is part of
// [runtime.TopicTracker].
func (h *Herder) TopicResets() uint64 { return h.cfg.Statuses.TopicResets() }
