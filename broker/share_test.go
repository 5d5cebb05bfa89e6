package broker

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
)

// startShareGroup returns a broker with the topic jobs, and a member of the group workers, which has these settings.
func startShareGroup(t *testing.T, dir string, settings ...string) (*Broker, *shareMember) {
	t.Helper()
	b := startBroker(t, dir, map[string]string{retentionCheckMs: "20"})
	createTopic(t, b, "jobs", 1)
	if err := dial(t, b).alterGroup("workers", settings...); err != nil {
		t.Fatal(err)
	}
	return b, joinWorkers(t, b, "a")
}

func joinWorkers(t *testing.T, b *Broker, name string) *shareMember {
	t.Helper()
	return joinShareGroup(t, b.Addr(), "workers", name, "jobs")
}

// expectDeadLetters checks the dead letters of the group workers.
func expectDeadLetters(t *testing.T, b *Broker, want ...string) {
	t.Helper()
	letters, err := b.shareGroups.DeadLetters("workers", sharegroup.MessageID{}, 100, func(string) bool { return true })
	var got []string
	for _, l := range letters {
		got = append(got, fmt.Sprintf("%s #%d %s", l.MessageID, l.Deliveries, l.Reason))
	}
	if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("the dead letters are %q, %v; want %q", got, err, want)
	}
}

func expectError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: got %v, want %v", what, err, want)
	}
}

// delayedBatch returns a batch with one record for each value of the header for delays. "" stands for no header.
func delayedBatch(t *testing.T, codec batch.Codec, values ...string) []byte {
	t.Helper()
	builder := batch.Builder{Codec: codec}
	for _, value := range values {
		r := batch.Record{Time: time.Now().UnixMilli(), Value: []byte("v"), Headers: []batch.Header{{Key: "other"}}}
		if value != "" {
			r.Headers = append(r.Headers, batch.Header{Key: batch.DeliverAtHeader, Value: []byte(value)})
		}
		builder.Add(r)
	}
	return buildBatch(t, &builder)
}

func unixMs(at time.Time) string { return strconv.FormatInt(at.UnixMilli(), 10) }

func TestFirstHeartbeatAssignsAllPartitions(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "jobs", 3)

	for _, name := range []string{"a", "b"} {
		resp := newShareMember(t, b.Addr(), "workers", name, "jobs").heartbeat(0)

		if resp.Assignment == nil || fmt.Sprint(resp.Assignment.TopicPartitions[0].Partitions) != "[0 1 2]" {
			t.Errorf("member %s got %s", name, toJSON(resp))
		}
	}
}

func TestWaitingMemberGetsWhatIsProducedAndWhatAnotherReleases(t *testing.T) {
	b, first := startShareGroup(t, t.TempDir())
	second, producer := joinWorkers(t, b, "b"), dial(t, b)

	producer.send(newProduceRequest(9, -1, "jobs", delayedBatch(t, batch.None, "", "")))
	first.expectWithin(20*time.Second, "0#1 1#1")
	second.expect("")
	first.send(first.newAcknowledge(ack(0, 1, accept, release)))

	second.expectWithin(20*time.Second, "1#2")
}

