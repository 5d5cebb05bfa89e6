package txn

import (
	"errors"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestProducerIDsAreGivenOnce(t *testing.T) {
	d := newTestDisk()
	isGiven := map[int64]bool{}
	var mu sync.Mutex

	const restarts, producers = 3, 8
	for range restarts {
		b := mustStart(t, d, Config{})
		var wg sync.WaitGroup
		for range producers {
			wg.Go(func() {
				for range 2 * producerIDBlockSize / producers { // together two blocks
					id, err := b.txns.NewProducerID(t.Context())
					mu.Lock()
					if err != nil || isGiven[id] {
						t.Errorf("id %d: %v", id, err)
					}
					isGiven[id] = true
					mu.Unlock()
				}
			})
		}
		wg.Wait()
		b.mustClose(t)
	}

	if want := restarts * 2 * producerIDBlockSize; len(isGiven) != want {
		t.Errorf("%d ids were given, want %d", len(isGiven), want)
	}
}

func TestEpochsRiseAndSurviveRestarts(t *testing.T) {
	d := newTestDisk()
	b := mustStart(t, d, Config{})
	first := b.mustInitProducer(t, newcomer("t"), 1000)
	second := b.mustInitProducer(t, first, 1000)
	if first.Epoch != 0 || second.Epoch != 1 || second.ProducerID != first.ProducerID {
		t.Fatalf("%+v became %+v", first, second)
	}
	if _, err := b.initProducer(Producer{"t", first.ProducerID, 7}, 1000); !errors.Is(err, kerr.ProducerFenced) {
		t.Errorf("an epoch that nobody has: %v", err)
	}
	b.mustClose(t)

	b = mustStart(t, d, Config{})
	defer b.mustClose(t)
	if r, _ := b.txns.Lookup("t"); r.Producer != second {
		t.Errorf("after a restart the holder is %+v, want %+v", r.Producer, second)
	}
	if repeated := b.mustInitProducer(t, first, 1000); repeated != second {
		t.Errorf("a repeated request was answered with %+v, want %+v", repeated, second)
	}
}

func TestBadRequestsForProducerIDsAreRefused(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{})
	defer b.mustClose(t)

	for name, test := range map[string]struct {
		producer  Producer
		timeoutMs int32
		want      error
	}{
		"empty id":         {newcomer(""), 1000, kerr.InvalidRequest},
		"no timeout":       {newcomer("x"), 0, kerr.InvalidTransactionTimeout},
		"long timeout":     {newcomer("x"), 900_001, kerr.InvalidTransactionTimeout},
		"unknown producer": {Producer{"x", 5, 0}, 1000, kerr.ProducerFenced},
	} {
		if _, err := b.initProducer(test.producer, test.timeoutMs); !errors.Is(err, test.want) {
			t.Errorf("%s: %v, want %v", name, err, test.want)
		}
	}
}

// setEpoch gives the holder of a transactional id another epoch, as if it had asked for it that often.
func (b *testBroker) setEpoch(p Producer, epoch int16) Producer {
	t := b.txns.lockTransaction(p.TransactionalID)
	defer t.mu.Unlock()
	t.record.Epoch = epoch
	b.txns.appendCheck.update(&t.record)
	return t.record.Producer
}

func TestUsedUpEpochsLeadToNewProducerID(t *testing.T) {
	b := mustStart(t, newTestDisk(), Config{})
	defer b.mustClose(t)
	last := b.setEpoch(b.mustInitProducer(t, newcomer("t"), 1000), MaxEpoch)

	next := b.mustInitProducer(t, last, 1000)

	if next.ProducerID == last.ProducerID || next.Epoch != 0 {
		t.Errorf("%+v became %+v", last, next)
	}
}
