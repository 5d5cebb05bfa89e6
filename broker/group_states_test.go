package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// groupMember is a member of a group that sends every request of the group protocol itself.
type groupMember struct {
	*wireClient
	group      string
	id         string
	instanceID string // "": a dynamic member
	generation int32
}

func (m *groupMember) joinRequest(metadata string) *kmsg.JoinGroupRequest {
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = "one", []byte(metadata)
	req := kmsg.NewPtrJoinGroupRequest()
	req.Version = 3
	req.Group, req.MemberID, req.ProtocolType = m.group, m.id, "raw"
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 600_000, 600_000 // longer than any test
	req.Protocols = append(req.Protocols, protocol)
	return req
}

// syncRequest returns a SyncGroup with the assignments of a leader, by member ids.
func (m *groupMember) syncRequest(assignments map[string]string) *kmsg.SyncGroupRequest {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Version = 3
	req.Group, req.MemberID, req.Generation = m.group, m.id, m.generation
	if m.instanceID != "" {
		req.InstanceID = &m.instanceID
	}
	for id, assignment := range assignments {
		a := kmsg.NewSyncGroupRequestGroupAssignment()
		a.MemberID, a.MemberAssignment = id, []byte(assignment)
		req.GroupAssignment = append(req.GroupAssignment, a)
	}
	return req
}

func (m *groupMember) heartbeatRequest() *kmsg.HeartbeatRequest {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Version = 3
	req.Group, req.MemberID, req.Generation = m.group, m.id, m.generation
	if m.instanceID != "" {
		req.InstanceID = &m.instanceID
	}
	return req
}

func (m *groupMember) leaveRequest() *kmsg.LeaveGroupRequest {
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Version = 2
	req.Group, req.MemberID = m.group, m.id
	return req
}

func (m *groupMember) commitRequest(memberID string, generation int32) *kmsg.OffsetCommitRequest {
	topic := kmsg.NewOffsetCommitRequestTopic()
	topic.Topic = "states"
	topic.Partitions = append(topic.Partitions, kmsg.NewOffsetCommitRequestTopicPartition())
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version = 7
	req.Group, req.MemberID, req.Generation = m.group, memberID, generation
	req.Topics = append(req.Topics, topic)
	return req
}

// readJoin reads the response to a JoinGroup that was sent before.
func (m *groupMember) readJoin(req *kmsg.JoinGroupRequest) (isLeader bool) {
	m.t.Helper()
	resp, err := m.readResponse(req, m.correlationID)
	if err != nil {
		m.t.Fatal(err)
	}
	joined := resp.(*kmsg.JoinGroupResponse)
	if joined.ErrorCode != 0 {
		m.t.Fatal(kerr.ErrorForCode(joined.ErrorCode))
	}
	m.id, m.generation = joined.MemberID, joined.Generation
	return joined.LeaderID == joined.MemberID
}

// groupInState returns a leader and a follower whose group is in a state.
func groupInState(t *testing.T, b *Broker, group, state string) (leader, follower *groupMember) {
	t.Helper()
	leader = &groupMember{wireClient: dial(t, b), group: group}
	follower = &groupMember{wireClient: dial(t, b), group: group}
	if state == "Dead" {
		leader.id, follower.id = "unknown", "unknown"
		return leader, follower
	}

	leaderJoin := leader.joinRequest("leader")
	leader.send(leaderJoin)
	leader.readJoin(leaderJoin)
	leader.mustRequest(leader.syncRequest(map[string]string{leader.id: "all"}))

	followerJoin := follower.joinRequest("follower")
	follower.send(followerJoin)
	waitFor(t, "the follower waits for the leader", func() bool { return groupState(b, group) == "PreparingRebalance" })
	if state == "PreparingRebalance" {
		// The follower's connection waits for its response, so the leader plays both roles.
		second := &groupMember{wireClient: dial(t, b), group: group, id: leader.id, generation: leader.generation}
		return leader, second
	}

	leaderJoin = leader.joinRequest("leader")
	leader.send(leaderJoin)
	if !leader.readJoin(leaderJoin) || follower.readJoin(followerJoin) {
		t.Fatal("the first member does not lead")
	}
	if state == "CompletingRebalance" {
		return leader, follower
	}

	leader.mustRequest(leader.syncRequest(map[string]string{leader.id: "L", follower.id: "F"}))
	follower.mustRequest(follower.syncRequest(nil))
	if state == "Empty" {
		leader.mustRequest(leader.leaveRequest())
		follower.mustRequest(follower.leaveRequest())
	}
	if got := groupState(b, group); got != state {
		t.Fatalf("the group is %s, want %s", got, state)
	}
	return leader, follower
}

