package txn

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// scriptQueues get one record from each transaction of a script.
var scriptQueues = []queue.ID{1, 2, 3}

// script runs transactions one after the other. Transaction t1 appends a record with its name to each queue
// and commits offset 101 of a group, t2 commits offset 102, and so on. The script remembers which of them
// consumers have to see.
type script struct {
	broker     *testBroker
	recordSize int // how much longer records are than their transaction's name
	producer   Producer
	sequence   int32

	committed  []string // the transactions whose commit was answered
	unanswered string   // the transaction whose commit was requested, but not answered: consumers may see it
}

func (s *script) initProducer() (err error) {
	s.sequence = 0
	s.producer, err = s.broker.initProducer(newcomer("script"), 60_000)
	return err
}

// fill does everything in a transaction but its end.
func (s *script) fill(name string) error {
	if err := s.broker.addPartitions(s.producer, scriptQueues...); err != nil {
		return err
	}
	for _, q := range scriptQueues {
		value := name + "|" + strings.Repeat(".", s.recordSize)
		if _, err := s.broker.produce(q, s.producer, s.sequence, value); err != nil {
			return err
		}
	}
	s.sequence++

	if err := s.broker.addGroup(s.producer, "group"); err != nil {
		return err
	}
	return s.broker.commitOffset(s.producer, "group", 1, offsetOf(name))
}

// offsetOf returns the offset that a transaction commits.
func offsetOf(name string) int64 {
	var number int64
	if _, err := fmt.Sscanf(name, "t%d", &number); err != nil {
		panic(err)
	}
	return 100 + number
}

func (s *script) commit(name string) error {
	s.unanswered = name
	if err := s.broker.commitTransaction(s.producer); err != nil {
		return err
	}
	s.unanswered = ""
	s.committed = append(s.committed, name)
	return nil
}

// run runs the script until something fails.
func (s *script) run() error {
	return firstError(
		s.initProducer,
		func() error { return s.fill("t1") },
		func() error { return s.commit("t1") },
		func() error { return s.fill("t2") },
		func() error { return s.broker.abortTransaction(s.producer) },
		func() error { return s.fill("t3") },
		func() error { return s.commit("t3") },
		func() error { return s.fill("t4") },
		s.initProducer, // aborts t4
		func() error { return s.fill("t5") },
		func() error { return s.commit("t5") },
	)
}

// visibleTransactions returns the names of the transactions that consumers see in a queue.
func (s *script) visibleTransactions(t *testing.T, q queue.ID) (names []string) {
	t.Helper()
	for _, record := range s.broker.readCommitted(t, q) {
		_, value, _ := strings.Cut(record, "=")
		name, _, _ := strings.Cut(value, "|")
		names = append(names, name)
	}
	return names
}

// check compares what consumers see with what the script did: each transaction is in all queues and in the
// group, or nowhere. When the producer has come back, no transaction is open.
func (s *script) check(t *testing.T) {
	t.Helper()
	if err := s.initProducer(); err != nil {
		t.Fatal(err)
	}

	visible := s.visibleTransactions(t, 1)
	for _, q := range scriptQueues {
		if got := s.visibleTransactions(t, q); !slices.Equal(got, visible) {
			t.Fatalf("consumers see %v in queue 1, and %v in queue %d", visible, got, q)
		}
		s.broker.checkNoOpenTransaction(t, q)
	}

	want := slices.Clone(s.committed)
	if s.unanswered != "" && slices.Contains(visible, s.unanswered) {
		want = append(want, s.unanswered)
	}
	if !slices.Equal(visible, want) {
		t.Fatalf("consumers see %v, but %v were committed; the commit of %q was not answered",
			visible, s.committed, s.unanswered)
	}

	offset := int64(-1)
	if len(visible) > 0 {
		offset = offsetOf(visible[len(visible)-1])
	}
	if got := s.broker.committedOffset("group", 1); got != offset {
		t.Fatalf("consumers see %v, but the offset of the group is %d", visible, got)
	}
	if s.broker.groups.HasPendingOffset("group", testTopic, 1) {
		t.Fatal("an offset of the group is still pending")
	}
}

