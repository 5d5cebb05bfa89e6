package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/wait"
)

const (
	partitionsPerTopic = 1000
	topicsPerChange    = 9 // Kafka creates at most 10,000 topics and partitions together with one request
	queueTopicPrefix   = "queues-"
	queueGroup         = "queues"
)

// queueClient does something with each of many queues, and checks the answers. It sends one request for each topic,
// one after the other, and keeps no metadata, so that the time is mostly the broker's.
type queueClient struct {
	queues int
	topics []*queueTopic

	client *kgo.Client
	broker *kgo.Broker
}

type queueTopic struct {
	name string
	id   [16]byte
	ends []int64 // of each partition, as last seen
}

// value returns the value of a partition's first record.
func (t *queueTopic) value(partition int32) []byte {
	return fmt.Appendf(nil, "<%s/%d>", t.name, partition)
}

func (t *queueTopic) partitions() int32 { return int32(len(t.ends)) }

func newQueueClient(queues int) *queueClient {
	c := &queueClient{queues: queues}
	for first := 0; first < queues; first += partitionsPerTopic {
		name := fmt.Sprint(queueTopicPrefix, len(c.topics))
		c.topics = append(c.topics, &queueTopic{name: name, ends: make([]int64, min(queues, partitionsPerTopic))})
	}
	return c
}

func (c *queueClient) connect(addr string) (err error) {
	c.client, err = kgo.NewClient(kgo.SeedBrokers(addr),
		kgo.RequestTimeoutOverhead(stepTimeout), kgo.ProduceRequestTimeout(stepTimeout))
	if err == nil {
		c.broker = c.client.SeedBrokers()[0]
	}
	return err
}

func (c *queueClient) close() { c.client.Close() }

// retry calls try again while it fails with one of Kafka's errors that pass. Kafka confirms a topic, and accepts
// connections, before it serves the partitions.
func retry(ctx context.Context, try func() error) error {
	for {
		if err := try(); !kerr.IsRetriable(err) || !wait.Sleep(ctx, 20*time.Millisecond) {
			return err
		}
	}
}

// eachTopic calls f for each topic, with retries.
func (c *queueClient) eachTopic(ctx context.Context, f func(context.Context, *queueTopic) error) error {
	for _, t := range c.topics {
		if err := retry(ctx, func() error { return f(ctx, t) }); err != nil {
			return fmt.Errorf("topic %s: %w", t.name, err)
		}
	}
	return nil
}

// create creates the topics. It goes on when the last topic of a request is served.
func (c *queueClient) create(ctx context.Context) error {
	created := 0
	for topics := range slices.Chunk(c.topics, topicsPerChange) {
		if err := c.createTopics(ctx, topics); err != nil {
			return fmt.Errorf("with %d queues served: %w", created, err)
		}
		created += len(topics) * partitionsPerTopic
	}
	return nil
}

func (c *queueClient) createTopics(ctx context.Context, topics []*queueTopic) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	for _, t := range topics {
		req.Topics = append(req.Topics,
			kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: t.partitions(), ReplicationFactor: 1})
	}
	resp, err := req.RequestWith(ctx, c.broker)
	if err != nil {
		return err
	}

	for _, answer := range resp.Topics {
		if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
			return fmt.Errorf("creating topic %s: %w", answer.Topic, err)
		}
		topics[slices.IndexFunc(topics, func(t *queueTopic) bool { return t.name == answer.Topic })].id = answer.TopicID
	}
	for _, t := range topics {
		if err := retry(ctx, func() error { return c.checkEndsOf(ctx, t) }); err != nil {
			return err
		}
	}
	return nil
}

// writeToEach writes one record to each queue.
func (c *queueClient) writeToEach(ctx context.Context) error {
	return c.eachTopic(ctx, func(ctx context.Context, t *queueTopic) error {
		topic := kmsg.ProduceRequestTopic{Topic: t.name, TopicID: t.id}
		for p := range t.partitions() {
			topic.Partitions = append(topic.Partitions,
				kmsg.ProduceRequestTopicPartition{Partition: p, Records: batchOf(t.value(p), 1)})
			t.ends[p] = 1
		}
		req := kmsg.NewPtrProduceRequest() // the client sets acks=all
		req.Topics = append(req.Topics, topic)

		resp, err := req.RequestWith(ctx, c.broker)
		if err != nil {
			return err
		}
		for _, p := range resp.Topics[0].Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
		return err
	})
}

