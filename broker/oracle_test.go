package broker

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The tests in this file send the same random requests to this broker and to another implementation of Kafka,
// the oracle, and compare the responses.

// TestAgainstKfake compares with franz-go's model of Kafka, which shares no code with this broker. About
// groups it answers some requests differently from Kafka, so they are left out.
func TestAgainstKfake(t *testing.T) {
	tier.In(t, tier.Full, tier.Clients)
	kfakeCluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer kfakeCluster.Close()
	compareWithOracle(t, kfakeCluster.ListenAddrs()[0], &requestGenerator{oracle: kfakeOracle}, testenv.Rounds(1500, 4000))
}

// TestAgainstKafka compares with Apache Kafka.
func TestAgainstKafka(t *testing.T) {
	tier.In(t, tier.Full, tier.Clients)
	// The records have timestamps of 1970. By default, Kafka's retention would delete them 30 seconds after its start.
	addr := testenv.StartKafka(t,
		"auto.create.topics.enable=false", "offsets.topic.num.partitions=1", "log.initial.task.delay.ms=3600000")
	awaitGroupCoordinator(t, addr)
	compareWithOracle(t, addr, &requestGenerator{oracle: kafkaOracle}, 500)

	kafka := newComparedBroker(t, addr)
	kafka.isKafka = true
	checkKafkaRefusesForgedBatches(t, kafka)
}

// awaitGroupCoordinator waits until Kafka has created its topic of committed offsets.
func awaitGroupCoordinator(t *testing.T, addr string) {
	t.Helper()
	waitFor(t, "Kafka coordinates groups", func() bool {
		find := kmsg.NewPtrFindCoordinatorRequest()
		find.Version, find.CoordinatorKey = 3, "oracle"
		resp, err := dialAddr(t, addr).request(find)
		if err != nil || resp.(*kmsg.FindCoordinatorResponse).ErrorCode != 0 {
			return false
		}

		fetch := kmsg.NewPtrOffsetFetchRequest()
		fetch.Version, fetch.Group = 5, "oracle"
		resp, err = dialAddr(t, addr).request(fetch)
		return err == nil && resp.(*kmsg.OffsetFetchResponse).ErrorCode == 0
	})
}

// compareWithOracle sends random requests to this broker and to an oracle. It ends after the first
// difference, because the two don't have the same state any more.
func compareWithOracle(t *testing.T, addr string, generator *requestGenerator, requests int) {
	t.Helper()
	b := startBroker(t, t.TempDir(), map[string]string{
		seedOffsets:                    "false", // Kafka has no such thing
		"auto.create.topics.enable":    "false",
		"group.min.session.timeout.ms": "6000",
	})
	ours, oracle := newComparedBroker(t, b.Addr()), newComparedBroker(t, addr)
	oracle.isKafka = generator.oracle == kafkaOracle
	generator.rand = rand.New(rand.NewPCG(testenv.Seed(t), 1))

	var history []string
	for i := range requests {
		r := generator.next(t)
		want := r.sendTo(oracle)
		got := r.sendTo(ours)
		ignoreTags := cmp.Comparer(func(_, _ kmsg.Tags) bool { return true })
		if diff := cmp.Diff(want, got, ignoreTags); diff != "" {
			t.Fatalf("%s\nrequest %d, %s of %+v (- oracle, + ours):\n%s",
				strings.Join(history, "\n"), i, r.name, r.make(ours), diff)
		}
		history = append(history[max(0, len(history)-300):],
			fmt.Sprintf("%d: %s\n\t%s", i, toJSON(r.make(ours)), toJSON(got)))
	}
}

func toJSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// comparedBroker is one of the two brokers. It knows the ids that this broker has given, which are different
// from those of the other one.
type comparedBroker struct {
	*wireClient
	isKafka     bool
	memberIDs   map[string]string // by group
	generations map[string]int32  // by group
	producerID  int64             // of an idempotent producer
}

func newComparedBroker(t *testing.T, addr string) *comparedBroker {
	t.Helper()
	c := &comparedBroker{wireClient: dialAddr(t, addr), memberIDs: map[string]string{}, generations: map[string]int32{}}
	init := kmsg.NewPtrInitProducerIDRequest()
	init.Version = 4
	waitFor(t, "the broker gives producer ids", func() bool {
		resp := c.mustRequest(init).(*kmsg.InitProducerIDResponse)
		c.producerID = resp.ProducerID
		return resp.ErrorCode == 0
	})
	return c
}

