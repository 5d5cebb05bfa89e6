package kafka

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/wait"
)

// Settings that only topics of the bundled broker have.
const (
	WritePartitionsSetting = "penstock.write.partitions"
	TransitGroupsSetting   = "penstock.transit.groups"
)

// TopicRules are the settings of a topic by which its broker refuses records.
//
// A broker refuses a whole batch because of one record in it, and its answer does not say which one. So records are
// checked before they are produced.
type TopicRules struct {
	MaxBatchBytes int           // max.message.bytes; 0: unknown
	NeedsKey      bool          // the topic is compacted
	MaxAge        time.Duration // how far a timestamp may lie in the past; 0: any time
	MaxAhead      time.Duration // how far a timestamp may lie in the future; 0: any time

	Open *OpenPartitions

	isAssumed bool // the topic's settings can't be read, so MaxBatchBytes is Kafka's default
}

// Check returns an error if the broker would refuse the record now, or if the record needs a larger batch than
// maxBatchBytes, see [BatchLimits].
func (r *TopicRules) Check(record *kgo.Record, maxBatchBytes int, now time.Time) error {
	if size := BatchSize(record); size > maxBatchBytes {
		return fmt.Errorf("%w: it takes %d bytes, the limit is %d: to let it through, "+
			"raise producer.override.max.request.size of the connector, "+
			"and max.message.bytes of topic %s or message.max.bytes of the broker",
			kerr.MessageTooLarge, size, maxBatchBytes, record.Topic)
	}
	if r.NeedsKey && record.Key == nil {
		return fmt.Errorf("%w: topic %s is compacted (cleanup.policy), so every record needs a key. A change event for "+
			"a TRUNCATE has none: set cleanup.policy=delete for the topic, or have the source skip truncations",
			kerr.InvalidRecord, record.Topic)
	}
	if record.Timestamp.IsZero() {
		return nil
	}

	age := now.Sub(record.Timestamp)
	if r.MaxAge > 0 && age > r.MaxAge {
		return fmt.Errorf("%w: its time %s is further in the past than message.timestamp.before.max.ms of topic %s allows",
			kerr.InvalidTimestamp, record.Timestamp.UTC().Format(time.RFC3339), record.Topic)
	}
	if r.MaxAhead > 0 && -age > r.MaxAhead {
		return fmt.Errorf("%w: its time %s is further in the future than message.timestamp.after.max.ms of topic %s allows",
			kerr.InvalidTimestamp, record.Timestamp.UTC().Format(time.RFC3339), record.Topic)
	}
	return nil
}

// batchHeaderSize is the size of a record batch without records. It includes the length before the batch, which the
// client library counts, too.
const batchHeaderSize = 61 + 4

// BatchSize returns the size of an uncompressed batch that holds only this record.
func BatchSize(record *kgo.Record) int {
	sizeOf := func(b []byte) int {
		if b == nil {
			return 1
		}
		return varintSize(len(b)) + len(b)
	}

	const attributesAndDeltas = 3 // the deltas of time and offset are 0
	size := attributesAndDeltas + sizeOf(record.Key) + sizeOf(record.Value) + varintSize(len(record.Headers))
	for _, h := range record.Headers {
		size += varintSize(len(h.Key)) + len(h.Key) + sizeOf(h.Value)
	}
	return batchHeaderSize + varintSize(size) + size
}

// varintSize returns how many bytes a number takes as a signed varint.
func varintSize(n int) int {
	return (bits.Len(uint(n)<<1|1) + 6) / 7
}

const (
	// defaultMaxMessageBytes is max.message.bytes of a broker that nobody configured.
	defaultMaxMessageBytes = 1_000_012

	// How long, and how often, a topic that the broker creates on first use is waited for.
	createOnUseAttempts = 50
	createOnUsePause    = 100 * time.Millisecond
)

