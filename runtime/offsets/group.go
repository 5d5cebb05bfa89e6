package offsets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The members of a sink's partitions and offsets in the REST interface.
const (
	topicField     = "kafka_topic"
	partitionField = "kafka_partition"
	offsetField    = "kafka_offset"
)

// noOffset is a consumer offset that does not exist, or is to be deleted.
const noOffset int64 = -1

// Group is the consumer group of a sink connector.
type Group struct {
	Admin *kadm.Client
	Name  string

	// ListTopics returns the existing topics that the connector reads.
	ListTopics func(ctx context.Context) ([]string, error)

	// MayRead reports whether the connector has the right to read a topic. Nil: it may read all.
	MayRead func(topic string) bool

	InstancePrefix string // the group.instance.id of a task is this and the task's number
	StartsAtEnd    bool   // of a partition without an offset: auto.offset.reset=latest
}

// Committed returns the offsets of the group, ordered by topic and partition.
func (g *Group) Committed(ctx context.Context) ([]connectapi.Position, error) {
	committed, err := g.fetch(ctx)

	var positions []connectapi.Position
	for _, tp := range sortedPartitions(committed) {
		positions = append(positions, connectapi.Position{Partition: formatPartition(tp), Offset: formatOffset(committed[tp])})
	}
	return positions, err
}

// Lag returns the number of records in the connector's topics that its tasks would read if they started now.
func (g *Group) Lag(ctx context.Context) (int64, error) {
	committed, err := g.fetch(ctx)
	if err != nil {
		return 0, err
	}
	topics, err := g.ListTopics(ctx)
	if err != nil || len(topics) == 0 {
		return 0, err
	}
	logs, err := g.listLogsOfTopics(ctx, topics)

	var lag int64
	for tp, log := range logs {
		offset, hasOffset := committed[tp]
		if !hasOffset {
			offset = noOffset
		}
		lag += log.end - g.firstRead(log, offset)
	}
	return lag, err
}

func (g *Group) fetch(ctx context.Context) (connectapi.Offsets, error) {
	fetched, err := g.Admin.FetchOffsets(ctx, g.Name)
	if err = cmp.Or(err, fetched.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("reading the offsets of consumer group %s: %w", g.Name, err)
	}

	committed := connectapi.Offsets{}
	fetched.Each(func(o kadm.OffsetResponse) {
		committed[connectapi.TopicPartition{Topic: o.Topic, Partition: o.Partition}] = o.At
	})
	return committed, nil
}

// Plan returns the changes that a request stands for.
func (g *Group) Plan(ctx context.Context, request Request) ([]Change, error) {
	committed, err := g.fetch(ctx)
	if err != nil {
		return nil, err
	}
	wanted, err := g.offsetsFor(ctx, request, committed)
	if err != nil {
		return nil, err
	}
	logs, err := g.listLogs(ctx, wanted)
	if err != nil {
		return nil, err
	}

	var changes []Change
	for _, tp := range sortedPartitions(wanted) {
		from, isCommitted := committed[tp]
		if !isCommitted {
			from = noOffset
		}

		to := wanted[tp]
		log, exists := logs[tp]
		if g.MayRead != nil && !g.MayRead(tp.Topic) { // its size is none of the connector's business
			log, exists = logRange{}, false
		}
		if to != noOffset && !exists {
			return nil, refusef("there is no topic %q with a partition %d", tp.Topic, tp.Partition)
		}
		if to > log.end { // the task would take that for a restored topic, and read it from its start
			return nil, refusef("topic %s, partition %d: offset %d is beyond the end, which is %d",
				tp.Topic, tp.Partition, to, log.end)
		}

		distance := g.firstRead(log, to) - g.firstRead(log, from)
		change := Change{
			Partition: formatPartition(tp),
			Old:       formatOffset(from),
			New:       formatOffset(to),
			Effect:    sinkEffect(distance),
		}
		if distance < 0 {
			change.RereadTopic = tp.Topic
		}
		if log.start > 0 && g.firstRead(log, to) == log.start {
			change.IsIncomplete = true
			change.Effect += fmt.Sprintf("; the topic begins at offset %d, earlier records were removed", log.start)
		}
		changes = append(changes, change)
	}
	return changes, nil
}

