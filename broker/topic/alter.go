package topic

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
)

// maxGenerations limits how often a topic grows. Each change of it writes all its generations again.
const maxGenerations = 1000

// CreatePartitions adds partitions to a topic until it has count of them. Partitions can't be removed, because their
// records would be lost, but they can be closed (closing.go).
func (r *Registry) CreatePartitions(ctx context.Context, name string, count int32, mode Mode) error {
	if err := r.lockChanges(ctx); err != nil {
		return err
	}
	defer r.changeLock.Unlock()

	t := r.Get(name)
	if t == nil {
		return fmt.Errorf("growing topic %q: %w", name, kerr.UnknownTopicOrPartition)
	}
	if t.WritablePartitions < t.AllPartitions() {
		return fmt.Errorf("growing topic %q: only %d of its %d partitions are open: first delete its settings %s and %s: %w",
			name, t.WritablePartitions, t.AllPartitions(), ReadPartitions, WritePartitions, kerr.InvalidPartitions)
	}
	if count <= t.Partitions() {
		return fmt.Errorf("growing topic %q: it has %d partitions and can't have %d: %w",
			name, t.Partitions(), count, kerr.InvalidPartitions)
	}
	if count > MaxPartitions {
		return fmt.Errorf("growing topic %q: %d partitions, the limit is %d: %w",
			name, count, MaxPartitions, kerr.InvalidPartitions)
	}
	if len(t.PartitionRanges) >= maxGenerations {
		return fmt.Errorf("growing topic %q: it has %d generations of partitions, which is the limit: %w",
			name, maxGenerations, kerr.InvalidPartitions)
	}
	if err := r.checkPartitionLimits(ctx, int64(count-t.Partitions())); err != nil {
		return fmt.Errorf("growing topic %q: %w", name, err)
	}
	firstQueue := r.firstFreeQueueID()
	if err := checkQueueIDs(firstQueue, count-t.Partitions()); err != nil {
		return fmt.Errorf("growing topic %q: %w", name, err)
	}

	added := PartitionRange{
		FirstPartition: t.Partitions(),
		Count:          count - t.Partitions(),
		FirstQueue:     queue.ID(firstQueue),
	}
	grown := r.withSettings(t, withoutCounts(t.Settings))
	grown.PartitionRanges = append(slices.Clone(t.PartitionRanges), added)
	grown.ReadablePartitions, grown.WritablePartitions = count, count

	entries := store.AppendOpenEntries(nil, grown.Config.policy(), added.queues()...)
	if err := r.replace(ctx, t, grown, entries, mode); err != nil {
		return fmt.Errorf("growing topic %q: %w", name, err)
	}
	return nil
}

// withSettings returns a copy of a topic with other settings.
func (r *Registry) withSettings(t *Topic, settings map[string]string) *Topic {
	changed := &Topic{Record: t.Record, Config: r.defaults.resolve(settings)}
	changed.Settings = settings
	return changed
}

// replace appends the record of a changed topic together with some entries, and publishes the topic. Around that, it seeds
// the groups in the partitions that appear, and closes or opens queues (invariants 6 and 7).
func (r *Registry) replace(ctx context.Context, old, changed *Topic, entries []store.Entry, mode Mode) error {
	var starts []int64 // of the partitions that appear
	for _, q := range changed.queuesOf(old.Partitions(), changed.Partitions()) {
		bounds, _ := r.store.Bounds(q) // all 0 for a queue that is yet to be made
		starts = append(starts, bounds.LogStart)
	}
	seed := func() error {
		if len(starts) == 0 {
			return nil
		}
		return r.readers.Seed(ctx, changed, old.Partitions(), starts, mode)
	}
	if err := seed(); err != nil || mode == ValidateOnly {
		return err
	}

	closing := old.queuesOf(changed.WritablePartitions, old.WritablePartitions)
	r.store.CloseForWriting(closing...)
	if err := r.appendAndWait(append(entries, recordEntry(&changed.Record))); err != nil {
		r.store.OpenForWriting(closing...)
		return err
	}
	r.store.OpenForWriting(changed.queuesOf(old.WritablePartitions, changed.WritablePartitions)...)
	r.publish(changed)

	// A group may have subscribed while the record was written.
	if err := seed(); err != nil {
		r.log.Error("groups that have just subscribed may skip the first records of new partitions",
			"topic", changed.Name, "error", err)
	}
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
	if err := r.applySettings(ctx, t, settings, mode); err != nil {
		return fmt.Errorf("changing settings of topic %q: %w", name, err)
	}
	return nil
}

// applySettings checks the new settings of a topic, and stores them.
func (r *Registry) applySettings(ctx context.Context, t *Topic, settings map[string]string, mode Mode) error {
	isForced, err := takeForce(settings)
	if err != nil || maps.Equal(settings, t.Settings) {
		return err
	}
	for key, value := range settings {
		if old, wasSet := t.Settings[key]; wasSet && old == value {
			continue
		}
		if err := CheckSetting(key, value); err != nil {
			return err
		}
	}

	altered := r.withSettings(t, settings)
	if err := cmp.Or(altered.setOpenPartitions(), altered.Config.checkTransit()); err != nil {
		return err
	}
	if !isForced {
		if err := r.checkClosingForReading(ctx, t, altered.ReadablePartitions); err != nil {
			return err
		}
	}

	var entries []store.Entry
	if altered.Config.policy() != t.Config.policy() {
		entries = store.AppendOpenEntries(nil, altered.Config.policy(), t.queues()...)
	}
	return r.replace(ctx, t, altered, entries, mode)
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
