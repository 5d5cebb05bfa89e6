package txn

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
)

// countingStore counts the bytes of the metadata records that are appended.
type countingStore struct {
	store.API
	bytes int
}

func (s *countingStore) Append(d store.Durability, entries ...store.Entry) *store.PendingAppend {
	for _, e := range entries {
		s.bytes += len(e.Payload)
	}
	return s.API.Append(d, entries...)
}

func queuesUpTo(last queue.ID) (queues []queue.ID) {
	for q := range last {
		queues = append(queues, q+1)
	}
	return queues
}

func TestAddingToALargeTransactionWritesOnlyWhatIsNew(t *testing.T) {
	for name, makeLarge := range map[string]func(b *testBroker, p Producer) error{
		"many partitions": func(b *testBroker, p Producer) error { return b.addPartitions(p, queuesUpTo(500)...) },
		"long groups": func(b *testBroker, p Producer) error {
			add := func(letter string) error { return b.addGroup(p, strings.Repeat(letter, maxNameLength)) }
			return errors.Join(add("a"), add("b"), add("c"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := mustStart(t, newTestDisk(), Config{})
			defer b.mustClose(t)
			p := b.mustInitProducer(t, newcomer("t"), 60_000)
			run(t, func() error { return makeLarge(b, p) })
			counter := &countingStore{API: b.store}
			b.txns.store = counter

			run(t, func() error { return b.addPartitions(p, 1000) }, func() error { return b.addGroup(p, "g") })

			if counter.bytes > 200 {
				t.Errorf("a partition and a group took %d bytes", counter.bytes)
			}
		})
	}
}

func TestLargeTransactionsSurviveRestarts(t *testing.T) {
	for name, diskAfter := range map[string]func(testDisk) testDisk{
		"with the index":    func(d testDisk) testDisk { return d },
		"without the index": testDisk.withoutIndex,
	} {
		t.Run(name, func(t *testing.T) {
			d, cfg, queues := newTestDisk(), Config{MaxAppendBytes: 4 << 10}, queuesUpTo(100)
			b := mustStart(t, d, cfg, queues...)
			defer func() { b.mustClose(t) }()
			p := b.mustInitProducer(t, newcomer("t"), 60_000)
			restartAndCheck := func(state State, queues []queue.ID, groups ...string) {
				t.Helper()
				b.mustClose(t)
				d = diskAfter(d)
				b = mustStart(t, d, cfg)
				r, _ := b.txns.Lookup("t")
				if r.State != state || !slices.Equal(r.Partitions, partitions(queues...)) || !slices.Equal(r.Groups, groups) {
					t.Fatalf("got %s with %d partitions and groups %q", r.State, len(r.Partitions), r.Groups)
				}
			}

			for round := range 2 { // the second transaction must get nothing of the first
				group := fmt.Sprint("g", round)
				for _, q := range queues {
					run(t, func() error { return b.addPartitions(p, q) })
				}
				run(t, func() error { return b.addGroup(p, group) })
				restartAndCheck(Ongoing, queues, group)

				if _, err := b.produce(100, p, int32(round), "v"); err != nil {
					t.Fatal(err)
				}
				run(t, func() error { return b.commitTransaction(p) })
				restartAndCheck(CompleteCommit, nil)
				b.checkNoOpenTransaction(t, 100)
			}
		})
	}
}

func TestTransactionThatFitsIntoNoRecordEnds(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{MaxAppendBytes: 128 << 10}, 1)
	defer b.mustClose(t)
	p := b.mustInitProducer(t, newcomer("t"), 60_000)
	for queues := range slices.Chunk(queuesUpTo(50_000), 1000) { // more than a segment
		run(t, func() error { return b.addPartitions(p, queues...) })
	}

	run(t, func() error { return b.abortTransaction(p) })
}