// offsetsFor returns the offsets that a request asks for.
func (g *Group) offsetsFor(ctx context.Context, request Request, committed connectapi.Offsets) (connectapi.Offsets, error) {
	switch request.To {
	case Given:
		return parsePositions(request.Positions)

	case Deleted:
		deleted := connectapi.Offsets{}
		for tp := range committed {
			deleted[tp] = noOffset
		}
		return deleted, nil
	}

	topics, err := g.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	if len(topics) == 0 {
		return nil, refusef("none of the connector's topics exists")
	}
	if request.Topic != "" {
		if !slices.Contains(topics, request.Topic) {
			return nil, refusef("the connector does not read a topic %.250q", request.Topic)
		}
		topics = []string{request.Topic}
	}

	switch request.To {
	case Earliest:
		return listed(g.Admin.ListStartOffsets(ctx, topics...))
	case Latest:
		return listed(g.Admin.ListEndOffsets(ctx, topics...))
	}
	millis := max(request.Time.UnixMilli(), 0) // negative numbers have other meanings
	return listed(g.Admin.ListOffsetsAfterMilli(ctx, millis, topics...))
}

// listed returns the offsets in the answer to a ListOffsets request. Topics that do not exist are left out.
func listed(list kadm.ListedOffsets, err error) (connectapi.Offsets, error) {
	offsets := connectapi.Offsets{}
	list.Each(func(o kadm.ListedOffset) {
		if errors.Is(o.Err, kerr.UnknownTopicOrPartition) || errors.Is(o.Err, kerr.InvalidTopicException) {
			return
		}
		err = cmp.Or(err, o.Err)
		offsets[connectapi.TopicPartition{Topic: o.Topic, Partition: o.Partition}] = o.Offset
	})
	if err != nil {
		return nil, fmt.Errorf("listing the offsets of the connector's topics: %w", err)
	}
	return offsets, nil
}

// logRange is the range of offsets that a partition has. The end is exclusive.
type logRange struct{ start, end int64 }

// listLogs returns the ranges of those partitions that exist.
func (g *Group) listLogs(ctx context.Context, of connectapi.Offsets) (map[connectapi.TopicPartition]logRange, error) {
	if len(of) == 0 {
		return nil, nil
	}
	var partitions kadm.TopicsSet
	for tp := range of {
		partitions.Add(tp.Topic, tp.Partition)
	}
	return g.listLogsOfTopics(ctx, partitions.Topics())
}

func (g *Group) listLogsOfTopics(ctx context.Context, topics []string) (map[connectapi.TopicPartition]logRange, error) {
	starts, err := listed(g.Admin.ListStartOffsets(ctx, topics...))
	if err != nil {
		return nil, err
	}
	ends, err := listed(g.Admin.ListEndOffsets(ctx, topics...))

	logs := map[connectapi.TopicPartition]logRange{}
	for tp, end := range ends {
		logs[tp] = logRange{starts[tp], end}
	}
	return logs, err
}

// firstRead returns where a task begins to read if the group has an offset.
func (g *Group) firstRead(log logRange, offset int64) int64 {
	switch {
	case offset != noOffset && offset <= log.end:
		return max(offset, log.start)
	case g.StartsAtEnd:
		return log.end
	}
	return log.start
}

// sinkEffect describes a move by a number of offsets. Transactions and compaction leave offsets without a record.
func sinkEffect(distance int64) string {
	switch {
	case distance > 0:
		return fmt.Sprintf("up to %d record(s) are skipped", distance)
	case distance < 0:
		return fmt.Sprintf("up to %d record(s) are read again", -distance)
	}
	return noEffect
}

// Store commits or deletes the offsets that Plan has returned.
func (g *Group) Store(ctx context.Context, changes []Change) error {
	wanted, err := parsePositions(Positions(changes))
	if err != nil {
		return err
	}
	if err := g.ensureEmpty(ctx); err != nil {
		return err
	}

	var commits kadm.Offsets
	var deletions kadm.TopicsSet
	for tp, offset := range wanted {
		if offset == noOffset {
			deletions.Add(tp.Topic, tp.Partition)
		} else {
			commits.AddOffset(tp.Topic, tp.Partition, offset, -1)
		}
	}

	if len(commits) > 0 {
		if err := g.Admin.CommitAllOffsets(ctx, g.Name, commits); err != nil {
			return fmt.Errorf("committing offsets of consumer group %s: %w", g.Name, err)
		}
	}
	return g.deleteOffsets(ctx, deletions)
}