// FindOrCreateTopic returns the rules of a topic. If the topic does not exist, it lets the broker create it, in case that
// is configured. Without permission to read the topic's settings it returns only a limit for batches, which is Kafka's
// default.
func FindOrCreateTopic(ctx context.Context, client *kgo.Client, topic string) (*TopicRules, error) {
	for attempt := 0; ; attempt++ {
		rules, err := readTopicRules(ctx, client, topic)
		switch {
		case err == nil:
			return rules, nil
		case IsDenied(err):
			return nil, fmt.Errorf("the client's user may not see topic %s: give it the ACL Write on the topic: %w", topic, err)
		case !errors.Is(err, kerr.UnknownTopicOrPartition):
			return nil, fmt.Errorf("reading the settings of topic %s: %w", topic, err)
		case attempt == createOnUseAttempts:
			return nil, fmt.Errorf("topic %s does not exist and was not created on first use: create it, "+
				"set topic.creation.default.partitions and topic.creation.default.replication.factor of the connector, "+
				"or let the broker create topics (auto.create.topics.enable)", topic)
		}

		if err := createOnUse(ctx, client, topic); err != nil {
			return nil, err
		}
		if !wait.Sleep(ctx, createOnUsePause) {
			return nil, ctx.Err()
		}
	}
}

func readTopicRules(ctx context.Context, client *kgo.Client, topic string) (*TopicRules, error) {
	settings, err := readTopicSettings(ctx, client, topic)
	if err == nil {
		return newTopicRules(settings)
	}
	if !IsDenied(err) {
		return nil, err
	}

	// The denial does not say whether the topic exists.
	if err := lookUpTopic(ctx, kadm.NewClient(client), topic); err != nil {
		return nil, err
	}
	return &TopicRules{MaxBatchBytes: defaultMaxMessageBytes, isAssumed: true}, nil
}

func readTopicSettings(ctx context.Context, client *kgo.Client, topic string) ([]kadm.Config, error) {
	all, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return nil, err
	}
	settings, err := all.On(topic, nil)
	if err != nil {
		return nil, err
	}
	return settings.Configs, settings.Err
}

// createOnUse asks for a topic in the way in which producers do, so that the broker may create it.
func createOnUse(ctx context.Context, client *kgo.Client, topic string) error {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = true
	requested := kmsg.NewMetadataRequestTopic()
	requested.Topic = &topic
	request.Topics = append(request.Topics, requested)

	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return fmt.Errorf("looking up topic %s: %w", topic, err)
	}
	for _, t := range response.Topics {
		switch err := kerr.ErrorForCode(t.ErrorCode); {
		case errors.Is(err, kerr.InvalidTopicException):
			return fmt.Errorf("looking up topic %s: %w Either that is no valid name, or another topic has the same name but for "+
				"'.' and '_'. Give this one another name, for example with the transform RegexRouter", topic, err)
		case IsDenied(err):
			return fmt.Errorf("topic %s does not exist, and the client's user may not create it: give that user the ACL Create on "+
				"the topic, or create it with %s: %w", topic, TopicSpec{Name: topic}.createCommand(), err)
		case err != nil && !kerr.IsRetriable(err):
			return fmt.Errorf("looking up topic %s: %w", topic, err)
		}
	}
	return nil
}

func newTopicRules(settings []kadm.Config) (*TopicRules, error) {
	values := map[string]string{}
	for _, s := range settings {
		values[s.Key] = s.MaybeValue()
	}
	numbers := map[string]int64{}
	for _, key := range []string{"max.message.bytes", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms"} {
		value, ok := values[key]
		if !ok {
			continue
		}
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("reading the setting %s=%q of a topic: %w", key, value, err)
		}
		numbers[key] = n
	}

	rules := &TopicRules{
		MaxBatchBytes: int(numbers["max.message.bytes"]),
		NeedsKey:      slices.Contains(SplitList(values["cleanup.policy"]), "compact"),
		Open:          NewOpenPartitions(values),
	}
	if values["message.timestamp.type"] != "LogAppendTime" { // otherwise the broker replaces the timestamps
		rules.MaxAge = timestampLimit(numbers["message.timestamp.before.max.ms"])
		rules.MaxAhead = timestampLimit(numbers["message.timestamp.after.max.ms"])
	}
	return rules, nil
}

// timestampLimit returns milliseconds as a duration, or 0, which means any time, if a duration can't hold them.
func timestampLimit(ms int64) time.Duration {
	const longest = int64(1<<63-1) / int64(time.Millisecond)
	if ms < 0 || ms > longest {
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}
