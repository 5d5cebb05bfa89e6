package broker

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/drain"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
)

// joinWorkersAt is like joinWorkers, for a member that reads another partition than the first.
func joinWorkersAt(t *testing.T, b *Broker, partition int32) *shareMember {
	t.Helper()
	m := newShareMember(t, b.Addr(), "workers", fmt.Sprint("at ", partition), "jobs")
	m.partition = partition
	m.join()
	m.mustFetch(m.newFetch(0))
	return m
}

// produceJobs produces one batch to a partition of the topic jobs. The values are those of delayedBatch.
func produceJobs(t *testing.T, b *Broker, partition int32, values ...string) {
	t.Helper()
	checkError(t, "produce", dial(t, b).produceTo("jobs", partition, delayedBatch(t, batch.None, values...)).ErrorCode, nil)
}

func removeDeadLetter(b *Broker, action sharegroup.LetterAction, id sharegroup.MessageID) error {
	errs, err := b.shareGroups.RemoveDeadLetters("workers", sharegroup.Removal{Messages: []sharegroup.MessageID{id}, Action: action})
	return errors.Join(append(errs, err)...)
}

func TestShareGroupReadsAddedPartitionsFromTheirBeginning(t *testing.T) {
	for name, begin := range map[string]func(*testing.T, *Broker){
		"it has fetched":         func(t *testing.T, b *Broker) { joinWorkers(t, b, "a") },
		"it has only subscribed": func(t *testing.T, b *Broker) { newShareMember(t, b.Addr(), "workers", "a", "jobs").join() },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			b := startBroker(t, dir, nil)
			createTopic(t, b, "jobs", 1)
			produceJobs(t, b, 0, "")
			begin(t, b)

			for partition := int32(1); partition <= 2; partition++ {
				if err := growTopic(t, b, "jobs", int(partition)+1); err != nil {
					t.Fatal(err)
				}
				produceJobs(t, b, partition, "", "")
			}
			stopBroker(t, b)
			b = startBroker(t, dir, nil)

			lags, _ := b.shareGroups.Lags("workers")
			if positions := b.shareGroups.Positions("workers"); len(positions) != 3 || lags[b.topics.Get("jobs").ID] != 4 {
				t.Errorf("the group is at %v, with the lags %v", positions, lags)
			}
			joinWorkersAt(t, b, 0).expect("") // the group starts at "latest"
			joinWorkersAt(t, b, 1).expect("0#1 1#1")
			joinWorkersAt(t, b, 2).expect("0#1 1#1")
		})
	}
}

func TestPartitionIsNotDrainedWhileAShareGroupNeedsAMessage(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "jobs", 2)
	m := joinWorkersAt(t, b, 1)
	produceJobs(t, b, 1, "", "", "")
	mustAlterTopic(t, b, "jobs", topic.WritePartitions, "1")
	expectRefusal := func(offset int) {
		t.Helper()
		checkRefusal(t, alterTopic(t, b, "jobs", topic.ReadPartitions, "1"), kerr.PolicyViolation,
			fmt.Sprintf(`group "workers" has not drained partition 1: it is at offset %d of 3`, offset))
	}

	expectRefusal(0) // unread
	m.expect("0#1 1#1 2#1")
	expectRefusal(0) // acquired
	m.acknowledge(ack(0, 2, accept, release, reject))
	expectRefusal(1) // available
	m.expect("1#2")
	m.acknowledge(ack(1, 1, accept))
	expectRefusal(2) // a dead letter

	if err := removeDeadLetter(b, sharegroup.Discard, sharegroup.MessageID{Topic: "jobs", Partition: 1, Offset: 2}); err != nil {
		t.Fatal(err)
	}
	mustAlterTopic(t, b, "jobs", topic.ReadPartitions, "1")
}

func TestPartitionIsNotDrainedByAShareGroupThatHasOnlySubscribed(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "jobs", 2)
	newShareMember(t, b.Addr(), "workers", "a", "jobs").join()
	produceJobs(t, b, 1, "")
	mustAlterTopic(t, b, "jobs", topic.WritePartitions, "1")

	err := alterTopic(t, b, "jobs", topic.ReadPartitions, "1")

	checkRefusal(t, err, kerr.PolicyViolation, `group "workers" has not drained partition 1`)
}

func TestShareGroupGetsNothingFromAPartitionThatIsClosedForReading(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "jobs", 2)
	joinWorkersAt(t, b, 0)
	m := joinWorkersAt(t, b, 1)
	produceJobs(t, b, 1, "", "", "")
	m.expect("0#1 1#1 2#1")
	produceJobs(t, b, 1, "")

	mustAlterTopic(t, b, "jobs", topic.WritePartitions, "1", topic.ReadPartitions, "1", topic.Force, "true")

	m.acknowledge(ack(0, 2, accept, release, reject))
	m.expect("")
	if a := m.heartbeat(m.memberEpoch).Assignment; a == nil || len(a.TopicPartitions[0].Partitions) != 1 {
		t.Errorf("the member is assigned %s", toJSON(a))
	}
	describe := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	describe.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "workers"}}
	described := m.mustRequest(describe).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics[0]
	if len(described.Partitions) != 1 {
		t.Errorf("the group's offsets are %s", toJSON(described))
	}
	err := removeDeadLetter(b, sharegroup.Replay, sharegroup.MessageID{Topic: "jobs", Partition: 1, Offset: 2})
	if err == nil || !strings.Contains(err.Error(), "closed for reading") {
		t.Errorf("replaying a dead letter: got %v, want a refusal", err)
	}

	other := newShareMember(t, b.Addr(), "others", "a", "jobs")
	other.partition = 1
	other.join()
	_, err = other.tryFetch(other.newFetch(1))
	expectError(t, "a fetch of a group that has not read the partition", err, kerr.UnknownTopicOrPartition)

	mustAlterTopic(t, b, "jobs", topic.ReadPartitions, "-1")
	m.expect("1#2 3#1")
}