func (g *Group) deleteOffsets(ctx context.Context, partitions kadm.TopicsSet) error {
	answers, err := g.Admin.DeleteOffsets(ctx, g.Name, partitions)
	answers.EachError(func(_ string, _ int32, failure error) {
		if !errors.Is(failure, kerr.UnknownTopicOrPartition) {
			err = cmp.Or(err, failure)
		}
	})
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return fmt.Errorf("deleting offsets of consumer group %s: %w", g.Name, err)
	}
	return nil
}

// Delete deletes the group with all of its offsets.
func (g *Group) Delete(ctx context.Context) error {
	if err := g.ensureEmpty(ctx); err != nil {
		return err
	}
	if _, err := g.Admin.DeleteGroup(ctx, g.Name); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return fmt.Errorf("deleting consumer group %s: %w", g.Name, err)
	}
	return nil
}

// ensureEmpty removes the members that tasks left behind when they were killed or cut off. It fails if there are others.
func (g *Group) ensureEmpty(ctx context.Context) error {
	groups, err := g.Admin.DescribeGroups(ctx, g.Name)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return fmt.Errorf("describing consumer group %s: %w", g.Name, err)
	}

	for _, member := range groups[g.Name].Members {
		if !g.isTask(member) {
			return refusef("consumer group %s is in use by client %s at %s: stop that first",
				g.Name, member.ClientID, member.ClientHost)
		}
		if _, err := g.Admin.LeaveGroup(ctx, kadm.LeaveGroup(g.Name).InstanceIDs(*member.InstanceID)); err != nil {
			return fmt.Errorf("removing a stopped task from consumer group %s: %w", g.Name, err)
		}
	}
	return nil
}

func (g *Group) isTask(member kadm.DescribedGroupMember) bool {
	if member.InstanceID == nil {
		return false
	}
	number, hasPrefix := strings.CutPrefix(*member.InstanceID, g.InstancePrefix)
	_, err := strconv.ParseUint(number, 10, 32)
	return hasPrefix && err == nil
}

func sortedPartitions(offsets connectapi.Offsets) []connectapi.TopicPartition {
	return slices.SortedFunc(maps.Keys(offsets), func(a, b connectapi.TopicPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

func formatPartition(tp connectapi.TopicPartition) connectapi.Partition {
	return connectapi.NewPartition(topicField, tp.Topic, partitionField, tp.Partition)
}

func formatOffset(offset int64) connectapi.Offset {
	if offset == noOffset {
		return ""
	}
	return connectapi.NewOffset(offsetField, offset)
}

func parsePositions(positions []connectapi.Position) (connectapi.Offsets, error) {
	offsets := connectapi.Offsets{}
	for _, position := range positions {
		fields, _ := position.Partition.Fields() // without fields, the next check fails
		topic, _ := fields[topicField].(string)
		partition, isNumber := parseNumber(fields[partitionField])
		if topic == "" || !isNumber || partition > math.MaxInt32 {
			return nil, refusef("the partition of a sink needs a name in %q and a number from 0 in %q, but it is %.200s",
				topicField, partitionField, position.Partition)
		}

		offset := noOffset
		if position.Offset != "" {
			fields, _ = position.Offset.Fields()
			if offset, isNumber = parseNumber(fields[offsetField]); !isNumber {
				return nil, refusef("the offset of a sink must be null or have a number from 0 in %q, but it is %.200s",
					offsetField, position.Offset)
			}
		}
		offsets[connectapi.TopicPartition{Topic: topic, Partition: int32(partition)}] = offset
	}
	return offsets, nil
}

// parseNumber returns a whole number that is not negative. As in Kafka Connect, it may be given as a string.
func parseNumber(value any) (int64, bool) {
	n, err := strconv.ParseInt(fmt.Sprint(value), 10, 64)
	return n, err == nil && n >= 0
}