func TestBadAcknowledgementsChangeNothing(t *testing.T) {
	b, m := startShareGroup(t, t.TempDir())
	other := joinWorkers(t, b, "b")
	m.produceMessages("jobs", 4)
	m.expect("0#1 1#1 2#1 3#1")
	m.acknowledge(ack(0, 0, accept))
	m.produceMessages("jobs", 1)
	other.expect("4#1")

	for name, c := range map[string]struct {
		ranges []ackRange
		want   error
	}{
		"overlapping":      {[]ackRange{ack(1, 2, accept), ack(2, 3, accept)}, kerr.InvalidRequest},
		"backwards":        {[]ackRange{ack(2, 1, accept)}, kerr.InvalidRequest},
		"negative":         {[]ackRange{ack(math.MinInt64, 1, accept)}, kerr.InvalidRequest},
		"endless":          {[]ackRange{ack(1, math.MaxInt64, accept)}, kerr.InvalidRequest},
		"too few types":    {[]ackRange{ack(1, 3, accept, accept)}, kerr.InvalidRequest},
		"no type":          {[]ackRange{ack(1, 1)}, kerr.InvalidRequest},
		"a hidden renewal": {[]ackRange{ack(1, 1, renew)}, kerr.InvalidRequest},
		"done already":     {[]ackRange{ack(0, 1, accept)}, kerr.InvalidRecordState},
		"somebody else's":  {[]ackRange{ack(1, 4, accept)}, kerr.InvalidRecordState},
		"ten million":      {[]ackRange{ack(1, 10_000_000, reject)}, kerr.InvalidRecordState},
	} {
		expectError(t, name, m.tryAcknowledge(m.newAcknowledge(c.ranges...)), c.want)
	}

	m.acknowledge(ack(1, 3, release))
	m.expect("1#2 2#2 3#2")
	expectDeadLetters(t, b)
}

func TestMessageWhoseLockHasExpiredBelongsToItsNextHolder(t *testing.T) {
	b, slow := startShareGroup(t, t.TempDir(), "share.record.lock.duration.ms=100")
	slow.produceMessages("jobs", 1)
	slow.expect("0#1")
	expectError(t, "altering", slow.alterGroup("workers", "share.record.lock.duration.ms=60000"), nil)

	next := joinWorkers(t, b, "b")
	next.expectWithin(20*time.Second, "0#2")
	next.acknowledge(ack(0, 0, accept))

	expectError(t, "accepting late", slow.tryAcknowledge(slow.newAcknowledge(ack(0, 0, accept))), kerr.InvalidRecordState)
}

func TestRenewedLockGetsTheWholeDurationAgain(t *testing.T) {
	_, m := startShareGroup(t, t.TempDir())
	m.produceMessages("jobs", 2)
	m.expect("0#1 1#1")
	expectError(t, "altering", m.alterGroup("workers", "share.record.lock.duration.ms=100"), nil)
	req := m.newAcknowledge(ack(1, 1, renew))
	req.IsRenewAck = true

	expectError(t, "renewing", m.tryAcknowledge(req), nil)

	m.expectWithin(20*time.Second, "1#2")
}

func TestMessagesOfALostConnectionGetTheirLastTryAlone(t *testing.T) {
	b, crashing := startShareGroup(t, t.TempDir(), "share.delivery.count.limit=2")
	crashing.produceMessages("jobs", 2)
	crashing.expect("0#1 1#1")
	crashing.conn.Close()

	crashing = joinWorkers(t, b, "b")
	crashing.expectWithin(20*time.Second, "0#2")
	crashing.conn.Close()

	m := joinWorkers(t, b, "c")
	m.expect("1#2")
	waitFor(t, "one message is left", func() bool { _, lag := m.position(); return lag == 1 })
	expectDeadLetters(t, b, "jobs:0:0 #2 member left")
}

func TestReleasedMessageWaitsLongerEachTime(t *testing.T) {
	_, m := startShareGroup(t, t.TempDir(), "penstock.share.retry.delays=50ms,200ms,1h")
	m.produceMessages("jobs", 1)
	m.expect("0#1")

	for i, delay := range []time.Duration{49 * time.Millisecond, 199 * time.Millisecond} {
		releasedAt := time.Now()
		m.acknowledge(ack(0, 0, release))
		m.expectWithin(20*time.Second, fmt.Sprint("0#", i+2))
		if waited := time.Since(releasedAt); waited < delay {
			t.Errorf("delivery %d came after %s", i+2, waited)
		}
	}

	m.acknowledge(ack(0, 0, release))
	m.produceMessages("jobs", 1)
	m.expect("1#1")
}

