package drain

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// Groups says how far groups of any kind have read. Its methods are safe for concurrent use.
type Groups interface {
	// Readers returns the ids of the groups that read a topic, or have done so.
	Readers(t *topic.Topic) []string
	// Positions returns, by partition, the offset below which a group needs no record any more.
	Positions(group string, t *topic.Topic) (map[int32]int64, error)
}

// Check returns an error if a group has yet to read a record in the readable partitions from first on. These must be
// closed for writing. The records of a compacted topic always count as needed, since readers take it as a table.
//
// A group passes only with a position in each partition that has records. So the work grows with what the groups have
// stored, and not with their number times that of the partitions.
func Check(ctx context.Context, s *store.Store, groups Groups, t *topic.Topic, first int32) error {
	filled, err := filledPartitions(s, t, first)
	if err != nil || len(filled) == 0 {
		return err
	}
	if t.Config.Compact {
		return fmt.Errorf("the topic is compacted, so whoever reads it from its start needs the keys in partition %d. "+
			"If they are not needed, force the change (%s=true): %w", filled[0], topic.Force, kerr.PolicyViolation)
	}

	readers := slices.Concat(groups.Readers(t), t.Config.TransitGroups)
	slices.Sort(readers)
	for _, group := range slices.Compact(readers) {
		positions, err := groups.Positions(group, t)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if filled, err = checkGroup(ctx, s, t, filled, reader{group, positions}); err != nil {
			return err
		}
	}
	return nil
}

// filledPartitions returns those from first on that are not empty. It fails if one has an open transaction.
func filledPartitions(s *store.Store, t *topic.Topic, first int32) (filled []int32, err error) {
	for partition := first; partition < t.Partitions(); partition++ {
		q, _ := t.Queue(partition)
		bounds, err := s.Bounds(q)
		if err != nil {
			return nil, fmt.Errorf("looking at partition %d: %w", partition, err)
		}
		if bounds.LastStable < bounds.End {
			return nil, fmt.Errorf("partition %d has an open transaction from offset %d on: wait until it has ended: %w",
				partition, bounds.LastStable, kerr.PolicyViolation)
		}
		if bounds.LogStart < bounds.HighWatermark {
			filled = append(filled, partition)
		}
	}
	return filled, nil
}

// reader is a group with its positions in one topic.
type reader struct {
	group     string
	positions map[int32]int64
}

// position returns the group's position in a partition, and false if it has no valid one (invariant 1).
func (r reader) position(partition int32, bounds store.Bounds) (int64, bool) {
	position, exists := r.positions[partition]
	return position, exists && position <= bounds.HighWatermark
}

// checkGroup returns an error if a group has yet to read a record in the partitions. Otherwise it returns those that the next
// group must be checked in: all but the ones that it has read from their start, and found to have no record.
func checkGroup(ctx context.Context, s *store.Store, t *topic.Topic, partitions []int32, r reader) (filled []int32, err error) {
	for _, partition := range partitions {
		q, _ := t.Queue(partition)
		bounds, err := s.Bounds(q)
		if err != nil {
			return nil, fmt.Errorf("looking at partition %d: %w", partition, err)
		}
		next := bounds.LogStart
		if position, isValid := r.position(partition, bounds); isValid {
			next = max(next, position)
		}

		isBehind, err := hasRecords(ctx, s, q, next, bounds.HighWatermark)
		if err != nil {
			return nil, fmt.Errorf("reading partition %d from offset %d: %w", partition, next, err)
		}
		if next > bounds.LogStart {
			filled = append(filled, partition)
		}
		if !isBehind {
			continue
		}

		who := fmt.Sprintf("group %.250q", r.group)
		if topic.IsForUser(ctx) { // who may have no right to know of the group
			who = "a group"
		}
		return nil, fmt.Errorf("%s has not drained partition %d: it is at offset %d of %d. Wait for it, delete it, or force "+
			"the change (%s=true). A share group also needs its delayed messages and dead letters: %w",
			who, partition, next, bounds.HighWatermark, topic.Force, kerr.PolicyViolation)
	}
	return filled, nil
}

// hasRecords reads so many bytes at a time, so many times. After that it takes the rest for records.
const (
	readBytes = 1 << 20
	maxReads  = 64
)

// hasRecords reports whether consumers get a record between two offsets of a queue. Many of them commit the offset after
// their last record, and so never pass the transaction markers and aborted records that follow it.
func hasRecords(ctx context.Context, s *store.Store, q queue.ID, from, end int64) (bool, error) {
	for reads := 0; from < end; reads++ {
		if reads == maxReads {
			return true, nil
		}
		result, err := s.Read(ctx, readBytes, store.Cursor{Queue: q, Offset: from, MaxBytes: readBytes, ReadCommitted: true})
		if err != nil {
			return false, err
		}
		part := &result.Parts[0]
		next, isFound := findRecord(part)
		err = part.Err
		result.Release()

		if isFound || err != nil || next <= from { // the last one: compaction has left nothing up to the end
			return isFound, err
		}
		from = next
	}
	return false, nil
}

// findRecord reports whether a part has a batch that is neither a marker nor aborted. If not, it returns the offset after
// the part.
func findRecord(part *store.Part) (next int64, isFound bool) {
	lastMarkers := map[int64]int64{} // offsets, by producer id
	for rest := part.Batches; len(rest) > 0; {
		b := batch.Batch(rest)
		rest, next = rest[b.Size():], b.LastOffset()+1
		if b.Control() {
			lastMarkers[b.ProducerID()] = b.BaseOffset()
			continue
		}

		lastMarker, hasMarker := lastMarkers[b.ProducerID()]
		isAborted := b.Transactional() && slices.ContainsFunc(part.Aborted, func(a store.AbortedTransaction) bool {
			hasEnded := hasMarker && a.FirstOffset < lastMarker
			return a.ProducerID == b.ProducerID() && a.FirstOffset <= b.BaseOffset() && !hasEnded
		})
		if !isAborted && b.Count() > 0 {
			return 0, true
		}
	}
	return next, false
}
