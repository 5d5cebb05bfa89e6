package eventbus

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// heldProducer acknowledges a group when the test says so. It refuses records with the key "bad".
type heldProducer struct {
	groups      chan int // their sizes
	acknowledge chan struct{}
}

func newHeldProducer() heldProducer {
	return heldProducer{groups: make(chan int, 100), acknowledge: make(chan struct{})}
}

func (h heldProducer) ProduceSync(_ context.Context, records ...*kgo.Record) (results kgo.ProduceResults) {
	h.groups <- len(records)
	<-h.acknowledge

	for _, r := range slices.Backward(records) { // a client reports partitions in any order
		result := kgo.ProduceResult{Record: r}
		if string(r.Key) == "bad" {
			result.Err = kerr.MessageTooLarge
		}
		results = append(results, result)
	}
	return results
}

func (heldProducer) Close() {}

// publish begins to write a record, and returns the channel for its outcome.
func (h heldProducer) publish(p *publisher, r *kgo.Record) chan error {
	outcome := make(chan error, 1)
	go func() {
		failures, err := p.write(func(int32) (producer, error) { return h, nil }, []*kgo.Record{r})
		outcome <- errors.Join(err, failures[r])
	}()
	synctest.Wait()
	return outcome
}

func TestRequestsShareTheNextGroupAndGetTheirOwnOutcomes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p publisher
		h := newHeldProducer()
		first := h.publish(&p, &kgo.Record{})
		good, bad := h.publish(&p, &kgo.Record{}), h.publish(&p, &kgo.Record{Key: []byte("bad")})
		if len(h.groups) != 1 || len(first) > 0 {
			t.Fatalf("%d groups were sent, and %d acknowledged; want 1 and 0", len(h.groups), len(first))
		}

		h.acknowledge <- struct{}{}
		synctest.Wait()
		if len(good) > 0 {
			t.Fatal("a record was acknowledged with the group before its own")
		}
		h.acknowledge <- struct{}{}

		if a, b := <-h.groups, <-h.groups; a != 1 || b != 2 {
			t.Errorf("the groups have %d and %d records, want 1 and 2", a, b)
		}
		if a, b, c := <-first, <-good, <-bad; a != nil || b != nil || !errors.Is(c, kerr.MessageTooLarge) {
			t.Errorf("the outcomes are %v, %v and %v", a, b, c)
		}
	})
}

func TestPublisherIsBoundedWhileTheBrokerHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p publisher
		h := newHeldProducer()
		half := make([]byte, maxPendingBytes/2-100) // a record counts with the header of a batch
		first, second := h.publish(&p, &kgo.Record{Value: half}), h.publish(&p, &kgo.Record{Value: half})

		time.Sleep(2 * maxGatherTime)
		if len(h.groups) != 2 {
			t.Error("a group waits for one that hangs")
		}
		if a, b := <-first, <-second; !errors.Is(a, errTimeout) || !errors.Is(b, errTimeout) {
			t.Errorf("the outcomes are %v and %v, want timeouts", a, b)
		}
		if err := <-h.publish(&p, &kgo.Record{Value: half[:200]}); !errors.Is(err, errBacklog) {
			t.Errorf("beyond the limit the outcome is %v", err)
		}

		close(h.acknowledge)
		synctest.Wait()
		if err := <-h.publish(&p, &kgo.Record{Value: half}); err != nil {
			t.Errorf("when the broker is back the outcome is %v", err)
		}
	})
}