func TestMessageIsDeliveredAtItsTime(t *testing.T) {
	for _, codec := range []batch.Codec{batch.None, batch.Gzip} {
		_, m := startShareGroup(t, t.TempDir())
		soon := time.Now().Add(300 * time.Millisecond).Truncate(time.Millisecond)
		tomorrow, yesterday := time.Now().Add(24*time.Hour), time.Now().Add(-24*time.Hour)

		m.produce(newProduceRequest(9, -1, "jobs", delayedBatch(t, codec, unixMs(tomorrow), "", unixMs(yesterday))))
		m.expect("1#1 2#1")
		m.produce(newProduceRequest(9, -1, "jobs", delayedBatch(t, codec, unixMs(soon))))
		m.expectWithin(20*time.Second, "3#1")

		if early := time.Until(soon); early > 0 {
			t.Errorf("the message came %s early", early)
		}
		if start, lag := m.position(); start != 0 || lag != 4 {
			t.Errorf("the group starts at %d with a lag of %d", start, lag)
		}
	}
}

func TestDelayThatIsNoTimeOrTooLongIsRefused(t *testing.T) {
	_, m := startShareGroup(t, t.TempDir())
	tooLate := unixMs(time.Now().Add(batch.MaxDelay + time.Hour))

	for _, value := range []string{tooLate, "soon", "-1", "2026-01-01T00:00:00Z", "\x00\x00\x01\x90\x00\x00\x00\x00"} {
		result := m.produce(newProduceRequest(9, -1, "jobs", delayedBatch(t, batch.Snappy, "", value)))

		if result.ErrorCode != kerr.InvalidRecord.Code || result.ErrorRecords[0].RelativeOffset != 1 {
			t.Errorf("%q got %s", value, toJSON(result))
		}
	}
}

func TestDeadLetterIsReplayedToItsGroupAlone(t *testing.T) {
	b, m := startShareGroup(t, t.TempDir(), "share.delivery.count.limit=1")
	other := joinShareGroup(t, b.Addr(), "others", "a", "jobs")
	m.produceMessages("jobs", 3)
	m.expect("0#1 1#1 2#1")
	other.expect("0#1 1#1 2#1")
	m.acknowledge(ack(0, 2, reject, accept, release))
	other.acknowledge(ack(0, 2, accept))
	expectDeadLetters(t, b, "jobs:0:0 #1 rejected", "jobs:0:2 #1 released")

	last, accepted := sharegroup.MessageID{Topic: "jobs", Offset: 2}, sharegroup.MessageID{Topic: "jobs", Offset: 1}
	errs, err := b.shareGroups.RemoveDeadLetters("workers",
		sharegroup.Removal{Messages: []sharegroup.MessageID{last, last, accepted}, Action: sharegroup.Replay})

	if err != nil || errs[0] != nil || errs[2] == nil {
		t.Fatal(errs, err)
	}
	m.expect("2#1")
	other.expect("")
	expectDeadLetters(t, b, "jobs:0:0 #1 rejected")
}

func TestShareGroupSurvivesARebuildOfTheIndex(t *testing.T) {
	dir := t.TempDir()
	b, m := startShareGroup(t, dir, "penstock.share.retry.delays=0s,1h")
	m.produceMessages("jobs", 5)
	m.expect("0#1 1#1 2#1 3#1 4#1")
	m.acknowledge(ack(0, 3, accept, reject, release, release))
	m.expect("2#2 3#2")
	m.acknowledge(ack(2, 2, release))

	stopBroker(t, b)
	b = startBrokerWith(t, Config{DataDir: dir, rebuildIndex: true})

	m = joinWorkers(t, b, "a")
	m.expect("3#2 4#1")
	m.acknowledge(ack(3, 4, release))
	m.expect("4#2")
	expectDeadLetters(t, b, "jobs:0:1 #1 rejected")
	if start, lag := m.position(); start != 2 || lag != 3 {
		t.Errorf("the group starts at %d with a lag of %d", start, lag)
	}
}

