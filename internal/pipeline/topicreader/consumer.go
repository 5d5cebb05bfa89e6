package topicreader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
)

const (
	pollTime   = 50 * time.Millisecond // after which the task looks for signals
	fetchBytes = 4 << 20

	// Messages stay in their queue while another partition may have earlier ones. These limit one queue, and all together.
	maxQueueBytes  = 8 << 20
	maxQueuedBytes = 64 << 20
)

// consumer fetches the messages of all partitions. It belongs to no group.
type consumer struct {
	task        *Task
	client      *kgo.Client // nil if nothing is read
	isOutdated  bool        // other partitions or offsets are wanted
	queuedBytes int         // at the last poll
}

func (c *consumer) close() {
	if c.client != nil {
		c.client.Close()
		c.client = nil
	}
}

// reopen replaces the client. That is rare, and a new client has nothing buffered and knows no deleted topic.
func (c *consumer) reopen() (err error) {
	c.close()
	offsets := map[string]map[int32]kgo.Offset{}
	for topic, in := range c.task.inputs {
		if in.isRead() {
			offsets[topic] = map[int32]kgo.Offset{}
			for i, p := range in.partitions {
				offsets[topic][int32(i)], p.isFetchPaused, p.hasNewClient = kgo.NewOffset().At(p.fetched), false, true
			}
		}
	}
	if c.isOutdated = false; len(offsets) == 0 {
		return nil
	}

	c.client, err = c.task.cluster.Raw("topics-reader-"+c.task.Connector,
		kgo.ConsumePartitions(offsets),
		c.task.cluster.PooledRecords(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), // the last record may be one
		kgo.FetchMaxBytes(int32(c.task.Clients.Account().BufferSize(fetchBytes))),
		kgo.FetchMaxWait(settleTime/2))
	return err
}

// poll adds the next messages to the queues.
func (c *consumer) poll(ctx context.Context) (failure error) {
	if c.isOutdated {
		if err := c.reopen(); err != nil {
			return err
		}
	}
	if c.client == nil {
		wait.Sleep(ctx, pollTime)
		return nil
	}
	c.pauseFullQueues()

	pollCtx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	kafka.Poll(pollCtx, c.client, 0).EachTopic(func(t kgo.FetchTopic) {
		in := c.task.inputs[t.Topic]
		if in == nil { // the time is over
			return
		}

		isRecreated := t.TopicID != [16]byte{} && in.ID != "" && kafka.TopicID(t.TopicID) != in.ID
		for _, p := range t.Partitions {
			lost, isTruncated := errors.AsType[*kgo.ErrDataLoss](p.Err)
			switch {
			case isTruncated:
				in.cutBack(in.partitions[p.Partition], lost.ResetTo)
			case isRecreated, errors.Is(p.Err, kerr.OffsetOutOfRange), kafka.IsTopicRecreated(p.Err):
				c.isOutdated, c.task.refreshAt = true, time.Time{}
			case p.Err != nil && !kafka.IsTransient(p.Err):
				failure = fmt.Errorf("reading partition %d of topic %s: %w", p.Partition, t.Topic, p.Err)
			default:
				c.add(in.partitions[p.Partition], p)
			}
		}
	})
	if c.isOutdated {
		wait.Sleep(ctx, pollTime)
	}
	return failure
}

// add queues fetched messages. A new client skips expired offsets without an error, so if its first message comes later
// than expected, the start of the partition is listed again before that message is taken.
func (c *consumer) add(p *partition, from kgo.FetchPartition) {
	if p.hasNewClient && len(from.Records) > 0 {
		if p.hasNewClient = false; from.Records[0].Offset > p.fetched {
			c.task.refreshAt = time.Time{}
		}
	}
	p.add(from)
}

func (c *consumer) pauseFullQueues() {
	total := 0
	for topic, in := range c.task.inputs {
		for i, p := range in.partitions {
			total += p.queuedBytes
			isFull := p.queuedBytes > maxQueueBytes || p.queuedBytes > 0 && c.queuedBytes > maxQueuedBytes
			if isFull == p.isFetchPaused {
				continue
			}

			if p.isFetchPaused = isFull; isFull {
				c.client.PauseFetchPartitions(map[string][]int32{topic: {int32(i)}})
			} else {
				c.client.ResumeFetchPartitions(map[string][]int32{topic: {int32(i)}})
			}
		}
	}
	c.queuedBytes = total
}
