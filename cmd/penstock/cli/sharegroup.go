package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/runtime/kafka"
)

func (b brokers) shareGroup(ctx context.Context, name string) (describedGroup, error) {
	g, err := kafka.FindShareGroup(ctx, b.Client, name)
	if err != nil {
		return describedGroup{}, err
	}
	var ends kadm.ListedOffsets
	if len(g.Offsets) > 0 {
		if ends, err = b.ListEndOffsets(ctx, slices.Collect(maps.Keys(g.Offsets))...); err != nil {
			return describedGroup{}, err
		}
	}

	group := describedGroup{
		listedGroup: listedGroup{name, kafka.ShareGroupType, g.State},
		Members:     g.Members,
		Partitions:  []partitionLag{},
	}
	for _, o := range g.Offsets.Sorted() {
		p := partitionLag{
			Topic:     o.Topic,
			Partition: o.Partition,
			Committed: optionalNumber(o.StartOffset),
			End:       -1,
			Lag:       optionalNumber(o.Lag),
		}
		if end, exists := ends.Lookup(o.Topic, o.Partition); exists && end.Err == nil {
			p.End = optionalNumber(end.Offset)
		}
		group.Lag += max(o.Lag, 0)
		group.Partitions = append(group.Partitions, p)
	}
	return group, nil
}

// groupConfig returns all settings of a group, including the defaults.
func (b brokers) groupConfig(ctx context.Context, name string) (map[string]string, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name}}
	answer, err := request.RequestWith(ctx, b.raw)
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
	return explained(kerr.ErrorForCode(code), *cmp.Or(message, new("")))
}

func (s *session) alterGroupCommand() *cobra.Command {
	command := s.commandForGroups("alter GROUP...", "Change the settings of share groups, even before they exist", cobra.MinimumNArgs(1))
	command.Example = "  penstock group alter mailers --config share.auto.offset.reset=earliest\n" +
		"  penstock group alter mailers --config penstock.share.retry.delays=1s,30s,10m"
	set := command.Flags().StringArray("config", nil, "a setting of the group as `key=value`; may be repeated")
	deleted := command.Flags().StringArray("delete-config", nil, "a `key` that gets its default back; may be repeated")
	isDryRun := command.Flags().Bool("dry-run", false, "only have the broker check the change")
	command.MarkFlagsOneRequired("config", "delete-config")
	s.addYesFlag(command)

	return s.withBrokers(command, func(ctx context.Context, names []string) error {
		settings, err := parseTopicSettings(*set)
		if err != nil {
			return err
		}
		for _, key := range *deleted {
			if settings[key] != nil {
				return usageErrorf("%s is both set and deleted", key)
			}
			settings[key] = nil
		}

		alter := func(name string) error { return s.brokers.alterGroup(ctx, name, settings, *isDryRun) }
		if *isDryRun {
			return s.changeEach(names, "would be altered", alter)
		}
		if err := s.confirm(ctx, fmt.Sprintf("alter %d group(s) at %s", len(names), s.target.Brokers)); err != nil {
			return err
		}
		return s.changeEach(names, "altered", alter)
	})
}

// alterGroup changes settings of a group. One whose value is nil gets its default back.
func (b brokers) alterGroup(ctx context.Context, name string, settings map[string]*string, isDryRun bool) error {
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
	answer, err := request.RequestWith(ctx, b.raw)
	if err != nil {
		return err
	}
	for _, result := range answer.Resources {
		err = cmp.Or(err, errorOf(result.ErrorCode, result.ErrorMessage))
	}
	return err
}
