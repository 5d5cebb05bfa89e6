package broker

import (
	"context"
	"log/slog"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/topic"
)

// StoredTopic is a topic of a stopped broker.
type StoredTopic struct {
	*topic.Topic
	Bytes []int64 // of the record batches in each generation
}

// Topics returns the topics of a stopped broker, sorted by name. It recovers the data as a start does.
func Topics(ctx context.Context, dataDir string, log *slog.Logger) (topics []StoredTopic, err error) {
	dir, err := datadir.OpenExisting(dataDir, datadir.Options{}, log) // Open would make a new one
	if err != nil {
		return nil, err
	}
	if err := dir.Close(); err != nil {
		return nil, err
	}

	err = runStopped(ctx, Config{DataDir: dataDir, isInspected: true}, log, func(b *Broker) {
		for _, t := range b.topics.All() {
			topics = append(topics, StoredTopic{t, b.sizesOfGenerations(t)})
		}
	})
	return topics, err
}

func (b *Broker) sizesOfGenerations(t *topic.Topic) []int64 {
	sizes := make([]int64, len(t.PartitionRanges))
	for i, generation := range t.PartitionRanges {
		for n := range generation.Count {
			q, _ := t.QueueEvenIfClosed(generation.FirstPartition + n)
			size, _ := b.store.Size(q) // 0 for a queue that a repair has lost
			sizes[i] += size
		}
	}
	return sizes
}
