package runtime

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/runtime/kafka"
)

// Read implements source.Topics. It calls each with every record, and with nil after each fetch.
func (t *sourceTopics) Read(ctx context.Context, topic string, follow bool, each func(*kgo.Record) error) error {
	if err := t.rights.require(access.Read, access.Topic, topic); err != nil {
		return err
	}
	return t.clients.ReadTopic(ctx, kadm.NewClient(t.producer), topic, kafka.ReadOptions{Follow: follow}, each)
}
