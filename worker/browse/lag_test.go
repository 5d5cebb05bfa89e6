package browse

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestHugeAssignmentsAreNotDecoded(t *testing.T) {
	member := func(topic string, partitions int) kmsg.DescribeGroupsResponseGroupMember {
		claimed := kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: make([]int32, partitions)}
		assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{claimed}}
		return kmsg.DescribeGroupsResponseGroupMember{ClientID: "c", MemberAssignment: assignment.AppendTo(nil)}
	}
	members := []kmsg.DescribeGroupsResponseGroupMember{member("honest", 1), member("made-up", 250_000)}

	clients := clientsOf(kmsg.DescribeGroupsResponseGroup{Members: members})

	if len(clients) != 1 || clients["honest"][0] != "c" {
		t.Errorf("got %d topics, and %v", len(clients), clients["honest"])
	}
}