func groupState(b *Broker, group string) string {
	description, _ := b.groups.Describe(group)
	return string(description.State)
}

// groupErrorCode returns the error code in a response of the group protocol.
func groupErrorCode(resp kmsg.Response) int16 {
	switch r := resp.(type) {
	case *kmsg.JoinGroupResponse:
		return r.ErrorCode
	case *kmsg.SyncGroupResponse:
		return r.ErrorCode
	case *kmsg.HeartbeatResponse:
		return r.ErrorCode
	case *kmsg.LeaveGroupResponse:
		return r.ErrorCode
	case *kmsg.OffsetCommitResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	}
	return kerr.UnknownServerError.Code
}

// TestGroupStates sends every request of the group protocol to a group in every state. It checks the response
// and the state that follows.
func TestGroupStates(t *testing.T) {
	const (
		empty      = "Empty"
		preparing  = "PreparingRebalance"
		completing = "CompletingRebalance"
		stable     = "Stable"
		dead       = "Dead"

		same = "" // the state does not change
	)
	states := []string{empty, preparing, completing, stable, dead}

	const (
		ok    int16 = 0
		waits int16 = -3 // there is no response yet
	)
	unknownMember := kerr.UnknownMemberID.Code
	rebalancing := kerr.RebalanceInProgress.Code
	wrongGeneration := kerr.IllegalGeneration.Code

	type outcome struct {
		code  int16
		state string
	}
	type request struct {
		name string
		make func(leader, follower *groupMember) (from *groupMember, req kmsg.Request)
		want [5]outcome // one for each of states
	}

	b := startBroker(t, t.TempDir(), nil)
	produceNumbered(t, b, "states", 0, 1)
	for _, r := range []request{
		{
			"a new member joins",
			func(leader, _ *groupMember) (*groupMember, kmsg.Request) {
				newcomer := &groupMember{wireClient: dial(t, b), group: leader.group}
				return newcomer, newcomer.joinRequest("newcomer")
			},
			[5]outcome{
				{ok, completing},
				{waits, same},
				{waits, preparing},
				{waits, preparing},
				{ok, completing},
			},
		},
		{
			"the follower joins with the same metadata",
			func(_, follower *groupMember) (*groupMember, kmsg.Request) {
				return follower, follower.joinRequest("follower")
			},
			[5]outcome{{unknownMember, same}, {ok, completing}, {ok, same}, {ok, same}, {unknownMember, same}},
		},
		{
			"the follower joins with other metadata",
			func(_, follower *groupMember) (*groupMember, kmsg.Request) {
				return follower, follower.joinRequest("changed")
			},
			[5]outcome{
				{unknownMember, same},
				{ok, completing},
				{waits, preparing},
				{waits, preparing},
				{unknownMember, same},
			},
		},
		{
			"the leader joins with the same metadata",
			func(leader, _ *groupMember) (*groupMember, kmsg.Request) { return leader, leader.joinRequest("leader") },
			[5]outcome{
				{unknownMember, same},
				{ok, completing},
				{ok, same},
				{waits, preparing},
				{unknownMember, same},
			},
		},
		{
			"the leader syncs",
			func(leader, _ *groupMember) (*groupMember, kmsg.Request) {
				return leader, leader.syncRequest(map[string]string{leader.id: "x"})
			},
			[5]outcome{
				{unknownMember, same},
				{rebalancing, same},
				{ok, stable},
				{ok, same},
				{unknownMember, same},
			},
		},
		{
			"the follower syncs",
			func(_, follower *groupMember) (*groupMember, kmsg.Request) {
				return follower, follower.syncRequest(nil)
			},
			[5]outcome{
				{unknownMember, same},
				{rebalancing, same},
				{waits, same},
				{ok, same},
				{unknownMember, same},
			},
		},
		{
			"the follower syncs in an old generation",
			func(_, follower *groupMember) (*groupMember, kmsg.Request) {
				follower.generation--
				return follower, follower.syncRequest(nil)
			},
			[5]outcome{
				{unknownMember, same},
				{wrongGeneration, same},
				{wrongGeneration, same},
				{wrongGeneration, same},
				{unknownMember, same},
			},
		},
		{
			"the follower sends a heartbeat",
			func(_, follower *groupMember) (*groupMember, kmsg.Request) {
				return follower, follower.heartbeatRequest()
			},
			[5]outcome{
				{unknownMember, same},
				{rebalancing, same},
				{ok, same},
				{ok, same},
				{unknownMember, same},
			},
		},
		{
			"the follower sends a heartbeat in an old generation",
			func(_, follower *groupMember) (*groupMember, kmsg.Request) {
				follower.generation--
				return follower, follower.heartbeatRequest()
			},
			[5]outcome{
				{unknownMember, same},
				{wrongGeneration, same},
				{wrongGeneration, same},
				{wrongGeneration, same},
				{unknownMember, same},
			},
		},
		{
			"the follower commits",
			func(_, follower *groupMember) (*groupMember, kmsg.Request) {
				return follower, follower.commitRequest(follower.id, follower.generation)
			},
			[5]outcome{
				{unknownMember, same},
				{ok, same},
				{rebalancing, same},
				{ok, same},
				{wrongGeneration, same},
			},
		},
		{
			"the follower commits in an old generation",
			func(_, follower *groupMember) (*groupMember, kmsg.Request) {
				return follower, follower.commitRequest(follower.id, follower.generation-1)
			},
			[5]outcome{
				{unknownMember, same},
				{wrongGeneration, same},
				{wrongGeneration, same},
				{wrongGeneration, same},
				{ok, empty},
			},
		},
		{
			"somebody who is no member commits",
			func(_, follower *groupMember) (*groupMember, kmsg.Request) {
				return follower, follower.commitRequest("stranger", follower.generation)
			},
			[5]outcome{
				{unknownMember, same},
				{unknownMember, same},
				{unknownMember, same},
				{unknownMember, same},
				{wrongGeneration, same},
			},
		},
		{
			"an administrator commits",
			func(leader, _ *groupMember) (*groupMember, kmsg.Request) { return leader, leader.commitRequest("", -1) },
			[5]outcome{
				{ok, same},
				{unknownMember, same},
				{unknownMember, same},
				{unknownMember, same},
				{ok, empty},
			},
		},
		{
			"the follower leaves",
			func(_, follower *groupMember) (*groupMember, kmsg.Request) { return follower, follower.leaveRequest() },
			[5]outcome{
				{unknownMember, same},
				{ok, completing},
				{ok, preparing},
				{ok, preparing},
				{unknownMember, same},
			},
		},
	} {
		for i, state := range states {
			group := r.name + " in " + state
			leader, follower := groupInState(t, b, group, state)
			from, req := r.make(leader, follower)
			want := r.want[i]
			if want.state == same {
				want.state = state
			}

			from.send(req)
			if want.code == waits { // nothing tells when the request has arrived
				waitFor(t, group+": it is "+want.state, func() bool { return groupState(b, group) == want.state })
				continue
			}
			resp, err := from.readResponse(req, from.correlationID)
			if err != nil {
				t.Fatalf("%s: %v", group, err)
			}
			if code := groupErrorCode(resp); code != want.code {
				t.Errorf("%s: %v, want %v", group, kerr.ErrorForCode(code), kerr.ErrorForCode(want.code))
			}
			if got := groupState(b, group); got != want.state {
				t.Errorf("%s: the group is %s afterwards, want %s", group, got, want.state)
			}
		}
	}
}
