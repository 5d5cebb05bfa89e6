package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/wait"
)

// readRetryPause is the time between two attempts to read.
const readRetryPause = 100 * time.Millisecond

// missingTopicPause is the time between two looks for a topic that is followed, but does not exist yet.
const missingTopicPause = time.Second

// ReadOptions say what [Clients.ReadTopic] reads.
type ReadOptions struct {
	Follow bool  // go on at the end of the topic, until ctx ends
	Last   int64 // only so many records of each partition, counted from its end; 0: all

	SkipsOpenTransactions bool // end before a transaction that is open at the call, instead of waiting for it
}

// ReadTopic calls each with every record of a topic. It ends where the topic ended when it was called, or with Follow only
// when ctx ends. After the records of each fetch it calls each with nil, because it may take long until the next ones come.
//
// The last fetch may bring records that were written after the call. A topic that does not exist counts as empty.
// With Last, partitions that are created later are not read.
func (c *Clients) ReadTopic(
	ctx context.Context, admin *kadm.Client, topic string, options ReadOptions, each func(*kgo.Record) error,
) error {
	ranges, err := listRanges(ctx, admin, topic, options)
	if err != nil {
		return fmt.Errorf("reading topic %s: %w", topic, err)
	}

	if options.Follow && len(ranges) == 0 {
		if err := c.awaitTopic(ctx, topic); err != nil {
			return err
		}
	}

	if options.Last > 0 {
		for partition, whole := range ranges {
			if ranges[partition], err = c.lastRecords(ctx, topic, partition, whole, options.Last); err != nil {
				return err
			}
		}
	}

	return c.readRanges(ctx, topicRead{
		topic:        topic,
		ranges:       ranges,
		isWholeTopic: options.Last <= 0,
		follows:      options.Follow,
	}, each)
}

// TopicPart is a range of offsets in a partition. End is exclusive.
type TopicPart struct {
	Topic      string
	Partition  int32
	Start, End int64
}

// ReadPart calls each with the committed records that a part of a topic has now.
func (c *Clients) ReadPart(ctx context.Context, admin *kadm.Client, part TopicPart, each func(*kgo.Record) error) error {
	ranges, err := listRanges(ctx, admin, part.Topic, ReadOptions{SkipsOpenTransactions: true})
	if err != nil {
		return fmt.Errorf("reading topic %s: %w", part.Topic, err)
	}

	whole := ranges[part.Partition]
	part.Start, part.End = max(whole.start, part.Start), min(whole.end, part.End)
	return c.ReadParts(ctx, part.Topic, []TopicPart{part}, each)
}

// ReadParts calls each with the committed records in parts of one topic, which has to have all their offsets.
func (c *Clients) ReadParts(ctx context.Context, topic string, parts []TopicPart, each func(*kgo.Record) error) error {
	read := topicRead{topic: topic, ranges: map[int32]offsetRange{}}
	for _, part := range parts {
		read.ranges[part.Partition] = offsetRange{part.Start, part.End}
	}
	return c.readRanges(ctx, read, func(record *kgo.Record) error {
		if record == nil || record.Offset >= read.ranges[record.Partition].end {
			return nil
		}
		return each(record)
	})
}

// awaitTopic waits while the cluster says that a topic does not exist. A consumer would take that for a passing error,
// and ask several times a second.
func (c *Clients) awaitTopic(ctx context.Context, topic string) error {
	client, err := c.Internal("await-" + topic)
	if err != nil {
		return err
	}
	defer client.Close()

	for {
		// An error means that no broker has answered, which the worker's other clients report.
		if isMissing, err := IsTopicMissing(ctx, client, topic); err == nil && !isMissing {
			return nil
		}
		if !wait.Sleep(ctx, missingTopicPause) {
			return ctx.Err()
		}
	}
}

// offsetRange is a part of a partition. The end is exclusive.
type offsetRange struct{ start, end int64 }

