package broker

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/sharegroup"
)

// shareMember is a member of a share group that sends single requests. It reads one partition of one topic.
type shareMember struct {
	*wireClient
	group, id    string
	topic        string
	topicID      [16]byte
	partition    int32
	memberEpoch  int32
	sessionEpoch int32
}

// newShareMember returns a member that has not joined yet.
func newShareMember(t testing.TB, addr, group, name, topic string) *shareMember {
	t.Helper()
	id := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, "%-16s", name)) // Kafka's ids are UUIDs
	return &shareMember{wireClient: dialAddr(t, addr), group: group, id: id, topic: topic}
}

// joinShareGroup returns a member that has its assignment and a session.
func joinShareGroup(t testing.TB, addr, group, name, topic string) *shareMember {
	t.Helper()
	m := newShareMember(t, addr, group, name, topic)
	m.join()
	m.mustFetch(m.newFetch(0))
	return m
}

func (m *shareMember) heartbeat(epoch int32) *kmsg.ShareGroupHeartbeatResponse {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, m.group, m.id, epoch
	if epoch == 0 {
		req.SubscribedTopicNames = []string{m.topic}
	}
	return m.mustRequest(req).(*kmsg.ShareGroupHeartbeatResponse)
}

// join sends heartbeats until the member has its assignment.
func (m *shareMember) join() {
	m.t.Helper()
	m.memberEpoch = 0
	waitFor(m.t, "the member has its assignment", func() bool {
		resp := m.heartbeat(m.memberEpoch)
		if resp.ErrorCode == 0 {
			m.memberEpoch = resp.MemberEpoch
		}
		if resp.Assignment == nil || len(resp.Assignment.TopicPartitions) == 0 {
			return false
		}
		m.topicID = resp.Assignment.TopicPartitions[0].TopicID
		return true
	})
}

// newFetch returns the next fetch of the session. It asks for exactly so many messages, and does not wait.
func (m *shareMember) newFetch(messages int32) *kmsg.ShareFetchRequest {
	req := kmsg.NewPtrShareFetchRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = 2, &m.group, &m.id, m.sessionEpoch
	req.MaxBytes, req.MaxRecords, req.BatchSize, req.ShareAcquireMode = math.MaxInt32, messages, messages, 1
	req.Topics = []kmsg.ShareFetchRequestTopic{{
		TopicID:    m.topicID,
		Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: m.partition}},
	}}
	return req
}

// delivery is a message as a member gets it.
type delivery struct {
	Offset int64
	Count  int16
}

// tryFetch sends a fetch. Its error is that of the connection, the response or the partition.
func (m *shareMember) tryFetch(req *kmsg.ShareFetchRequest) (deliveries []delivery, err error) {
	answer, err := m.request(req)
	if err != nil {
		return nil, err
	}
	resp := answer.(*kmsg.ShareFetchResponse)
	if resp.ErrorCode != 0 {
		return nil, kerr.ErrorForCode(resp.ErrorCode)
	}

	m.sessionEpoch = req.ShareSessionEpoch + 1
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if p.ErrorCode != 0 {
				return nil, fmt.Errorf("%s: %w", *cmp.Or(p.ErrorMessage, new(string)), kerr.ErrorForCode(p.ErrorCode))
			}
			for _, r := range p.AcquiredRecords {
				if !hasOffsets(p.Records, r.FirstOffset, r.LastOffset) {
					return nil, fmt.Errorf("the response lacks batches for offsets %d to %d", r.FirstOffset, r.LastOffset)
				}
				for offset := r.FirstOffset; offset <= r.LastOffset; offset++ {
					deliveries = append(deliveries, delivery{offset, r.DeliveryCount})
				}
			}
		}
	}
	return deliveries, nil
}

// hasOffsets reports whether batches cover a range of offsets.
func hasOffsets(batches []byte, first, last int64) bool {
	for len(batches) > 0 && first <= last {
		b := batch.Batch(batches)
		if b.BaseOffset() <= first && first <= b.LastOffset() {
			first = b.LastOffset() + 1
		}
		batches = batches[b.Size():]
	}
	return first > last
}