// createTopic creates a topic with one partition.
func (c *comparedBroker) createTopic(name string, settings map[string]string) {
	c.t.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, 1
	for key, value := range settings {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 6, 10_000
	req.Topics = append(req.Topics, topic)

	created := c.requestSettled(req).(*kmsg.CreateTopicsResponse).Topics[0]
	if created.ErrorCode != 0 {
		c.t.Fatalf("creating %s: %v, %s", name, kerr.ErrorForCode(created.ErrorCode), toJSON(created.ErrorMessage))
	}
}

// requestSettled sends a request and returns the response. Apache Kafka answers changes of topics before its
// broker knows of them, and refuses other requests for a moment. So with Kafka it waits, and sends refused
// requests again.
func (c *comparedBroker) requestSettled(req kmsg.Request) kmsg.Response {
	c.t.Helper()
	resp := c.mustRequest(req)
	if !c.isKafka {
		return resp
	}

	switch kmsg.Key(req.Key()) {
	case kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions:
		c.awaitMetadataChanges()
	}
	waitFor(c.t, "Kafka leads the partition", func() bool {
		if isNotLeaderYet(resp) {
			resp = c.mustRequest(req)
		}
		return !isNotLeaderYet(resp)
	})
	return resp
}

// awaitMetadataChanges waits until Kafka's broker has applied all that its controller has decided. The broker applies
// changes in order, so it makes one more, to the quota of a user who does not exist, and waits until that shows. A change
// shows when the broker begins to apply it, possibly together with earlier ones. So it takes two.
func (c *comparedBroker) awaitMetadataChanges() {
	c.t.Helper()
	for range 2 {
		quota := float64(time.Now().UnixMicro())
		alter := kmsg.NewPtrAlterClientQuotasRequest()
		alter.Entries = []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("nobody")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "request_percentage", Value: quota}},
		}}
		c.mustRequest(alter)

		waitFor(c.t, "Kafka's broker knows the new quota", func() bool {
			describe := kmsg.NewPtrDescribeClientQuotasRequest()
			describe.Components = []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "user", Match: new("nobody")}}
			known := c.mustRequest(describe).(*kmsg.DescribeClientQuotasResponse)
			return len(known.Entries) == 1 && known.Entries[0].Values[0].Value == quota
		})
	}
}

func isNotLeaderYet(resp kmsg.Response) bool {
	code := int16(0)
	switch r := resp.(type) {
	case *kmsg.ProduceResponse:
		code = r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.DeleteRecordsResponse:
		code = r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.ListOffsetsResponse:
		code = r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.OffsetForLeaderEpochResponse:
		code = r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.FetchResponse:
		if len(r.Topics) > 0 {
			code = r.Topics[0].Partitions[0].ErrorCode
		}
	}
	return code == kerr.NotLeaderForPartition.Code
}

// comparedRequest is a request that is the same for both brokers, except for ids.
type comparedRequest struct {
	name  string
	make  func(c *comparedBroker) kmsg.Request
	learn func(c *comparedBroker, resp kmsg.Response) // remembers ids of the response; may be nil
}

// sendTo returns the response without what may differ between brokers.
func (r comparedRequest) sendTo(c *comparedBroker) kmsg.Response {
	resp := c.requestSettled(r.make(c))
	if r.learn != nil {
		r.learn(c, resp)
	}
	return normalize(resp)
}

// sameRequest returns a request without ids.
func sameRequest(name string, req kmsg.Request) comparedRequest {
	return comparedRequest{name: name, make: func(*comparedBroker) kmsg.Request { return req }}
}

// oracle is the implementation to compare with.
type oracle int

const (
	kfakeOracle oracle = iota
	kafkaOracle
)

// requestGenerator makes random requests. They name few topics, partitions, groups and offsets, so that they
// affect each other: some of the names exist, some existed before, and some never did.
type requestGenerator struct {
	oracle oracle
	rand   *rand.Rand
}

func (g *requestGenerator) topic() string { return fmt.Sprintf("oracle-%d", g.rand.IntN(4)) }
func (g *requestGenerator) group() string { return fmt.Sprintf("oracle-group-%d", g.rand.IntN(3)) }
func (g *requestGenerator) offset() int64 { return g.rand.Int64N(12) - 1 }

// oneIn returns true with a probability of 1/n.
func (g *requestGenerator) oneIn(n int) bool { return g.rand.IntN(n) == 0 }

// partition returns a partition from 0 to 3, and now and then a negative one.
func (g *requestGenerator) partition() int32 {
	partition := g.rand.Int32N(4)
	if g.oneIn(20) {
		partition -= 4
	}
	return partition
}

