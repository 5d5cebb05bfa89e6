package topic

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/queue"
)

// A topic's last partitions can be closed, first for writing and then for reading. The settings WritePartitions and
// ReadPartitions say how many stay open. Closing deletes nothing, so it can be undone.

// Readers is what the registry needs from the groups that read topics. The registry calls its methods while no other
// change of a topic is under way.
type Readers interface {
	// Seed gives the groups that read a topic a position in partitions which are about to appear, so that they skip none
	// of their records. starts has the first offset of each partition from first on. Groups keep positions that they
	// have. With Apply, Seed returns when the positions are durable.
	Seed(ctx context.Context, t *Topic, first int32, starts []int64, mode Mode) error

	// CheckDrained returns an error if a group has yet to read a record in the partitions from first on.
	CheckDrained(ctx context.Context, t *Topic, first int32) error
}

// noReaders are the readers of a registry without groups.
type noReaders struct{}

func (noReaders) Seed(context.Context, *Topic, int32, []int64, Mode) error { return nil }
func (noReaders) CheckDrained(context.Context, *Topic, int32) error        { return nil }

// SetReaders sets who is asked before partitions appear or disappear. Call it before the first change.
func (r *Registry) SetReaders(readers Readers) { r.readers = readers }

// setOpenPartitions sets the numbers of readable and writable partitions to what the topic's configuration asks for.
func (t *Topic) setOpenPartitions() error {
	all := t.AllPartitions()
	read, write := t.Config.ReadPartitions, t.Config.WritePartitions
	if read == allOpen {
		read = all
	}
	if write == allOpen {
		write = read
	}

	if read < 1 || read > all {
		return fmt.Errorf("%s=%d: want 1 to %d, the number of the topic's partitions, or -1 for all: %w",
			ReadPartitions, read, all, kerr.InvalidConfig)
	}
	if write > read {
		return fmt.Errorf("%s=%d: only %d partitions are open for reading (%s), and nobody could read the others: %w",
			WritePartitions, write, read, ReadPartitions, kerr.InvalidConfig)
	}
	t.ReadablePartitions, t.WritablePartitions = read, write
	return nil
}

// checkClosingForReading returns an error if a topic with only so many readable partitions would hide records from a
// group.
func (r *Registry) checkClosingForReading(ctx context.Context, t *Topic, readable int32) error {
	if readable >= t.ReadablePartitions {
		return nil
	}
	if readable < t.WritablePartitions {
		return fmt.Errorf("partition %d is still open for writing: first set %s=%d, and let consumers drain it: %w",
			readable, WritePartitions, readable, kerr.PolicyViolation)
	}
	return r.readers.CheckDrained(ctx, t, readable)
}

// takeForce removes the setting Force, which is never stored, and reports whether it was true.
func takeForce(settings map[string]string) (isForced bool, err error) {
	value, isSet := settings[Force]
	if !isSet {
		return false, nil
	}
	delete(settings, Force)
	return value == "true", (&Key{Name: Force, Type: Boolean}).Check(value)
}

// withoutCounts returns settings that leave all partitions open.
func withoutCounts(settings map[string]string) map[string]string {
	settings = maps.Clone(settings)
	delete(settings, ReadPartitions)
	delete(settings, WritePartitions)
	return settings
}

// closedQueues returns the queues of the partitions that are closed for writing.
func (t *Topic) closedQueues() []queue.ID { return t.queuesOf(t.WritablePartitions, t.AllPartitions()) }

// queuesOf returns the queues of the partitions from first up to end, which is exclusive.
func (t *Topic) queuesOf(first, end int32) []queue.ID {
	if first >= end {
		return nil
	}
	return slices.Clip(t.queues()[first:end])
}
