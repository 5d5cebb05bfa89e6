package browse

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// The members of a group can claim whatever they like as their subscriptions and assignments. kadm's Lag would make a
// large entry for each such partition, and for many groups at once.

// maxAssignmentBytes is how much of the assignments of a group is decoded.
const maxAssignmentBytes = 256 << 10

// group is what the coordinator knows of a group.
type group struct {
	api.GroupSummary
	committed kadm.OffsetResponses
	clients   map[string]map[int32]string // by topic and partition
	shared    kadm.ShareOffsets           // of a share group; committed has its start offsets
}

func findGroup(ctx context.Context, client *kgo.Client, name string) (g group, err error) {
	answer, err := (&kmsg.DescribeGroupsRequest{Groups: []string{name}}).RequestWith(ctx, client)
	if err == nil && (len(answer.Groups) == 0 || answer.Groups[0].State == "Dead") {
		return findShareGroup(ctx, kadm.NewClient(client), name)
	}
	if err != nil {
		return g, explain(err, "group "+name, "")
	}

	described := answer.Groups[0]
	g.GroupSummary = api.GroupSummary{Name: name, State: described.State, Members: len(described.Members)}
	g.clients = clientsOf(described)
	g.committed, err = kadm.NewClient(client).FetchOffsets(ctx, name)
	return g, explain(cmp.Or(kerr.ErrorForCode(described.ErrorCode), err), "group "+name, "")
}

func findShareGroup(ctx context.Context, admin *kadm.Client, name string) (g group, err error) {
	found, err := kafka.FindShareGroup(ctx, admin, name)
	g.GroupSummary = api.GroupSummary{Name: name, IsShared: true, State: found.State, Members: found.Members}
	g.shared = found.Offsets
	found.Offsets.Each(func(o kadm.ShareOffset) {
		g.committed.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.StartOffset}})
	})
	return g, explain(err, "group "+name, "")
}

func clientsOf(described kmsg.DescribeGroupsResponseGroup) map[string]map[int32]string {
	clients, decoded := map[string]map[int32]string{}, 0
	for _, member := range described.Members {
		var assignment kmsg.ConsumerMemberAssignment
		decoded += len(member.MemberAssignment)
		if decoded > maxAssignmentBytes || assignment.ReadFrom(member.MemberAssignment) != nil {
			continue
		}

		for _, topic := range assignment.Topics {
			if topic.Topic == "" || kafka.CheckTopicName(topic.Topic) != nil {
				continue
			}
			if clients[topic.Topic] == nil {
				clients[topic.Topic] = map[int32]string{}
			}
			for _, partition := range topic.Partitions {
				clients[topic.Topic][partition] = member.ClientID
			}
		}
	}
	return clients
}

// maxMissingTopics limits the made-up topics that one call looks up. After that it looks only at committed offsets.
const maxMissingTopics = 1000

// knownRanges has the offsets of the topics that one call has asked for, and that exist.
type knownRanges struct {
	byTopic map[string][]api.PartitionRange
	missing int
}

func newKnownRanges() *knownRanges { return &knownRanges{byTopic: map[string][]api.PartitionRange{}} }

// topicsOf returns the topics of a group that the caller may see.
func (known *knownRanges) topicsOf(ctx context.Context, g group) []string {
	topics := slices.Collect(maps.Keys(g.committed))
	if known.missing < maxMissingTopics {
		topics = slices.AppendSeq(topics, maps.Keys(g.clients))
	}
	slices.Sort(topics)
	return slices.DeleteFunc(slices.Compact(topics), func(topic string) bool { return !maySee(ctx, access.Topic, topic) })
}

// describe returns the lag of a group in the topics that the caller may see. It lists the first partitions.
func (known *knownRanges) describe(ctx context.Context, admin *kadm.Client, g group) (api.GroupDetails, error) {
	topics := known.topicsOf(ctx, g)
	unknown := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return known.byTopic[topic] != nil })
	ranges, err := listRanges(ctx, admin, unknown...)
	maps.Copy(known.byTopic, ranges)
	known.missing += len(unknown) - len(ranges)

	details := api.GroupDetails{GroupSummary: g.GroupSummary, Partitions: []api.GroupPartition{}}
	for _, topic := range topics {
		for _, r := range known.byTopic[topic] {
			p := api.GroupPartition{Topic: topic, Partition: r.Partition, Committed: -1, End: r.End}
			client, isAssigned := g.clients[topic][r.Partition]
			if offset, hasOffset := g.committed.Lookup(topic, r.Partition); hasOffset {
				p.Committed = offset.At
			} else if !isAssigned {
				continue
			}

			p.Client, p.Lag = client, max(r.End-max(p.Committed, r.Start), 0)
			if o, exists := g.shared.Lookup(topic, r.Partition); exists && o.Lag >= 0 {
				p.Lag = o.Lag // some messages after the start offset are done
			}
			if details.Lag += p.Lag; len(details.Partitions) < maxPartitions {
				details.Partitions = append(details.Partitions, p)
			}
		}
	}
	return details, err
}
