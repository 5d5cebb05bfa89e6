package parked

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/wait"
)

// errLost means that the hidden queue lacks a message. Only a repair of the log leads to that.
var errLost = errors.New("the message is no longer in the log")

// stored is a message with its entry.
type stored struct {
	entry
	batch  batch.Batch
	record batch.Raw
	err    error // why there is no batch
}

// read returns the messages of entries. They are valid until release is called.
func (c *Coordinator) read(entries []entry) (messages []stored, release func(), err error) {
	cursors, last := make([]store.Cursor, len(entries)), int64(-1)
	for i, e := range entries {
		cursors[i] = store.Cursor{Queue: queue.Parked, Offset: e.offset, MaxBytes: int(e.size), Before: e.offset + 1}
		last = max(last, e.offset)
	}
	if err := c.awaitVisible(last); err != nil {
		return nil, nil, err
	}

	// A read that is cancelled, or that exceeds its budget, returns empty parts. These would look like lost messages.
	const noBudget = 1 << 30
	result, err := c.store.Read(context.Background(), noBudget, cursors...)
	if err != nil {
		return nil, nil, err
	}

	messages = make([]stored, len(entries))
	for i, e := range entries {
		messages[i] = storedOf(e, &result.Parts[i])
	}
	return messages, result.Release, nil
}

// awaitVisible waits until the hidden queue can be read up to an offset. The index has an entry a moment before the
// high watermark passes its message, which would look lost until then.
func (c *Coordinator) awaitVisible(offset int64) error {
	const attempts = 5000
	for range attempts {
		bounds, _ := c.store.Bounds(queue.Parked) // without the queue, all offsets are beyond its end
		if bounds.HighWatermark >= min(offset+1, bounds.End) {
			return nil
		}
		if !wait.Sleep(c.ctx, time.Millisecond) {
			break
		}
	}
	return errors.New("a parked message is still being stored")
}

func storedOf(e entry, part *store.Part) stored {
	m := stored{entry: e, batch: part.Batches, err: part.Err}
	isOutside := errors.As(m.err, new(*store.OffsetError)) || errors.Is(m.err, store.ErrNoQueue)
	if isOutside || m.err == nil && (len(m.batch) == 0 || m.batch.BaseOffset() != e.offset) {
		m.err = errLost
	}
	if m.err == nil {
		m.err = m.batch.EachRaw(e.size, func(r batch.Raw) error {
			m.record = r
			return nil
		})
	}
	return m
}

// retryUnreadable is after how many ms a message is read again that could not be read.
const retryUnreadable = 60_000

// setAside adds to a record what becomes of a message that could not be read, so that it does not hold up others. A damaged
// one waits in a state for a while, since its file may be put back from a copy.
func (c *Coordinator) setAside(r *record, m *stored, state State, now int64) {
	if errors.Is(m.err, errLost) {
		c.noteLost(m.entry)
		r.removed = append(r.removed, m.entry)
		return
	}

	c.lossLog.Log(c.log, slog.LevelError, "a parked message can't be read, and is tried again in a minute; "+
		"`penstock log verify` names what is damaged", "topic", c.topicName(m.topic), "error", m.err)
	r.replace(m.entry, m.with(state, now+retryUnreadable))
}

func (c *Coordinator) noteLost(e entry) {
	c.metrics.count(outcomeLost, 1)
	c.lossLog.Log(c.log, slog.LevelError, "a repair of the log has taken out a parked message",
		"topic", c.topicName(e.topic), "state", e.state.String())
}
