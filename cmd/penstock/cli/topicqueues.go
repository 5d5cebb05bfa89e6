package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/runtime/kafka"
)

// describedQueues is what only the bundled broker tells of a topic.
type describedQueues struct {
	Generations []generation   `json:"generations"`
	Readable    int32          `json:"read_partitions"`
	Writable    int32          `json:"write_partitions"`
	Transit     []transitGroup `json:"transit_groups,omitempty"`
}

// generation is a range of partitions that were created together.
type generation struct {
	FirstPartition int32  `json:"first_partition"`
	LastPartition  int32  `json:"last_partition"`
	FirstQueue     uint32 `json:"first_queue"`
	LastQueue      uint32 `json:"last_queue"`
}

type transitGroup struct {
	Group string `json:"group"`
	Holds int64  `json:"held_records"` // that it has not passed, in the partitions that clients see
}

// describeQueues returns nil if the broker does not tell the queues of a topic.
func (s *session) describeQueues(ctx context.Context, t describedTopic) (*describedQueues, error) {
	generations, err := s.brokers.generations(ctx, t.Name)
	if err != nil || len(generations) == 0 {
		return nil, err
	}

	queues := &describedQueues{Generations: generations, Readable: int32(len(t.Partitions))}
	queues.Writable = parseCount(t.Config[topic.WritePartitions], queues.Readable)
	for _, group := range kafka.SplitList(t.Config[topic.TransitGroups]) {
		positions, err := s.brokers.positionsOf(ctx, group, t.Name)
		if err != nil {
			s.notef("warning: the offsets of group %s can't be read: %v", group, err)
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
	generations := newTable("GENERATION", "PARTITIONS", "QUEUES", "STATE")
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
			generations.add(i, fmt.Sprintf("%d-%d", first, last), fmt.Sprintf("%d-%d", queueOf(first), queueOf(last)), part.state)
			first = last + 1
		}
	}
	if len(q.Transit) == 0 {
		return generations.String()
	}

	groups := newTable("TRANSIT GROUP", "HOLDS RECORDS")
	for _, g := range q.Transit {
		groups.add(g.Group, g.Holds)
	}
	return generations.String() + "\n" + groups.String()
}

// generations returns which queues hold the partitions of a topic. Other brokers than the bundled one tell none.
func (b brokers) generations(ctx context.Context, name string) ([]generation, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic,
		ResourceName: name,
		ConfigNames:  []string{topic.Queues},
	}}
	answer, err := request.RequestWith(ctx, b.raw)
	if err != nil {
		return nil, fmt.Errorf("asking for the queues of topic %s: %w", name, err)
	}

	var generations []generation
	for _, resource := range answer.Resources {
		for _, setting := range resource.Configs {
			if setting.Name != topic.Queues || setting.Value == nil {
				continue
			}
			for text := range strings.SplitSeq(*setting.Value, ",") {
				var g generation
				_, err := fmt.Sscanf(text, "%d-%d:%d-%d", &g.FirstPartition, &g.LastPartition, &g.FirstQueue, &g.LastQueue)
				if err != nil {
					return nil, fmt.Errorf("reading %q in %s of topic %s: %w", text, topic.Queues, name, err)
				}
				generations = append(generations, g)
			}
		}
	}
	return generations, nil
}

// positionsOf returns the offsets of a consumer group or a share group in a topic, by partition.
func (b brokers) positionsOf(ctx context.Context, group, name string) (map[int32]int64, error) {
	starts, err := b.shareStartOffsets(ctx, name, group)
	if err != nil || len(starts) > 0 {
		return starts[group], err
	}

	offsets, err := b.FetchOffsets(ctx, group)
	positions := map[int32]int64{}
	for partition, o := range offsets[name] {
		positions[partition] = o.At
	}
	return positions, err
}

// shareStartOffsets returns the start offsets in a topic, by group and partition. It leaves out groups that have none, such
// as consumer groups.
func (b brokers) shareStartOffsets(ctx context.Context, name string, groups ...string) (map[string]map[int32]int64, error) {
	if len(groups) == 0 {
		return nil, nil
	}
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, group := range groups {
		request.Groups = append(request.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group})
	}
	answer, err := request.RequestWith(ctx, b.raw)
	if err != nil {
		return nil, fmt.Errorf("asking for the offsets of share groups: %w", err)
	}

	starts := map[string]map[int32]int64{}
	for _, group := range answer.Groups {
		for _, t := range group.Topics {
			if t.Topic != name {
				continue
			}
			starts[group.GroupID] = map[int32]int64{}
			for _, p := range t.Partitions {
				starts[group.GroupID][p.Partition] = p.StartOffset
			}
		}
	}
	return starts, nil
}

// readersOf returns the consumer groups and share groups that have offsets in a topic, of those that the user may see.
func (b brokers) readersOf(ctx context.Context, name string) (map[string]bool, error) {
	groups, err := b.ListGroups(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the groups: %w", err)
	}

	readers := map[string]bool{}
	for group, offsets := range b.FetchManyOffsets(ctx, groups.Groups()...) {
		if len(offsets.Fetched[name]) > 0 {
			readers[group] = true
		}
	}

	starts, err := b.shareStartOffsets(ctx, name, groups.Groups()...)
	for group := range starts {
		readers[group] = true
	}
	return readers, err
}
