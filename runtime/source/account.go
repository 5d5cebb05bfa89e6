package source

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/transform"
)

// About how many bytes these take besides their content.
const (
	recordSize = 300
	topicSize  = 4 << 10 // in the task and its producers
)

// outgoingRecords is what a task with an account knows about its records on their way to the broker.
type outgoingRecords struct {
	gauge   *budget.Gauge
	portion int          // bytes since the last portion, as in the pacer
	last    atomic.Int64 // bytes of the record that has ended the turn, and that the producer may not have yet
}

// measureMemory has the task's account charged with what the plugin has sent, and with what the producers hold.
func (t *Task) measureMemory() {
	t.cfg.Account.Measure(budget.Tasks, t.stream.MemorySize)
	t.outgoing.gauge = t.cfg.Account.Measure(budget.Outgoing, func() int {
		return int(t.outgoing.last.Load() + t.producers.buffered() + bufferedIn(t.cfg.TransactionalProducer))
	})
}

// countOutgoing is called with each record before it is produced. After a portion it ends the turn, since the task may have
// to wait for the broker then, and for room.
func (t *Task) countOutgoing(record *kgo.Record) {
	bytes := len(record.Key) + len(record.Value)
	for _, h := range record.Headers {
		bytes += len(h.Key) + len(h.Value)
	}

	if t.outgoing.portion += bytes; t.outgoing.portion >= portionBytes {
		t.outgoing.portion = 0
		t.outgoing.last.Store(int64(bytes))
		t.chargeAndEndTurn()
	}
}

// takeTurn is called before each row. The record before it is in the producer by then.
func (t *Task) takeTurn(work context.Context) error {
	if t.outgoing.last.Load() != 0 {
		t.outgoing.last.Store(0)
		t.outgoing.gauge.Update()
	}
	return t.cfg.Account.TakeTurn(work)
}

// endTurn is called before the task waits for something, while it holds no record that the producer does not have.
func (t *Task) endTurn() {
	if t.cfg.Account != nil {
		t.outgoing.last.Store(0)
		t.chargeAndEndTurn()
	}
}

func (t *Task) chargeAndEndTurn() {
	t.record = transform.Record{} // it may be large, and is not charged
	t.outgoing.gauge.Update()
	t.cfg.Account.EndTurn()
}