// TestTransactionsSurviveCrashes fails the disk at its first write or sync, then at the second, and so on.
// Each time it cuts the power there, and checks what consumers see after a restart: with and without the
// index, and with transactions that end in one append or in many.
func TestTransactionsSurviveCrashes(t *testing.T) {
	rng := rand.New(rand.NewPCG(testenv.Seed(t), 3))
	for _, maxAppendBytes := range []int{0, 1} {
		crashesByVisible := map[int]int{} // how many crashes left so many transactions visible
		for operation, isComplete := 0, false; !isComplete; operation++ {
			var visible int
			visible, isComplete = crashAt(t, rng, operation, Config{MaxAppendBytes: maxAppendBytes})
			crashesByVisible[visible]++
		}

		t.Logf("with at most %d bytes an append, so many crashes left so many transactions: %v",
			maxAppendBytes, crashesByVisible)
		for n := range 4 {
			if crashesByVisible[n] == 0 {
				t.Errorf("no crash left %d transactions", n)
			}
		}
	}
}

// crashAt runs the script until the disk fails at an operation, and returns how many transactions consumers
// see afterwards. isComplete is true if the script has ended before.
func crashAt(t *testing.T, rng *rand.Rand, operation int, cfg Config) (visible int, isComplete bool) {
	t.Helper()
	log, indexFS := disk.NewMem(), vfs.NewCrashableMem()
	s := &script{broker: mustStart(t, testDisk{log, indexFS}, cfg, scriptQueues...), recordSize: rng.IntN(3000)}
	var operationsLeft atomic.Int64
	operationsLeft.Store(int64(operation))
	log.SetFault(func(op disk.Op, _ string) error {
		if (op == disk.OpWrite || op == disk.OpSync) && operationsLeft.Add(-1) < 0 {
			return syscall.EIO
		}
		return nil
	})

	err := s.run()

	log.SetFault(func(disk.Op, string) error { return syscall.EIO }) // nothing that happens after the power cut counts
	unsynced := vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(100), RNG: rng}
	left := testDisk{index: indexFS.CrashClone(unsynced), log: log.Crash(rng)}
	_ = s.broker.close() // fails, because of the disk
	if operation%2 == 0 {
		left = left.withoutIndex()
	}

	for range 2 { // a second restart changes nothing
		var startErr error
		if s.broker, startErr = start(left, cfg); startErr != nil {
			t.Fatalf("starting after a crash at operation %d: %v", operation, startErr)
		}
		s.check(t)
		visible = len(s.broker.readCommitted(t, 1))
		s.broker.mustClose(t)
	}

	isComplete = operationsLeft.Load() >= 0
	if isComplete && len(s.committed) != 3 {
		t.Fatalf("the script committed %v: %v", s.committed, err)
	}
	return visible, isComplete
}

// TestPreparedTransactionIsFinished: when the outcome is in the log, but the disk was full before the end was
// complete, the transaction ends as soon as there is space again, or at the next start.
func TestPreparedTransactionIsFinished(t *testing.T) {
	for _, withRestart := range []bool{false, true} {
		for _, decided := range []outcome{commit, abort} {
			t.Run(fmt.Sprintf("restart=%t,commit=%t", withRestart, decided), func(t *testing.T) {
				d := newTestDisk()
				cfg := Config{MaxAppendBytes: 1}
				s := &script{broker: mustStart(t, d, cfg, scriptQueues...)}
				run(t, s.initProducer, func() error { return s.fill("t1") })
				s.prepareEnd(t, decided)

				endAs := func(o outcome) error { return finish(s.broker.txns.EndTransaction(s.producer, bool(o))) }
				if err := endAs(decided); !errors.Is(err, kerr.ConcurrentTransactions) {
					t.Fatalf("the same end again: %v", err)
				}
				if err := endAs(!decided); !errors.Is(err, kerr.InvalidTxnState) {
					t.Fatalf("the other end: %v", err)
				}
				if _, err := s.broker.initProducer(newcomer("script"), 1000); !errors.Is(err, kerr.ConcurrentTransactions) {
					t.Fatalf("taking over the transactional id: %v", err)
				}

				if withRestart {
					s.broker.mustClose(t)
					s.broker = mustStart(t, d, cfg)
				} else {
					s.broker.txns.finishPrepared()
				}

				if err := endAs(decided); err != nil {
					t.Fatalf("the same end after the transaction was finished: %v", err)
				}
				if decided == commit {
					s.committed = []string{"t1"}
				}
				s.check(t)
				s.broker.mustClose(t)
			})
		}
	}
}

