package kafka

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TopicSpec is how a topic is created. 0 partitions, or a replication factor of 0, stand for the broker's default.
type TopicSpec struct {
	Name        string
	Partitions  int32
	Replication int16
	Settings    map[string]string

	// AllowFewerReplicas lets a cluster with fewer brokers than Replication create as many replicas as it can. It is
	// for defaults that no user has chosen.
	AllowFewerReplicas bool
}

// IsTopicMissing reports whether the cluster says that a topic does not exist. It never creates the topic.
func IsTopicMissing(ctx context.Context, client *kgo.Client, topic string) (bool, error) {
	req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return false, fmt.Errorf("looking for topic %s: %w", topic, err)
	}
	return len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code, nil
}

// EnsureTopic creates a topic unless it exists. It returns the replication factor of a topic that was created, -1 if
// that is the broker's default, and 0 for a topic that existed.
func EnsureTopic(ctx context.Context, admin *kadm.Client, spec TopicSpec) (replication int16, err error) {
	// Kafka's number for the broker's default is -1.
	if spec.Partitions == 0 {
		spec.Partitions = -1
	}
	if spec.Replication == 0 {
		spec.Replication = -1
	}

	isCreated, err := createTopic(ctx, admin, spec)
	if errors.Is(err, kerr.InvalidReplicationFactor) && spec.AllowFewerReplicas {
		brokers, listErr := admin.ListBrokers(ctx)
		if listErr != nil {
			return 0, fmt.Errorf("creating topic %s: counting the cluster's brokers: %w", spec.Name, listErr)
		}
		spec.Replication = int16(min(len(brokers), int(spec.Replication)))
		isCreated, err = createTopic(ctx, admin, spec)
	}

	switch {
	case errors.Is(err, kerr.InvalidReplicationFactor):
		return 0, fmt.Errorf("creating topic %s: the cluster has fewer brokers than its replication factor %d: "+
			"set the topic's replication.factor lower, or -1 for the broker's default: %w",
			spec.Name, spec.Replication, err)
	case err != nil:
		return 0, fmt.Errorf("creating topic %s (%d partitions, replication factor %d): %w",
			spec.Name, spec.Partitions, spec.Replication, err)
	case !isCreated:
		return 0, nil
	}
	return spec.Replication, nil
}

// createTopic returns false if the topic existed.
func createTopic(ctx context.Context, admin *kadm.Client, spec TopicSpec) (isCreated bool, err error) {
	settings := make(map[string]*string, len(spec.Settings))
	for key, value := range spec.Settings {
		settings[key] = kadm.StringPtr(value)
	}

	resp, err := admin.CreateTopic(ctx, spec.Partitions, spec.Replication, settings, spec.Name)
	if err == nil {
		err = resp.Err
	}
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return false, nil
	}
	if err != nil && resp.ErrMessage != "" {
		err = fmt.Errorf("%w %s", err, resp.ErrMessage)
	}
	return err == nil, err
}

var topicName = regexp.MustCompile(`^[a-zA-Z0-9._-]*$`)

// CheckTopicName is the validator of configuration keys that are empty or name a topic.
func CheckTopicName(value any) error {
	const maxLength = 249
	name, _ := value.(string)
	if !topicName.MatchString(name) || len(name) > maxLength || name == "." || name == ".." {
		return errors.New("the name of a topic consists of up to 249 ASCII letters, digits, dots, underscores and hyphens")
	}
	return nil
}
