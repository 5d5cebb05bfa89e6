package serve

import (
	"errors"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/connectpb"
	"github.com/penstockio/penstock/connect-api/internal/wire"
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

	failedMu      sync.Mutex
	failed        []*connectpb.Failed        // not sent yet
	isUnconfirmed bool                       // a record has failed since the last takeUnconfirmed
	hasFailed     map[connectapi.Origin]bool // since beginBatch; a method that is retried may fail a record again
}

func (r *durableReporter) init(t *taskStream) {
	r.stream, r.pending = t, connectapi.Offsets{}
	r.hasFailed = map[connectapi.Origin]bool{}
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

// beginBatch is called before the task gets a batch for the first time.
func (r *durableReporter) beginBatch() {
	r.failedMu.Lock()
	defer r.failedMu.Unlock()
	clear(r.hasFailed)
}

// addFailed is called when the task fails a single record. A Committer may do that from any goroutine, at any
// time before the commit that includes the record.
func (r *durableReporter) addFailed(record *connectapi.Record, err error) {
	if err == nil {
		err = errors.New("the connector gave no reason")
	}
	e := connectapi.AsError(err)
	if e.Kind == connectapi.System { // a plain error; here it is about the record
		e = &connectapi.Error{Kind: connectapi.Data, Err: err, Trace: e.Trace}
	}
	origin := record.Original
	failed := &connectpb.Failed{
		Record:  &connectpb.PartitionOffset{Topic: origin.Topic, Partition: origin.Partition, Offset: origin.Offset},
		Failure: wire.EncodeError(e),
	}

	r.failedMu.Lock()
	defer r.failedMu.Unlock()
	if !r.hasFailed[origin] {
		r.hasFailed[origin] = true
		r.failed = append(r.failed, failed)
		r.isUnconfirmed = true
	}
}

// takeUnconfirmed reports whether a record has failed since the last call.
func (r *durableReporter) takeUnconfirmed() bool {
	r.failedMu.Lock()
	defer r.failedMu.Unlock()

	isUnconfirmed := r.isUnconfirmed
	r.isUnconfirmed = false
	return isUnconfirmed
}

// send sends offsets. The failed records below them come first, since the worker has to handle them before it
// commits the offsets. Callers outside this type call sendPending first, so that no older offsets follow these.
func (r *durableReporter) send(offsets connectapi.Offsets) error {
	r.failedMu.Lock()
	failed := r.failed
	r.failed = nil
	r.failedMu.Unlock()

	for _, f := range failed {
		if err := r.stream.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Failed{Failed: f}}); err != nil {
			return err
		}
	}
	if len(offsets) == 0 {
		return nil
	}
	return r.stream.send(&connectpb.FromSink{Msg: &connectpb.FromSink_Durable{Durable: wire.EncodeOffsets(offsets)}})
}
