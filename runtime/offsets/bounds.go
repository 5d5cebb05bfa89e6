package offsets

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// Bounds are the offsets of a sink's group, and those at which the partitions of its topics begin and end.
type Bounds struct {
	Starts, Ends connectapi.Offsets
	Committed    connectapi.Offsets

	IsRestored bool // a topic was restored from a backup at some time
}

// Bounds returns where the group stands in the topics that exist.
func (g *Group) Bounds(ctx context.Context) (bounds Bounds, err error) {
	if bounds.Committed, err = g.fetch(ctx); err != nil {
		return bounds, err
	}
	topics, err := g.ListTopics(ctx)
	if err != nil || len(topics) == 0 {
		return bounds, err
	}

	if bounds.Starts, err = listed(g.Admin.ListStartOffsets(ctx, topics...)); err != nil {
		return bounds, err
	}
	if bounds.Ends, err = listed(g.Admin.ListEndOffsets(ctx, topics...)); err != nil {
		return bounds, err
	}

	details, err := g.Admin.ListTopics(ctx, topics...)
	details.EachPartition(func(p kadm.PartitionDetail) {
		bounds.IsRestored = bounds.IsRestored || kafka.RestoreEpoch(p.LeaderEpoch) > 0
	})
	return bounds, err
}

// Next returns the offset from which the group reads on in a partition.
func (b Bounds) Next(tp connectapi.TopicPartition) int64 { return max(b.Committed[tp], b.Starts[tp]) }

// Backlog returns how many offsets lie between the group and some later offsets.
func (b Bounds) Backlog(until connectapi.Offsets) (count int64) {
	for tp, end := range until {
		count += max(end-b.Next(tp), 0)
	}
	return count
}

// RequestFor returns the request that sets offsets of a sink.
func RequestFor(offsets connectapi.Offsets) Request {
	request := Request{To: Given}
	for _, tp := range sortedPartitions(offsets) {
		position := connectapi.Position{Partition: formatPartition(tp), Offset: formatOffset(offsets[tp])}
		request.Positions = append(request.Positions, position)
	}
	return request
}
