package remoting

import (
	"errors"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/records"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/internal/access"
)

// youngQueueBytes is the size up to which a queue that still has its first message is read from the start by a new
// group. RocketMQ does that while the message is in memory. Applications rely on it when a topic is created after its
// consumers.
const youngQueueBytes = 256 << 20

// queryOffset returns the offset that a group has committed. Without one, the consumer decides where it begins.
func (s *Server) queryOffset(r *request) error {
	p, err := r.partition(access.Describe)
	if err != nil {
		return err
	}
	name, err := r.group(r.Fields["consumerGroup"], access.Describe)
	if err != nil {
		return err
	}
	if offset, exists := s.Groups.LatestOffset(name, p.topic.ID, p.index); exists {
		return r.succeed(wire.Fields{"offset": decimal(offset)})
	}

	// A consumer that begins at a time would begin at the end of its retry topic, and so skip the retries that wait.
	m, isRetryTopic := s.groups.get(name).memberOf(r.conn), p.topic.Name == retryTopicOf(name).stored
	startsAtTime := m != nil && m.data.startsAtTime() && !isRetryTopic
	decidesItself := r.Fields["setZeroIfNotFound"] == "false" || startsAtTime
	if !decidesItself && s.isYoung(p) {
		return r.succeed(wire.Fields{"offset": "0"})
	}
	return refuse(wire.QueryNotFound, "group %s has no offset in queue %d of topic %s", name, p.index, p.topic.Name)
}

func (s *Server) isYoung(p partition) bool {
	bounds, err := s.Store.Bounds(p.queue)
	size, _ := s.Store.Size(p.queue)
	return err == nil && bounds.LogStart == 0 && size <= youngQueueBytes
}

// updateOffset commits an offset, and answers when that is durable.
func (s *Server) updateOffset(r *request) error {
	offset := r.number("commitOffset")
	p, err := r.partition(access.Read)
	if err != nil {
		return err
	}
	name, err := r.group(r.Fields["consumerGroup"], access.Read)
	if err != nil {
		return err
	}

	wait, err := r.commit(name, p, offset)
	if err != nil {
		return err
	}
	return r.later(func() error {
		if err := wait(); err != nil {
			return err
		}
		return r.succeed(nil)
	})
}

// commit begins a consumer's commit. The caller must call wait. The commit is dropped if the consumer has yet to learn
// that its group was reset.
func (r *request) commit(groupName string, p partition, offset int64) (wait func() error, err error) {
	if offset < 0 || r.server.groups.get(groupName).isBeingReset(p.queue) {
		return func() error { return nil }, nil
	}
	return r.commitAll(groupName, offsetToCommit(p, offset))
}

func offsetToCommit(p partition, offset int64) group.PartitionOffset {
	return group.PartitionOffset{
		Topic:             p.topic.ID,
		Partition:         p.index,
		OffsetAndMetadata: group.OffsetAndMetadata{Offset: offset, LeaderEpoch: -1},
	}
}

func (r *request) commitAll(groupName string, offsets ...group.PartitionOffset) (wait func() error, err error) {
	wait, err = r.server.Groups.CommitOffsets(group.CommitRequest{
		User:           r.user.owner(),
		Group:          groupName,
		Generation:     -1,
		Offsets:        offsets,
		IsSelfAssigned: true,
	})
	if errors.Is(err, kerr.UnknownMemberID) {
		return nil, refuse(wire.NoPermission, "group %s has members that use Kafka's protocol", groupName)
	}
	return wait, err
}

// getBound returns the first offset of a queue, or the one after its last message.
func (s *Server) getBound(r *request) error {
	p, err := r.partition(access.Describe)
	if err != nil {
		return err
	}
	bounds, err := s.Store.Bounds(p.queue)
	if err != nil {
		return err
	}

	if r.Code == wire.GetMinOffset {
		return r.succeed(wire.Fields{"offset": decimal(bounds.LogStart)})
	}
	return r.succeed(wire.Fields{"offset": decimal(bounds.LastStable)})
}

// searchOffset returns the offset of the first message that is not older than a time. With the upper boundary, it
// returns that of the last message that is not newer.
func (s *Server) searchOffset(r *request) error {
	ms := r.number("timestamp")
	p, err := r.partition(access.Describe)
	if err != nil {
		return err
	}
	isUpper := strings.EqualFold(r.Fields["boundaryType"], "upper")
	if isUpper {
		ms = min(ms, math.MaxInt64-1) + 1
	}

	return r.laterWithLookups(func() error {
		offset, err := r.offsetAt(p, ms)
		if err != nil {
			return err
		}
		if isUpper {
			offset = max(offset-1, 0)
		}
		return r.succeed(wire.Fields{"offset": decimal(offset)})
	})
}

// laterWithLookups is like later for a step that reads batches from the store.
func (r *request) laterWithLookups(step func() error) error {
	return r.later(func() error {
		if err := r.reserve(lookupBytes); err != nil {
			return err
		}
		return step()
	})
}

// offsetAt returns the offset of the first message from a time on, or the end of the queue if there is none.
func (r *request) offsetAt(p partition, ms int64) (int64, error) {
	bounds, err := r.server.Store.Bounds(p.queue)
	if err != nil {
		return 0, err
	}
	offset, _, err := r.server.Store.OffsetForTime(r.conn.ctx, p.queue, max(ms, 0))
	if offset < 0 {
		offset = bounds.LastStable
	}
	return min(offset, bounds.LastStable), err
}

// getEarliestTime returns the store time of a queue's first message, or -1.
func (s *Server) getEarliestTime(r *request) error {
	p, err := r.partition(access.Describe)
	if err != nil {
		return err
	}

	return r.laterWithLookups(func() error {
		_, ms, err := s.Store.OffsetForTime(r.conn.ctx, p.queue, 0)
		if err != nil {
			return err
		}
		return r.succeed(wire.Fields{"timestamp": decimal(ms)})
	})
}

// timeBefore returns the store time of the batch that has the message before an offset, or 0 if it can't be read.
func (r *request) timeBefore(p partition, offset int64) (ms int64) {
	_ = records.WithBatch(r.conn.ctx, r.server.Store, p.queue, offset-1, func(b batch.Batch) error {
		ms = b.MaxTime()
		return nil
	})
	return ms
}