// prepareEnd appends the decision on the transaction, as if that was the last thing for which there was space.
func (s *script) prepareEnd(t *testing.T, decided outcome) {
	t.Helper()
	c := s.broker.txns
	tx := c.lockTransaction("script")
	defer tx.mu.Unlock()
	prepared := tx.record
	prepared.State, _ = decided.states()
	if _, err := c.tryAppend(store.Buffered, recordEntry(&prepared)); err != nil {
		t.Fatal(err)
	}
	tx.record = prepared
}

// TestFullDiskChangesNothing: while the disk is full, requests are refused with an error after which clients
// try again. When there is space, the transaction goes on.
func TestFullDiskChangesNothing(t *testing.T) {
	for _, maxAppendBytes := range []int{0, 1} {
		d := newTestDisk()
		s := &script{broker: mustStart(t, d, Config{MaxAppendBytes: maxAppendBytes}, scriptQueues...)}
		run(t, s.initProducer, func() error { return s.fill("t1") })
		b, p := s.broker, s.producer
		d.log.SetFault(func(op disk.Op, _ string) error {
			if op == disk.OpCreate || op == disk.OpAllocate {
				return syscall.ENOSPC
			}
			return nil
		})
		b.fillLog(t, 4)

		_, takeOverErr := b.initProducer(newcomer("script"), 1000)
		_, newIDErr := b.initProducer(newcomer("new one"), 1000)
		for name, err := range map[string]error{
			"committing":             b.commitTransaction(p),
			"adding a partition":     b.addPartitions(p, 4),
			"adding a group":         b.addGroup(p, "another"),
			"committing an offset":   b.commitOffset(p, "group", 1, 101),
			"taking over the id":     takeOverErr,
			"a new transactional id": newIDErr,
		} {
			if !errors.Is(err, kerr.CoordinatorNotAvailable) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if r, _ := b.txns.Lookup("script"); r.State != Ongoing || r.Producer != p || len(r.Partitions) != 3 {
			t.Errorf("the transaction is %+v", r)
		}

		d.log.SetFault(nil)
		testenv.Eventually(t, 30*time.Second, "the producer can append again", func() bool {
			_, err := b.produce(1, p, s.sequence, "t1")
			return err == nil
		})
		run(t, func() error { return b.commitTransaction(p) })
		if got := b.committedOffset("group", 1); got != 101 {
			t.Errorf("the offset of the group is %d", got)
		}
		if got := b.readCommitted(t, 2); len(got) != 1 {
			t.Errorf("consumers see %v", got)
		}
		b.mustClose(t)
	}
}

// fillLog appends to a new queue until nothing fits into the log any more. It ends with small metadata
// records, which need the last free bytes.
func (b *testBroker) fillLog(t *testing.T, q queue.ID) {
	t.Helper()
	if err := b.store.OpenQueues(store.Policy{RetentionMs: -1, RetentionBytes: -1}, q); err != nil {
		t.Fatal(err)
	}

	large := strings.Repeat("x", 50_000)
	var err error
	for err == nil {
		_, err = b.producePlain(q, large)
	}
	if !errors.Is(err, store.ErrStorage) {
		t.Fatalf("filling the log: %v", err)
	}

	err = nil
	for n := 0; err == nil; n++ {
		_, err = b.initProducer(newcomer(fmt.Sprintf("%03d", n)), 1)
	}
}
