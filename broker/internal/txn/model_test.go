package txn

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// model is what transactions do, in the simplest way: it has each record with the number of its transaction,
// and how that ended.
type model struct {
	records map[queue.ID][]modelRecord
	ends    map[int]outcome // of the transactions that have ended, by number
	offsets map[groupPartition]int64
}

type modelRecord struct {
	offset      int64
	value       string
	transaction int // 0 if it belongs to none
}

type groupPartition struct {
	groupID string
	queue   queue.ID
}

// modelProducer is a transactional id, as its holder sees it.
type modelProducer struct {
	Producer
	earlier   []Producer // holders before
	sequences map[queue.ID]int32

	transaction    int // the number of the open one, 0 if there is none
	partitions     map[queue.ID]bool
	pendingOffsets map[groupPartition]int64
}

// committed returns what consumers with isolation.level=read_committed see in a queue.
func (m *model) committed(q queue.ID) []string {
	values := []string{}
	for _, r := range m.records[q] {
		end, hasEnded := m.ends[r.transaction]
		if r.transaction != 0 && !hasEnded {
			return values // they read only up to the oldest open transaction
		}
		if r.transaction == 0 || end == commit {
			values = append(values, fmt.Sprintf("%d=%s", r.offset, r.value))
		}
	}
	return values
}

// lastStable returns where the oldest open transaction of a queue begins, or the high watermark without one.
func (m *model) lastStable(q queue.ID, highWatermark int64) int64 {
	for _, r := range m.records[q] {
		if _, hasEnded := m.ends[r.transaction]; r.transaction != 0 && !hasEnded {
			return r.offset
		}
	}
	return highWatermark
}

// end ends the open transaction of a producer, if there is one.
func (m *model) end(p *modelProducer, o outcome) {
	if p.transaction != 0 {
		m.ends[p.transaction] = o
	}
	if o == commit {
		for k, offset := range p.pendingOffsets {
			m.offsets[k] = offset
		}
	}
	p.transaction = 0
	p.partitions = map[queue.ID]bool{}
	p.pendingOffsets = map[groupPartition]int64{}
}

// modelTest runs random requests, and compares the broker with the model.
type modelTest struct {
	t      *testing.T
	rng    *rand.Rand
	disk   testDisk
	cfg    Config
	broker *testBroker

	model        *model
	producers    []*modelProducer
	transactions int            // how many there were
	counts       map[string]int // how often each request was made
}

var modelQueues = []queue.ID{1, 2, 3, 4}

// TestTransactionsAgainstModel runs random transactions of several producers, which take over from each
// other. Some transactions time out. The broker restarts now and then, with and without its index.
func TestTransactionsAgainstModel(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	test := &modelTest{
		t:      t,
		rng:    rand.New(rand.NewPCG(testenv.Seed(t), 4)),
		disk:   newTestDisk(),
		model:  &model{map[queue.ID][]modelRecord{}, map[int]outcome{}, map[groupPartition]int64{}},
		counts: map[string]int{},
	}
	test.broker = mustStart(t, test.disk, test.cfg, modelQueues...)
	for i := range 4 {
		p := &modelProducer{Producer: newcomer(fmt.Sprintf("id%d", i))}
		test.model.end(p, abort)
		test.takeOver(p)
		test.producers = append(test.producers, p)
	}

	for step := range 1500 {
		test.randomRequest(step)
		if step%5 == 0 {
			test.compare()
		}
	}

	test.restart(test.disk.withoutIndex())
	test.compare()
	test.broker.mustClose(t)
	t.Log(test.counts)
}

func (test *modelTest) randomRequest(step int) {
	p := test.producers[test.rng.IntN(len(test.producers))]
	q := modelQueues[test.rng.IntN(len(modelQueues))]
	value := fmt.Sprintf("s%d", step)

	switch n := test.rng.IntN(100); {
	case n < 3:
		test.takeOver(p)
	case n < 20:
		test.addPartition(p, q)
	case n < 55:
		test.produce(p, q, value)
	case n < 60:
		offset, err := test.broker.producePlain(q, value)
		test.must("append a record without a producer", err)
		test.model.records[q] = append(test.model.records[q], modelRecord{offset, value, 0})
	case n < 70:
		test.commitOffset(p, groupPartition{fmt.Sprintf("g%d", test.rng.IntN(2)), q}, int64(step))
	case n < 88:
		if p.transaction != 0 {
			test.end(p, test.rng.IntN(3) > 0)
		}
	case n < 90:
		if p.transaction != 0 {
			test.timeOut(p)
		}
	case n < 94:
		if len(p.earlier) > 0 {
			test.useFencedProducer(p, q)
		}
	case n == 94:
		disk := test.disk
		if test.rng.IntN(2) == 0 {
			disk = disk.withoutIndex()
		}
		test.cfg.MaxAppendBytes = test.rng.IntN(2) // with one byte, no transaction fits into one append
		test.restart(disk)
	}
}

// must counts a request, and fails the test if it was refused.
func (test *modelTest) must(request string, err error) {
	test.t.Helper()
	test.counts[request]++
	if err != nil {
		test.t.Fatalf("%s: %v", request, err)
	}
}