// version returns one of some versions.
func (g *requestGenerator) version(versions ...int16) int16 {
	return versions[g.rand.IntN(len(versions))]
}

// next returns a random request.
func (g *requestGenerator) next(t *testing.T) comparedRequest {
	t.Helper()
	if g.oracle != kfakeOracle && g.rand.IntN(20) < 8 {
		return g.nextAboutGroups()
	}

	switch g.rand.IntN(12) {
	case 0:
		return g.createTopics()
	case 1:
		if g.oneIn(3) {
			return g.deleteTopics()
		}
	case 2:
		return g.metadata()
	case 3, 4, 5:
		return g.produce(t)
	case 6, 7:
		return g.fetch()
	case 8:
		return g.listOffsets()
	case 9:
		return g.deleteRecords()
	case 10:
		if g.oracle != kfakeOracle { // it accepts to grow a topic to the size that it has
			return g.createPartitions()
		}
	case 11:
		return g.offsetForLeaderEpoch()
	}
	return g.next(t)
}

// nextAboutGroups returns a random request about groups. Each group has at most one member, so that none
// waits for others.
func (g *requestGenerator) nextAboutGroups() comparedRequest {
	switch g.rand.IntN(8) {
	case 0:
		return g.offsetCommit()
	case 1:
		return g.offsetFetch()
	case 2:
		req := kmsg.NewPtrDescribeGroupsRequest()
		req.Version, req.Groups = 5, []string{g.group()}
		return sameRequest("DescribeGroups", req)
	case 3:
		if g.oneIn(3) {
			req := kmsg.NewPtrDeleteGroupsRequest()
			req.Version, req.Groups = 2, []string{g.group()}
			return sameRequest("DeleteGroups", req)
		}
	case 4:
		if g.oneIn(3) {
			return g.offsetDelete()
		}
	}
	return g.memberRequest()
}

