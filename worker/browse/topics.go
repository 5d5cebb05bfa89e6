package browse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// Topics returns the topics that the caller may see, the internal ones last.
func (b *Browser) Topics(ctx context.Context, s Selection) (api.Page[api.TopicSummary], error) {
	return withAdmin(ctx, b, func(admin *kadm.Client) (page api.Page[api.TopicSummary], err error) {
		listed, err := admin.ListTopicsWithInternal(ctx)
		if err != nil {
			return page, fmt.Errorf("listing the topics: %w", err)
		}

		var ordinary, internal []string
		for _, name := range listed.Names() {
			switch {
			case !s.Matches(name) || !maySee(ctx, access.Topic, name):
			case b.isInternal(name):
				internal = append(internal, name)
			default:
				ordinary = append(ordinary, name)
			}
		}

		names := Cut(s, append(ordinary, internal...))
		page = api.Page[api.TopicSummary]{Items: []api.TopicSummary{}, Total: len(ordinary) + len(internal)}
		ranges, err := listRanges(ctx, admin, names...)
		if err != nil {
			page.Warnings = []string{"some offsets are not known: " + err.Error()}
		}
		for _, name := range names {
			summary := b.summarize(name, ranges[name])
			summary.Partitions = len(listed[name].Partitions)
			page.Items = append(page.Items, summary)
		}
		return page, nil
	})
}

func (b *Browser) summarize(topic string, ranges []api.PartitionRange) api.TopicSummary {
	return api.TopicSummary{Name: topic, IsInternal: b.isInternal(topic), Partitions: len(ranges), Offsets: length(ranges)}
}

// length returns the number of offsets in ranges.
func length(ranges []api.PartitionRange) (offsets int64) {
	for _, r := range ranges {
		offsets += r.End - r.Start
	}
	return offsets
}

// listRanges returns the offsets of the committed records in topics, sorted by partition. With an error it returns those
// that it has found.
func listRanges(ctx context.Context, admin *kadm.Client, topics ...string) (map[string][]api.PartitionRange, error) {
	if len(topics) == 0 { // that would ask for all
		return nil, nil
	}
	starts, startsErr := admin.ListStartOffsets(ctx, topics...)
	ends, endsErr := admin.ListCommittedOffsets(ctx, topics...)

	ranges := map[string][]api.PartitionRange{}
	for _, end := range ends.Offsets().Sorted() {
		if start, ok := starts.Lookup(end.Topic, end.Partition); ok && start.Err == nil && end.At >= 0 {
			r := api.PartitionRange{Partition: end.Partition, Start: start.Offset, End: max(end.At, start.Offset)}
			ranges[end.Topic] = append(ranges[end.Topic], r)
		}
	}
	return ranges, cmp.Or(startsErr, endsErr, starts.Error(), ends.Error())
}

// Topic returns the partitions of a topic, and its settings if the caller may see them.
func (b *Browser) Topic(ctx context.Context, topic string) (api.TopicDetails, error) {
	return withAdmin(ctx, b, func(admin *kadm.Client) (details api.TopicDetails, err error) {
		ranges, err := listRanges(ctx, admin, topic)
		if err != nil {
			return details, explain(err, "topic "+topic, "")
		}
		details = api.TopicDetails{
			TopicSummary: b.summarize(topic, ranges[topic]),
			Ranges:       Cut(Selection{Limit: maxPartitions}, ranges[topic]),
			Settings:     []api.TopicSetting{},
		}
		if !access.FromContext(ctx).IsAllowed(access.DescribeConfigs, access.Topic, topic) {
			return details, nil
		}

		described, err := admin.DescribeTopicConfigs(ctx, topic)
		if kafka.IsDenied(err) { // the worker's own user lacks the ACL
			return details, nil
		}
		for _, resource := range described {
			err = cmp.Or(err, resource.Err)
			for _, c := range resource.Configs {
				isDefault := c.Source != kmsg.ConfigSourceDynamicTopicConfig
				details.Settings = append(details.Settings, api.TopicSetting{Name: c.Key, Value: c.MaybeValue(), IsDefault: isDefault})
			}
		}
		slices.SortFunc(details.Settings, func(a, b api.TopicSetting) int { return strings.Compare(a.Name, b.Name) })
		return details, explain(err, "topic "+topic, "")
	})
}

// changeTopic calls change, which returns the broker's message with its error.
func (b *Browser) changeTopic(ctx context.Context, topic string, change func(*kadm.Client) (string, error)) error {
	if err := kafka.CheckTopicName(topic); err != nil {
		return errs.Errorf(errs.Invalid, "%v", err)
	}
	if err := b.RefuseInternal(topic); err != nil {
		return err
	}
	message, err := withAdmin(ctx, b, change)
	return explain(err, "topic "+topic, message)
}

// CreateTopic creates a topic.
func (b *Browser) CreateTopic(ctx context.Context, topic string, change api.TopicChange) error {
	const brokersDefault = -1
	return b.changeTopic(ctx, topic, func(admin *kadm.Client) (string, error) {
		answer, err := admin.CreateTopic(ctx, cmp.Or(change.Partitions, brokersDefault), brokersDefault, change.Settings, topic)
		return answer.ErrMessage, err
	})
}

// AlterTopic either adds partitions to a topic, or changes its settings.
func (b *Browser) AlterTopic(ctx context.Context, topic string, change api.TopicChange) error {
	if (change.Partitions == 0) == (len(change.Settings) == 0) {
		return errs.Errorf(errs.Invalid, `the request needs either "partitions" or "settings"`)
	}

	var settings []kadm.AlterConfig
	for name, value := range change.Settings {
		setting := kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: value}
		if value == nil {
			setting.Op = kadm.DeleteConfig
		}
		settings = append(settings, setting)
	}

	return b.changeTopic(ctx, topic, func(admin *kadm.Client) (string, error) {
		if change.Partitions != 0 {
			answers, err := admin.UpdatePartitions(ctx, int(change.Partitions), topic)
			return answers[topic].ErrMessage, cmp.Or(err, answers.Error())
		}
		answers, err := admin.AlterTopicConfigs(ctx, settings, topic)
		if err != nil || len(answers) == 0 {
			return "", err
		}
		return answers[0].ErrMessage, answers[0].Err
	})
}

// DeleteTopic deletes a topic.
func (b *Browser) DeleteTopic(ctx context.Context, topic string) error {
	return b.changeTopic(ctx, topic, func(admin *kadm.Client) (string, error) {
		answer, err := admin.DeleteTopic(ctx, topic)
		return answer.ErrMessage, cmp.Or(err, answer.Err)
	})
}
