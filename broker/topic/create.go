package topic

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
)

// Spec describes a topic that is to be created.
type Spec struct {
	Name       string
	Partitions int32
	Settings   map[string]string
}

// CreateResult is the outcome for one Spec.
type CreateResult struct {
	Topic *Topic // nil after an error. With ValidateOnly it is what would be created: neither it nor its queues exist
	Err   error  // wraps a *kerr.Error if Kafka has an error code for it
}

// Create creates topics with their queues. If a topic can't be created, the others still are, except that none is
// created if together they have too many partitions. The results are in the order of specs.
func (r *Registry) Create(ctx context.Context, specs []Spec, mode Mode) []CreateResult {
	return r.create(ctx, specs, mode, nil)
}

// CreateWith creates one topic, and atomically appends a record of another state machine that refers to the topic.
func (r *Registry) CreateWith(ctx context.Context, spec Spec, record func(ID) store.Entry) (*Topic, error) {
	result := r.create(ctx, []Spec{spec}, Apply, record)[0]
	return result.Topic, result.Err
}

func (r *Registry) create(ctx context.Context, specs []Spec, mode Mode, record func(ID) store.Entry) []CreateResult {
	results := make([]CreateResult, len(specs))
	if err := r.lockChanges(ctx); err != nil {
		for i := range results {
			results[i].Err = err
		}
		return results
	}
	defer r.changeLock.Unlock()

	// A new topic replaces the record of a deleted one with its name. That names queues which may still have to be
	// dropped, see stateMachine.Apply.
	if mode == Apply {
		if err := r.store.RetryFailedDrops(); err != nil {
			for i := range results {
				results[i].Err = fmt.Errorf("creating topic %q: %w", specs[i].Name, err)
			}
			return results
		}
	}

	var added int64
	for _, s := range specs {
		added += int64(max(s.Partitions, 0))
	}
	limitErr := r.checkPartitionLimits(ctx, added)

	nextQueueID := r.firstFreeQueueID()
	requested := map[string]string{} // names of the topics that were accepted so far, by collision key
	appends := topicAppends{store: r.store}
	for i, spec := range specs {
		if err := r.checkSpec(spec, requested); err != nil {
			results[i].Err = err
			continue
		}
		if limitErr != nil {
			results[i].Err = fmt.Errorf("creating topic %q: %w", spec.Name, limitErr)
			continue
		}
		if err := checkQueueIDs(nextQueueID, spec.Partitions); err != nil {
			results[i].Err = fmt.Errorf("creating topic %q: %w", spec.Name, err)
			continue
		}

		requested[collisionKey(spec.Name)] = spec.Name
		t := r.newTopic(spec, queue.ID(nextQueueID))
		results[i].Topic = t
		if mode == Apply {
			nextQueueID += uint64(spec.Partitions)
			entries := store.AppendOpenEntries(nil, t.Config.policy(), t.queues()...)
			if record != nil {
				entries = append(entries, record(t.ID))
			}
			appends.add(i, append(entries, recordEntry(&t.Record)))
		}
	}

	appends.wait(func(i int, err error) {
		if err != nil {
			results[i] = CreateResult{Err: fmt.Errorf("creating topic %q: %w", specs[i].Name, err)}
			return
		}
		r.publish(results[i].Topic)
	})
	return results
}

// checkSpec returns an error if a topic can't be created. requested has the names of the topics that the same request
// has asked for before, by collision key.
func (r *Registry) checkSpec(s Spec, requested map[string]string) error {
	if err := CheckName(s.Name); err != nil {
		return err
	}

	key := collisionKey(s.Name)
	r.mu.RLock()
	existing := r.nameByCollisionKey[key]
	r.mu.RUnlock()
	switch {
	case existing == s.Name:
		return fmt.Errorf("topic %q already exists: %w", s.Name, kerr.TopicAlreadyExists)
	case existing != "":
		return fmt.Errorf("topic %q collides with %q ('.' and '_' count as the same character): %w",
			s.Name, existing, kerr.InvalidTopicException)
	case requested[key] == s.Name:
		return fmt.Errorf("topic %q is in the request twice: %w", s.Name, kerr.InvalidRequest)
	case requested[key] != "":
		return fmt.Errorf("topic %q collides with %q of the same request ('.' and '_' count as the same character): %w",
			s.Name, requested[key], kerr.InvalidTopicException)
	}

	if s.Partitions < 1 || s.Partitions > MaxPartitions {
		return fmt.Errorf("topic %q: %d partitions, want 1 to %d: %w",
			s.Name, s.Partitions, MaxPartitions, kerr.InvalidPartitions)
	}
	for name, value := range s.Settings {
		if err := CheckSetting(name, value); err != nil {
			return fmt.Errorf("topic %q: %w", s.Name, err)
		}
	}
	if len(s.Settings) == 0 {
		return nil
	}

	config := r.defaults.resolve(s.Settings)
	if config.ReadPartitions != allOpen || config.WritePartitions != allOpen {
		return fmt.Errorf("topic %q: all partitions of a new topic are open: set %s and %s afterwards: %w",
			s.Name, WritePartitions, ReadPartitions, kerr.InvalidConfig)
	}
	if err := config.checkTransit(); err != nil {
		return fmt.Errorf("topic %q: %w", s.Name, err)
	}
	return nil
}

func (r *Registry) newTopic(s Spec, firstQueue queue.ID) *Topic {
	t := &Topic{
		Record: Record{
			ID:                 newID(),
			Name:               s.Name,
			PartitionRanges:    []PartitionRange{{Count: s.Partitions, FirstQueue: firstQueue}},
			ReadablePartitions: s.Partitions,
			WritablePartitions: s.Partitions,
			Settings:           maps.Clone(s.Settings),
			CreateTimeMs:       time.Now().UnixMilli(),
		},
		Config: r.defaults.resolve(s.Settings),
	}
	if t.Settings == nil {
		t.Settings = map[string]string{}
	}
	return t
}

// newID returns a random UUID (version 4).
func newID() ID {
	var id ID
	_, _ = rand.Read(id[:]) // crypto/rand.Read never fails
	id[6] = id[6]&0x0f | 0x40
	id[8] = id[8]&0x3f | 0x80
	return id
}
