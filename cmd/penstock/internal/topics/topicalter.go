package topics

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/runtime/kafka"
)

// topicChange is what topic alter was asked for.
type topicChange struct {
	partitions int32              // 0: as many as before
	settings   map[string]*string // nil for one that gets its default back
	isForced   bool
	isDryRun   bool
}

// settingFlags are the flags of topic alter that stand for a setting.
var settingFlags = map[string]string{
	"write-partitions": topic.WritePartitions,
	"read-partitions":  topic.ReadPartitions,
	"transit-groups":   topic.TransitGroups,
}

func (s *session) alterTopicCommand() *cobra.Command {
	command := s.commandForTopics("alter TOPIC...", "Change the settings of topics; add, close or open partitions",
		cobra.MinimumNArgs(1))
	command.Example = "  penstock topic alter orders --config retention.ms=86400000 --delete-config max.message.bytes\n" +
		"  penstock topic alter orders --write-partitions 4 --dry-run\n" +
		"  penstock topic alter orders --transit-groups connect-search,connect-lake"

	var change topicChange
	flags := command.Flags()
	flags.Int32Var(&change.partitions, "partitions", 0, "new number of partitions; it can only grow")
	flags.Int32("write-partitions", -1, "how many partitions take records; -1: all that clients see")
	flags.Int32("read-partitions", -1, "how many partitions clients see; -1: all")
	flags.String("transit-groups", "", "delete records as soon as all these `groups` have them; empty: stop that")
	settings := flags.StringArray("config", nil, "a setting of the topic as `key=value`; may be repeated")
	deleted := flags.StringArray("delete-config", nil, "a `key` that gets its default back; may be repeated")
	flags.BoolVar(&change.isForced, "force", false, "even if producers will fail, or a group will miss records")
	flags.BoolVar(&change.isDryRun, "dry-run", false, "only say what would happen, and have the broker check the change")
	command.MarkFlagsOneRequired("partitions", "write-partitions", "read-partitions", "transit-groups", "config", "delete-config")
	s.AddYesFlag(command)

	return s.WithBrokers(command, func(ctx context.Context, names []string) (err error) {
		if flags.Changed("partitions") && change.partitions < 1 {
			return exit.UsageErrorf("--partitions must be at least 1, not %d", change.partitions)
		}
		if change.settings, err = parseTopicSettings(*settings); err != nil {
			return err
		}
		for flag, key := range settingFlags {
			if flags.Changed(flag) {
				change.settings[key] = new(flags.Lookup(flag).Value.String())
			}
		}
		s.warnOfStoredSettings(ctx, names[0], change.settings)

		for _, key := range *deleted {
			if change.settings[key] != nil {
				return exit.UsageErrorf("%s is both set and deleted", key)
			}
			change.settings[key] = nil
		}
		return s.alterTopics(ctx, names, change)
	})
}

// alterTopics says what a change does to each topic, and makes it if the user agrees.
func (s *session) alterTopics(ctx context.Context, names []string, change topicChange) error {
	problems := map[string]error{}
	for _, name := range names {
		problems[name] = s.checkTopicChange(ctx, name, change)
	}
	if change.isDryRun {
		return s.ChangeEach(names, "would be altered", func(name string) error { return problems[name] })
	}

	if slices.ContainsFunc(names, func(name string) bool { return problems[name] == nil }) {
		if err := s.Confirm(ctx, "alter "+strings.Join(names, ", ")+" at "+s.Target.Brokers); err != nil {
			return err
		}
	}
	return s.ChangeEach(names, "altered", func(name string) error {
		if problems[name] != nil {
			return problems[name]
		}
		return s.alterTopic(ctx, name, change)
	})
}

// checkTopicChange prints the effects of a change. It returns an error if the change can't be made, or needs --force.
func (s *session) checkTopicChange(ctx context.Context, name string, change topicChange) error {
	detail, err := s.Brokers.Topic(ctx, name)
	if err != nil {
		return err
	}
	visible := int32(len(detail.Partitions))
	if change.partitions > 0 && change.partitions < visible {
		return exit.Errorf(exit.Refused, "it has %d partitions, and none can be removed. The bundled broker can close them: "+
			"see --write-partitions", visible)
	}
	if err := changeTopicSettings(ctx, name, change, s.Brokers.ValidateAlterTopicConfigs); err != nil {
		return err
	}
	if change.partitions > visible && len(change.settings) == 0 { // settings may be what allows the growth
		if err := addPartitions(ctx, name, change.partitions, s.Brokers.ValidateUpdatePartitions); err != nil {
			return err
		}
	}

	read, changesRead := change.count(topic.ReadPartitions)
	if change.partitions > visible || changesRead && read != visible {
		s.Notef("warning: %s: another number of partitions moves keys. A new record can overtake an old one with the same "+
			"key, and an Elasticsearch sink then needs penstock connector reload --from-snapshot. Restart the topic's "+
			"source before that, since it notices new partitions only after minutes", name)
	}

	risks, err := s.risksOf(ctx, name, change, visible)
	for _, risk := range risks {
		s.Notef("warning: %s: %s", name, risk)
	}
	if err == nil && len(risks) > 0 && !change.isForced {
		return exit.Errorf(exit.Refused, "it was not changed: add --force to accept that")
	}
	return err
}

// count returns the new value of a setting that counts partitions, -1 for its default, and false if it stays as it is.
func (c topicChange) count(key string) (int32, bool) {
	value, isChanged := c.settings[key]
	if value == nil {
		return -1, isChanged
	}
	return parseCount(*value, -1), true
}

