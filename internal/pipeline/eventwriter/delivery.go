package eventwriter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	checkpointInterval = 200 * time.Millisecond
	offsetsInterval    = 500 * time.Millisecond
	gapInterval        = 2 * time.Second
	trimInterval       = 2 * time.Second
)

// checkpoint summarizes a stored state of a table. It counts as delivered when the follower has reached queueEnd.
type checkpoint struct {
	number, queueEnd            int64
	offset, barrier, generation int64
	isLoading                   bool
}

// storeStates commits the events, and then the states of their tables (I2).
func (k *Task) storeStates(ctx context.Context) error {
	if err := errors.Join(k.flushEvents(ctx), k.events.commit(ctx)); err != nil {
		return err
	}

	var dirty []*table
	for _, t := range k.tables {
		if !t.isDirty || t.state.Definition == nil {
			t.isDirty = false
			continue
		}

		t.state.QueueEnd = t.queueEnd.Load()
		value, err := encodeState(t.state)
		if err != nil {
			return err
		}
		k.store.produce(ctx, &kgo.Record{Topic: k.Spec.StateTopic(), Key: []byte(t.stream), Value: value}, k.store.noteResult)
		dirty = append(dirty, t)
	}
	if err := k.store.commit(ctx); err != nil {
		return err
	}

	for _, t := range dirty {
		t.noteStored()
	}
	k.storedAt, k.isUrgent = time.Now(), false
	return nil
}

func (t *table) noteStored() {
	t.stored, t.isDirty = t.state, false
	t.checkpoints++
	t.task.hasNewStatus = true

	s := &t.stored
	if last := len(t.undelivered) - 1; last >= 0 && t.undelivered[last].queueEnd == s.QueueEnd {
		t.undelivered = t.undelivered[:last]
	}
	t.undelivered = append(t.undelivered, checkpoint{
		number:     t.checkpoints,
		queueEnd:   s.QueueEnd,
		offset:     s.Offset,
		barrier:    s.Barrier,
		generation: s.Generation,
		isLoading:  s.Load.Phase != noLoad,
	})
}

func (t *table) isQueueFull() bool {
	return (t.queueEnd.Load()-t.followed)*t.state.EventBytes > t.task.QueueBytes
}

// reportDeletedChanges reports the gaps of the tables whose queues are full. Such a table does not read its stream, so it would
// only notice that the budget has given up its changes when the follower works again.
func (k *Task) reportDeletedChanges(ctx context.Context) {
	if time.Since(k.checkedAt) < gapInterval {
		return
	}
	k.checkedAt = time.Now()

	var streams []string
	for stream, t := range k.tables {
		if t.isQueueFull() && t.state.canHaveGap() && t.reportedEnd <= t.state.Offset {
			streams = append(streams, stream)
		}
	}
	if len(streams) == 0 {
		return
	}

	starts, err := k.admin.ListStartOffsets(ctx, streams...)
	if err != nil {
		k.Log.Warn("looking for deleted changes failed, trying again", "error", err)
	}
	starts.Each(func(start kadm.ListedOffset) {
		if t := k.tables[start.Topic]; start.Err == nil && start.Offset > t.state.Offset {
			t.reportedEnd = start.Offset
			t.reportGap()
		}
	})
}

// followDeliveries notes which checkpoints the consumers have reached.
func (k *Task) followDeliveries(ctx context.Context) error {
	if err := k.readFollower(ctx); err != nil {
		return err
	}

	for _, t := range k.tables {
		before := t.delivered
		for len(t.undelivered) > 0 && t.undelivered[0].queueEnd <= t.followed {
			t.delivered, t.undelivered, k.hasNewStatus = t.undelivered[0], t.undelivered[1:], true
		}
		if t.delivered != before {
			t.removeDeletedKeys(ctx)
		}
	}
	return k.store.commit(ctx)
}

func (t *table) removeDeletedKeys(ctx context.Context) {
	k := t.task
	topic := k.Spec.KeysTopic(t.stored.Definition.Name)
	for key, number := range t.deletedKeys {
		if number <= t.delivered.number {
			k.store.produce(ctx, &kgo.Record{Topic: topic, Key: []byte(key)}, k.store.noteResult)
			delete(t.deletedKeys, key)
		}
	}
}

// readFollower reads the follower's committed offsets in the queues, and deletes the events before them.
func (k *Task) readFollower(ctx context.Context) error {
	var behind []*table
	for _, t := range k.tables {
		if t.followed < t.stored.QueueEnd {
			behind = append(behind, t)
		}
	}

	if len(behind) > 0 && time.Since(k.followedAt) >= checkpointInterval/2 {
		offsets, err := k.offsetsOf(ctx, k.FollowerGroup)
		k.followedAt = time.Now()
		if err != nil {
			return err
		}
		for _, t := range behind {
			if queue := k.Spec.TopicOf(t.stored.Definition.Name); offsets[queue] > t.followed {
				t.followed = offsets[queue]
				k.trimmable.AddOffset(queue, 0, t.followed, -1)
			}
		}
	}

	if len(k.trimmable) > 0 && time.Since(k.trimmedAt) >= trimInterval {
		if err := k.deleteRecords(ctx, k.trimmable); err != nil {
			k.Log.Warn("delivered events could not be deleted from their queues", "error", err)
		}
		k.trimmable, k.trimmedAt = nil, time.Now()
	}
	return nil
}

// readQueueStarts counts the events that were deleted from the queues as delivered. The follower's offsets expire if a pipeline
// is stopped for a week. An empty queue would then seem full for ever, since the follower has nothing to commit.
func (k *Task) readQueueStarts(ctx context.Context) error {
	tables := map[string]*table{}
	for _, t := range k.tables {
		if t.stored.QueueEnd > 0 {
			tables[k.Spec.TopicOf(t.stored.Definition.Name)] = t
		}
	}
	if len(tables) == 0 {
		return nil
	}

	starts, err := k.admin.ListStartOffsets(ctx, slices.Collect(maps.Keys(tables))...)
	if err != nil {
		return fmt.Errorf("finding where the queues begin: %w", err)
	}

	for queue, t := range tables {
		if start, isFound := starts.Lookup(queue, 0); isFound && start.Err == nil {
			t.followed = start.Offset
		}
	}
	return nil
}

func (k *Task) deleteRecords(ctx context.Context, before kadm.Offsets) error {
	results, err := k.admin.DeleteRecords(ctx, before)
	return errors.Join(err, results.Error())
}

func (k *Task) offsetsOf(ctx context.Context, group string) (map[string]int64, error) {
	committed, err := k.admin.FetchOffsets(ctx, group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("reading the offsets of consumer group %s: %w", group, err)
	}

	offsets := map[string]int64{}
	committed.Each(func(o kadm.OffsetResponse) { offsets[o.Topic] = max(o.At, 0) })
	return offsets, nil
}

// commitOffsets tells the pipeline's controller which records of the streams are delivered.
func (k *Task) commitOffsets(ctx context.Context) error {
	var offsets kadm.Offsets
	for _, t := range k.tables {
		if t.delivered.number > 0 && t.delivered.offset != t.committed {
			t.committed = t.delivered.offset
			offsets.AddOffset(t.stream, 0, t.committed, -1)
		}
	}
	if len(offsets) == 0 {
		return nil
	}

	k.committedAt = time.Now()
	if err := k.admin.CommitAllOffsets(ctx, k.Group, offsets); err != nil {
		return fmt.Errorf("committing the offsets of consumer group %s: %w", k.Group, err)
	}
	return nil
}
