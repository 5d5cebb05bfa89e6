package broker

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// alterTopic sets settings of a topic, which come in pairs of name and value. Its error has the broker's message.
func alterTopic(t *testing.T, b *Broker, name string, settings ...string) error {
	t.Helper()
	var changes []kadm.AlterConfig
	for i := 0; i < len(settings); i += 2 {
		changes = append(changes, kadm.AlterConfig{Name: settings[i], Value: &settings[i+1]})
	}
	answers, err := newAdmin(t, b).AlterTopicConfigs(t.Context(), changes, name)
	if err != nil {
		t.Fatal(err)
	}
	if answers[0].Err != nil {
		return fmt.Errorf("%s: %w", answers[0].ErrMessage, answers[0].Err)
	}
	return nil
}

func mustAlterTopic(t *testing.T, b *Broker, name string, settings ...string) {
	t.Helper()
	if err := alterTopic(t, b, name, settings...); err != nil {
		t.Fatal(err)
	}
}

func growTopic(t *testing.T, b *Broker, name string, partitions int) error {
	t.Helper()
	answers, err := newAdmin(t, b).UpdatePartitions(t.Context(), partitions, name)
	if err = cmp.Or(err, answers[name].Err); err != nil {
		return fmt.Errorf("%s: %w", answers[name].ErrMessage, err)
	}
	return nil
}

func checkRefusal(t *testing.T, err error, code *kerr.Error, text string) {
	t.Helper()
	if !errors.Is(err, code) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %s with %q", err, code.Message, text)
	}
}

func commitAt(t *testing.T, b *Broker, group, name string, partition int32, offset int64) {
	t.Helper()
	offsets := kadm.OffsetsList{{Topic: name, Partition: partition, At: offset, LeaderEpoch: -1}}.Offsets()
	if err := newAdmin(t, b).CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
}

func checkOffsets(t *testing.T, b *Broker, group, name string, want map[int32]int64) {
	t.Helper()
	answer, err := newAdmin(t, b).FetchOffsets(t.Context(), group)
	got := map[int32]int64{}
	for partition, o := range answer[name] {
		got[partition] = o.At
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("group %s has the offsets %v (%v), want %v", group, got, err, want)
	}
}

// produceTo appends a batch to one partition.
func (c *wireClient) produceTo(name string, partition int32, records []byte) kmsg.ProduceResponseTopicPartition {
	req := newProduceRequest(9, -1, name, records)
	req.Topics[0].Partitions[0].Partition = partition
	return c.produce(req)
}

func boundsOf(t *testing.T, b *Broker, name string, partition int32) store.Bounds {
	t.Helper()
	q, _ := b.topics.Get(name).QueueEvenIfClosed(partition)
	bounds, err := b.store.Bounds(q)
	if err != nil {
		t.Fatal(err)
	}
	return bounds
}

func TestGrowthSeedsTheGroupsThatReadTheTopic(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, nil)
	createTopic(t, b, "orders", 1)
	createTopic(t, b, "other", 1)
	commitAt(t, b, "committed", "orders", 0, 7)
	commitAt(t, b, "unrelated", "other", 0, 1)
	member := newClient(t, b, kgo.ConsumerGroup("subscribed"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	waitFor(t, "the member has joined", func() bool { _, generation := member.GroupMetadata(); return generation > 0 })

	if _, err := newAdmin(t, b).ValidateUpdatePartitions(t.Context(), 5, "orders"); err != nil {
		t.Fatal(err)
	}
	if err := growTopic(t, b, "orders", 3); err != nil {
		t.Fatal(err)
	}
	member.Close()
	stopBroker(t, b)
	b = startBroker(t, dir, nil)

	checkOffsets(t, b, "committed", "orders", map[int32]int64{0: 7, 1: 0, 2: 0})
	checkOffsets(t, b, "subscribed", "orders", map[int32]int64{1: 0, 2: 0})
	checkOffsets(t, b, "unrelated", "orders", nil)
	if n := len(b.groups.CommittedOffsets("committed", b.topics.Get("orders").ID)); n != 3 {
		t.Errorf("a request that only validates has left offsets: there are %d", n)
	}
}

func TestTopicThatIsNamedTwiceDoesNotGrow(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "orders", 1)
	req := emptyRequest(kmsg.CreatePartitions, 3).(*kmsg.CreatePartitionsRequest)
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "orders", Count: 2}, {Topic: "orders", Count: 3}}

	resp := dial(t, b).mustRequest(req).(*kmsg.CreatePartitionsResponse)

	if got := b.topics.Get("orders").Partitions(); got != 1 || resp.Topics[0].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("the topic has %d partitions, and the answer is %+v", got, resp.Topics)
	}
}

