package kafka

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// topicsPerRequest keeps the responses about many topics at a few megabytes.
const topicsPerRequest = 500

// ReadRulesOfTopics returns the rules of some topics, and the names of those that do not exist. A topic is in neither result after
// any other error, which [FindOrCreateTopic] can explain.
func ReadRulesOfTopics(ctx context.Context, client *kgo.Client, topics []string) (found map[string]*TopicRules, missing []string) {
	found = map[string]*TopicRules{}
	for names := range slices.Chunk(topics, topicsPerRequest) {
		described, _ := kadm.NewClient(client).DescribeTopicConfigs(ctx, names...)
		for _, topic := range described {
			if errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
				missing = append(missing, topic.Name)
			} else if rules, err := newTopicRules(topic.Configs); topic.Err == nil && err == nil {
				found[topic.Name] = rules
			}
		}
	}
	return found, missing
}

// TryToCreateTopics creates topics that are alike except for their names. It ignores errors, which [EnsureTopic] can explain.
func TryToCreateTopics(ctx context.Context, admin *kadm.Client, spec TopicSpec, topics []string) {
	for names := range slices.Chunk(topics, topicsPerRequest) {
		_, _ = admin.CreateTopics(ctx, spec.Partitions, spec.Replication, spec.requestedSettings(), names...)
	}
}