// joinAtStart returns a member of the share group workers, which reads the transit topic from its beginning.
func (tt transitTest) joinAtStart() *shareMember {
	tt.t.Helper()
	if err := dial(tt.t, tt.broker).alterGroup("workers", "share.auto.offset.reset=earliest"); err != nil {
		tt.t.Fatal(err)
	}
	return joinShareGroup(tt.t, tt.broker.Addr(), "workers", "a", txnTestTopic)
}

const tenMessages = "0#1 1#1 2#1 3#1 4#1 5#1 6#1 7#1 8#1 9#1"

func TestTransitKeepsWhatANamedShareGroupNeeds(t *testing.T) {
	tt := startTransitTest(t, "workers")
	tt.expectStart("the group does not exist", 0)
	m := joinShareGroup(t, tt.broker.Addr(), "workers", "a", txnTestTopic) // at "latest"
	tt.expectStart("nothing is read", 0)

	m.expect(tenMessages)
	tt.expectStart("all is acquired", 0)
	m.acknowledge(ack(0, 1, accept), ack(2, 2, release), ack(3, 4, accept), ack(5, 5, reject), ack(6, 9, accept))
	tt.expectStart("a message was released", 2)
	m.expect("2#2")
	m.acknowledge(ack(2, 2, accept))
	tt.expectStart("there is a dead letter", 5)

	if err := removeDeadLetter(tt.broker, sharegroup.Replay, sharegroup.MessageID{Topic: txnTestTopic, Offset: 5}); err != nil {
		t.Fatal(err)
	}
	tt.expectStart("it was replayed", 5)
	m.expect("5#1")
	m.acknowledge(ack(5, 5, accept))
	tt.expectStart("all is done", 10)

	tt.expectCount("penstock_broker_transit_missed_records_total", 0)
}

func TestTransitKeepsTheDelayedMessagesOfAShareGroupThatIsNotNamed(t *testing.T) {
	tt := startTransitTest(t, "sink")
	m := tt.joinAtStart()
	m.produceTo(txnTestTopic, 0, delayedBatch(t, batch.None, unixMs(time.Now().Add(time.Hour)), ""))
	m.expect(tenMessages + " 11#1")
	m.acknowledge(ack(0, 9, accept), ack(11, 11, accept))

	tt.commit("sink", 12)

	tt.expectStart("a message is delayed", 10)
}

func TestTransitReportsNoLossOfTransactionMarkersAfterARestart(t *testing.T) {
	tt := startTransitTest(t, "workers")
	m, c := tt.joinAtStart(), &txnClient{wireClient: dial(t, tt.broker)}
	c.initProducerID(5, -1, -1)
	c.addPartitions(3, c.epoch, 0)
	checkError(t, "produce", c.produceBatch(9, txnBatch{epoch: c.epoch, isTransactional: true}), nil)
	m.expect(tenMessages + " 10#1")
	m.acknowledge(ack(0, 10, accept))
	checkError(t, "commit", c.commit(3, c.epoch), nil)
	waitFor(t, "the marker is there", func() bool { return boundsOf(t, tt.broker, txnTestTopic, 0).LastStable == 12 })
	m.expect("") // the group passes the marker, and does not store that
	tt.expectStart("before the restart", 11)

	stopBroker(t, tt.broker)
	tt.metrics = prometheus.NewRegistry()
	tt.broker = startBrokerWithMetrics(t, tt.cfg, tt.metrics)

	tt.expectStart("after the restart", 11)
	tt.expectCount("penstock_broker_transit_missed_records_total", 0)
}

func TestGrowthLooksUpNoTimeForAShareGroup(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "jobs", 1)
	if err := dial(t, b).alterGroup("workers", "share.auto.offset.reset=by_duration:PT1H"); err != nil {
		t.Fatal(err)
	}
	newShareMember(t, b.Addr(), "workers", "a", "jobs").join()

	err := growTopic(t, b, "jobs", 2)

	if positions := b.shareGroups.Positions("workers"); err != nil || len(positions) > 0 {
		t.Errorf("the group is at %+v (%v)", positions, err)
	}
}

func TestClosingEmptyPartitionsAsksNoGroup(t *testing.T) {
	const groups, partitions = 3, 100
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "jobs", 1)
	for i := range groups {
		start := sharegroup.Start{Topic: b.topics.Get("jobs")}
		if _, err := b.shareGroups.Reset(fmt.Sprint(i), "", []sharegroup.Start{start}); err != nil {
			t.Fatal(err)
		}
	}
	if err := growTopic(t, b, "jobs", partitions); err != nil {
		t.Fatal(err)
	}
	readers := &countingReaders{topicReaders: topicReaders{b}}

	err := drain.Check(t.Context(), b.store, readers, b.topics.Get("jobs"), 1)

	if err != nil || readers.calls > 0 {
		t.Errorf("for empty partitions, %d groups were asked (%v)", readers.calls, err)
	}
}

type countingReaders struct {
	topicReaders
	calls int
}

func (r *countingReaders) Positions(group string, t *topic.Topic) (map[int32]int64, error) {
	r.calls++
	return r.topicReaders.Positions(group, t)
}
