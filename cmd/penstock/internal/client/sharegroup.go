package client

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/runtime/kafka"
)

func (b Brokers) shareGroup(ctx context.Context, name string) (DescribedGroup, error) {
	g, err := kafka.FindShareGroup(ctx, b.Client, name)
	if err != nil {
		return DescribedGroup{}, err
	}
	var ends kadm.ListedOffsets
	if len(g.Offsets) > 0 {
		if ends, err = b.ListEndOffsets(ctx, slices.Collect(maps.Keys(g.Offsets))...); err != nil {
			return DescribedGroup{}, err
		}
	}

	group := DescribedGroup{
		ListedGroup: ListedGroup{name, kafka.ShareGroupType, g.State},
		Members:     g.Members,
		Partitions:  []PartitionLag{},
	}
	for _, o := range g.Offsets.Sorted() {
		p := PartitionLag{
			Topic:     o.Topic,
			Partition: o.Partition,
			Committed: OptionalNumber(o.StartOffset),
			End:       -1,
			Lag:       OptionalNumber(o.Lag),
		}
		if end, exists := ends.Lookup(o.Topic, o.Partition); exists && end.Err == nil {
			p.End = OptionalNumber(end.Offset)
		}
		group.Lag += max(o.Lag, 0)
		group.Partitions = append(group.Partitions, p)
	}
	return group, nil
}

// GroupConfig returns all settings of a group, including the defaults.
func (b Brokers) GroupConfig(ctx context.Context, name string) (map[string]string, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name}}
	answer, err := request.RequestWith(ctx, b.Raw)
	if err != nil {
		return nil, err
	}

	config := map[string]string{}
	for _, resource := range answer.Resources {
		err = cmp.Or(err, errorOf(resource.ErrorCode, resource.ErrorMessage))
		for _, setting := range resource.Configs {
			config[setting.Name] = *cmp.Or(setting.Value, new(""))
		}
	}
	return config, err
}

// errorOf returns the error that a broker has answered with, or nil.
func errorOf(code int16, message *string) error {
	return Explained(kerr.ErrorForCode(code), *cmp.Or(message, new("")))
}

// AlterGroup changes settings of a group. One whose value is nil gets its default back.
func (b Brokers) AlterGroup(ctx context.Context, name string, settings map[string]*string, isDryRun bool) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name}
	for key, value := range settings {
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: value}
		if value == nil {
			change.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, change)
	}

	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources, request.ValidateOnly = []kmsg.IncrementalAlterConfigsRequestResource{resource}, isDryRun
	answer, err := request.RequestWith(ctx, b.Raw)
	if err != nil {
		return err
	}
	for _, result := range answer.Resources {
		err = cmp.Or(err, errorOf(result.ErrorCode, result.ErrorMessage))
	}
	return err
}
