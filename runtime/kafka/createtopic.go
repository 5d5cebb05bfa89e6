package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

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
//
// It looks for the topic first. Brokers check the ACL Create before they check whether a topic exists, and workers
// often lack that ACL.
func EnsureTopic(ctx context.Context, admin *kadm.Client, spec TopicSpec) (replication int16, err error) {
	lookErr := lookUpTopic(ctx, admin, spec.Name)
	if lookErr == nil {
		return 0, nil
	}
	isHidden := IsDenied(lookErr) // an admin client may have the ACL Create without Describe
	if !isHidden && !errors.Is(lookErr, kerr.UnknownTopicOrPartition) {
		return 0, fmt.Errorf("looking for topic %s: %w", spec.Name, lookErr)
	}

	// Kafka's number for the broker's default is -1.
	spec.Partitions = cmp.Or(spec.Partitions, -1)
	spec.Replication = cmp.Or(spec.Replication, -1)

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
	case IsDenied(err) && isHidden:
		return 0, fmt.Errorf("the client's user may neither see nor create topic %s: give it the ACL Describe, which Read and "+
			"Write include, and if the topic is missing, create it with %s: %w", spec.Name, spec.createCommand(), err)
	case IsDenied(err):
		return 0, fmt.Errorf("topic %s does not exist, and the client's user may not create it: give that user the ACL Create on "+
			"the topic, or create it with %s: %w", spec.Name, spec.createCommand(), err)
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

// lookUpTopic returns nil if a topic exists, and otherwise the cluster's error for it. It never creates the topic.
func lookUpTopic(ctx context.Context, admin *kadm.Client, topic string) error {
	// Asking for the allowed operations bypasses the client's cache, which may not know of a creation or deletion yet.
	metadata, err := admin.Metadata(kadm.WithAuthorizedOps(ctx), topic)
	if err != nil {
		return err
	}

	details, isListed := metadata.Topics[topic]
	switch {
	case !isListed, errors.Is(details.Err, kerr.InvalidTopicException): // creating it says what is wrong with the name
		return kerr.UnknownTopicOrPartition
	case errors.Is(details.Err, kerr.LeaderNotAvailable):
		return nil
	}
	return details.Err
}

// createCommand returns the command by which an administrator creates the topic.
func (s TopicSpec) createCommand() string {
	command := "kafka-topics --create --topic " + s.Name
	if s.Partitions > 0 {
		command += fmt.Sprintf(" --partitions %d", s.Partitions)
	}
	if s.Replication > 0 && !s.AllowFewerReplicas {
		command += fmt.Sprintf(" --replication-factor %d", s.Replication)
	}
	for _, key := range slices.Sorted(maps.Keys(s.Settings)) {
		command += fmt.Sprintf(" --config %s=%s", key, s.Settings[key])
	}
	return "`" + command + "`"
}

func (s TopicSpec) requestedSettings() map[string]*string {
	settings := make(map[string]*string, len(s.Settings))
	for key, value := range s.Settings {
		settings[key] = kadm.StringPtr(value)
	}
	return settings
}

// createTopic returns false if the topic existed.
func createTopic(ctx context.Context, admin *kadm.Client, spec TopicSpec) (isCreated bool, err error) {
	resp, err := admin.CreateTopic(ctx, spec.Partitions, spec.Replication, spec.requestedSettings(), spec.Name)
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
