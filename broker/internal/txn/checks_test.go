package txn

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// TestTimedOutTransactionIsAborted: the producer is fenced, but can go on with its next epoch.
func TestTimedOutTransactionIsAborted(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{CheckInterval: time.Millisecond}, 1)
	defer b.mustClose(t)
	late := b.mustInitProducer(t, newcomer("t"), 60_000)
	run(t,
		func() error { return b.addPartitions(late, 1) },
		func() error { return b.addGroup(late, "g") },
		func() error { _, err := b.produce(1, late, 0, "late"); return err },
		func() error { return b.commitOffset(late, "g", 1, 5) },
	)

	open := b.txns.lockTransaction("t")
	open.startedAt = open.startedAt.Add(-time.Minute)
	open.mu.Unlock()
	testenv.Eventually(t, 30*time.Second, "the transaction is aborted", func() bool {
		r, _ := b.txns.Lookup("t")
		return r.State == CompleteAbort && b.metric(t, "transactions_timed_out_total") > 0
	})

	b.checkNoOpenTransaction(t, 1)
	if got := b.readCommitted(t, 1); len(got) != 0 {
		t.Errorf("consumers read %v", got)
	}
	if b.committedOffset("g", 1) != -1 || b.groups.HasPendingOffset("g", testTopic, 1) {
		t.Error("the group has an offset, or is going to have one")
	}
	if err := b.commitTransaction(late); !errors.Is(err, kerr.ProducerFenced) {
		t.Errorf("committing the aborted transaction: %v", err)
	}
	if _, err := b.produce(1, late, 1, "later"); err == nil {
		t.Error("the fenced producer can still append")
	}

	next := b.mustInitProducer(t, late, 60_000)
	if next.Epoch != late.Epoch+1 {
		t.Errorf("%+v became %+v", late, next)
	}
	run(t,
		func() error { return b.addPartitions(next, 1) },
		func() error { _, err := b.produce(1, next, 0, "on time"); return err },
		func() error { return b.commitTransaction(next) },
	)
	if got := b.readCommitted(t, 1); !slices.Equal(got, []string{"2=on time"}) {
		t.Errorf("consumers read %v", got)
	}
	for name, want := range map[string]float64{
		"transactions_committed_total": 1,
		"transactions_aborted_total":   1,
		"transactions_timed_out_total": 1,
		"transactions_open":            0,
		"transactions_oldest_seconds":  0,
		"transactional_ids":            1,
	} {
		if got := b.metric(t, name); got != want {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}

// TestTimeoutInTheLastEpochFencesTheProducer: the producer then gets a new producer id, and nobody can use
// the old one.
func TestTimeoutInTheLastEpochFencesTheProducer(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{}, 1)
	defer b.mustClose(t)
	last := b.setEpoch(b.mustInitProducer(t, newcomer("t"), 1), MaxEpoch)
	run(t,
		func() error { return b.addPartitions(last, 1) },
		func() error { _, err := b.produce(1, last, 0, "late"); return err },
	)
	time.Sleep(2 * time.Millisecond) // longer than the timeout of the transaction
	b.txns.abortTimedOut()

	next := b.mustInitProducer(t, last, 1000)

	if next.ProducerID == last.ProducerID || next.Epoch != 0 {
		t.Fatalf("%+v became %+v", last, next)
	}
	if r, _ := b.txns.Lookup("t"); r.PreviousProducerID != last.ProducerID {
		t.Errorf("the previous producer id is %d, want %d", r.PreviousProducerID, last.ProducerID)
	}
	if _, err := b.produce(1, last, 1, "fenced"); err == nil {
		t.Error("the old producer id can append to a transaction")
	}
	if _, err := b.produceIdempotent(1, last, 1, "fenced"); err == nil {
		t.Error("the old producer id can append")
	}
	if repeated := b.mustInitProducer(t, last, 1000); repeated != next {
		t.Errorf("a repeated request was answered with %+v, want %+v", repeated, next)
	}
}

// TestIdleTransactionalIDsExpire: whoever asks for the id later gets it with a new producer id.
func TestIdleTransactionalIDsExpire(t *testing.T) {
	d := newTestDisk()
	cfg := Config{TransactionalIDExpiration: time.Hour}
	b := mustStart(t, d, cfg, 1)
	idle := b.mustInitProducer(t, newcomer("idle"), 1000)
	active := b.mustInitProducer(t, newcomer("active"), 1000)
	run(t, func() error { return b.addPartitions(active, 1) })

	b.txns.expireTransactionalIDs()
	if _, exists := b.txns.Lookup("idle"); !exists {
		t.Fatal("the id expired before its time")
	}
	b.txns.cfg.TransactionalIDExpiration = time.Nanosecond
	time.Sleep(2 * time.Millisecond)
	b.txns.expireTransactionalIDs()

	for range 2 {
		if _, exists := b.txns.Lookup("idle"); exists {
			t.Fatal("the idle id is still known")
		}
		if r, exists := b.txns.Lookup("active"); !exists || r.State != Ongoing {
			t.Fatal("an id with an open transaction expired")
		}
		b.mustClose(t)
		b = mustStart(t, d.withoutIndex(), cfg)
	}
	defer b.mustClose(t)
	if err := b.addPartitions(idle, 1); !errors.Is(err, kerr.InvalidProducerIDMapping) {
		t.Errorf("adding partitions with an expired id: %v", err)
	}
	if next := b.mustInitProducer(t, newcomer("idle"), 1000); next.ProducerID == idle.ProducerID {
		t.Errorf("%+v became %+v", idle, next)
	}
}

// TestIdleProducersExpire: queues forget a producer that appends nothing, unless its transaction is open.
func TestIdleProducersExpire(t *testing.T) {
	cfg := Config{CheckInterval: time.Millisecond, ProducerExpiration: 20 * time.Millisecond}
	b := mustStart(t, newTestDisk(), cfg, 1)
	defer b.mustClose(t)
	transactional := b.mustInitProducer(t, newcomer("t"), 60_000)
	run(t,
		func() error { return b.addPartitions(transactional, 1) },
		func() error { _, err := b.produce(1, transactional, 0, "open"); return err },
		func() error { _, err := b.produceIdempotent(1, Producer{ProducerID: 5000}, 0, "idle"); return err },
	)

	testenv.Eventually(t, 30*time.Second, "one of the producers expires", func() bool {
		producers, err := b.store.Producers(1, nil)
		if err != nil {
			t.Fatal(err)
		}
		return len(producers) == 1
	})

	producers, err := b.store.Producers(1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(producers) != 1 || producers[0].ID != transactional.ProducerID || producers[0].TransactionStart != 0 {
		t.Errorf("%+v are left", producers)
	}
}
