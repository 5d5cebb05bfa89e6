package topics

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/runtime/kafka"
)

// describedQueues is what only the bundled broker tells of a topic.
type describedQueues struct {
	Generations []client.Generation `json:"generations"`
	Readable    int32               `json:"read_partitions"`
	Writable    int32               `json:"write_partitions"`
	Transit     []transitGroup      `json:"transit_groups,omitempty"`
}

type transitGroup struct {
	Group string `json:"group"`
	Holds int64  `json:"held_records"` // that it has not passed, in the partitions that clients see
}

// describeQueues returns nil if the broker does not tell the queues of a topic.
func (s *session) describeQueues(ctx context.Context, t describedTopic) (*describedQueues, error) {
	generations, err := s.Brokers.Generations(ctx, t.Name)
	if err != nil || len(generations) == 0 {
		return nil, err
	}

	queues := &describedQueues{Generations: generations, Readable: int32(len(t.Partitions))}
	queues.Writable = parseCount(t.Config[topic.WritePartitions], queues.Readable)
	for _, group := range kafka.SplitList(t.Config[topic.TransitGroups]) {
		positions, err := s.Brokers.PositionsOf(ctx, group, t.Name)
		if err != nil {
			s.Notef("warning: the offsets of group %s can't be read: %v", group, err)
			continue
		}

		transit := transitGroup{Group: group}
		for _, p := range t.Partitions {
			if position := positions[p.Partition]; position <= p.End {
				transit.Holds += p.End - max(position, p.Start)
			} else { // an offset beyond the end counts as none
				transit.Holds += p.End - p.Start
			}
		}
		queues.Transit = append(queues.Transit, transit)
	}
	return queues, nil
}

// String returns the tables that topic describe prints below the partitions.
func (q *describedQueues) String() string {
	generations := client.NewTable("GENERATION", "PARTITIONS", "QUEUES", "STATE")
	for i, g := range q.Generations {
		first := g.FirstPartition
		for _, part := range []struct {
			end   int32
			state string
		}{{q.Writable, "open"}, {q.Readable, "closed for writing"}, {g.LastPartition + 1, "closed for reading"}} {
			last := min(part.end-1, g.LastPartition)
			if last < first {
				continue
			}
			queueOf := func(partition int32) uint32 { return g.FirstQueue + uint32(partition-g.FirstPartition) }
			generations.Add(i, fmt.Sprintf("%d-%d", first, last), fmt.Sprintf("%d-%d", queueOf(first), queueOf(last)), part.state)
			first = last + 1
		}
	}
	if len(q.Transit) == 0 {
		return generations.String()
	}

	groups := client.NewTable("TRANSIT GROUP", "HOLDS RECORDS")
	for _, g := range q.Transit {
		groups.Add(g.Group, g.Holds)
	}
	return generations.String() + "\n" + groups.String()
}