func TestGrowthSeedsNothingIfThatIsSwitchedOff(t *testing.T) {
	b := startBroker(t, t.TempDir(), map[string]string{seedOffsets: "false"})
	createTopic(t, b, "orders", 1)
	commitAt(t, b, "g", "orders", 0, 7)

	if err := growTopic(t, b, "orders", 3); err != nil {
		t.Fatal(err)
	}

	checkOffsets(t, b, "g", "orders", map[int32]int64{0: 7})
}

func TestGrowthIsRefusedIfGroupsHaveNoRoomForOffsets(t *testing.T) {
	b := startBroker(t, t.TempDir(), map[string]string{groupMaxMemory: "1048576"})
	createTopic(t, b, "orders", 1)
	commitAt(t, b, "a", "orders", 0, 7)
	commitAt(t, b, "b", "orders", 0, 7)

	err := growTopic(t, b, "orders", 5000) // there is room for one of the groups

	checkRefusal(t, err, kerr.PolicyViolation, "group.memory.max.bytes")
	if orders := b.topics.Get("orders"); orders.Partitions() != 1 || len(b.groups.CommittedOffsets("a", orders.ID)) != 1 {
		t.Error("the refused request has changed something")
	}
}

func TestClosedPartitionRefusesRecordsButAnswersDuplicates(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, nil)
	createTopic(t, b, "orders", 2)
	stored := idempotentBatch(t, 7, 0)
	checkError(t, "before closing", dial(t, b).produceTo("orders", 1, stored).ErrorCode, nil)

	mustAlterTopic(t, b, "orders", topic.WritePartitions, "1")

	for range 2 { // the second time after a restart
		c := dial(t, b)
		if p := c.produceTo("orders", 1, stored); p.ErrorCode != 0 || p.BaseOffset != 0 {
			t.Errorf("a duplicate got error %d and offset %d", p.ErrorCode, p.BaseOffset)
		}
		for _, records := range [][]byte{smallBatch(t), idempotentBatch(t, 8, 0), idempotentBatch(t, 7, 50)} {
			p := c.produceTo("orders", 1, records)
			if p.ErrorCode != kerr.PolicyViolation.Code || !strings.Contains(*p.ErrorMessage, "closed for writing") {
				t.Errorf("a new batch got error %d", p.ErrorCode)
			}
		}
		checkError(t, "the open partition", c.produceTo("orders", 0, smallBatch(t)).ErrorCode, nil)
		stopBroker(t, b)
		b = startBroker(t, dir, nil)
	}
	checkRefusal(t, growTopic(t, b, "orders", 3), kerr.InvalidPartitions, "only 1 of its 2 partitions are open")

	mustAlterTopic(t, b, "orders", topic.WritePartitions, "2")
	if err := growTopic(t, b, "orders", 3); err != nil {
		t.Fatal(err)
	}
	mustAlterTopic(t, b, "orders", topic.RetentionMs, "1000000") // which must not bring the old count back
	for partition := range int32(3) {
		checkError(t, "after opening", dial(t, b).produceTo("orders", partition, smallBatch(t)).ErrorCode, nil)
	}
}

func TestNoRecordFollowsTheClosing(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "orders", 1)
	producer := newClient(t, b, kgo.ProducerLinger(0))
	acknowledged := make(chan int64, 1)
	go func() {
		var n int64
		for producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr() == nil {
			n++
		}
		acknowledged <- n
	}()
	waitFor(t, "records arrive", func() bool { return boundsOf(t, b, "orders", 0).End > 3 })

	mustAlterTopic(t, b, "orders", topic.WritePartitions, "0")

	atClosing := boundsOf(t, b, "orders", 0).HighWatermark
	if n := <-acknowledged; n != atClosing || boundsOf(t, b, "orders", 0).End != n {
		t.Errorf("%d records were acknowledged, and the partition was closed at %d", n, atClosing)
	}
}

