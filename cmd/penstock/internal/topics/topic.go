package topics

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
)

func (s *session) topicCommand() *cobra.Command {
	describe := s.commandForTopics("describe TOPIC", "Show the partitions, queues and settings of a topic", cobra.ExactArgs(1))
	return client.ParentCommand("topic", "Create, read and write topics",
		s.WithBrokers(&cobra.Command{Use: "list", Short: "List the topics", Args: cobra.NoArgs}, s.listTopics),
		s.WithBrokers(describe, s.describeTopic),
		s.createTopicCommand(),
		s.alterTopicCommand(),
		s.deleteTopicCommand(),
		s.produceCommand(),
		s.consumeCommand(),
	)
}

// commandForTopics returns a command whose arguments are the names of topics.
func (s *session) commandForTopics(use, short string, args cobra.PositionalArgs) *cobra.Command {
	command := &cobra.Command{Use: use, Short: short, Args: args}
	command.ValidArgsFunction = s.CompleteFromBrokers(func(ctx context.Context) ([]string, error) {
		topics, err := s.Brokers.ListTopics(ctx)
		return topics.Names(), err
	})
	return command
}

type listedTopic struct {
	Name       string `json:"name"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"`
}

func (s *session) listTopics(ctx context.Context, _ []string) error {
	details, err := s.Brokers.ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("listing the topics: %w", err)
	}

	topics := []listedTopic{}
	t := client.NewTable("NAME", "PARTITIONS", "REPLICAS")
	for _, detail := range details.Sorted() {
		topic := listedTopic{detail.Topic, len(detail.Partitions), detail.Partitions.NumReplicas()}
		topics = append(topics, topic)
		t.Add(topic.Name, topic.Partitions, topic.Replicas)
	}
	return s.Print(topics, t)
}

type describedTopic struct {
	Name       string               `json:"name"`
	Partitions []describedPartition `json:"partitions"`
	Config     map[string]string    `json:"config"`
	Queues     *describedQueues     `json:"queues,omitempty"`
}

type describedPartition struct {
	Partition int32   `json:"partition"`
	Start     int64   `json:"start_offset"`
	End       int64   `json:"end_offset"`
	Leader    int32   `json:"leader"`
	Replicas  []int32 `json:"replicas"`
	InSync    []int32 `json:"in_sync"`
}

func (s *session) describeTopic(ctx context.Context, args []string) error {
	topic := describedTopic{Name: args[0]}
	detail, err := s.Brokers.Topic(ctx, topic.Name)
	if err != nil {
		return err
	}
	starts, ends, err := s.Brokers.OffsetRanges(ctx, topic.Name)
	if err != nil {
		return err
	}
	if topic.Config, err = s.Brokers.TopicConfig(ctx, topic.Name); err != nil {
		return err
	}

	t := client.NewTable("PARTITION", "START", "END", "LEADER", "REPLICAS", "IN SYNC")
	for _, partition := range detail.Partitions.Sorted() {
		p := describedPartition{
			Partition: partition.Partition,
			Start:     starts[topic.Name][partition.Partition].Offset,
			End:       ends[topic.Name][partition.Partition].Offset,
			Leader:    partition.Leader,
			Replicas:  partition.Replicas,
			InSync:    partition.ISR,
		}
		topic.Partitions = append(topic.Partitions, p)
		t.Add(p.Partition, p.Start, p.End, p.Leader, p.Replicas, p.InSync)
	}

	if topic.Queues, err = s.describeQueues(ctx, topic); err != nil {
		return err
	}
	if topic.Queues != nil {
		t.Footer = "\n" + topic.Queues.String()
	}

	settings := client.NewTable("SETTING", "VALUE")
	for _, key := range slices.Sorted(maps.Keys(topic.Config)) {
		settings.Add(key, topic.Config[key])
	}
	t.Footer += "\n" + settings.String()
	return s.Print(topic, t)
}

func (s *session) createTopicCommand() *cobra.Command {
	command := &cobra.Command{Use: "create TOPIC...", Short: "Create topics", Args: cobra.MinimumNArgs(1)}
	command.Example = "  penstock topic create orders --partitions 6 --config cleanup.policy=compact"
	partitions := command.Flags().Int32("partitions", -1, "number of partitions; -1: the broker's default")
	replicas := command.Flags().Int16("replicas", -1, "replication factor; -1: the broker's default")
	settings := command.Flags().StringArray("config", nil, "a setting of the topic as `key=value`; may be repeated")

	return s.WithBrokers(command, func(ctx context.Context, names []string) error {
		config, err := parseTopicSettings(*settings)
		if err != nil {
			return err
		}

		return s.ChangeEach(names, "created", func(name string) error {
			answer, err := s.Brokers.CreateTopic(ctx, *partitions, *replicas, config, name)
			if err == nil {
				s.warnOfStoredSettings(ctx, name, config)
			}
			return client.Explained(err, answer.ErrMessage)
		})
	})
}

// warnOfStoredSettings warns of the settings of a topic that its broker stores without acting on them. Penstock's broker says
// that in their documentation.
func (s *session) warnOfStoredSettings(ctx context.Context, topic string, config map[string]*string) {
	if len(config) == 0 {
		return
	}

	request := kmsg.NewPtrDescribeConfigsRequest()
	request.IncludeDocumentation = true
	request.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic,
		ResourceName: topic,
		ConfigNames:  slices.Sorted(maps.Keys(config)),
	}}
	answer, err := request.RequestWith(ctx, s.Brokers.Raw)
	if err != nil || len(answer.Resources) == 0 {
		return // the user may lack the right to describe it
	}

	for _, setting := range answer.Resources[0].Configs {
		if doc := setting.Documentation; doc != nil && strings.HasPrefix(*doc, "Kept for other brokers") {
			s.Notef("warning: %s has no effect on this broker. %s", setting.Name, *doc)
		}
	}
}

// parseTopicSettings parses the values of the flag --config.
func parseTopicSettings(settings []string) (map[string]*string, error) {
	config := map[string]*string{}
	for _, setting := range settings {
		key, value, ok := strings.Cut(setting, "=")
		if !ok {
			return nil, exit.UsageErrorf("--config must be key=value, not %q", setting)
		}
		config[key] = &value
	}
	return config, nil
}

func (s *session) deleteTopicCommand() *cobra.Command {
	command := s.commandForTopics("delete TOPIC...", "Delete topics with all their records", cobra.MinimumNArgs(1))
	s.AddYesFlag(command)

	return s.WithBrokers(command, func(ctx context.Context, names []string) error {
		if err := s.Confirm(ctx, "delete "+strings.Join(names, ", ")+" with all records at "+s.Target.Brokers); err != nil {
			return err
		}
		return s.ChangeEach(names, "deleted", func(name string) error {
			answer, err := s.Brokers.DeleteTopic(ctx, name)
			return client.Explained(err, answer.ErrMessage)
		})
	})
}