// lastRecords returns the range of the last count records of a partition. Transactions and compaction leave offsets
// without a record, so it looks further and further back until it has found enough.
func (c *Clients) lastRecords(
	ctx context.Context, topic string, partition int32, whole offsetRange, count int64,
) (offsetRange, error) {
	for length := count; ; length *= 4 {
		tail := offsetRange{max(whole.start, whole.end-length), whole.end}
		var offsets []int64
		note := func(r *kgo.Record) error {
			if r != nil && r.Offset < tail.end {
				offsets = append(offsets, r.Offset)
			}
			return nil
		}
		read := topicRead{topic: topic, ranges: map[int32]offsetRange{partition: tail}}
		if err := c.readRanges(ctx, read, note); err != nil {
			return whole, err
		}

		if surplus := int64(len(offsets)) - count; surplus >= 0 {
			return offsetRange{offsets[surplus], whole.end}, nil
		}
		if tail == whole {
			return whole, nil
		}
	}
}

// topicRead says which records of a topic are read.
type topicRead struct {
	topic        string
	ranges       map[int32]offsetRange // by partition
	isWholeTopic bool                  // all partitions are read from their start, also those that are created later
	follows      bool                  // reading goes on after the ends of the ranges
}

// readRanges is ReadTopic for ranges that are known.
func (c *Clients) readRanges(ctx context.Context, read topicRead, each func(*kgo.Record) error) error {
	topic := read.topic
	starts, ends := map[int32]kgo.Offset{}, map[int32]int64{}
	for partition, r := range read.ranges {
		starts[partition] = kgo.NewOffset().At(r.start)
		if r.start < r.end {
			ends[partition] = r.end
		}
	}
	if len(ends) == 0 && !read.follows {
		return each(nil)
	}

	selection := kgo.ConsumeTopics(topic)
	if !read.isWholeTopic {
		selection = kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: starts})
	}
	client, err := c.Internal("read-"+topic,
		selection,
		kgo.MetadataMaxAge(5*time.Second),
		kgo.FetchMaxBytes(int32(c.account.BufferSize(maxFetchPerBroker))), // decoded, they can take 32 times as much
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords()) // the last record may be one, and its offset shows that the end was reached
	if err != nil {
		return err
	}
	defer client.Close()

	for read.follows || len(ends) > 0 {
		fetches := Poll(ctx, client, 0)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := checkRead(ctx, topic, fetches); err != nil {
			return err
		}

		var failed error
		fetches.EachRecord(func(r *kgo.Record) {
			if failed == nil && !r.Attrs.IsControl() {
				failed = each(r)
			}
			if end, ok := ends[r.Partition]; ok && r.Offset+1 >= end {
				delete(ends, r.Partition)
				if !read.follows && !read.isWholeTopic {
					client.PauseFetchPartitions(map[string][]int32{topic: {r.Partition}})
				}
			}
		})
		if failed == nil {
			failed = each(nil)
		}
		if failed != nil {
			return failed
		}
	}
	return nil
}

// listRanges returns where the partitions of a topic begin and end. A topic that does not exist has none.
func listRanges(ctx context.Context, admin *kadm.Client, topic string, options ReadOptions) (map[int32]offsetRange, error) {
	listEnds := admin.ListEndOffsets
	if options.SkipsOpenTransactions {
		listEnds = admin.ListCommittedOffsets
	}

	ends, err := listEnds(ctx, topic)
	const wholeTopic = -1 // the partition under which kadm lists an error of the topic
	if err == nil && errors.Is(ends[topic][wholeTopic].Err, kerr.UnknownTopicOrPartition) {
		return nil, nil
	}
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return nil, err
	}
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err == nil {
		err = starts.Error()
	}
	if err != nil {
		return nil, err
	}

	ranges := map[int32]offsetRange{}
	ends.Each(func(end kadm.ListedOffset) {
		if start, ok := starts.Lookup(end.Topic, end.Partition); ok {
			ranges[end.Partition] = offsetRange{start.Offset, end.Offset}
		}
	})
	return ranges, nil
}

// checkRead returns the errors of a fetch that do not go away by themselves. After other errors it waits for a moment and
// returns nil, and the client tries again.
func checkRead(ctx context.Context, topic string, fetches kgo.Fetches) error {
	var fatal error
	hasErrors := false
	fetches.EachError(func(_ string, partition int32, err error) {
		hasErrors = true
		if !IsTransient(err) || IsTopicRecreated(err) {
			fatal = errors.Join(fatal, fmt.Errorf("reading topic %s, partition %d: %w", topic, partition, err))
		}
	})

	if hasErrors && fatal == nil {
		wait.Sleep(ctx, readRetryPause)
	}
	return fatal
}