func TestTransactionsEndInClosedPartitions(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, txnTestTopic, 2)
	commitAt(t, b, "g", txnTestTopic, 0, 0)
	c := &txnClient{wireClient: dial(t, b)}
	checkError(t, "InitProducerID", c.initProducerID(5, -1, -1), nil)
	write := func(sequence int32) int16 {
		c.addPartitions(3, c.epoch, 1)
		return c.produceBatch(9, txnBatch{partition: 1, epoch: c.epoch, sequence: sequence, isTransactional: true})
	}
	closeForReading := func() error { return alterTopic(t, b, txnTestTopic, topic.ReadPartitions, "1") }
	checkError(t, "offset 0", write(0), nil)
	checkError(t, "abort", c.abort(3, c.epoch), nil)
	checkError(t, "offset 2", write(1), nil)
	checkError(t, "commit", c.commit(3, c.epoch), nil)
	checkError(t, "offset 4", write(2), nil)

	mustAlterTopic(t, b, txnTestTopic, topic.WritePartitions, "1")

	checkError(t, "a record after the closing", write(3), kerr.PolicyViolation)
	checkRefusal(t, closeForReading(), kerr.PolicyViolation, "open transaction from offset 4")
	checkError(t, "abort after the closing", c.abort(3, c.epoch), nil)
	waitFor(t, "the marker is there", func() bool { return boundsOf(t, b, txnTestTopic, 1).LastStable == 6 })
	checkRefusal(t, closeForReading(), kerr.PolicyViolation, `group "g" has not drained partition 1`)

	commitAt(t, b, "g", txnTestTopic, 1, 3) // only markers and an aborted record follow
	if err := closeForReading(); err != nil {
		t.Error(err)
	}
}

func TestPartitionsAreClosedForReadingAndOpenedAgain(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, nil)
	createTopic(t, b, "orders", 3)
	dial(t, b).produceTo("orders", 2, smallBatch(t))
	end := boundsOf(t, b, "orders", 2).End
	commitAt(t, b, "fast", "orders", 2, end)
	commitAt(t, b, "slow", "orders", 0, 0)
	fetch := func(offset int64) int16 {
		req := newFetchRequest("orders", offset, 0)
		req.Topics[0].Partitions[0].Partition = 2
		return fetchResult(dial(t, b).mustRequest(req)).ErrorCode
	}

	checkRefusal(t, alterTopic(t, b, "orders", topic.ReadPartitions, "2"), kerr.PolicyViolation, "still open for writing")
	checkRefusal(t, alterTopic(t, b, "orders", topic.ReadPartitions, "4"), kerr.InvalidConfig, "want 1 to 3")
	checkRefusal(t, alterTopic(t, b, "orders", topic.WritePartitions, "4"), kerr.InvalidConfig, "only 3 partitions")
	mustAlterTopic(t, b, "orders", topic.WritePartitions, "2")
	checkRefusal(t, alterTopic(t, b, "orders", topic.ReadPartitions, "2"), kerr.PolicyViolation, `group "slow"`)
	mustAlterTopic(t, b, "orders", topic.ReadPartitions, "2", topic.Force, "true")
	stopBroker(t, b)
	b = startBroker(t, dir, nil)

	topics, err := newAdmin(t, b).ListTopics(t.Context(), "orders")
	if err != nil || len(topics["orders"].Partitions) != 2 || b.topics.Get("orders").Settings[topic.Force] != "" {
		t.Errorf("clients see %v (%v), and the settings are %v", topics, err, b.topics.Get("orders").Settings)
	}
	checkError(t, "a fetch of hidden records", fetch(0), kerr.UnknownTopicOrPartition)
	checkError(t, "a fetch at the end", fetch(end), nil)
	commitAt(t, b, "fast", "orders", 2, end)
	checkOffsets(t, b, "fast", "orders", nil)

	mustAlterTopic(t, b, "orders", topic.ReadPartitions, "-1")
	checkError(t, "a fetch after opening", fetch(0), nil)
	checkError(t, "a produce after opening", dial(t, b).produceTo("orders", 2, smallBatch(t)).ErrorCode, kerr.PolicyViolation)
	checkOffsets(t, b, "fast", "orders", map[int32]int64{2: end})
	checkOffsets(t, b, "slow", "orders", map[int32]int64{0: 0, 2: 0})
}

// transitTest has a broker whose rounds the test runs itself.
type transitTest struct {
	t       *testing.T
	cfg     Config
	broker  *Broker
	metrics *prometheus.Registry
}

func startTransitTest(t *testing.T, groups string) transitTest {
	metrics := prometheus.NewRegistry()
	cfg := Config{DataDir: t.TempDir(), Settings: map[string]string{transitCheckMs: "3600000", retentionCheckMs: "100"}}
	b := startBrokerWithMetrics(t, cfg, metrics)
	createTopic(t, b, txnTestTopic, 1, topic.TransitGroups, groups)
	produceNumbered(t, b, txnTestTopic, 0, 10)
	return transitTest{t, cfg, b, metrics}
}

