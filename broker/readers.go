package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/drain"
	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
)

// topicReaders tells the other parts about the consumer groups and the share groups that read topics. It implements
// [topic.Readers] and [drain.Groups].
type topicReaders struct{ *Broker }

// Readers implements [drain.Groups].
func (r topicReaders) Readers(t *topic.Topic) []string {
	return append(r.groups.Readers(t), r.shareGroups.Readers(t)...)
}

// Positions implements [drain.Groups]. Groups of both kinds share their names.
func (r topicReaders) Positions(groupID string, t *topic.Topic) (map[int32]int64, error) {
	if r.shareGroups.Exists(groupID) {
		return r.shareGroups.FirstNeeded(groupID, t)
	}
	return r.groups.CommittedOffsets(groupID, t.ID), nil
}

// CheckDrained implements [topic.Readers].
func (r topicReaders) CheckDrained(ctx context.Context, t *topic.Topic, first int32) error {
	return drain.Check(ctx, r.store, r, t, first)
}

// Seed implements [topic.Readers].
func (r topicReaders) Seed(ctx context.Context, t *topic.Topic, first int32, starts []int64, mode topic.Mode) error {
	if !r.seedsOffsets {
		return nil
	}
	err := r.shareGroups.Seed(ctx, t, first, mode)
	if err == nil {
		err = r.groups.SeedOffsets(t, first, starts, mode)
	}
	if !errors.Is(err, group.ErrLimit) && !errors.Is(err, sharegroup.ErrLimit) {
		return err
	}

	reason := err.Error()
	if topic.IsForUser(ctx) { // who may have no right to know of other groups and users
		reason = group.ErrLimit.Error()
	}
	return fmt.Errorf("the groups that read the topic can't get offsets in %d more partitions (%s). Delete unused groups, "+
		"or set %s=false in the broker: %w", len(starts), reason, seedOffsets, kerr.PolicyViolation)
}
