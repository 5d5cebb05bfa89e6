package browse

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
)

func TestHugeAssignmentsAndInvalidNamesAreIgnored(t *testing.T) {
	member := func(topic string, partitions int) kmsg.DescribeGroupsResponseGroupMember {
		claimed := kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: make([]int32, partitions)}
		assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{claimed}}
		return kmsg.DescribeGroupsResponseGroupMember{ClientID: "c", MemberAssignment: assignment.AppendTo(nil)}
	}
	members := []kmsg.DescribeGroupsResponseGroupMember{
		member("honest", 1), member("", 1), member("no name", 1), member("made-up", 250_000),
	}

	clients := clientsOf(kmsg.DescribeGroupsResponseGroup{Members: members})

	if len(clients) != 1 || clients["honest"][0] != "c" {
		t.Errorf("got %d topics, and %v", len(clients), clients["honest"])
	}
}

func TestAssignmentsAreIgnoredAfterManyMadeUpTopics(t *testing.T) {
	ctx := access.NewContext(t.Context(), access.NewStore(access.Config{}).LocalSession("root"))
	g := group{committed: kadm.OffsetResponses{"read": nil}, clients: map[string]map[int32]string{"claimed": nil}}

	first, later := (&knownRanges{}).topicsOf(ctx, g), (&knownRanges{missing: maxMissingTopics}).topicsOf(ctx, g)

	if len(first) != 2 || len(later) != 1 || later[0] != "read" {
		t.Errorf("got %v, and then %v", first, later)
	}
}
