package eventbus

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/wait"
)

const (
	commitInterval = 250 * time.Millisecond

	// renewInterval is the longest time between two commits. Brokers delete the offsets of a group without members some
	// days after the last one.
	renewInterval = 10 * time.Minute
)

// position is how far a job has got in a partition.
type position struct {
	topic       string
	partition   int32
	next, end   int64
	isCommitted bool // otherwise next is the start of the partition
	note        note
}

// note is the metadata of a committed offset. With it, any worker can tell the state of a job.
type note struct {
	TopicID  string `json:"topic_id"` // an offset does not count for a later topic of the same name
	Retrying int    `json:"retrying,omitempty"`
	Problem  string `json:"problem,omitempty"`
}

// uncached makes the admin client ask the broker about topics. Its cache may not know of a creation or a deletion yet.
func uncached(ctx context.Context) context.Context { return kadm.WithAuthorizedOps(ctx) }

func isTopicMissing(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID)
}

// listPartitions returns positions without offsets for those of the topics that exist, sorted.
func (s *Service) listPartitions(ctx context.Context, topics []string) (positions []position, _ error) {
	details, err := s.admin.ListTopics(uncached(ctx), topics...)
	if err != nil {
		return nil, fmt.Errorf("describing the topics %v: %w", topics, err)
	}

	for _, topic := range details.Sorted() {
		if topic.Err != nil && !errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
			return nil, fmt.Errorf("describing topic %s: %w", topic.Topic, topic.Err)
		}
		for partition := range int32(len(topic.Partitions)) {
			positions = append(positions, position{topic: topic.Topic, partition: partition, note: note{TopicID: topic.ID.String()}})
		}
	}
	return positions, nil
}

// locate returns the positions of a group in those of the topics that exist. Without a group they are at the start.
func (s *Service) locate(ctx context.Context, group string, topics ...string) ([]position, error) {
	positions, err := s.listPartitions(ctx, topics)
	if len(positions) == 0 {
		return nil, err
	}

	existing := topicsOf(positions)
	starts, startsErr := s.admin.ListStartOffsets(uncached(ctx), existing...)
	ends, endsErr := s.admin.ListCommittedOffsets(uncached(ctx), existing...)
	if err := cmp.Or(startsErr, endsErr, starts.Error(), ends.Error()); err != nil {
		return nil, fmt.Errorf("listing the offsets of the topics %v: %w", existing, err)
	}

	var committed kadm.OffsetResponses
	if group != "" {
		committed, err = s.admin.FetchOffsets(ctx, group)
		if err = cmp.Or(err, committed.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return nil, fmt.Errorf("reading the offsets of group %s: %w", group, err)
		}
	}

	for i := range positions {
		p := &positions[i]
		p.next, p.end = starts[p.topic][p.partition].Offset, ends[p.topic][p.partition].Offset

		stored, exists := committed.Lookup(p.topic, p.partition)
		n := p.note // an offset that a user has set has no note
		_ = json.Unmarshal([]byte(stored.Metadata), &n)
		if exists && stored.At >= 0 && n.TopicID == p.note.TopicID {
			p.next, p.isCommitted, p.note = max(p.next, stored.At), true, n
		}
	}
	return positions, nil
}

func topicsOf(positions []position) (topics []string) {
	for _, p := range positions {
		topics = append(topics, p.topic)
	}
	return slices.Compact(topics)
}

func lagOf(positions []position) (lag int64) {
	for _, p := range positions {
		lag += max(p.end-p.next, 0)
	}
	return lag
}

func (s *Service) commit(ctx context.Context, group string, positions []position) error {
	var offsets kadm.Offsets
	for _, p := range positions {
		metadata, _ := json.Marshal(p.note) // texts and numbers always can be
		offsets.Add(kadm.Offset{Topic: p.topic, Partition: p.partition, At: p.next, LeaderEpoch: -1, Metadata: string(metadata)})
	}
	if len(offsets) == 0 {
		return nil
	}

	if err := s.admin.CommitAllOffsets(ctx, group, offsets); err != nil {
		return fmt.Errorf("committing the offsets of group %s: %w", group, err)
	}
	return nil
}

// newConsumer returns a client that reads from some positions on. It also returns the markers of transactions, without
// which a position would not reach the end of a partition.
func (s *Service) newConsumer(role string, positions []position, fetchBytes int32) (*kgo.Client, error) {
	offsets := map[string]map[int32]kgo.Offset{}
	for _, p := range positions {
		if offsets[p.topic] == nil {
			offsets[p.topic] = map[int32]kgo.Offset{}
		}
		offsets[p.topic][p.partition] = kgo.NewOffset().At(p.next)
	}

	return s.cfg.Clients.Raw(role,
		kgo.ConsumePartitions(offsets),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.FetchMaxPartitionBytes(fetchBytes))
}

// cursor has the positions of a running job. It is safe for concurrent use.
type cursor struct {
	mu        sync.Mutex
	positions []position
}

// update calls change with each position.
func (c *cursor) update(change func(*position)) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for i := range c.positions {
		change(&c.positions[i])
	}
}

func (c *cursor) get() []position {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.positions)
}

// keepCommitted commits a cursor as it changes, and a last time when stop is called.
func (s *Service) keepCommitted(group string, c *cursor) (stop func()) {
	var last []position
	var lastAt time.Time
	var hasFailed bool
	commit := func(ctx context.Context) {
		positions := c.get()
		if slices.Equal(positions, last) && time.Since(lastAt) < renewInterval || s.host.Lease() != nil {
			return
		}

		err := s.commit(ctx, group, positions)
		if err == nil {
			last, lastAt = positions, time.Now()
		} else if !hasFailed && ctx.Err() == nil && !isTopicMissing(err) {
			s.cfg.Log.Warn("an event bus can't commit, so it would repeat events after a restart", "error", err)
		}
		hasFailed = err != nil
	}

	ctx, cancel := context.WithCancel(context.Background())
	var committing sync.WaitGroup
	committing.Go(func() {
		for wait.Sleep(ctx, commitInterval) {
			commit(ctx)
		}
	})

	return func() {
		cancel()
		committing.Wait()

		lastCtx, cancelLast := context.WithTimeout(context.Background(), stopTimeout)
		defer cancelLast()
		commit(lastCtx)
	}
}
