package replicator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// checkpointer translates the offsets of the source's groups. It is safe for concurrent use.
type checkpointer struct {
	*flow
	send func(ownRecord) error

	emitted map[groupPartition]checkpoint // what the topic of checkpoints has; only for emitCheckpoints

	mu        sync.Mutex
	syncs     topicReader
	histories map[connectapi.TopicPartition]history // by the partitions of the source
	latest    map[groupPartition]checkpoint         // nil until the topic of checkpoints was read
}

func newCheckpointer(f *flow, send func(ownRecord) error) *checkpointer {
	c := &checkpointer{flow: f, send: send, histories: map[connectapi.TopicPartition]history{}}
	c.syncs.cluster, c.syncs.topic = f.syncsTopic()
	return c
}

// readCheckpoints returns what earlier tasks have emitted.
func (c *checkpointer) readCheckpoints(ctx context.Context) (map[groupPartition]checkpoint, error) {
	checkpoints := map[groupPartition]checkpoint{}
	reader := topicReader{cluster: c.target, topic: c.policy.checkpointsTopic(c.cfg.SourceAlias)}
	err := reader.catchUp(ctx, func(record *kgo.Record) {
		if p, read, ok := decodeCheckpoint(record); ok {
			checkpoints[p] = read
		}
	})
	if err != nil {
		return nil, err
	}
	return checkpoints, nil
}

// translate returns the checkpoints of all groups. The caller must not change them. Beside an error it may return some.
func (c *checkpointer) translate(ctx context.Context) (_ map[groupPartition]checkpoint, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.latest == nil {
		if c.latest, err = c.readCheckpoints(ctx); err != nil {
			return nil, err
		}
	}

	groups, groupsErr := c.fetchGroups(ctx)
	if err := c.syncs.catchUp(ctx, c.addSync); err != nil {
		return nil, err
	}
	starts, ends, err := c.boundsOfCopies(ctx, groups)
	if err != nil {
		return nil, err
	}

	translated := map[groupPartition]checkpoint{}
	for group, response := range groups {
		response.Fetched.Each(func(o kadm.OffsetResponse) {
			start, hasCopy := starts.Lookup(c.policy.copyOf(o.Topic), o.Partition)
			if hasCopy && o.Err == nil && o.At >= 0 && c.policy.copiesTopic(o.Topic) {
				p := groupPartition{group, connectapi.TopicPartition{Topic: start.Topic, Partition: o.Partition}}
				translated[p] = c.checkpointOf(p, o.Offset, start.Offset, ends[p.Topic][p.Partition].Offset)
			}
		})
	}
	if groupsErr == nil {
		c.latest = translated
	}
	return translated, groupsErr
}

func (c *checkpointer) addSync(record *kgo.Record) {
	if p, s, ok := decodeSync(record); ok {
		c.histories[p] = c.histories[p].add(s)
	}
}

// checkpointOf translates a committed offset. start and end are the bounds of the copy.
func (c *checkpointer) checkpointOf(p groupPartition, committed kadm.Offset, start, end int64) checkpoint {
	h := c.histories[connectapi.TopicPartition{Topic: committed.Topic, Partition: committed.Partition}]
	downstream := h.translate(committed.At)

	// An earlier translation may have had offset syncs that compaction has removed since.
	if earlier, ok := c.latest[p]; ok && earlier.upstream <= committed.At && earlier.downstream <= h.end() {
		downstream = max(downstream, earlier.downstream)
	}
	if downstream < start || downstream > end { // the second, if the copy was created again
		downstream = start
	}
	return checkpoint{committed.At, downstream, committed.Metadata}
}

// fetchGroups returns the committed offsets of the selected groups. Beside an error it may return some.
func (c *checkpointer) fetchGroups(ctx context.Context) (kadm.FetchOffsetsResponses, error) {
	listed, err := c.source.admin.ListGroups(ctx)
	names := slices.DeleteFunc(listed.Groups(), func(group string) bool {
		protocol := listed[group].ProtocolType // empty for a group that only commits
		return protocol != "" && protocol != "consumer" || !c.policy.groups.selects(group)
	})

	groups := c.source.admin.FetchManyOffsets(ctx, names...)
	if err = cmp.Or(err, groups.Error()); err != nil {
		err = fmt.Errorf("reading the offsets of the source cluster's groups: %w", err)
	}
	return groups, err
}

// boundsOfCopies returns the start and end offsets of the copies that the target has of the groups' topics.
func (c *checkpointer) boundsOfCopies(
	ctx context.Context, groups kadm.FetchOffsetsResponses,
) (starts, ends kadm.ListedOffsets, err error) {
	copies := map[string]bool{}
	for topic := range groups.CommittedPartitions() {
		if c.policy.copiesTopic(topic) {
			copies[c.policy.copyOf(topic)] = true
		}
	}
	if len(copies) == 0 {
		return nil, nil, nil
	}

	metadata, err := c.target.describe(ctx, keysOf(copies)...)
	if err != nil {
		return nil, nil, err
	}
	return c.target.bounds(ctx, keysOf(metadata.Topics)...)
}

// emitCheckpoints sends the checkpoints that have changed.
func (c *checkpointer) emitCheckpoints(ctx context.Context) (err error) {
	topic := c.policy.checkpointsTopic(c.cfg.SourceAlias)
	if c.emitted == nil {
		replicas := c.cfg.replication("checkpoints.topic.replication.factor", c.cfg.CheckpointReplicas)
		if err := c.target.ensureOwnTopic(ctx, topic, replicas); err != nil {
			return err
		}
	}

	checkpoints, err := c.translate(ctx)
	for p, next := range checkpoints {
		if last, ok := c.emitted[p]; ok && last == next {
			continue
		}
		if err := c.send(encodeCheckpoint(topic, p, next)); err != nil {
			return err
		}
	}
	if checkpoints != nil {
		c.emitted = checkpoints
	}
	return err
}

// syncGroups commits the translated offsets at the target.
func (c *checkpointer) syncGroups(ctx context.Context) error {
	checkpoints, err := c.translate(ctx)
	wanted := map[string][]kadm.Offset{}
	for p, next := range checkpoints {
		offset := kadm.Offset{Topic: p.Topic, Partition: p.Partition, At: next.downstream, LeaderEpoch: -1, Metadata: next.metadata}
		wanted[p.group] = append(wanted[p.group], offset)
	}

	for group, present := range c.target.admin.FetchManyOffsets(ctx, keysOf(wanted)...) {
		groupErr := present.Err
		if groupErr == nil || errors.Is(groupErr, kerr.GroupIDNotFound) {
			groupErr = c.moveForward(ctx, group, present.Fetched, wanted[group])
		}
		if groupErr != nil {
			err = cmp.Or(err, fmt.Errorf("committing the offsets of group %s in the target cluster: %w", group, groupErr))
		}
	}
	return err
}

// moveForward commits those offsets that are ahead of the present ones. The broker refuses that for a group with members (I2).
func (c *checkpointer) moveForward(ctx context.Context, group string, present kadm.OffsetResponses, wanted []kadm.Offset) error {
	var ahead kadm.Offsets
	for _, offset := range wanted {
		if old, ok := present.Lookup(offset.Topic, offset.Partition); !ok || old.Err == nil && old.At < offset.At {
			ahead.Add(offset)
		}
	}
	if len(ahead) == 0 {
		return nil
	}

	responses, err := c.target.admin.CommitOffsets(ctx, group, ahead)
	err = cmp.Or(err, responses.Error())
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.RebalanceInProgress) {
		return nil
	}
	return err
}
