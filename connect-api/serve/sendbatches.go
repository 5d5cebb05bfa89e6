package serve

import (
	"fmt"
	"time"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// sendLoop sends the batches that the read loop leaves to it, until reading has ended and everything was sent.
func (t *sourceTask) sendLoop() error {
	readingEnded, stopRequested := t.readingEnded, t.stopRequested // nil once they are closed
	var readDeadline <-chan time.Time                              // set after the stop
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()

	for {
		wasSent, delay, err := t.sendDueBatch()
		if err != nil {
			return err
		}
		if wasSent {
			continue
		}
		if readingEnded == nil && t.queue.isEmpty() {
			return nil
		}

		if delay == 0 {
			delay = time.Hour // until something changes
		}
		timer.Reset(delay)
		select {
		case <-t.queue.changed:
		case <-timer.C:
		case <-readingEnded:
			readingEnded, readDeadline = nil, nil
			t.queue.flush()
		case <-stopRequested:
			stopRequested = nil
			if readingEnded != nil {
				readDeadline = time.After(readTimeout)
			}
		case <-readDeadline:
			return fmt.Errorf("Read did not return within %v after stop", readTimeout)
		case <-t.ctx.Done():
			return t.ctx.Err()
		}
	}
}

// sendDueBatch sends the queued batch if it is due, or as many of its parts as there is credit for. Otherwise it returns
// how long to wait before the next attempt. A delay of 0 means to wait until the queue changes.
func (t *sourceTask) sendDueBatch() (wasSent bool, delay time.Duration, err error) {
	t.sendingBatch.Lock()
	defer t.sendingBatch.Unlock()

	for !t.worker.isSilent() {
		b, delay := t.queue.take()
		if b == nil {
			return wasSent, delay, nil
		}
		if err := t.sendQueuedBatch(b); err != nil || !b.hasNextPart {
			return true, 0, err
		}
		wasSent = true
	}
	return wasSent, livenessCheckInterval, nil
}

// sendQueuedBatch announces new schemas and routes, and sends the batch. The caller holds the lock sendingBatch.
func (t *sourceTask) sendQueuedBatch(b *queuedBatch) error {
	for _, s := range b.schemas {
		message := &connectpb.FromSource_Schema{Schema: wire.EncodeSchema(s.ID, s.Schema)}
		if err := t.send(&connectpb.FromSource{Msg: message}); err != nil {
			return err
		}
	}
	for _, r := range b.routes {
		message := &connectpb.FromSource_Route{Route: wire.EncodeRoute(r)}
		if err := t.send(&connectpb.FromSource{Msg: message}); err != nil {
			return err
		}
	}

	t.lastBatchID++
	t.acks.addSent(t.lastBatchID, b.marks) // before it is sent, since the acknowledgement may come at once
	return t.sendFrame(&connectpb.Frame{
		Field:         connectpb.SourceBatchField,
		IsBatch:       true,
		ID:            t.lastBatchID,
		Count:         uint32(b.rowCount),
		BaseTimestamp: b.baseTime,
		Positions:     wire.EncodeMarks(b.marks),
		Rows:          b.rows,
	})
}
