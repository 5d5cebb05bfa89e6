package sink

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// The consumer calls onAssigned, onRevoked and onLost while it rebalances. It fetches nothing of the partitions
// meanwhile.

// onAssigned tells the plugin about new partitions, and returns the offsets from which they are read. The plugin may
// choose others than the committed ones. It is the client's AdjustFetchOffsetsFn, and not its OnPartitionsAssigned,
// because only that gets the committed offsets and can change them.
func (t *Task) onAssigned(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	proposed := connectapi.Offsets{} // to the plugin: the committed offsets, or -1
	for topic, partitions := range offsets {
		for partition, offset := range partitions {
			proposed[connectapi.TopicPartition{Topic: topic, Partition: partition}] = max(offset.EpochOffset().Offset, -1)
		}
	}
	if len(proposed) == 0 {
		return offsets, nil
	}
	t.hasPartitionsOnce.Do(func() { close(t.hasPartitions) })
	t.cfg.DeadLetterQueue.notePartitionsAssigned()
	t.noteFetchSuccess() // the task could join its group

	select {
	case <-t.clientReady:
	case <-ctx.Done():
		return offsets, ctx.Err()
	}

	if err := t.countPartitions(ctx, offsets); err != nil {
		return offsets, err
	}
	corrected, err := t.checkCommittedOffsets(ctx, offsets) // for topics that were recreated, trimmed or restored
	if err != nil {
		return offsets, t.endIfFinal(err)
	}
	byAge, err := t.startsByAge(ctx, proposed)
	if err != nil {
		return offsets, err
	}
	maps.Copy(corrected, byAge)
	maps.Copy(proposed, corrected)

	start, err := t.assign(ctx, proposed)
	if err != nil {
		if ctx.Err() == nil && !t.hasEnded() && !t.isStopping.Load() {
			t.endWork(fmt.Errorf("assigning %d partitions: %w", len(proposed), err))
		}
		return offsets, err
	}

	if err := t.skipRemovedRecords(ctx, start, proposed); err != nil {
		return offsets, t.endIfFinal(err)
	}

	t.startReading(start)
	for tp, offset := range start {
		proposal, isAssigned := proposed[tp]
		_, isCorrected := corrected[tp]
		differsFromCommitted := isCorrected || offset != proposal
		if isAssigned && offset >= 0 && differsFromCommitted {
			offsets[tp.Topic][tp.Partition] = kgo.NewOffset().At(offset)
		}
	}
	return offsets, nil
}

// endIfFinal ends the task for an error that another rebalance would not mend. It returns the error.
func (t *Task) endIfFinal(err error) error {
	if errors.As(err, new(*positionError)) {
		t.endWork(err)
	}
	return err
}

// assign tells the plugin from which offsets the task would read, and returns those that the plugin wants.
func (t *Task) assign(ctx context.Context, offsets connectapi.Offsets) (connectapi.Offsets, error) {
	assigned, err := t.assignments.send(func() error { return t.stream.Assign(offsets) })
	if err != nil {
		return nil, err
	}

	defer t.waits.Begin("the plugin to take over partitions")()
	select {
	case answer := <-assigned:
		return answer.From, nil
	case <-t.stream.Done():
		return nil, errors.New("the plugin's stream has ended")
	case <-t.work.Done():
		return nil, t.work.Err()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// onRevoked flushes and commits before another task gets the partitions (I2).
func (t *Task) onRevoked(ctx context.Context, _ *kgo.Client, revoked map[string][]int32) {
	if len(revoked) == 0 || t.hasEnded() {
		return
	}

	t.dropHeldOf(revoked)
	if err := t.flushAndCommit(ctx, flushAll); err != nil && !t.hasEnded() {
		t.cfg.Log.Warn("flushing before partitions move failed; their records will be read again", "error", err)
	}
	t.removePartitions(ctx, revoked, t.stream.Revoke)
}

// onLost is called when this task has lost its place in the consumer group, so that another one may have the partitions
// already. Nothing of them may be committed.
func (t *Task) onLost(ctx context.Context, _ *kgo.Client, lost map[string][]int32) {
	if len(lost) == 0 || t.hasEnded() {
		return
	}

	t.dropHeldOf(lost)
	t.removePartitions(ctx, lost, t.stream.Lost)
}

// removePartitions forgets partitions, and waits until the plugin, which is told by notify, has let go of them.
func (t *Task) removePartitions(ctx context.Context, removed map[string][]int32, notify func([]connectapi.TopicPartition) error) {
	var list []connectapi.TopicPartition
	for topic, partitions := range removed {
		for _, partition := range partitions {
			list = append(list, connectapi.TopicPartition{Topic: topic, Partition: partition})
		}
	}
	t.partitions.remove(list)
	for _, tp := range list {
		t.cfg.Metrics.forgetLag(tp)
		t.idle.wake(tp.Topic) // so that it no longer counts as idle
	}

	revoked, err := t.revocations.send(func() error { return notify(list) })
	if err != nil {
		return // the stream is broken, and eventLoop learns why
	}

	select {
	case <-revoked:
	case <-t.stream.Done():
	case <-t.work.Done():
	case <-ctx.Done():
	}
}

// hasEnded reports whether the plugin's stream or the task has ended, so that no answer will come.
func (t *Task) hasEnded() bool {
	return wait.IsClosed(t.stream.Done()) || wait.IsClosed(t.work.Done())
}

// countPartitions notes how many partitions the assigned topics have, where that matters. A topic that grows causes a rebalance.
func (t *Task) countPartitions(ctx context.Context, assigned map[string]map[int32]kgo.Offset) error {
	var topics []string
	for topic := range assigned {
		if t.cfg.OrdersByOffset(topic) {
			topics = append(topics, topic)
		}
	}
	if len(topics) == 0 {
		return nil
	}

	details, err := kadm.NewClient(t.client).ListTopics(ctx, topics...)
	if err != nil {
		return fmt.Errorf("counting the partitions of the sink's topics: %w", err)
	}
	for _, topic := range topics {
		count := len(details[topic].Partitions)
		for partition := range assigned[topic] { // the client may answer from its cache
			count = max(count, int(partition)+1)
		}
		t.partitionCounts.Store(topic, count)
	}
	return nil
}

func (t *Task) partitionCount(topic string) int {
	stored, _ := t.partitionCounts.Load(topic)
	count, _ := stored.(int)
	return count
}
