package txn

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// request is one request of a producer in TestRequestsInEachState.
type request func(b *testBroker, p Producer) error

func addPartitionsRequest(queues ...queue.ID) request {
	return func(b *testBroker, p Producer) error { return b.addPartitions(p, queues...) }
}

func addGroupRequest(b *testBroker, p Producer) error { return b.addGroup(p, "g") }

func commitOffsetRequest(b *testBroker, p Producer) error { return b.commitOffset(p, "g", 1, 5) }

func commitRequest(b *testBroker, p Producer) error { return b.commitTransaction(p) }

func abortRequest(b *testBroker, p Producer) error { return b.abortTransaction(p) }

// produceRequest appends a record of a transaction. Records with an old epoch may be refused by the queue or by the
// coordinator; clients get the same error.
func produceRequest(q queue.ID, sequence int32) request {
	return func(b *testBroker, p Producer) error {
		_, err := b.produce(q, p, sequence, "v")
		var sequenceError *queue.SequenceError
		if errors.As(err, &sequenceError) && sequenceError.Kind == queue.FencedEpoch {
			return kerr.InvalidProducerEpoch
		}
		return err
	}
}

func produceIdempotentRequest(b *testBroker, p Producer) error {
	_, err := b.produceIdempotent(1, p, 0, "v")
	return err
}

// takeOverRequest makes somebody else the holder of the transactional id.
func takeOverRequest(b *testBroker, p Producer) error {
	_, err := b.initProducer(newcomer(p.TransactionalID), 1000)
	return err
}

// nextEpochRequest asks for the next epoch of the producer that sends it.
func nextEpochRequest(b *testBroker, p Producer) error {
	_, err := b.initProducer(p, 1000)
	return err
}

// These let another producer send a request.

func byOtherProducer(r request) request {
	return func(b *testBroker, p Producer) error { p.ProducerID += 7; return r(b, p) }
}

func byEarlierHolder(r request) request {
	return func(b *testBroker, p Producer) error { p.Epoch--; return r(b, p) }
}

func byLaterHolder(r request) request {
	return func(b *testBroker, p Producer) error { p.Epoch++; return r(b, p) }
}

