package txn

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// commitLog remembers which values producers have tried to commit, and for which of them they got an answer.
type commitLog struct {
	mu          sync.Mutex
	isRequested map[string]bool
	isAnswered  map[string]bool
	failures    int // how many producers were stopped by an error
}

func (l *commitLog) add(values map[string]bool, value string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	values[value] = true
}

// TestFencedProducersLeaveWholeTransactions: many producers take a few transactional ids from each other
// while they work, and transactions time out. Whatever was answered, each transaction is in all queues or in
// none.
func TestFencedProducersLeaveWholeTransactions(t *testing.T) {
	cfg := Config{CheckInterval: time.Millisecond, MaxAppendBytes: 700}
	b := mustStart(t, newTestDisk(), cfg, scriptQueues...)
	defer b.mustClose(t)
	commits := &commitLog{isRequested: map[string]bool{}, isAnswered: map[string]bool{}}

	seed := testenv.Seed(t)
	var wg sync.WaitGroup
	for worker := range 8 {
		rng := rand.New(rand.NewPCG(seed, uint64(worker)))
		wg.Go(func() {
			for n := range 60 {
				name, id := fmt.Sprintf("w%d-%d", worker, n), fmt.Sprintf("id%d", rng.IntN(4))
				if err := b.runSomeTransactions(rng, name, id, commits); err != nil {
					commits.mu.Lock()
					commits.failures++
					commits.mu.Unlock()
				}
			}
		})
	}
	wg.Wait()
	for i := range 4 { // ends the transactions that are still open
		b.mustInitProducer(t, newcomer(fmt.Sprintf("id%d", i)), 1000)
	}

	var visible []string // in the first queue
	for i, q := range scriptQueues {
		values := b.committedValues(t, q)
		if i == 0 {
			visible = values
		}
		if !slices.Equal(values, visible) {
			t.Errorf("consumers see %d transactions in queue 1, and %d in queue %d", len(visible), len(values), q)
		}
		b.checkNoOpenTransaction(t, q)
	}
	if len(slices.Compact(slices.Clone(visible))) != len(visible) {
		t.Error("consumers see a transaction twice")
	}
	for _, v := range visible {
		if !commits.isRequested[v] {
			t.Errorf("consumers see %s, which nobody tried to commit", v)
		}
	}
	for v := range commits.isAnswered {
		if _, isVisible := slices.BinarySearch(visible, v); !isVisible {
			t.Errorf("consumers don't see %s, though its commit was answered", v)
		}
	}
	if b.groups.HasPendingOffset("g", testTopic, 1) {
		t.Error("an offset of the group is still pending")
	}

	t.Logf("%d transactions are visible, %d were answered, %d producers were stopped",
		len(visible), len(commits.isAnswered), commits.failures)
	if len(commits.isAnswered) == 0 || commits.failures == 0 {
		t.Error("the producers did not disturb each other")
	}
}

// runSomeTransactions takes a transactional id, and runs up to three transactions with it.
func (b *testBroker) runSomeTransactions(rng *rand.Rand, name, id string, commits *commitLog) error {
	p, err := b.initProducer(newcomer(id), 1+rng.Int32N(50))
	if err != nil {
		return err
	}

	for i := range int32(1 + rng.IntN(3)) {
		value := fmt.Sprintf("%s.%d", name, i)
		if err := b.addPartitions(p, scriptQueues...); err != nil {
			return err
		}
		if err := b.addGroup(p, "g"); err != nil {
			return err
		}
		for _, q := range scriptQueues {
			if _, err := b.produce(q, p, i, value); err != nil {
				return err
			}
		}
		if err := b.commitOffset(p, "g", 1, 5); err != nil {
			return err
		}

		if rng.IntN(4) == 0 {
			return b.abortTransaction(p)
		}
		commits.add(commits.isRequested, value)
		if err := b.commitTransaction(p); err != nil {
			return err
		}
		commits.add(commits.isAnswered, value)
	}
	return nil
}

// committedValues returns the values that consumers see in a queue, sorted.
func (b *testBroker) committedValues(t *testing.T, q queue.ID) []string {
	t.Helper()
	var values []string
	for _, record := range b.readCommitted(t, q) {
		_, value, _ := strings.Cut(record, "=")
		values = append(values, value)
	}
	slices.Sort(values)
	return values
}
