package sink

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
)

// inputs implements removal.Inputs for a task.
type inputs struct{ task *Task }

func (in inputs) Topics() []string {
	return slices.Concat(in.task.client.GetConsumeTopics(), in.task.cfg.KnownTopics())
}

// CountPartitions includes what the last rebalance has shown, since the client may answer from its cache.
func (in inputs) CountPartitions(ctx context.Context, topic string) (int, error) {
	details, err := kadm.NewClient(in.task.client).ListTopics(ctx, topic)
	if err == nil {
		err = details.Error()
	}
	return max(len(details[topic].Partitions), in.task.partitionCount(topic)), err
}