// TestRequestsInEachState sends some requests to a transactional id, and checks the answer to the last one.
// The state that it leaves survives a restart.
func TestRequestsInEachState(t *testing.T) {
	add, produce := addPartitionsRequest, produceRequest
	none := []request(nil)

	for _, test := range []struct {
		name   string
		before []request
		last   request
		want   *kerr.Error
		state  State
	}{
		{"commit without a transaction", none, commitRequest, kerr.InvalidTxnState, Empty},
		{"abort without a transaction", none, abortRequest, nil, Empty},

		{"add partitions", none, add(1, 2, 1), nil, Ongoing},
		{"add the same partition again", []request{add(1)}, add(1), nil, Ongoing},
		{"add by another producer", none, byOtherProducer(add(1)), kerr.InvalidProducerIDMapping, Empty},
		{"add by an earlier holder", none, byEarlierHolder(add(1)), kerr.ProducerFenced, Empty},
		{"add by a later holder", none, byLaterHolder(add(1)), kerr.ProducerFenced, Empty},
		{"add a group", none, addGroupRequest, nil, Ongoing},

		{"commit", []request{add(1), produce(1, 0)}, commitRequest, nil, CompleteCommit},
		{"abort", []request{add(1), produce(1, 0)}, abortRequest, nil, CompleteAbort},
		{"commit twice", []request{add(1), commitRequest}, commitRequest, nil, CompleteCommit},
		{"abort twice", []request{add(1), abortRequest}, abortRequest, nil, CompleteAbort},
		{"abort after commit", []request{add(1), commitRequest}, abortRequest, kerr.InvalidTxnState, CompleteCommit},
		{"commit after abort", []request{add(1), abortRequest}, commitRequest, kerr.InvalidTxnState, CompleteAbort},
		{
			"commit by another producer",
			[]request{add(1)},
			byOtherProducer(commitRequest), kerr.InvalidProducerIDMapping, Ongoing,
		},
		{"commit by an earlier holder", []request{add(1)}, byEarlierHolder(commitRequest), kerr.ProducerFenced, Ongoing},
		{
			"abort the next transaction",
			[]request{add(1), produce(1, 0), commitRequest, add(1), produce(1, 1)},
			abortRequest, nil, CompleteAbort,
		},

		{"record without a transaction", none, produce(1, 0), kerr.InvalidTxnState, Empty},
		{"record for a partition not added", []request{add(1)}, produce(2, 0), kerr.InvalidTxnState, Ongoing},
		{
			"record after the end",
			[]request{add(1), produce(1, 0), commitRequest},
			produce(1, 1), kerr.InvalidTxnState, CompleteCommit,
		},
		{"record by an earlier holder", []request{add(1)}, byEarlierHolder(produce(1, 0)), kerr.InvalidProducerEpoch, Ongoing},
		{"record by a later holder", []request{add(1)}, byLaterHolder(produce(1, 0)), kerr.InvalidProducerEpoch, Ongoing},
		{
			"record by another producer",
			[]request{add(1)},
			byOtherProducer(produce(1, 0)), kerr.InvalidProducerIDMapping, Ongoing,
		},

		{"idempotent record without a transaction", none, produceIdempotentRequest, nil, Empty},
		{"idempotent record in a transaction", []request{add(1)}, produceIdempotentRequest, kerr.InvalidTxnState, Ongoing},
		{
			"idempotent record by an earlier holder",
			none, byEarlierHolder(produceIdempotentRequest), kerr.InvalidProducerEpoch, Empty,
		},

		{"offset of a group", []request{addGroupRequest}, commitOffsetRequest, nil, Ongoing},
		{"offset of a group not added", []request{add(1)}, commitOffsetRequest, kerr.InvalidTxnState, Ongoing},
		{
			"offset after the end",
			[]request{addGroupRequest, commitRequest},
			commitOffsetRequest, kerr.InvalidTxnState, CompleteCommit,
		},
		{
			"offset by an earlier holder",
			[]request{addGroupRequest},
			byEarlierHolder(commitOffsetRequest), kerr.ProducerFenced, Ongoing,
		},

		{"take over an open transaction", []request{add(1), produce(1, 0)}, takeOverRequest, nil, Empty},
		{"add after a take-over", []request{add(1), takeOverRequest}, add(1), kerr.ProducerFenced, Empty},
		{"record after a take-over", []request{add(1), takeOverRequest}, produce(1, 0), kerr.InvalidProducerEpoch, Empty},
		{
			"idempotent record after a take-over",
			[]request{takeOverRequest},
			produceIdempotentRequest, kerr.InvalidProducerEpoch, Empty,
		},
		{"next epoch after a take-over", []request{takeOverRequest}, nextEpochRequest, kerr.ProducerFenced, Empty},

		{"next epoch in a transaction", []request{add(1), produce(1, 0)}, nextEpochRequest, nil, Empty},
		{"next epoch again, as if the answer was lost", []request{nextEpochRequest}, nextEpochRequest, nil, Empty},
		{"next epoch for another producer", none, byOtherProducer(nextEpochRequest), kerr.ProducerFenced, Empty},
		{"next epoch for an earlier holder", none, byEarlierHolder(nextEpochRequest), kerr.ProducerFenced, Empty},
	} {
		t.Run(test.name, func(t *testing.T) {
			d := newTestDisk()
			b := mustStart(t, d, Config{}, 1, 2)
			b.mustInitProducer(t, newcomer("t"), 1000) // so that there is an earlier holder
			p := b.mustInitProducer(t, newcomer("t"), 1000)
			for i, r := range test.before {
				if err := r(b, p); err != nil {
					t.Fatalf("request %d: %v", i, err)
				}
			}

			err := test.last(b, p)

			if test.want == nil && err != nil || test.want != nil && !errors.Is(err, test.want) {
				t.Fatalf("the answer is %v, want %v", err, test.want)
			}
			record, _ := b.txns.Lookup("t")
			if record.State != test.state {
				t.Fatalf("the state is %s, want %s", record.State, test.state)
			}

			b.mustClose(t)
			b = mustStart(t, d.withoutIndex(), Config{})
			defer b.mustClose(t)
			restored, _ := b.txns.Lookup("t")
			if fmt.Sprintf("%+v", restored) != fmt.Sprintf("%+v", record) {
				t.Fatalf("after a restart the record is\n%+v, before it was\n%+v", restored, record)
			}
			if err := test.last(b, p); test.want != nil && !errors.Is(err, test.want) {
				t.Fatalf("after a restart the answer is %v, want %v", err, test.want)
			}
		})
	}
}

