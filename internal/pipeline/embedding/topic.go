package embedding

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/kafka"
)

// TopicSuffix follows the prefix of a pipeline in the name of the topic with its vectors.
const TopicSuffix = ".vectors"

// KafkaTopic is a [Topic] in the worker's cluster.
type KafkaTopic struct {
	Name        string
	Replication int16 // 0 or -1: the broker's default
	Clients     *kafka.Clients
	Admin       *kadm.Client

	producer *kgo.Client
}

// Read implements [Topic].
func (t *KafkaTopic) Read(ctx context.Context, from int64, each func(Record, int64) error) (err error) {
	spec := kafka.TopicSpec{
		Name:        t.Name,
		Partitions:  1,
		Replication: t.Replication,
		Settings:    map[string]string{"cleanup.policy": "compact"},
	}
	if _, err := kafka.EnsureTopic(ctx, t.Admin, spec); err != nil {
		return err
	}
	if t.producer == nil {
		const maxBatchBytes = 1_000_000 // what a topic takes by default
		t.producer, err = t.Clients.Internal("vectors-"+t.Name, kgo.ProducerBatchMaxBytes(maxBatchBytes),
			kgo.ProducerBatchCompression(kgo.NoCompression()))
		if err != nil {
			return err
		}
	}

	part := kafka.TopicPart{Topic: t.Name, Start: from, End: math.MaxInt64}
	return t.Clients.ReadPart(ctx, t.Admin, part, func(r *kgo.Record) error { return each(Record{r.Key, r.Value}, r.Offset) })
}

// Append implements [Topic]. Read must have been called.
func (t *KafkaTopic) Append(ctx context.Context, records []Record) (end int64, _ error) {
	produced := make([]*kgo.Record, len(records))
	for i, r := range records {
		produced[i] = &kgo.Record{Topic: t.Name, Key: r.Key, Value: r.Value}
	}

	if err := cmp.Or(kafka.ProduceAll(ctx, t.producer, produced...)...); err != nil {
		return 0, fmt.Errorf("writing to topic %s: %w", t.Name, err)
	}
	return produced[len(produced)-1].Offset + 1, nil
}

// Close is called after the embedder is closed.
func (t *KafkaTopic) Close() {
	if t.producer != nil {
		t.producer.Close()
	}
}