// readFromEach checks that each queue begins with the record that writeToEach wrote.
func (c *queueClient) readFromEach(ctx context.Context) error {
	return c.eachTopic(ctx, func(ctx context.Context, t *queueTopic) error {
		topic := kmsg.FetchRequestTopic{Topic: t.name, TopicID: t.id}
		for p := range t.partitions() {
			partition := kmsg.NewFetchRequestTopicPartition()
			partition.Partition, partition.PartitionMaxBytes = p, 1<<10
			topic.Partitions = append(topic.Partitions, partition)
		}
		req := kmsg.NewPtrFetchRequest()
		req.Topics = append(req.Topics, topic)

		resp, err := req.RequestWith(ctx, c.broker)
		if err != nil {
			return err
		}
		found := 0
		for _, answer := range resp.Topics {
			for _, p := range answer.Partitions {
				err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
				if bytes.Contains(p.RecordBatches, t.value(p.Partition)) {
					found++
				}
			}
		}
		if err == nil && found != len(t.ends) {
			return fmt.Errorf("%d of %d partitions have their record", found, len(t.ends))
		}
		return err
	})
}

// awaitListed asks for the metadata of all topics until it has so many queues.
func (c *queueClient) awaitListed(ctx context.Context, queues int) error {
	return retry(ctx, func() error {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.broker)
		if err != nil {
			return err
		}

		listed := 0
		for _, t := range resp.Topics {
			if strings.HasPrefix(*t.Topic, queueTopicPrefix) {
				listed += len(t.Partitions)
			}
		}
		if listed != queues {
			return fmt.Errorf("%d queues are listed, not %d: %w", listed, queues, kerr.LeaderNotAvailable)
		}
		return nil
	})
}

// checkEnds notes where each queue ends. It fails if one ends earlier than before.
func (c *queueClient) checkEnds(ctx context.Context) error { return c.eachTopic(ctx, c.checkEndsOf) }

func (c *queueClient) awaitLastTopic(ctx context.Context) error {
	return retry(ctx, func() error { return c.checkEndsOf(ctx, c.topics[len(c.topics)-1]) })
}

func (c *queueClient) checkEndsOf(ctx context.Context, t *queueTopic) error {
	const latest = -1

	topic := kmsg.ListOffsetsRequestTopic{Topic: t.name}
	for p := range t.partitions() {
		topic.Partitions = append(topic.Partitions,
			kmsg.ListOffsetsRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, Timestamp: latest})
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = append(req.Topics, topic)

	resp, err := req.RequestWith(ctx, c.broker)
	if err != nil {
		return err
	}
	for _, p := range resp.Topics[0].Partitions {
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return err
		}
		if p.Offset < t.ends[p.Partition] {
			return fmt.Errorf("partition %d ends at %d, before it was %d", p.Partition, p.Offset, t.ends[p.Partition])
		}
		t.ends[p.Partition] = p.Offset
	}
	return nil
}

// commitAndFetchOffsets commits an offset of one group for each queue, and reads them back.
func (c *queueClient) commitAndFetchOffsets(ctx context.Context) error {
	if err := c.eachTopic(ctx, c.commitOffsets); err != nil {
		return err
	}
	return c.eachTopic(ctx, c.checkOffsets)
}

func (c *queueClient) commitOffsets(ctx context.Context, t *queueTopic) error {
	topic := kmsg.OffsetCommitRequestTopic{Topic: t.name, TopicID: t.id}
	for p := range t.partitions() {
		topic.Partitions = append(topic.Partitions,
			kmsg.OffsetCommitRequestTopicPartition{Partition: p, Offset: 1, LeaderEpoch: -1})
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Topics = queueGroup, append(req.Topics, topic)

	resp, err := req.RequestWith(ctx, c.client) // Kafka makes its topic of offsets when a client looks for a coordinator
	if err != nil {
		return err
	}
	for _, p := range resp.Topics[0].Partitions {
		err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
	}
	return err
}

func (c *queueClient) checkOffsets(ctx context.Context, t *queueTopic) error {
	topic := kmsg.OffsetFetchRequestGroupTopic{Topic: t.name, TopicID: t.id}
	for p := range t.partitions() {
		topic.Partitions = append(topic.Partitions, p)
	}
	group := kmsg.NewOffsetFetchRequestGroup()
	group.Group, group.Topics = queueGroup, append(group.Topics, topic)
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Groups = append(req.Groups, group)

	resp, err := req.RequestWith(ctx, c.broker)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.Groups[0].ErrorCode); err != nil {
		return err
	}
	for _, p := range resp.Groups[0].Topics[0].Partitions {
		if p.Offset != 1 {
			return fmt.Errorf("the group's offset in partition %d is %d, not 1", p.Partition, p.Offset)
		}
	}
	return nil
}

// delete deletes the topics and waits until none is listed.
func (c *queueClient) delete(ctx context.Context) error {
	for topics := range slices.Chunk(c.topics, topicsPerChange) {
		req := kmsg.NewPtrDeleteTopicsRequest()
		req.TimeoutMillis = int32(stepTimeout.Milliseconds())
		for _, t := range topics {
			req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: t.id})
		}

		resp, err := req.RequestWith(ctx, c.broker)
		if err != nil {
			return err
		}
		for _, answer := range resp.Topics {
			if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
				return fmt.Errorf("deleting the topics from %s on: %w", topics[0].name, err)
			}
		}
	}
	return c.awaitListed(ctx, 0)
}