func TestUnknownTransactionalIDIsRefused(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{})
	defer b.mustClose(t)

	err := b.addPartitions(Producer{TransactionalID: "unknown", ProducerID: 1})

	if !errors.Is(err, kerr.InvalidProducerIDMapping) {
		t.Errorf("%v", err)
	}
}

func TestTransactionEndsAlthoughATopicWasDeleted(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{}, 1, 2)
	defer b.mustClose(t)
	p := b.mustInitProducer(t, newcomer("t"), 60_000)

	run(t,
		func() error { return b.addPartitions(p, 1, 2) },
		func() error { _, err := b.produce(1, p, 0, "a"); return err },
		func() error { _, err := b.produce(2, p, 0, "b"); return err },
		func() error { return b.store.DropQueue(1) },
		func() error { return b.commitTransaction(p) },
	)

	if got := b.readCommitted(t, 2); !slices.Equal(got, []string{"0=b"}) {
		t.Errorf("the partition that is left has %v", got)
	}
}

// startWithPendingOffset starts a broker, and commits an offset of group "g" in a transaction that stays open.
func startWithPendingOffset(t *testing.T, d testDisk) (*testBroker, Producer) {
	t.Helper()
	b := mustStart(t, d, Config{}, 1)
	p := b.mustInitProducer(t, newcomer("t"), 60_000)
	run(t,
		func() error { return b.addGroup(p, "g") },
		func() error { return b.commitOffset(p, "g", 1, 5) },
	)
	return b, p
}

func TestGroupWithPendingOffsetsCannotBeDeleted(t *testing.T) {
	b, _ := startWithPendingOffset(t, newTestDisk())
	defer b.mustClose(t)

	if err := b.groups.Delete("g"); !errors.Is(err, kerr.NonEmptyGroup) {
		t.Errorf("deleting the group: %v", err)
	}
}

func TestPendingOffsetsOfDeletedTopicsAreDeleted(t *testing.T) {
	d := newTestDisk()
	b, p := startWithPendingOffset(t, d)
	b.mustClose(t)
	b = mustStart(t, d, Config{})
	if !b.groups.HasPendingOffset("g", testTopic, 1) || b.committedOffset("g", 1) != -1 {
		t.Fatal("after a restart the offset is not pending")
	}

	b.groups.DeleteTopicOffsets(testTopic)

	if b.groups.HasPendingOffset("g", testTopic, 1) {
		t.Fatal("the offset is still pending")
	}
	run(t, func() error { return b.commitTransaction(p) })
	b.mustClose(t)
	b = mustStart(t, d.withoutIndex(), Config{})
	defer b.mustClose(t)
	if b.committedOffset("g", 1) != -1 {
		t.Error("the offset was committed")
	}
}

// TestTransactionalCommitsOfUnknownMembersAreRefused, if the request names a member (KIP-447).
func TestTransactionalCommitsOfUnknownMembersAreRefused(t *testing.T) {
	b, p := startWithPendingOffset(t, newTestDisk())
	defer b.mustClose(t)

	run(t, func() error { return b.addGroup(p, "new") })

	for groupID, want := range map[string]error{"g": kerr.UnknownMemberID, "new": kerr.IllegalGeneration} {
		_, err := b.txns.CommitOffsets(p, group.CommitRequest{Group: groupID, Generation: 3, MemberID: "m"})
		if !errors.Is(err, want) {
			t.Errorf("group %q: %v, want %v", groupID, err, want)
		}
	}
}
