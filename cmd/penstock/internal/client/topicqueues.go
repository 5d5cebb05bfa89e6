package client

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/topic"
)

// Generation is a range of partitions that were created together.
type Generation struct {
	FirstPartition int32  `json:"first_partition"`
	LastPartition  int32  `json:"last_partition"`
	FirstQueue     uint32 `json:"first_queue"`
	LastQueue      uint32 `json:"last_queue"`
}

// Generations returns which queues hold the partitions of a topic. Other brokers than the bundled one tell none.
func (b Brokers) Generations(ctx context.Context, name string) ([]Generation, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic,
		ResourceName: name,
		ConfigNames:  []string{topic.Queues},
	}}
	answer, err := request.RequestWith(ctx, b.Raw)
	if err != nil {
		return nil, fmt.Errorf("asking for the queues of topic %s: %w", name, err)
	}

	var generations []Generation
	for _, resource := range answer.Resources {
		for _, setting := range resource.Configs {
			if setting.Name != topic.Queues || setting.Value == nil {
				continue
			}
			for text := range strings.SplitSeq(*setting.Value, ",") {
				var g Generation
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

// PositionsOf returns the offsets of a consumer group or a share group in a topic, by partition.
func (b Brokers) PositionsOf(ctx context.Context, group, name string) (map[int32]int64, error) {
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
func (b Brokers) shareStartOffsets(ctx context.Context, name string, groups ...string) (map[string]map[int32]int64, error) {
	if len(groups) == 0 {
		return nil, nil
	}
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, group := range groups {
		request.Groups = append(request.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group})
	}
	answer, err := request.RequestWith(ctx, b.Raw)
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

// ReadersOf returns the consumer groups and share groups that have offsets in a topic, of those that the user may see.
func (b Brokers) ReadersOf(ctx context.Context, name string) (map[string]bool, error) {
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
