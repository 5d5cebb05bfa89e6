package rocketmq

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/partitioner"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/wait"
)

func TestConcurrentSendsGetTheirOwnOffsetsAndErrors(t *testing.T) {
	const partitions, limit = 3, 2000
	h := newHarness(t)
	h.createTopic("small", partitions, map[string]string{topic.MaxMessageBytes: fmt.Sprint(limit)})
	h.createTopic("large", partitions, nil)
	c, random := h.client("producer"), rand.New(rand.NewPCG(1, 2))
	messages := make([]*v2.Message, 600)
	for i := range messages {
		size := []int{1, 300, 1000, limit, 20_000}[random.IntN(5)]
		messages[i] = newMessage([]string{"small", "large"}[i%2], strings.Repeat("b", size))
		if random.IntN(2) == 0 {
			messages[i].SystemProperties.MessageGroup = new(fmt.Sprint(random.IntN(10)))
		}
	}

	responses := make([]*v2.SendMessageResponse, len(messages))
	var senders sync.WaitGroup
	for i, m := range messages {
		senders.Go(func() { responses[i], _ = c.SendMessage(c.ctx, &v2.SendMessageRequest{Messages: []*v2.Message{m}}) })
	}
	senders.Wait()
	h.cutPower(random)

	type place struct{ partition, offset, copies int }
	stored := map[string]place{}
	for _, name := range []string{"small", "large"} {
		for partition := range partitions {
			records := h.records(name, int32(partition))
			if !slices.IsSortedFunc(records, func(a, b batch.Record) int { return cmp.Compare(a.Time, b.Time) }) {
				t.Errorf("store times go back in partition %d of %s", partition, name)
			}
			for offset, r := range records {
				id := string(message.Header(r, message.HeaderID))
				stored[id] = place{partition, offset, stored[id].copies + 1}
			}
		}
	}
	for i, m := range messages {
		at, resp, group := stored[m.SystemProperties.MessageId], responses[i], m.SystemProperties.GetMessageGroup()
		switch {
		case m.Topic.Name == "small" && len(m.Body) >= limit:
			if resp.GetStatus().GetCode() != v2.Code_MESSAGE_BODY_TOO_LARGE || at.copies != 0 {
				t.Errorf("message %d is too large, got %v, and is at %+v", i, resp, at)
			}
		case resp.GetStatus().GetCode() != v2.Code_OK || at.copies != 1 || resp.Entries[0].Offset != int64(at.offset):
			t.Errorf("message %d got %v, and is at %+v", i, resp, at)
		case group != "" && int32(at.partition) != partitioner.Of([]byte(group), partitions):
			t.Errorf("message %d of group %s is at %+v", i, group, at)
		}
	}
}

func TestSharedBatchesAreSmallAndTakeTurns(t *testing.T) {
	const partitions = 4
	h := newHarness(t)
	m := &outgoing{topic: h.createTopic("spread", partitions, nil), record: batch.Record{Value: make([]byte, 1000)}}

	var r *round
	for range 120 {
		r, _, _, _ = h.gather(m, message.SizeInBatch(m.record))
	}

	isUsed := map[int32]bool{}
	for _, b := range r.batches {
		isUsed[b.partition] = true
		if size := len(batch.Encode(nil, 0, b.records...)); size > maxSharedBatchBytes {
			t.Errorf("a batch has %d bytes", size)
		}
	}
	if len(r.batches) != partitions || len(isUsed) != partitions {
		t.Errorf("%d batches go to %d partitions, want %d of each", len(r.batches), len(isUsed), partitions)
	}
}

func TestMessagesOfARoundThatTheLogRefusesGoAlone(t *testing.T) {
	h := newHarness(t)
	r := &round{appended: make(chan struct{}), done: make(chan struct{})}
	records := []batch.Record{{Value: make([]byte, 1<<19)}}
	for range 17 { // more than a quarter of a segment
		r.batches = append(r.batches, &sharedBatch{topic: h.Topics.Get("orders"), records: records})
	}

	h.appendRound(r)
	<-r.done

	if b := r.batches[0]; !b.isRefused || len(h.records("orders", 0)) > 0 {
		t.Errorf("the batch is not to be sent again, and has the error %v", b.err)
	}
}

// faultyBackend panics once in a part of a shared send.
type faultyBackend struct {
	store.API
	serving.Meter
	panicsInAppend, panicsInCount atomic.Bool
}

func (f *faultyBackend) Append(d store.Durability, entries ...store.Entry) *store.PendingAppend {
	if f.panicsInAppend.Swap(false) {
		panic("in the append")
	}
	return f.API.Append(d, entries...)
}

func (f *faultyBackend) CountProduced(string, int, int) {
	if f.panicsInCount.Swap(false) {
		panic("after the append")
	}
}

func TestPanicInASharedSendFailsOnlyItsRound(t *testing.T) {
	faulty := &faultyBackend{}
	h := newHarness(t, func(h *harness) {
		h.expectedPanics = 2
		h.editBackend = func(b *Backend) { faulty.API, faulty.Meter, b.Store, b.Meter = b.Store, b.Meter, faulty, faulty }
	})
	c := h.client("producer")

	for _, fault := range []*atomic.Bool{&faulty.panicsInAppend, &faulty.panicsInCount} {
		fault.Store(true)

		expectCode(t, c.trySend(newMessage("orders", "fails")).Status, v2.Code_INTERNAL_SERVER_ERROR)
		h.gatherer.mu.Lock()
		done := h.gatherer.lastDone
		h.gatherer.mu.Unlock()
		if !wait.IsClosed(done) {
			t.Error("the other requests of the round would wait for ever")
		}
		c.send(newMessage("orders", "works"))
	}
}