// parseCount returns the number of partitions in a setting, or all if it is not set.
func parseCount(value string, all int32) int32 {
	n, err := strconv.ParseInt(value, 10, 32)
	if err != nil || n < 0 {
		return all
	}
	return int32(n)
}

// risksOf returns the effects of a change that need --force. Whether partitions are drained is for the broker to say.
func (s *session) risksOf(ctx context.Context, name string, change topicChange, visible int32) (risks []string, err error) {
	write, _ := change.count(topic.WritePartitions)
	var config map[string]string
	if write >= 0 || change.partitions > visible {
		if config, err = s.Brokers.TopicConfig(ctx, name); err != nil {
			return nil, err
		}
	}

	movesKeys := change.partitions > visible || write >= 0 && write < visible
	if movesKeys && config["cleanup.policy"] == "compact" {
		risks = append(risks, "it is compacted, so the old value of a key that moves stays for ever, even if the key is deleted. "+
			"Never do this to the workers' own topics, such as connect-configs and connect-offsets")
	}
	if write >= 0 {
		if before := parseCount(config[topic.WritePartitions], visible); write < before {
			risks = append(risks, fmt.Sprintf("producers fail with POLICY_VIOLATION when they write to partitions %d to %d. "+
				"Kafka's clients go on choosing them until they are closed for reading, for about %d%% of all keys.%s "+
				"Penstock's sources restart and use the open partitions, so their keys move",
				write, visible-1, 100*int64(visible-write)/int64(visible), s.recentProducers(ctx, name, write, before)))
		}
	}

	if list := change.settings[topic.TransitGroups]; list != nil && len(kafka.SplitList(*list)) > 0 {
		named := kafka.SplitList(*list)
		readers, err := s.Brokers.ReadersOf(ctx, name)
		if err != nil {
			return nil, err
		}
		for _, group := range named {
			if !readers[group] {
				s.Notef("note: %s: group %s has no offsets in it, so nothing is deleted until it has some", name, group)
			}
			delete(readers, group)
		}
		if len(readers) > 0 {
			risks = append(risks, "these groups read it but are not named, so records are deleted before they have them: "+
				strings.Join(slices.Sorted(maps.Keys(readers)), ", "))
		}
	}
	return risks, nil
}

// recentProducers returns a sentence about the idempotent producers that have last written to the partitions from first up
// to end. It is empty if the broker knows none, or does not tell this user.
func (s *session) recentProducers(ctx context.Context, name string, first, end int32) string {
	const maxPartitions, maxProducers = 1000, 5

	var partitions kadm.TopicsSet
	for partition := first; partition < min(end, first+maxPartitions); partition++ {
		partitions.Add(name, partition)
	}
	described, _ := s.Brokers.DescribeProducers(ctx, partitions)
	lastWrites := map[int64]int64{}
	described.EachProducer(func(p kadm.DescribedProducer) {
		lastWrites[p.ProducerID] = max(lastWrites[p.ProducerID], p.LastTimestamp)
	})
	if len(lastWrites) == 0 {
		return ""
	}

	ids := slices.SortedFunc(maps.Keys(lastWrites), func(a, b int64) int { return cmp.Compare(lastWrites[b], lastWrites[a]) })
	var latest []string
	for _, id := range ids[:min(len(ids), maxProducers)] {
		latest = append(latest, fmt.Sprintf("id %d at %s", id, time.UnixMilli(lastWrites[id]).Format(time.DateTime)))
	}
	return fmt.Sprintf(" Producers that have written there: %d, last %s.", len(ids), strings.Join(latest, ", "))
}

// alterTopic changes the settings of a topic, and then the number of its partitions.
func (s *session) alterTopic(ctx context.Context, name string, change topicChange) error {
	if err := changeTopicSettings(ctx, name, change, s.Brokers.AlterTopicConfigs); err != nil || change.partitions == 0 {
		return err
	}

	detail, err := s.Brokers.Topic(ctx, name)
	if err != nil || int(change.partitions) == len(detail.Partitions) {
		return err
	}
	return addPartitions(ctx, name, change.partitions, s.Brokers.UpdatePartitions)
}

// Each of these sends a request that changes a topic, or that only validates the change.
type (
	settingsRequest   func(context.Context, []kadm.AlterConfig, ...string) (kadm.AlterConfigsResponses, error)
	partitionsRequest func(context.Context, int, ...string) (kadm.CreatePartitionsResponses, error)
)

func changeTopicSettings(ctx context.Context, name string, change topicChange, send settingsRequest) error {
	var changes []kadm.AlterConfig
	for key, value := range change.settings {
		if value == nil {
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
		} else {
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: value})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	if change.isForced && change.settings[topic.ReadPartitions] != nil && change.settings[topic.Force] == nil {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: topic.Force, Value: new("true")})
	}

	answers, err := send(ctx, changes, name)
	for _, answer := range answers {
		err = cmp.Or(err, client.Explained(answer.Err, strings.Replace(answer.ErrMessage, topic.Force+"=true", "--force", 1)))
	}
	if err != nil {
		return fmt.Errorf("changing its settings: %w", err)
	}
	return nil
}

func addPartitions(ctx context.Context, name string, count int32, send partitionsRequest) error {
	answers, err := send(ctx, int(count), name)
	if err = cmp.Or(err, client.Explained(answers[name].Err, answers[name].ErrMessage)); err != nil {
		return fmt.Errorf("adding partitions: %w", err)
	}
	return nil
}
