package runtime

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/runtime/plugins"
)

// TransitTopics returns the consumer group of a sink, and those of its topics that keep their records until this group has
// passed them. For other connectors, and for sinks that read another cluster, it returns no topics.
func (e *offsetEditor) TransitTopics(ctx context.Context, connector string, cfg map[string]string) (name string, topics []string, err error) {
	if cfg["consumer.override.bootstrap.servers"] != "" {
		return "", nil, nil
	}
	if class, err := e.plugins.Find(ctx, plugins.SelectorOf(cfg)); err != nil || !class.Sink {
		return "", nil, err
	}

	err = e.withGroup(connector, cfg, func(group *offsets.Group, _ *kafka.Clients) error {
		read, err := group.ListTopics(ctx)
		if err != nil || len(read) == 0 {
			return err
		}

		name = group.Name
		resources, err := group.Admin.DescribeTopicConfigs(ctx, read...)
		for _, resource := range resources {
			for _, setting := range resource.Configs {
				if setting.Key == kafka.TransitGroupsSetting && slices.Contains(kafka.SplitList(setting.MaybeValue()), name) {
					topics = append(topics, resource.Name)
				}
			}
		}
		return err
	})
	slices.Sort(topics)
	return name, topics, err
}
