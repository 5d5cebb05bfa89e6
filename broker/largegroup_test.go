package broker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const (
	largeGroup           = "crowd"
	largeGroupTopic      = "crowded"
	largeGroupPartitions = 600
)

// unreliableMember is a member of the large group that sends single requests. Some of these members crash and
// come back.
type unreliableMember struct {
	b          *Broker
	instanceID string // "": a dynamic member

	mu         sync.Mutex
	generation int32
	partitions []int32 // that are assigned to it
}

// run is a member of the group until ctx ends. In between it crashes so many times, without leaving the group.
func (m *unreliableMember) run(ctx context.Context, crashes int) {
	memberID := ""
	for ctx.Err() == nil {
		lifetime := time.Hour
		if crashes > 0 {
			lifetime = rand.N(3 * time.Second)
		}
		life, cancel := context.WithTimeout(ctx, lifetime)
		err := m.join(life, &memberID)
		hasCrashed := life.Err() != nil && crashes > 0
		cancel()

		if hasCrashed {
			crashes--
		}
		if hasCrashed || errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedInstanceID) {
			memberID = ""
		}
	}
}

// join joins the group and stays in it until there is an error or ctx ends.
func (m *unreliableMember) join(ctx context.Context, memberID *string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", m.b.Addr())
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	c := &wireClient{conn: conn, timeout: time.Minute}

	for {
		joined, err := m.sendJoin(c, memberID)
		if err != nil {
			return err
		}
		if err := m.sendSync(c, joined); err != nil && !errors.Is(err, kerr.RebalanceInProgress) {
			return err
		}
		if err := m.sendHeartbeats(ctx, c, joined); err != nil {
			return err
		}
	}
}

// sendJoin sends a JoinGroup, and another one if the first only returns the member id.
func (m *unreliableMember) sendJoin(c *wireClient, memberID *string) (*kmsg.JoinGroupResponse, error) {
	subscription := kmsg.NewConsumerMemberMetadata()
	subscription.Topics = []string{largeGroupTopic}
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = "range", subscription.AppendTo(nil)

	for {
		req := kmsg.NewPtrJoinGroupRequest()
		req.Version = 9
		req.Group, req.MemberID, req.ProtocolType = largeGroup, *memberID, "consumer"
		if m.instanceID != "" {
			req.InstanceID = &m.instanceID
		}
		req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 4000, 15_000
		req.Protocols = append(req.Protocols, protocol)
		resp, err := c.request(req)
		if err != nil {
			return nil, err
		}

		joined := resp.(*kmsg.JoinGroupResponse)
		err = kerr.ErrorForCode(joined.ErrorCode)
		if err != nil && !errors.Is(err, kerr.MemberIDRequired) {
			return nil, err
		}
		*memberID = joined.MemberID
		if err == nil {
			return joined, nil
		}
	}
}

// sendSync sends a SyncGroup and stores the assignment. The leader assigns the partitions in turn.
func (m *unreliableMember) sendSync(c *wireClient, joined *kmsg.JoinGroupResponse) error {
	assignments := map[string]string{}
	if joined.LeaderID == joined.MemberID && !joined.SkipAssignment {
		for i, member := range joined.Members {
			topic := kmsg.NewConsumerMemberAssignmentTopic()
			topic.Topic = largeGroupTopic
			for p := i; p < largeGroupPartitions; p += len(joined.Members) {
				topic.Partitions = append(topic.Partitions, int32(p))
			}
			assignment := kmsg.NewConsumerMemberAssignment()
			assignment.Topics = append(assignment.Topics, topic)
			assignments[member.MemberID] = string(assignment.AppendTo(nil))
		}
	}

	resp, err := c.request(m.asGroupMember(joined).syncRequest(assignments))
	if err != nil {
		return err
	}
	synced := resp.(*kmsg.SyncGroupResponse)
	if err := kerr.ErrorForCode(synced.ErrorCode); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.generation, m.partitions = joined.Generation, assignedPartitions(synced.MemberAssignment)
	return nil
}

