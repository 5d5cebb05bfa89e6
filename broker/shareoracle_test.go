package broker

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestShareGroupsAgainstKafka runs the same random script on this broker and on Apache Kafka. It leaves out the
// differences that docs/broker/share-groups.md lists.
func TestShareGroupsAgainstKafka(t *testing.T) {
	tier.In(t, tier.Clients)
	addr := testenv.StartKafka(t, "offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
		"group.share.assignment.interval.ms=0")
	awaitGroupCoordinator(t, addr)
	b := startBroker(t, t.TempDir(), nil)

	seed := testenv.Seed(t)
	kafka, ours := newShareScript(t, addr, seed, true), newShareScript(t, b.Addr(), seed, false)

	var history []string
	for i := range 400 {
		got := ours.step()
		kafka.awaited = ours.drained
		want := kafka.step()
		if want != got {
			t.Fatalf("%s\nstep %d:\nKafka: %s\nours:  %s", strings.Join(history, "\n"), i, want, got)
		}
		history = append(history, got)
	}

	want, got := kafka.administer(), ours.administer()
	for i := range want {
		if want[i] != got[i] {
			t.Errorf("\nKafka: %s\nours:  %s", want[i], got[i])
		}
	}
}

// shareScript plays three members of a group on one broker.
type shareScript struct {
	t       *testing.T
	addr    string
	rand    *rand.Rand
	admin   *comparedBroker
	members []*shareMember
	held    map[int64]*shareMember
	end     int64

	drained int // how many messages the last call of drain has got
	awaited int // for how many the next one waits a while, since Kafka releases locks in the background
}

func newShareScript(t *testing.T, addr string, seed uint64, isKafka bool) *shareScript {
	s := &shareScript{t: t, addr: addr, rand: rand.New(rand.NewPCG(seed, 1)), held: map[int64]*shareMember{}}
	s.admin = newComparedBroker(t, addr)
	s.admin.isKafka = isKafka
	s.admin.createTopic("jobs", nil)
	if err := s.admin.alterGroup("workers", "share.delivery.count.limit=4", "share.record.lock.duration.ms=60000",
		"share.session.timeout.ms=60000"); err != nil {
		t.Fatal(err)
	}

	first := newShareMember(t, addr, "workers", "a", "jobs")
	waitFor(t, "the group has a start offset", func() bool { return first.reset(0) == nil })
	for _, name := range []string{"a", "b", "c"} {
		m := newShareMember(t, addr, "workers", name, "jobs")
		m.join()
		s.drain(m)
		s.members = append(s.members, m)
	}
	return s
}

// step does something at random, and returns what it was and what came of it.
func (s *shareScript) step() string {
	i := s.rand.IntN(len(s.members))
	m := s.members[i]
	m.memberEpoch = m.heartbeat(m.memberEpoch).MemberEpoch

	var outcome string
	switch n := s.rand.IntN(20); {
	case n < 3:
		count := 1 + s.rand.IntN(6)
		s.admin.produceMessages("jobs", count)
		s.end += int64(count)
		outcome = fmt.Sprint("produces ", count)
	case n < 8:
		outcome = "fetches " + describeDeliveries(s.drain(m))
	case n < 14:
		outcome = s.acknowledgeOwn(m)
	case n < 18:
		outcome = s.misbehave(m)
	case n < 19:
		outcome = s.reopen(m)
	default:
		_, lag := m.position() // the start offset that Kafka shows is some acknowledgements behind
		outcome = fmt.Sprint("sees lag ", lag)
	}
	return fmt.Sprint(i, " ", outcome)
}

// drain fetches until nothing comes. Kafka spreads messages that were delivered often over several responses.
func (s *shareScript) drain(m *shareMember) (all []delivery) {
	for began := time.Now(); ; {
		req := m.newFetch(500)
		req.MaxWaitMillis, req.ShareAcquireMode = 100, int8(len(all)%2)
		deliveries := m.mustFetch(req)
		if len(deliveries) == 0 && (len(all) >= s.awaited || time.Since(began) > 10*time.Second) {
			s.drained = len(all)
			slices.SortFunc(all, func(a, b delivery) int { return cmp.Compare(a.Offset, b.Offset) })
			return all
		}
		for _, d := range deliveries {
			s.held[d.Offset] = m
		}
		all = append(all, deliveries...)
	}
}

func (s *shareScript) offsetsOf(m *shareMember) []int64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.held)), func(offset int64) bool { return s.held[offset] != m })
}

// acknowledgeOwn acknowledges some of the messages that a member holds.
func (s *shareScript) acknowledgeOwn(m *shareMember) string {
	req := m.newAcknowledge()
	var ranges []ackRange
	for _, offset := range s.offsetsOf(m) {
		if s.rand.IntN(4) == 0 {
			continue
		}
		ackType := []int8{accept, release, release, release, reject, renew}[s.rand.IntN(6)]
		if ackType == renew {
			req.IsRenewAck = true
		} else {
			delete(s.held, offset)
		}

		if n := len(ranges) - 1; n >= 0 && ranges[n].LastOffset == offset-1 {
			ranges[n].LastOffset, ranges[n].AcknowledgeTypes = offset, append(ranges[n].AcknowledgeTypes, ackType)
		} else {
			ranges = append(ranges, ack(offset, offset, ackType))
		}
	}
	req.Topics[0].Partitions[0].AcknowledgementBatches = ranges
	return fmt.Sprint("acknowledges ", toJSON(ranges), ": ", m.tryAcknowledge(req))
}