func (g *requestGenerator) createTopics() comparedRequest {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = g.topic(), g.rand.Int32N(4), 1
	if g.oracle != kfakeOracle && g.oneIn(8) { // kfake accepts any name
		topic.Topic = []string{"", ".", "no spaces", "oracle+"}[g.rand.IntN(4)]
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis, req.ValidateOnly = 6, 10_000, g.oneIn(5)
	req.Topics = append(req.Topics, topic)
	return sameRequest("CreateTopics", req)
}

func (g *requestGenerator) deleteTopics() comparedRequest {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version, req.TimeoutMillis, req.TopicNames = 5, 10_000, []string{g.topic()}
	return sameRequest("DeleteTopics", req)
}

func (g *requestGenerator) createPartitions() comparedRequest {
	topic := kmsg.NewCreatePartitionsRequestTopic()
	topic.Topic, topic.Count = g.topic(), g.rand.Int32N(6)
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Version, req.TimeoutMillis = 3, 10_000
	req.Topics = append(req.Topics, topic)
	return sameRequest("CreatePartitions", req)
}

func (g *requestGenerator) metadata() comparedRequest {
	topic := kmsg.NewMetadataRequestTopic()
	topic.Topic = kmsg.StringPtr(g.topic())
	req := kmsg.NewPtrMetadataRequest()
	req.Version = g.version(1, 4, 9, 12)
	req.Topics = append(req.Topics, topic)
	return sameRequest("Metadata", req)
}

// produce returns a Produce of one batch. Every third is of an idempotent producer, whose sequence is right,
// repeated or has a gap. kfake accepts any sequence from a producer that it does not know.
func (g *requestGenerator) produce(t *testing.T) comparedRequest {
	version, topic, partition := g.version(3, 7, 9), g.topic(), g.partition()
	isIdempotent := g.oracle != kfakeOracle && g.oneIn(3)
	epoch, sequence := int16(0), g.rand.Int32N(6)
	if g.oneIn(8) {
		epoch = 1
	}
	var records []batch.Record
	for range 1 + g.rand.IntN(3) {
		records = append(records, batch.Record{Time: 1000 + g.rand.Int64N(20), Key: []byte("k"), Value: []byte("v")})
	}

	return comparedRequest{name: "Produce", make: func(c *comparedBroker) kmsg.Request {
		builder := &batch.Builder{}
		if isIdempotent {
			builder.Producer(c.producerID, epoch, sequence)
		}
		for _, r := range records {
			builder.Add(r)
		}
		req := newProduceRequest(version, -1, topic, buildBatch(t, builder))
		req.Topics[0].Partitions[0].Partition = partition
		return req
	}}
}

func (g *requestGenerator) fetch() comparedRequest {
	req := newFetchRequest(g.topic(), g.offset(), 0)
	req.Version = g.version(4, 7, 11, 12)
	req.Topics[0].Partitions[0].Partition = g.partition()
	return sameRequest("Fetch", req)
}

func (g *requestGenerator) listOffsets() comparedRequest {
	version := g.version(1, 4, 7)
	timestamp := []int64{-1, -2, 1000 + g.rand.Int64N(20), 0, 5000}[g.rand.IntN(5)]
	// kfake does not know -4 and -5. For -3, Kafka returns records that DeleteRecords has deleted.
	if g.oracle != kfakeOracle && g.oneIn(4) {
		version, timestamp = 9, -4-g.rand.Int64N(2)
	}
	return sameRequest("ListOffsets", newListOffsetsRequest(version, g.topic(), g.partition(), timestamp))
}

func (g *requestGenerator) deleteRecords() comparedRequest {
	partition := kmsg.NewDeleteRecordsRequestTopicPartition()
	partition.Partition, partition.Offset = g.partition(), g.offset()
	if g.oracle == kfakeOracle { // it refuses an offset below the log start, where Kafka returns the log start
		partition.Offset = -1
	}
	topic := kmsg.NewDeleteRecordsRequestTopic()
	topic.Topic, topic.Partitions = g.topic(), append(topic.Partitions, partition)
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Version, req.TimeoutMillis = 2, 10_000
	req.Topics = append(req.Topics, topic)
	return sameRequest("DeleteRecords", req)
}

func (g *requestGenerator) offsetForLeaderEpoch() comparedRequest {
	partition := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	partition.Partition, partition.CurrentLeaderEpoch, partition.LeaderEpoch = g.partition(), -1, 0
	topic := kmsg.NewOffsetForLeaderEpochRequestTopic()
	topic.Topic, topic.Partitions = g.topic(), append(topic.Partitions, partition)
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.Version, req.ReplicaID = 3, -1
	req.Topics = append(req.Topics, topic)
	return sameRequest("OffsetForLeaderEpoch", req)
}

func (g *requestGenerator) offsetFetch() comparedRequest {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Version, req.Group = g.version(1, 5, 7), g.group()
	wantsAll := req.Version > 1 && g.oneIn(3)
	if !wantsAll {
		topic := kmsg.NewOffsetFetchRequestTopic()
		topic.Topic = g.topic()
		topic.Partitions = slices.Compact(slices.Sorted(slices.Values([]int32{0, 1, g.partition()})))
		req.Topics = append(req.Topics, topic)
	}
	return sameRequest("OffsetFetch", req)
}

func (g *requestGenerator) offsetDelete() comparedRequest {
	partition := kmsg.NewOffsetDeleteRequestTopicPartition()
	partition.Partition = g.rand.Int32N(2)
	topic := kmsg.NewOffsetDeleteRequestTopic()
	topic.Topic, topic.Partitions = g.topic(), append(topic.Partitions, partition)
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = g.group()
	req.Topics = append(req.Topics, topic)
	return sameRequest("OffsetDelete", req)
}

// offsetCommit returns a commit of an administrator, of the group's member, or of somebody who is no member.
func (g *requestGenerator) offsetCommit() comparedRequest {
	group, sender, isStale := g.group(), g.rand.IntN(3), g.oneIn(4)
	partition := kmsg.NewOffsetCommitRequestTopicPartition()
	partition.Partition, partition.Offset, partition.Metadata = g.rand.Int32N(2), g.offset()+1, kmsg.StringPtr("m")
	topic := kmsg.NewOffsetCommitRequestTopic()
	topic.Topic, topic.Partitions = g.topic(), append(topic.Partitions, partition)

	return comparedRequest{name: "OffsetCommit", make: func(c *comparedBroker) kmsg.Request {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Version, req.Group, req.Generation = 7, group, -1
		switch sender {
		case 1:
			req.MemberID, req.Generation = c.memberIDs[group], c.generations[group]
			if isStale {
				req.Generation++
			}
		case 2:
			req.MemberID, req.Generation = "stranger", 1
		}
		req.Topics = append(req.Topics, topic)
		return req
	}}
}

// memberRequest returns a request of a group's only member, sometimes in an old generation.
func (g *requestGenerator) memberRequest() comparedRequest {
	group, isStale := g.group(), g.oneIn(5)
	member := func(c *comparedBroker) *groupMember {
		m := &groupMember{group: group, id: c.memberIDs[group], generation: c.generations[group]}
		if isStale {
			m.generation--
		}
		return m
	}

	switch g.rand.IntN(6) {
	case 0, 1:
		return comparedRequest{
			name: "JoinGroup",
			make: func(c *comparedBroker) kmsg.Request {
				req := member(c).joinRequest("meta")
				req.Version = 5
				return req
			},
			learn: func(c *comparedBroker, resp kmsg.Response) {
				joined := resp.(*kmsg.JoinGroupResponse)
				if joined.ErrorCode == 0 || joined.ErrorCode == kerr.MemberIDRequired.Code {
					c.memberIDs[group] = joined.MemberID
				}
				if joined.ErrorCode == 0 {
					c.generations[group] = joined.Generation
				}
			},
		}
	case 2, 3:
		return comparedRequest{name: "SyncGroup", make: func(c *comparedBroker) kmsg.Request {
			return member(c).syncRequest(map[string]string{c.memberIDs[group]: "work"})
		}}
	case 4:
		return comparedRequest{name: "Heartbeat", make: func(c *comparedBroker) kmsg.Request {
			return member(c).heartbeatRequest()
		}}
	}
	return comparedRequest{
		name: "LeaveGroup",
		make: func(c *comparedBroker) kmsg.Request { return member(c).leaveRequest() },
		learn: func(c *comparedBroker, resp kmsg.Response) {
			if resp.(*kmsg.LeaveGroupResponse).ErrorCode == 0 {
				delete(c.memberIDs, group)
			}
		},
	}
}

// differingFields may differ between two brokers.
var differingFields = []string{
	"AuthorizedOperations", "Brokers", "ClientHost", "ClientID", "ClusterID", "Configs", "ControllerID", "CurrentLeader",
	"ErrorMessage", "ErrorRecords", "Host", "ISR", "Leader", "LeaderEpoch", "LeaderID", "MemberID", "NodeEndpoints", "NodeID",
	"OfflineReplicas", "Port", "PreferredReadReplica", "Replicas", "SessionID", "ThrottleMillis", "TopicID", "UnknownTags",
	"LogAppendTime", // for a duplicate, Kafka returns the batch's own time, also if the topic has the producer's timestamps
}

// errorFields have a meaning beside an error. All others have none.
var errorFields = []string{"ErrorCode", "Topic", "Partition", "Group", "Topics", "Groups", "Partitions"}

// normalize removes what may differ between two brokers from a response.
func normalize(resp kmsg.Response) kmsg.Response {
	clearDifferingFields(reflect.ValueOf(resp).Elem())
	switch r := resp.(type) {
	case *kmsg.MetadataResponse:
		for _, t := range r.Topics {
			slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int {
				return int(a.Partition - b.Partition)
			})
		}
	case *kmsg.OffsetFetchResponse:
		slices.SortFunc(r.Topics, func(a, b kmsg.OffsetFetchResponseTopic) int { return strings.Compare(a.Topic, b.Topic) })
		for _, t := range r.Topics {
			slices.SortFunc(t.Partitions, func(a, b kmsg.OffsetFetchResponseTopicPartition) int {
				return int(a.Partition - b.Partition)
			})
		}
	case *kmsg.FetchResponse:
		for i := range r.Topics {
			for j := range r.Topics[i].Partitions {
				keepFirstOffset(&r.Topics[i].Partitions[j])
			}
		}
	}
	return resp
}

func clearDifferingFields(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			clearDifferingFields(v.Elem())
		}
	case reflect.Struct:
		code := v.FieldByName("ErrorCode")
		hasError := code.IsValid() && code.Int() != 0
		for i := range v.NumField() {
			name := v.Type().Field(i).Name
			isMeaningless := hasError && !slices.Contains(errorFields, name)
			if isMeaningless || slices.Contains(differingFields, name) {
				v.Field(i).SetZero()
			} else {
				clearDifferingFields(v.Field(i))
			}
		}
	case reflect.Slice:
		if v.Len() == 0 {
			v.SetZero() // whether it is null or empty is checked by other tests
		}
		for i := range v.Len() {
			clearDifferingFields(v.Index(i))
		}
	}
}

// keepFirstOffset replaces record batches by their first offset: each broker chooses how many batches it returns.
func keepFirstOffset(p *kmsg.FetchResponseTopicPartition) {
	if len(p.RecordBatches) == 0 {
		p.RecordBatches = nil
		return
	}
	p.RecordBatches = fmt.Appendf(nil, "from %d", batch.Batch(p.RecordBatches).BaseOffset())
}