// sendHeartbeats sends heartbeats until the group rebalances, which is no error.
func (m *unreliableMember) sendHeartbeats(ctx context.Context, c *wireClient, joined *kmsg.JoinGroupResponse) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}

		resp, err := c.request(m.asGroupMember(joined).heartbeatRequest())
		if err != nil {
			return err
		}
		err = kerr.ErrorForCode(groupErrorCode(resp))
		if errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (m *unreliableMember) asGroupMember(joined *kmsg.JoinGroupResponse) *groupMember {
	return &groupMember{
		group:      largeGroup,
		id:         joined.MemberID,
		instanceID: m.instanceID,
		generation: joined.Generation,
	}
}

// assignedPartitions returns the partitions in an assignment of the consumer protocol, sorted.
func assignedPartitions(assignment []byte) []int32 {
	var decoded kmsg.ConsumerMemberAssignment
	if decoded.ReadFrom(assignment) != nil {
		return nil
	}
	var partitions []int32
	for _, topic := range decoded.Topics {
		partitions = append(partitions, topic.Partitions...)
	}
	slices.Sort(partitions)
	return partitions
}

// Five hundred members join a group at the same time: static and dynamic ones, single requests and clients of
// franz-go. Many crash and come back. In the end each partition must belong to one member, and each member
// must know its partitions.
func TestLargeGroupBecomesStable(t *testing.T) {
	tier.In(t, tier.Full)
	const unreliable, clients = 460, 40
	b := startBroker(t, t.TempDir(), map[string]string{"group.initial.rebalance.delay.ms": "300"})
	createTopic(t, b, largeGroupTopic, largeGroupPartitions)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	members := make([]*unreliableMember, unreliable)
	for i := range members {
		m := &unreliableMember{b: b}
		if i%3 == 0 {
			m.instanceID = fmt.Sprintf("bare-%d", i)
		}
		members[i] = m
		crashes := []int{0, 0, 1, 2}[i%4]
		running.Go(func() { m.run(ctx, crashes) })
	}
	for i := range clients {
		opts := []kgo.Opt{
			kgo.ConsumerGroup(largeGroup),
			kgo.ConsumeTopics(largeGroupTopic),
			kgo.Balancers(kgo.RangeBalancer()),
			kgo.SessionTimeout(4 * time.Second),
			kgo.RebalanceTimeout(15 * time.Second),
			kgo.HeartbeatInterval(200 * time.Millisecond),
			kgo.DisableAutoCommit(),
		}
		if i%2 == 0 {
			opts = append(opts, kgo.InstanceID(fmt.Sprintf("client-%d", i)))
		}
		client := newClient(t, b, opts...)
		running.Go(func() {
			defer client.Close()
			for ctx.Err() == nil {
				client.PollFetches(ctx)
			}
		})
	}

	admin := newAdmin(t, b)
	testenv.Eventually(t, 2*time.Minute, "the group is stable", func() bool {
		return isLargeGroupStable(t, b, admin, members, unreliable+clients)
	})
}

// isLargeGroupStable reports whether all members are in the group and know what is assigned to them. The test
// fails if a stable group has assigned a partition twice, or not at all.
func isLargeGroupStable(t *testing.T, b *Broker, admin *kadm.Client, members []*unreliableMember, size int) bool {
	t.Helper()
	group, ok := b.groups.Describe(largeGroup)
	if !ok || group.State != "Stable" || len(group.Members) != size {
		return false
	}

	owners := map[int32]string{}
	assignments := map[string]bool{}
	for _, member := range group.Members {
		partitions := assignedPartitions(member.Assignment)
		assignments[fmt.Sprint(partitions)] = true
		for _, p := range partitions {
			if owner, isTaken := owners[p]; isTaken {
				t.Fatalf("generation %d: partition %d belongs to %s and %s", group.Generation, p, owner, member.ID)
			}
			owners[p] = member.ID
		}
	}
	if len(owners) != largeGroupPartitions {
		t.Fatalf("generation %d: %d of %d partitions are assigned", group.Generation, len(owners), largeGroupPartitions)
	}

	for _, m := range members {
		m.mu.Lock()
		isCurrent := m.generation == group.Generation && assignments[fmt.Sprint(m.partitions)]
		m.mu.Unlock()
		if !isCurrent {
			return false
		}
	}
	described, err := admin.DescribeGroups(t.Context(), largeGroup)
	return err == nil && described[largeGroup].State == "Stable" && len(described[largeGroup].Members) == size
}