func (m *shareMember) mustFetch(req *kmsg.ShareFetchRequest) []delivery {
	m.t.Helper()
	deliveries, err := m.tryFetch(req)
	if err != nil {
		m.t.Fatal(err)
	}
	return deliveries
}

// expect fetches what there is now. want has each offset and its delivery, such as "0#1 1#2".
func (m *shareMember) expect(want string) {
	m.t.Helper()
	m.expectWithin(0, want)
}

func (m *shareMember) expectWithin(maxWait time.Duration, want string) {
	m.t.Helper()
	req := m.newFetch(100)
	req.MaxWaitMillis = int32(maxWait.Milliseconds())
	if got := describeDeliveries(m.mustFetch(req)); got != want {
		m.t.Fatalf("the member got %q, want %q", got, want)
	}
}

func describeDeliveries(deliveries []delivery) string {
	var parts []string
	for _, d := range deliveries {
		parts = append(parts, fmt.Sprintf("%d#%d", d.Offset, d.Count))
	}
	return strings.Join(parts, " ")
}

type ackRange = kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch

func ack(first, last int64, types ...int8) ackRange {
	return ackRange{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

const (
	accept  = sharegroup.AckAccept
	release = sharegroup.AckRelease
	reject  = sharegroup.AckReject
	renew   = sharegroup.AckRenew
)

// newAcknowledge returns the next request of the session.
func (m *shareMember) newAcknowledge(ranges ...ackRange) *kmsg.ShareAcknowledgeRequest {
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = 2, &m.group, &m.id, m.sessionEpoch
	req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{
		TopicID:    m.topicID,
		Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{Partition: m.partition, AcknowledgementBatches: ranges}},
	}}
	return req
}

// tryAcknowledge is like tryFetch.
func (m *shareMember) tryAcknowledge(req *kmsg.ShareAcknowledgeRequest) error {
	answer, err := m.request(req)
	if err != nil {
		return err
	}
	resp := answer.(*kmsg.ShareAcknowledgeResponse)
	if resp.ErrorCode != 0 {
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	m.sessionEpoch = req.ShareSessionEpoch + 1
	if len(resp.Topics) == 0 { // Kafka leaves out a partition without acknowledgements
		return nil
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

func (m *shareMember) acknowledge(ranges ...ackRange) {
	m.t.Helper()
	if err := m.tryAcknowledge(m.newAcknowledge(ranges...)); err != nil {
		m.t.Fatal(err)
	}
}

// position returns the start offset and the lag of the member's group.
func (m *shareMember) position() (start, lag int64) {
	m.t.Helper()
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Version = 1
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{
		GroupID: m.group,
		Topics:  []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: m.topic, Partitions: []int32{0}}},
	}}
	p := m.mustRequest(req).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics[0].Partitions[0]
	return p.StartOffset, p.Lag
}

// reset makes the member's group begin at an offset.
func (m *shareMember) reset(offset int64) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = m.group
	req.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic:      m.topic,
		Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}},
	}}
	resp := m.mustRequest(req).(*kmsg.AlterShareGroupOffsetsResponse)
	if resp.ErrorCode != 0 {
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

func (c *wireClient) deleteGroup(id string) error {
	req := kmsg.NewPtrDeleteGroupsRequest()
	req.Version, req.Groups = 2, []string{id}
	return kerr.ErrorForCode(c.mustRequest(req).(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode)
}

// alterGroup sets settings of a group, each as name=value.
func (c *wireClient) alterGroup(id string, settings ...string) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Version, req.Resources = 1, []kmsg.IncrementalAlterConfigsRequestResource{resource}
	return kerr.ErrorForCode(c.mustRequest(req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode)
}

// produceMessages produces one batch to partition 0 of a topic.
func (c *wireClient) produceMessages(topic string, count int) {
	c.t.Helper()
	var builder batch.Builder
	for range count {
		builder.Add(batch.Record{Time: time.Now().UnixMilli(), Value: []byte("v")})
	}
	if code := c.produce(newProduceRequest(9, -1, topic, buildBatch(c.t, &builder))).ErrorCode; code != 0 {
		c.t.Fatal(kerr.ErrorForCode(code))
	}
}
