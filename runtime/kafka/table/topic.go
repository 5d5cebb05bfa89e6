package table

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/runtime/kafka"
)

// prepareTopic creates the table's topic if it is missing, and checks the settings of one that exists. It
// uses a client of its own, since a client remembers for a while that a topic was missing.
func prepareTopic(ctx context.Context, clients *kafka.Clients, spec Spec, log *slog.Logger) error {
	topic := spec.Topic
	admin, err := clients.Admin("prepare-"+topic.Name, nil)
	if err != nil {
		return err
	}
	defer admin.Close()

	settings := map[string]string{}
	maps.Copy(settings, topic.Settings)
	settings["cleanup.policy"] = "compact"
	topic.Settings = settings

	replication, err := kafka.EnsureTopic(ctx, admin, topic)
	if err != nil {
		return err
	}
	if replication > 0 && replication < topic.Replication {
		log.Warn("an internal topic has fewer replicas than usual, because the cluster has fewer brokers: "+
			"if the cluster grows, raise its replication factor",
			"topic", topic.Name, "replicas", replication, "usual", topic.Replication)
	}

	err = retryWhileUnknown(ctx, func() error { return checkCleanupPolicy(ctx, admin, topic.Name) })
	if kafka.IsDenied(err) {
		log.Warn("the cleanup.policy of an internal topic can't be checked without the ACL DescribeConfigs: "+
			"make sure that it is compact, or records will be lost", "topic", topic.Name)
		err = nil
	}
	if err != nil || !spec.ExactPartitions {
		return err
	}
	return checkPartitions(ctx, admin, topic.Name, int(topic.Partitions))
}

// propagationTime is how long a cluster may take until all of its brokers know a topic that was just created.
const propagationTime = 30 * time.Second

// retryWhileUnknown calls do again while it fails only because a new topic, or its leader, is not known to
// every broker yet.
func retryWhileUnknown(ctx context.Context, do func() error) error {
	ctx, cancel := context.WithTimeout(ctx, propagationTime)
	defer cancel()
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()

	for {
		err := do()
		isUnknown := errors.Is(err, kerr.UnknownTopicOrPartition) ||
			errors.Is(err, kerr.LeaderNotAvailable) ||
			errors.Is(err, kerr.NotLeaderForPartition)
		if !isUnknown {
			return err
		}

		select {
		case <-ticker.C:
		case <-ctx.Done():
			return err
		}
	}
}

// checkCleanupPolicy returns an error if the topic isn't compacted: retention would delete records that
// nobody replaced.
func checkCleanupPolicy(ctx context.Context, admin *kadm.Client, topic string) error {
	resources, err := admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return fmt.Errorf("reading the settings of topic %s: %w", topic, err)
	}

	for _, resource := range resources {
		if resource.Err != nil {
			return fmt.Errorf("reading the settings of topic %s: %w", topic, resource.Err)
		}
		for _, setting := range resource.Configs {
			if setting.Key == "cleanup.policy" && setting.MaybeValue() != "compact" {
				return fmt.Errorf("topic %s has cleanup.policy=%s but must have compact, or records would be lost: "+
					"kafka-configs --alter --topic %s --add-config cleanup.policy=compact", topic, setting.MaybeValue(), topic)
			}
		}
	}
	return nil
}

func checkPartitions(ctx context.Context, admin *kadm.Client, topic string, want int) error {
	topics, err := admin.ListTopics(ctx, topic)
	if err != nil {
		return fmt.Errorf("describing topic %s: %w", topic, err)
	}
	if n := len(topics[topic].Partitions); topics[topic].Err == nil && n != want {
		return fmt.Errorf("topic %s has %d partitions but must have exactly %d: name another topic, or recreate this one",
			topic, n, want)
	}
	return nil
}