// takeOver lets somebody else take the transactional id. That aborts its transaction.
func (test *modelTest) takeOver(p *modelProducer) {
	next, err := test.broker.initProducer(newcomer(p.TransactionalID), 60_000)
	test.must("take over", err)
	test.setHolder(p, next)
	test.model.end(p, abort)
}

func (test *modelTest) setHolder(p *modelProducer, next Producer) {
	if p.ProducerID >= 0 {
		p.earlier = append(p.earlier, p.Producer)
	}
	p.Producer, p.sequences = next, map[queue.ID]int32{}
}

func (test *modelTest) beginTransaction(p *modelProducer) {
	if p.transaction == 0 {
		test.transactions++
		p.transaction = test.transactions
	}
}

func (test *modelTest) addPartition(p *modelProducer, q queue.ID) {
	test.must("add a partition", test.broker.addPartitions(p.Producer, q))
	test.beginTransaction(p)
	p.partitions[q] = true
}

func (test *modelTest) produce(p *modelProducer, q queue.ID, value string) {
	offset, err := test.broker.produce(q, p.Producer, p.sequences[q], value)
	if !p.partitions[q] {
		if !errors.Is(err, ErrPartitionNotAdded) {
			test.t.Fatalf("appending to a partition that was not added: %v", err)
		}
		return
	}
	test.must("append a record", err)
	p.sequences[q]++
	test.model.records[q] = append(test.model.records[q], modelRecord{offset, value, p.transaction})
}

func (test *modelTest) commitOffset(p *modelProducer, k groupPartition, offset int64) {
	test.must("add a group", test.broker.addGroup(p.Producer, k.groupID))
	test.beginTransaction(p)
	test.must("commit an offset", test.broker.commitOffset(p.Producer, k.groupID, k.queue, offset))
	p.pendingOffsets[k] = offset
}

func (test *modelTest) end(p *modelProducer, isCommit bool) {
	test.must("end a transaction", finish(test.broker.txns.EndTransaction(p.Producer, isCommit)))
	test.model.end(p, outcome(isCommit))
	test.must("end it again", finish(test.broker.txns.EndTransaction(p.Producer, isCommit)))
}

// timeOut lets the timeout of a transaction pass. The producer then goes on with its next epoch.
func (test *modelTest) timeOut(p *modelProducer) {
	tx := test.broker.txns.lockTransaction(p.TransactionalID)
	tx.startedAt = tx.startedAt.Add(-time.Hour)
	tx.mu.Unlock()
	test.broker.txns.abortTimedOut()
	test.model.end(p, abort)

	next, err := test.broker.initProducer(p.Producer, 60_000)
	test.must("go on after a timeout", err)
	test.setHolder(p, next)
}

// useFencedProducer sends requests of an earlier holder. It may repeat a record that it appended in its time,
// which is no error, but appends nothing new.
func (test *modelTest) useFencedProducer(p *modelProducer, q queue.ID) {
	fenced := p.earlier[test.rng.IntN(len(p.earlier))]
	produce := test.broker.produce
	if test.rng.IntN(2) == 0 {
		produce = test.broker.produceIdempotent
	}

	end := test.broker.bounds(test.t, q).End
	_, err := produce(q, fenced, int32(test.rng.IntN(5)), "fenced")
	if err == nil && test.broker.bounds(test.t, q).End != end {
		test.t.Fatalf("%+v appended, the holder is %+v", fenced, p.Producer)
	}
	if err := test.broker.commitTransaction(fenced); err == nil {
		test.t.Fatalf("%+v committed, the holder is %+v", fenced, p.Producer)
	}
	test.counts["use a fenced producer"]++
}

func (test *modelTest) restart(d testDisk) {
	test.broker.mustClose(test.t)
	test.disk = d
	test.broker = mustStart(test.t, d, test.cfg)
	test.counts["restart"]++
}

func (test *modelTest) compare() {
	test.t.Helper()
	for _, q := range modelQueues {
		if got, want := test.broker.readCommitted(test.t, q), test.model.committed(q); !slices.Equal(got, want) {
			test.t.Fatalf("consumers see in queue %d\n%v, want\n%v", q, got, want)
		}
		bounds := test.broker.bounds(test.t, q)
		if want := test.model.lastStable(q, bounds.HighWatermark); bounds.LastStable != want {
			test.t.Fatalf("the last stable offset of queue %d is %d, want %d", q, bounds.LastStable, want)
		}
		test.compareOffset(groupPartition{"g0", q})
		test.compareOffset(groupPartition{"g1", q})
	}
}

func (test *modelTest) compareOffset(k groupPartition) {
	test.t.Helper()
	want, isCommitted := test.model.offsets[k]
	if !isCommitted {
		want = -1
	}
	if got := test.broker.committedOffset(k.groupID, k.queue); got != want {
		test.t.Fatalf("the offset of group %s in queue %d is %d, want %d", k.groupID, k.queue, got, want)
	}

	isPending := slices.ContainsFunc(test.producers, func(p *modelProducer) bool {
		_, exists := p.pendingOffsets[k]
		return exists
	})
	if got := test.broker.groups.HasPendingOffset(k.groupID, testTopic, int32(k.queue)); got != isPending {
		test.t.Fatalf("group %s has a pending offset in queue %d: %t, want %t", k.groupID, k.queue, got, isPending)
	}
}
