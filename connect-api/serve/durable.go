package serve

import (
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// durableInterval is the shortest time between two messages about the offsets of a task that is no Committer.
// Such a task makes every batch durable, and a message for each would be expensive.
const durableInterval = 5 * time.Millisecond

// durableReporter reports to the worker below which offsets the records of a sink task are durable, and which
// records could not be written.
type durableReporter struct {
	stream *taskStream

	mu          sync.Mutex         // also held while pending is sent, so that offsets don't go backwards
	pending     connectapi.Offsets // not sent yet
	sentAt      time.Time
	timer       *time.Timer // sends pending
	isScheduled bool        // the timer runs

	failures *failures
}

func (r *durableReporter) init(t *taskStream, f *failures) {
	r.stream, r.failures, r.pending = t, f, connectapi.Offsets{}
	r.timer = time.AfterFunc(time.Hour, func() { _ = r.sendPending() }) // add sets the real time
}

// close stops the timer.
func (r *durableReporter) close() {
	r.timer.Stop()
}

// add is called with the offsets that follow a batch when it is durable. They are sent at once, or soon if
// the last ones were sent a moment ago.
func (r *durableReporter) add(nextOffsets []connectpb.NextOffset) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range nextOffsets {
		r.pending[connectapi.TopicPartition{Topic: n.Topic, Partition: n.Partition}] = n.Offset
	}
	if r.isScheduled {
		return nil
	}
	if elapsed := time.Since(r.sentAt); elapsed < durableInterval {
		r.isScheduled = true
		r.timer.Reset(durableInterval - elapsed)
		return nil
	}
	return r.sendPendingLocked()
}

// sendPending sends the offsets that were added and not sent yet.
func (r *durableReporter) sendPending() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isScheduled = false
	return r.sendPendingLocked()
}

func (r *durableReporter) sendPendingLocked() error {
	if len(r.pending) == 0 {
		return nil
	}
	r.sentAt = time.Now()
	err := r.send(r.pending)
	clear(r.pending)
	return err
}

// send sends offsets. The failed records below them come first, since the worker has to handle them before it
// commits the offsets. Callers outside this type call sendPending first, so that no older offsets follow these.
func (r *durableReporter) send(offsets connectapi.Offsets) error {
	if r.failures.endTask {
		offsets = r.failures.limit(offsets)
	} else if err := r.sendFailed(); err != nil {
		return err
	}

	if len(offsets) == 0 {
		return nil
	}
	return r.stream.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Durable{Durable: wire.EncodeOffsets(offsets)}})
}

// sendFailed sends the failed records that were not sent yet.
func (r *durableReporter) sendFailed() error {
	for _, f := range r.failures.takeUnsent() {
		if err := r.stream.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Failed{Failed: f}}); err != nil {
			return err
		}
	}
	return nil
}
