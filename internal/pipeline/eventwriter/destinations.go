package eventwriter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// A user may delete the topic of a table's events. The next event would create it again, and it would then lack all older rows.
// So a table's state has the id of that topic. A task that starts resyncs the tables whose topics are gone or have other ids. A
// running task that finds such a table ends, since its producer still has the old topic's partitions and sequence numbers.

const destinationInterval = 5 * time.Second

// describeTopics returns the ids or the errors of some topics in the target's cluster.
func (k *Task) describeTopics(ctx context.Context, topics ...string) (kadm.TopicDetails, error) {
	const timeout = 10 * time.Second

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	// Package kadm would use the client's cache, and fail for all topics if one is denied.
	request := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	response, err := request.RequestWith(ctx, k.events.client)
	if err != nil {
		return nil, fmt.Errorf("looking up the topics of the events: %w", err)
	}

	details := kadm.TopicDetails{}
	for _, t := range response.Topics {
		if t.Topic != nil {
			details[*t.Topic] = kadm.TopicDetail{ID: t.TopicID, Err: kerr.ErrorForCode(t.ErrorCode)}
		}
	}
	return details, nil
}

// noteDestinationID adds the id of the table's topic to its state, unless that has one.
func (t *table) noteDestinationID(topic kadm.TopicDetail) {
	if id := kafka.TopicID(topic.ID); t.state.DestinationID == "" && id != "" && topic.Err == nil {
		t.state.DestinationID, t.isDirty = id, true
	}
}

// findDeletedTopics returns those of the selected tables whose topics were deleted after they had got events.
func (k *Task) findDeletedTopics(ctx context.Context, isSelected func(*table) bool) (deleted []*table, _ error) {
	tables := map[string]*table{}
	for _, t := range k.tables {
		if s := &t.state; s.EventBytes > 0 && !s.IsDropped && isSelected(t) {
			tables[k.Spec.TopicOf(s.Definition.Name)] = t
		}
	}
	if len(tables) == 0 {
		return nil, nil
	}

	topics, err := k.describeTopics(ctx, slices.Collect(maps.Keys(tables))...)
	if err != nil {
		return nil, err
	}
	for name, t := range tables {
		topic := topics[name]
		t.noteDestinationID(topic)

		id := kafka.TopicID(topic.ID)
		isReplaced := topic.Err == nil && id != "" && id != t.state.DestinationID
		if isReplaced || errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
			deleted = append(deleted, t)
		}
	}
	return deleted, nil
}

// resyncDeletedTopics notes a gap for each table whose topic was deleted. It runs before the task's first event.
func (k *Task) resyncDeletedTopics(ctx context.Context) error {
	deleted, err := k.findDeletedTopics(ctx, func(*table) bool { return true })
	if err != nil || len(deleted) == 0 {
		return err
	}

	for _, t := range deleted {
		t.noteGap("its topic " + k.Spec.TopicOf(t.state.Definition.Name) + " was deleted")
		t.state.abandonLoad()
		t.state.forgetDestination()
		t.queueEnd.Store(0)
		t.undelivered, t.isDirty = nil, true
	}
	return k.storeStates(ctx)
}

// checkDestinations returns an error if a topic was deleted. It checks all tables at an interval, and each one before it
// reports a barrier.
func (k *Task) checkDestinations(ctx context.Context) error {
	isDue := time.Since(k.destinationsCheckedAt) >= destinationInterval
	deleted, err := k.findDeletedTopics(ctx, func(t *table) bool { return isDue || t.state.Barrier > t.stored.Barrier })
	if isDue {
		k.destinationsCheckedAt = time.Now()
	}
	if err != nil {
		k.Log.Warn("looking for deleted topics failed, trying again", "error", err)
	}
	if len(deleted) == 0 {
		return nil
	}

	topic := k.Spec.TopicOf(deleted[0].state.Definition.Name)
	return connectapi.NotConnectedError(fmt.Errorf("topic %s was deleted, so the task restarts and resyncs its table", topic))
}

// reportEarlierEvents reports a gap if the topic of a table has events from before its first load. They come from a pipeline or a
// target that has been deleted together with its keys, so this one can't send deletes for the rows that are gone since.
func (t *table) reportEarlierEvents(loadMillis int64) error {
	k, topic := t.task, t.task.Spec.TopicOf(t.state.Definition.Name)
	if k.Spec.Follower != "" { // a queue is deleted with its target
		return nil
	}
	if topics, err := k.describeTopics(k.work, topic); err != nil || topics[topic].Err != nil { // openTopic explains the latter
		return err
	}

	admin := kadm.NewClient(k.events.client)
	starts, startErr := admin.ListStartOffsets(k.work, topic)
	later, err := admin.ListOffsetsAfterMilli(k.work, loadMillis, topic)
	if err := cmp.Or(startErr, err, starts.Error(), later.Error()); err != nil {
		return fmt.Errorf("looking for earlier events in topic %s: %w", topic, err)
	}

	for partition, start := range starts[topic] {
		if later[topic][partition].Offset > start.Offset {
			t.reportMissing("may lack deletes: topic " + topic + " has events from before the target began. Consumers get all present " +
				"rows again, and have to remove the rows for which they get no new event")
			break
		}
	}
	return nil
}
