package runtime

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/kafka"
)

const signalTopicKey = "signal.kafka.topic"

// ErrTakesNoSignals means that a connector's class reads no signal topic.
var ErrTakesNoSignals = errors.New("the connector takes no signals")

// WriteSignal writes a record into the signal topic of a connector, whose configuration may hold references. It
// creates the topic if needed.
func (r *Runtime) WriteSignal(ctx context.Context, cfg map[string]string, value []byte) error {
	class, err := r.plugins.Find(ctx, cfg["connector.class"])
	if err != nil {
		return err
	}
	if _, hasKey := class.Config.Key(signalTopicKey); !hasKey {
		return fmt.Errorf("%w: its class %s has no key %s", ErrTakesNoSignals, class.Name, signalTopicKey)
	}

	// Other references, such as that of a password, need not be known to this worker.
	const prefixKey = "topic.prefix"
	needed := map[string]string{prefixKey: cfg[prefixKey], signalTopicKey: cfg[signalTopicKey]}
	resolved, err := r.cfg.Providers.Resolve(needed)
	if err != nil {
		return err
	}

	prefix := strings.TrimSpace(resolved.Values[prefixKey])
	topic := cmp.Or(strings.TrimSpace(resolved.Values[signalTopicKey]), prefix+"-signal")
	return resolved.HideInError(r.produceSignal(ctx, &kgo.Record{Topic: topic, Key: []byte(prefix), Value: value}))
}

// produceSignal writes to the worker's own cluster, since tasks read topics from there.
func (r *Runtime) produceSignal(ctx context.Context, record *kgo.Record) error {
	client, err := r.clients.Internal("signal")
	if err != nil {
		return err
	}
	defer client.Close()

	// A worker may be allowed to write to the topic, but not to create it.
	isMissing, err := kafka.IsTopicMissing(ctx, client, record.Topic)
	if isMissing {
		_, err = kafka.EnsureTopic(ctx, kadm.NewClient(client), kafka.TopicSpec{Name: record.Topic, Partitions: 1})
	}
	if err != nil {
		return err
	}

	// ProduceSync would wait beyond the end of ctx for a record that was already sent.
	result := make(chan error, 1)
	client.Produce(ctx, record, func(_ *kgo.Record, err error) { result <- err })
	select {
	case err = <-result:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("writing a signal to topic %s: %w", record.Topic, err)
	}
	return nil
}
