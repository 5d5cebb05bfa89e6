package runtime

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
)

// ErrTakesNoSignals means that a connector's class reads no signal topic.
var ErrTakesNoSignals = errors.New("the connector takes no signals")

// WriteSignal writes a record into the signal topic of a connector, whose configuration may hold references. It
// creates the topic if needed.
func (o *sourceOperator) WriteSignal(ctx context.Context, cfg map[string]string, value []byte) error {
	class, err := o.plugins.Find(ctx, plugins.SelectorOf(cfg))
	if err != nil {
		return err
	}
	can := plugins.CapabilitiesOf(class)
	if !can.TakesSignals() {
		return fmt.Errorf("%w: its class %s reads no signal topic; to read its data again, stop it, "+
			"delete its offsets, and resume it", ErrTakesNoSignals, class.Name)
	}

	resolved, err := o.resolveFrameworkKeys(cfg, slices.Concat(can.Changes.TopicPrefix.Settings(), can.Changes.SignalTopic.Settings())...)
	if err != nil {
		return err
	}

	prefix, topic := can.TopicPrefix(resolved.Values), can.Changes.SignalTopic.Of(resolved.Values)
	if topic == "" {
		return fmt.Errorf("%w: its configuration names no signal topic; see %s", ErrTakesNoSignals,
			strings.Join(can.Changes.SignalTopic.Settings(), ", "))
	}
	if err := o.rightsOf(cfg["name"], cfg).require(access.Write, access.Topic, topic); err != nil {
		return resolved.HideInError(err)
	}

	cluster := o.clientsFor(cfg).OfProducers(kafka.Overrides(resolved.Values, "producer")) // tasks read topics from there
	record := &kgo.Record{Topic: topic, Key: []byte(prefix), Value: value}
	return resolved.HideInError(produceSignal(ctx, cluster, record, o.ReplicationOf(cfg)))
}

func produceSignal(ctx context.Context, cluster *kafka.Clients, record *kgo.Record, replication Replication) error {
	client, err := cluster.Internal("signal")
	if err != nil {
		return err
	}
	defer client.Close()

	spec := kafka.TopicSpec{Name: record.Topic, Partitions: 1}
	replication.ApplyTo(&spec)
	if _, err := kafka.EnsureTopic(ctx, kadm.NewClient(client), spec); err != nil {
		return err
	}

	if err := kafka.ProduceAll(ctx, client, record)[0]; err != nil {
		return fmt.Errorf("writing a signal to topic %s: %w", record.Topic, err)
	}
	return nil
}