func TestRetentionLeavesDeadLettersUntilTheyAreDiscarded(t *testing.T) {
	b, m := startShareGroup(t, t.TempDir())
	for range 3 {
		m.produceMessages("jobs", 1)
	}
	m.expect("0#1 1#1 2#1")
	m.acknowledge(ack(0, 2, accept, reject, accept))
	q, _ := b.topics.Get("jobs").Queue(0)
	logStart := func() int64 { bounds, _ := b.store.Bounds(q); return bounds.LogStart }
	time.Sleep(5 * time.Millisecond) // so that all three are too old at once

	err := b.topics.AlterSettings(t.Context(), "jobs", false, func(own map[string]string) error {
		own["retention.ms"] = "1"
		return nil
	})
	expectError(t, "altering", err, nil)

	waitFor(t, "retention has run", func() bool { return logStart() > 0 })
	expectDeadLetters(t, b, "jobs:0:1 #1 rejected")
	_, err = b.shareGroups.RemoveDeadLetters("workers",
		sharegroup.Removal{Messages: []sharegroup.MessageID{{Topic: "jobs", Offset: 1}}, Action: sharegroup.Discard})
	expectError(t, "discarding", err, nil)
	waitFor(t, "retention has deleted the rest", func() bool { return logStart() == 3 })
}

func TestGroupPassesOverDeletedRecords(t *testing.T) {
	b, m := startShareGroup(t, t.TempDir())
	m.produceMessages("jobs", 3)
	m.expect("0#1 1#1 2#1")
	m.acknowledge(ack(0, 1, reject, release))
	m.produceMessages("jobs", 3)
	q, _ := b.topics.Get("jobs").Queue(0)

	_, err := b.store.DeleteRecords(q, 4)

	expectError(t, "deleting", err, nil)
	m.expect("4#1 5#1")
	m.acknowledge(ack(2, 2, accept))
	expectDeadLetters(t, b)
}

func TestResetDeliversEverythingFromItsOffsetAgain(t *testing.T) {
	b, m := startShareGroup(t, t.TempDir(), "penstock.share.retry.delays=1h")
	m.produceMessages("jobs", 5)
	m.expect("0#1 1#1 2#1 3#1 4#1")
	m.acknowledge(ack(0, 4, reject, release, accept, reject, release))
	expectError(t, "resetting with a member", m.reset(2), kerr.NonEmptyGroup)
	m.heartbeat(-1)
	expectError(t, "resetting beyond the end", m.reset(6), kerr.OffsetOutOfRange)

	expectError(t, "resetting", m.reset(2), nil)

	m.expect("2#1 3#1 4#1")
	expectDeadLetters(t, b, "jobs:0:0 #1 rejected")
	if d, _ := b.shareGroups.Describe("workers"); d.DeadLetters != 1 || d.Delayed != 1 { // those below the offset
		t.Errorf("the group is %+v", d)
	}
}

func TestGroupThatIsDeletedWithMessagesUnderWayLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	b, m := startShareGroup(t, dir, "share.auto.offset.reset=earliest")
	m.produceMessages("jobs", 2)
	m.expect("0#1 1#1")
	m.acknowledge(ack(0, 0, reject))
	expectError(t, "deleting with a member", m.deleteGroup("workers"), kerr.NonEmptyGroup)
	m.heartbeat(-1)

	expectError(t, "deleting", m.deleteGroup("workers"), nil)

	expectError(t, "accepting", m.tryAcknowledge(m.newAcknowledge(ack(1, 1, accept))), kerr.ShareSessionNotFound)
	stopBroker(t, b)
	b = startBroker(t, dir, nil)
	joinWorkers(t, b, "a").expect("0#1 1#1")
	expectDeadLetters(t, b)
}

