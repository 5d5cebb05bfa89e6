package topic

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/queue"
	"github.com/penstockio/penstock/broker/store"
)

// CreatePartitions adds partitions to a topic until it has count of them. Partitions can't be removed, because their
// records would be lost.
func (r *Registry) CreatePartitions(ctx context.Context, name string, count int32, mode Mode) error {
	if err := r.lockChanges(ctx); err != nil {
		return err
	}
	defer r.changeLock.Unlock()

	t := r.Get(name)
	if t == nil {
		return fmt.Errorf("growing topic %q: %w", name, kerr.UnknownTopicOrPartition)
	}
	if count <= t.Partitions() {
		return fmt.Errorf("growing topic %q: it has %d partitions and can't have %d: %w",
			name, t.Partitions(), count, kerr.InvalidPartitions)
	}
	if count > MaxPartitions {
		return fmt.Errorf("growing topic %q: %d partitions, the limit is %d: %w",
			name, count, MaxPartitions, kerr.InvalidPartitions)
	}
	if err := r.checkPartitionLimits(ctx, int64(count-t.Partitions())); err != nil {
		return fmt.Errorf("growing topic %q: %w", name, err)
	}
	firstQueue := r.firstFreeQueueID()
	if err := checkQueueIDs(firstQueue, count-t.Partitions()); err != nil {
		return fmt.Errorf("growing topic %q: %w", name, err)
	}
	if mode == ValidateOnly {
		return nil
	}

	added := PartitionRange{
		FirstPartition: t.Partitions(),
		Count:          count - t.Partitions(),
		FirstQueue:     queue.ID(firstQueue),
	}
	grown := &Topic{Record: t.Record, Config: t.Config}
	grown.PartitionRanges = append(slices.Clone(t.PartitionRanges), added)
	grown.ReadablePartitions, grown.WritablePartitions = count, count

	entries := store.AppendOpenEntries(nil, grown.Config.policy(), added.queues()...)
	if err := r.appendAndWait(append(entries, recordEntry(&grown.Record))); err != nil {
		return fmt.Errorf("growing topic %q: %w", name, err)
	}
	r.publish(grown)
	return nil
}

// AlterSettings changes the settings that a topic itself has, without defaults. It calls change with a copy of them,
// which change modifies. Only settings with a new value are checked, so a topic can keep settings that this version
// does not know.
func (r *Registry) AlterSettings(
	ctx context.Context, name string, mode Mode, change func(own map[string]string) error,
) error {
	if err := r.lockChanges(ctx); err != nil {
		return err
	}
	defer r.changeLock.Unlock()

	t := r.Get(name)
	if t == nil {
		return fmt.Errorf("changing settings of topic %q: %w", name, kerr.UnknownTopicOrPartition)
	}
	settings := maps.Clone(t.Settings)
	if err := change(settings); err != nil {
		return fmt.Errorf("changing settings of topic %q: %w", name, err)
	}
	for key, value := range settings {
		if old, wasSet := t.Settings[key]; wasSet && old == value {
			continue
		}
		if err := CheckSetting(key, value); err != nil {
			return fmt.Errorf("changing settings of topic %q: %w", name, err)
		}
	}
	if mode == ValidateOnly || maps.Equal(settings, t.Settings) {
		return nil
	}

	altered := &Topic{Record: t.Record, Config: r.defaults.resolve(settings)}
	altered.Settings = settings
	var entries []store.Entry
	if altered.Config.policy() != t.Config.policy() {
		entries = store.AppendOpenEntries(nil, altered.Config.policy(), t.queues()...)
	}
	if err := r.appendAndWait(append(entries, recordEntry(&altered.Record))); err != nil {
		return fmt.Errorf("changing settings of topic %q: %w", name, err)
	}
	r.publish(altered)
	return nil
}

// UpdatePolicies gives all queues the policy that follows from their topic's configuration. The store keeps policies
// with the defaults filled in, so they are outdated after a restart with other defaults. Call it after Start and before
// the first change.
func (r *Registry) UpdatePolicies() error {
	var entries []store.Entry
	for _, t := range r.All() {
		wanted := t.Config.policy()
		outdated := slices.DeleteFunc(t.queues(), func(q queue.ID) bool {
			stored, exists := r.store.Policy(q)
			return !exists || stored == wanted
		})
		entries = store.AppendOpenEntries(entries, wanted, outdated...)
	}

	for part := range slices.Chunk(entries, maxEntriesPerAppend) {
		if err := r.appendAndWait(part); err != nil {
			return fmt.Errorf("applying the broker's defaults to existing topics: %w", err)
		}
	}
	return nil
}
