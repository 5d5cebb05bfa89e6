package remoting

import (
	"context"
	"maps"

	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/internal/access"
)

// A group can be reset while its consumers run. They keep their offsets in memory, so the next pull of each queue is
// told that its offset has moved. Until then their commits for the queue are dropped, since they would undo the reset.

// resetOffsets moves a group to a time in all queues of a topic, or to an offset in one queue.
func (s *Server) resetOffsets(r *request) error {
	ms, index, given := r.number("timestamp"), r.numberOr("queueId", -1), r.numberOr("offset", -1)
	name, err := r.group(r.Fields["group"], access.Read)
	if err != nil {
		return err
	}
	t, err := r.topic(r.Fields["topic"], access.Read)
	if err != nil {
		return err
	}

	partitions := partitionsOf(t)
	if index >= 0 {
		p, err := partitionOf(t, index)
		if err != nil {
			return err
		}
		partitions = []partition{p}
	} else {
		given = -1
	}

	return r.laterWithLookups(func() error {
		offsets := make([]int64, len(partitions))
		for i, p := range partitions {
			if offsets[i], err = r.resetTarget(name, p, ms, given); err != nil {
				return err
			}
		}
		return r.moveGroup(name, partitions, offsets)
	})
}

// resetTarget returns the given offset unless it is negative, and otherwise that of a time. The time -1 is the end.
func (r *request) resetTarget(groupName string, p partition, ms, given int64) (int64, error) {
	bounds, err := r.server.Store.Bounds(p.queue)
	switch {
	case err != nil:
		return 0, err
	case given >= 0 && (given < bounds.LogStart || given > bounds.LastStable):
		return 0, refuse(wire.SystemError, "the offset must be from %d to %d", bounds.LogStart, bounds.LastStable)
	case given >= 0:
		return given, nil
	}

	offset := bounds.LastStable
	if ms != -1 {
		offset, err = r.offsetAt(p, ms)
	}
	committed, exists := r.server.Groups.LatestOffset(groupName, p.topic.ID, p.index)
	if mayOnlyGoBack := r.Fields["isForce"] == "false"; exists && mayOnlyGoBack {
		offset = min(offset, committed)
	}
	return offset, err
}

// moveGroup commits an offset for each partition, and responds with them.
func (r *request) moveGroup(name string, partitions []partition, offsets []int64) error {
	if err := r.user.RecordChange("alter-offsets", "group:"+name, nil, nil); err != nil {
		return err
	}

	var table offsetTable
	commits, resets := make([]group.PartitionOffset, len(partitions)), map[queue.ID]int64{}
	for i, p := range partitions {
		commits[i], resets[p.queue] = offsetToCommit(p, offsets[i]), offsets[i]
		table.add(r.Fields["topic"], p.index, offsets[i])
	}

	r.server.groups.get(name).reset(resets)
	wait, err := r.commitAll(name, commits...)
	if err == nil {
		err = wait()
	}
	if err != nil {
		return err
	}
	return r.succeedWithBody(table.encode())
}

// reset notes the new offsets of queues, and wakes the waiting pulls.
func (g *consumerGroup) reset(offsets map[queue.ID]int64) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()

	maps.Copy(g.resets, offsets)
	g.noteReset()
	g.untilReset, g.noteReset = context.WithCancel(context.Background())
}

// takeReset returns the offset to which a queue was reset, if the pull of a connection is to learn of that. It also
// returns a context that ends at the next reset. After a rebalance, the last pull of the queue's previous consumer may
// still wait. That pull must leave the reset to the member that has the queue now.
func (g *consumerGroup) takeReset(c *connection, q queue.ID) (offset int64, wasReset bool, untilReset context.Context) {
	if g == nil {
		return 0, false, context.Background()
	}
	g.mu.Lock()
	defer g.mu.Unlock()

	if last := g.pullers[q]; last == nil || last.conn == c {
		offset, wasReset = g.resets[q]
		delete(g.resets, q)
	}
	return offset, wasReset, g.untilReset
}

func (g *consumerGroup) isBeingReset(q queue.ID) bool {
	if g == nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()

	_, wasReset := g.resets[q]
	return wasReset
}