func TestGroupAtLatestSkipsNothingInAddedPartitions(t *testing.T) {
	dir := t.TempDir()
	b, _ := startShareGroup(t, dir)
	stopBroker(t, b)
	b = startBroker(t, dir, nil)
	expectError(t, "growing", b.topics.CreatePartitions(t.Context(), "jobs", 2, false), nil)
	producer := newClient(t, b, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	expectError(t, "producing", producer.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs", Partition: 1}).FirstErr(), nil)

	m := joinWorkers(t, b, "a")
	req := m.newFetch(10)
	req.Topics[0].Partitions = []kmsg.ShareFetchRequestTopicPartition{{Partition: 1}}

	if got := describeDeliveries(m.mustFetch(req)); got != "0#1" {
		t.Errorf("the new partition gave %q", got)
	}
}

func TestGroupThatReadsCommittedGetsNoAbortedOrOpenRecords(t *testing.T) {
	b, m := startShareGroup(t, t.TempDir(), "share.isolation.level=read_committed")
	producer := newClient(t, b, kgo.TransactionalID("jobs"))
	write := func() {
		expectError(t, "beginning", producer.BeginTransaction(), nil)
		expectError(t, "producing", producer.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs"}).FirstErr(), nil)
	}

	write()
	expectError(t, "aborting", producer.EndTransaction(t.Context(), kgo.TryAbort), nil)
	write()
	m.expect("")
	expectError(t, "committing", producer.EndTransaction(t.Context(), kgo.TryCommit), nil)

	m.expectWithin(20*time.Second, "2#1")
}

func TestLocksOfAPartitionAreLimitedButOneSlowMessageHoldsUpNoOthers(t *testing.T) {
	_, m := startShareGroup(t, t.TempDir(), "share.partition.max.record.locks=2")
	m.produceMessages("jobs", 4)

	m.expect("0#1 1#1")
	m.expect("")
	m.acknowledge(ack(1, 1, accept))
	m.expect("2#1")
	m.acknowledge(ack(2, 2, accept))
	m.expect("3#1")
}

func TestBadSettingsOfAShareGroupAreRefused(t *testing.T) {
	c := dial(t, startBroker(t, t.TempDir(), nil))

	for _, setting := range []string{
		"share.delivery.count.limit=0", "share.isolation.level=none", "share.auto.offset.reset=by_duration:P", "share.typo=1",
		"penstock.share.retry.delays=5", "penstock.share.retry.delays=1s,1000h", "share.heartbeat.interval.ms=45000",
	} {
		expectError(t, setting, c.alterGroup("workers", setting), kerr.InvalidConfig)
	}
}

func TestGroupCanBeginADurationAgo(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "jobs", 1)
	var builder batch.Builder
	for _, age := range []time.Duration{30 * time.Hour, 20 * time.Hour, 0} {
		builder.Add(batch.Record{Time: time.Now().Add(-age).UnixMilli()})
	}
	c := dial(t, b)
	c.produce(newProduceRequest(9, -1, "jobs", buildBatch(t, &builder)))

	expectError(t, "altering", c.alterGroup("workers", "share.auto.offset.reset=by_duration:P1DT30M"), nil)

	joinWorkers(t, b, "a").expect("1#1 2#1")
}

func TestMemberWithoutTheRightToReadATopicGetsNoMessages(t *testing.T) {
	b := startSecuredBroker(t, nil)
	admin := b.dialAs(t, "admin")
	if _, err := kadm.NewClient(b.client(t, "SASL_PLAINTEXT", as("admin"))).CreateTopic(t.Context(), 1, 1, nil, "jobs"); err != nil {
		t.Fatal(err)
	}
	accesstest.Allow(t, b.access, "User:shop", access.Group, "workers", access.Read)
	accesstest.Allow(t, b.access, "User:shop", access.Topic, "jobs", access.Describe)
	if err := admin.alterGroup("workers", "share.auto.offset.reset=earliest"); err != nil {
		t.Fatal(err)
	}
	admin.produceMessages("jobs", 1)
	m := newShareMember(t, b.Addr(), "workers", "a", "jobs")
	m.wireClient = b.dialAs(t, "shop")
	m.join()

	_, err := m.tryFetch(m.newFetch(1))
	expectError(t, "a fetch", err, kerr.TopicAuthorizationFailed)
	if strings.Contains(fmt.Sprint(err), "jobs") {
		t.Errorf("a client that has sent an id learns the topic's name: %v", err)
	}
	expectError(t, "a change of settings", m.alterGroup("workers", "share.delivery.count.limit=1"), kerr.GroupAuthorizationFailed)

	accesstest.Allow(t, b.access, "User:shop", access.Topic, "jobs", access.Read)
	m.expect("0#1")
}