// misbehave sends a request that must be refused.
func (s *shareScript) misbehave(m *shareMember) string {
	others := s.offsetsOf(s.members[(slices.Index(s.members, m)+1)%len(s.members)])
	req := m.newAcknowledge(ack(s.end, s.end, accept))
	ranges := &req.Topics[0].Partitions[0].AcknowledgementBatches

	kind := s.rand.IntN(11)
	switch kind {
	case 0:
		*ranges = []ackRange{ack(5, 4, accept)}
	case 1:
		*ranges = []ackRange{ack(1, 5, accept), ack(3, 7, accept)}
	case 2:
		*ranges = []ackRange{ack(1, 5, accept, accept)}
	case 3:
		*ranges = []ackRange{ack(1, 1, 9)}
	case 4:
		*ranges = []ackRange{ack(1, 1, renew)}
	case 5:
		req.ShareSessionEpoch += 2
	case 6:
		req.ShareSessionEpoch = 0
	case 7:
		req.MemberID = &newShareMember(s.t, s.addr, "", "stranger", "").id
	case 8:
		req.Topics[0].TopicID = [16]byte{1}
	case 9:
		req.Topics[0].Partitions[0].Partition = 7
	default:
		if len(others) == 0 {
			return "does nothing"
		}
		*ranges = []ackRange{ack(others[0], others[0], accept)}
	}
	return fmt.Sprint("misbehaves in way ", kind, ": ", m.tryAcknowledge(req))
}

// reopen closes a member's session, and takes what that has released with a new one.
func (s *shareScript) reopen(m *shareMember) string {
	req := m.newAcknowledge()
	req.ShareSessionEpoch = -1
	err := m.tryAcknowledge(req)
	for _, offset := range s.offsetsOf(m) {
		delete(s.held, offset)
	}
	return fmt.Sprint("closes its session: ", err, ", and then fetches ", describeDeliveries(s.drain(m)))
}

// administer sends requests about the group as a whole, and returns what came of each.
func (s *shareScript) administer() (outcomes []string) {
	note := func(what string, outcome ...any) { outcomes = append(outcomes, what+": "+fmt.Sprintln(outcome...)) }
	noteCode := func(what string, code int16) { note(what, kerr.ErrorForCode(code)) }
	m := s.members[0]
	stranger := func(group string) *shareMember { return newShareMember(s.t, s.addr, group, "stranger", "jobs") }

	commit := func(group string) int16 {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Version, req.Group = 8, group
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "jobs", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}
		return m.mustRequest(req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
	}
	describe := func(group string) string {
		resp := m.mustRequest(&kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{group}})
		g := resp.(*kmsg.ShareGroupDescribeResponse).Groups[0]
		return fmt.Sprint(kerr.ErrorForCode(g.ErrorCode), g.GroupState, g.Assignor, len(g.Members))
	}
	forget := func(group, topic string) string {
		req := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}}
		resp := m.mustRequest(req).(*kmsg.DeleteShareGroupOffsetsResponse)
		if resp.ErrorCode != 0 {
			return fmt.Sprint(kerr.ErrorForCode(resp.ErrorCode))
		}
		return fmt.Sprint("topic: ", kerr.ErrorForCode(resp.Topics[0].ErrorCode))
	}

	noteCode("committing to a classic group", commit("classic"))
	noteCode("committing to the share group", commit("workers"))
	join := &kmsg.JoinGroupRequest{Version: 5, Group: "workers", SessionTimeoutMillis: 10_000, ProtocolType: "consumer"}
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
	noteCode("joining it as a consumer", m.mustRequest(join).(*kmsg.JoinGroupResponse).ErrorCode)
	noteCode("joining the classic group", stranger("classic").heartbeat(0).ErrorCode)
	noteCode("a heartbeat of a stranger", stranger("workers").heartbeat(1).ErrorCode)
	noteCode("a stranger leaves", stranger("workers").heartbeat(-1).ErrorCode)
	noteCode("a heartbeat for no group", stranger("missing").heartbeat(1).ErrorCode)
	noteCode("a heartbeat without a group", stranger("").heartbeat(0).ErrorCode)
	noteCode("a heartbeat with a wrong epoch", m.heartbeat(1000).ErrorCode)
	note("describing", describe("workers"), describe("classic"), describe("missing"))
	list := m.mustRequest(&kmsg.ListGroupsRequest{Version: 5, TypesFilter: []string{"Share"}})
	note("listing", toJSON(list.(*kmsg.ListGroupsResponse).Groups))
	note("bad settings", m.alterGroup("workers", "share.auto.offset.reset=soon"), m.alterGroup("workers", "x=1"))
	note("with members", m.deleteGroup("workers"), m.reset(0), forget("workers", "jobs"))
	note("other groups", stranger("classic").reset(0), forget("classic", "jobs"), forget("missing", "jobs"))

	for _, m := range s.members {
		noteCode("leaving", m.heartbeat(-1).ErrorCode)
	}
	note("describing the empty group", describe("workers"))
	note("resetting", m.reset(3))
	start, lag := m.position()
	note("position", start, lag)
	note("forgetting", forget("workers", "missing"), forget("workers", "jobs"), forget("workers", "jobs"))
	start, lag = m.position()
	note("position", start, lag)
	note("deleting", m.deleteGroup("workers"), m.deleteGroup("workers"), describe("workers"))
	return outcomes
}