func (tt transitTest) commit(group string, offset int64) {
	commitAt(tt.t, tt.broker, group, txnTestTopic, 0, offset)
}

func (tt transitTest) expectStart(why string, want int64) {
	tt.t.Helper()
	if err := tt.broker.transit.Round(tt.t.Context()); err != nil {
		tt.t.Fatal(err)
	}
	if got := boundsOf(tt.t, tt.broker, txnTestTopic, 0).LogStart; got != want {
		tt.t.Fatalf("%s: the log starts at %d, want %d", why, got, want)
	}
}

func (tt transitTest) expectCount(name string, want float64) {
	tt.t.Helper()
	families, err := tt.metrics.Gather()
	for _, family := range families {
		if family.GetName() == name && family.GetMetric()[0].GetCounter().GetValue() == want {
			return
		}
	}
	tt.t.Errorf("%s is not %v (%v)", name, want, err)
}

func TestTransitFollowsTheSlowestNamedGroup(t *testing.T) {
	tt := startTransitTest(t, "search, lake")

	tt.commit("unnamed", 1)
	tt.commit("search", 8)
	tt.expectStart("a named group has no offset", 0)
	tt.commit("lake", 3)
	tt.expectStart("both have one", 3)
	tt.commit("lake", 1000)
	tt.expectStart("an offset is beyond the end", 3)
	tt.commit("lake", 10)
	tt.expectStart("the other group is slower", 8)
	mustAlterTopic(t, tt.broker, txnTestTopic, topic.TransitGroups, "")
	tt.commit("search", 10)
	tt.expectStart("the list is empty", 8)

	tt.expectCount("penstock_broker_transit_deleted_records_total", 8)
	tt.expectCount("penstock_broker_transit_missed_records_total", 0)
}

func TestNamedGroupBeginsAtTheStartOfATransitTopic(t *testing.T) {
	tt := startTransitTest(t, "first")
	tt.commit("first", 4)
	tt.expectStart("the first group has committed", 4)
	tt.commit("behind", 2)
	tt.commit("connect-behind", 2)
	mustAlterTopic(t, tt.broker, txnTestTopic, topic.TransitGroups, "first,second,behind,connect-behind")

	for group, want := range map[string]int64{"second": 4, "other": -1, "behind": 4, "connect-behind": 2} {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Group, req.Topics = group, []kmsg.OffsetFetchRequestTopic{{Topic: txnTestTopic, Partitions: []int32{0}}}
		resp, err := req.RequestWith(t.Context(), newClient(t, tt.broker))
		if err != nil || resp.Topics[0].Partitions[0].Offset != want {
			t.Errorf("group %s gets %+v, %v; want offset %d", group, resp, err, want)
		}
	}
}

func TestTransitKeepsOpenTransactions(t *testing.T) {
	tt := startTransitTest(t, "g")
	c := &txnClient{wireClient: dial(t, tt.broker)}
	c.initProducerID(5, -1, -1)
	c.addPartitions(3, c.epoch, 0)
	checkError(t, "produce", c.produceBatch(9, txnBatch{epoch: c.epoch, isTransactional: true}), nil)

	tt.commit("g", 11)

	tt.expectStart("a transaction is open", 10)
}

func TestTransitReportsMissedRecordsOnce(t *testing.T) {
	tt := startTransitTest(t, "slow,absent")
	tt.commit("slow", 4)
	tt.expectStart("at first", 0)

	mustAlterTopic(t, tt.broker, txnTestTopic, topic.RetentionBytes, "0")
	waitFor(t, "retention has run", func() bool { return boundsOf(t, tt.broker, txnTestTopic, 0).LogStart == 10 })
	tt.expectStart("after retention", 10)
	tt.expectStart("once more", 10)

	tt.expectCount("penstock_broker_transit_missed_records_total", 6+10)
}

func TestTransitRoundBeginsAfterManyBytes(t *testing.T) {
	tt := startTransitTest(t, "g")
	tt.commit("g", 10)

	tt.broker.transit.NoteAppended(64<<20 - 1)
	produceNumbered(t, tt.broker, txnTestTopic, 10, 11)

	waitFor(t, "the log start moves", func() bool { return boundsOf(t, tt.broker, txnTestTopic, 0).LogStart == 10 })
}

func TestCompactedTopicIsNoTransitTopic(t *testing.T) {
	tt := startTransitTest(t, "g")

	err := alterTopic(t, tt.broker, txnTestTopic, topic.CleanupPolicy, "compact")

	checkRefusal(t, err, kerr.InvalidConfig, "must include delete")
}
