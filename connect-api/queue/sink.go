package queue

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Producer sends the messages of one connection. It reports their outcomes with [Window.Confirm], and calls [Connection.Fail]
// when the connection breaks. Its methods are never called at the same time.
//
// Some brokers end the connection because of a message, and do not say which. Then the cause should be a
// [connectapi.DataError]. The task sends the unconfirmed messages again one by one, and fails the record with which
// that happens again.
type Producer interface {
	// Send sends the message of a record, and does not wait for its outcome. Numbers count from 0 for each connection. The
	// record's memory is only valid during the call, and the context ends with the connection.
	//
	// If the record can't become a message, Send returns a [connectapi.DataError]. The record fails, and the next one
	// gets its number.
	Send(ctx context.Context, number uint64, record *connectapi.Record) error

	// Flush sends what the client has buffered. It is called before the task waits for outcomes.
	Flush() error

	// Close disconnects. It is also called after a failure.
	Close()
}

// NewSinkTask returns a task that writes to a broker. It calls connect whenever it has records and no connection.
func NewSinkTask(task connectapi.TaskContext, options Options, connect func(*Window) (Producer, error)) connectapi.SinkTask {
	options = options.withDefaults()
	return &sinkTask{
		options: options,
		connect: connect,
		outage:  outage{status: connectapi.NewStatus(task), broker: options.Broker},
		pending: make([]pendingRecord, options.MaxInFlight),
	}
}

type sinkTask struct {
	options Options
	connect func(*Window) (Producer, error)
	outage  outage

	// These belong to the connection. The producer is nil if there is none.
	producer    Producer
	window      *Window
	pending     []pendingRecord // a ring, by the numbers of the messages
	sent        uint64
	unconfirmed int

	// These count records of the current batch, which Write gets again after an error.
	done      int // have an outcome (I4)
	suspected int // are sent one by one
}

type pendingRecord struct {
	record connectapi.Record
	index  int // in the batch
}

// Write implements [connectapi.SinkTask] (I3).
func (t *sinkTask) Write(ctx context.Context, records *connectapi.Records) error {
	if t.producer != nil && t.window.ctx.Err() != nil { // it was lost while the task was idle
		t.disconnect()
	}

	for {
		if err := t.ensureConnection(ctx); err != nil {
			return t.outage.report(ctx, err)
		}

		err := t.sendAll(ctx, records)
		if err == nil {
			t.done, t.suspected = 0, 0
			t.outage.end()
			return nil
		}

		t.window.Fail(err)
		cause := context.Cause(t.window.ctx)
		t.window.takeOutcomes(t.sent, t.finish)
		isCausedByMessage := connectapi.KindOf(cause) == connectapi.Data && t.unconfirmed > 0
		if isCausedByMessage {
			t.blame(cause)
		}
		t.disconnect()
		if !isCausedByMessage {
			return t.outage.report(ctx, cause)
		}
	}
}

func (t *sinkTask) ensureConnection(ctx context.Context) error {
	if t.producer != nil {
		return nil
	}

	window := newWindow(t.outage.status, t.options.MaxInFlight)
	var producer Producer
	var connectErr error
	cause := window.call(ctx, t.options.Timeout, func() error {
		producer, connectErr = t.connect(window)
		return connectErr
	})
	if connectErr != nil {
		return preferConfigError(connectErr, cause)
	}

	t.producer, t.window, t.sent, t.unconfirmed = producer, window, 0, 0
	return nil
}

// sendAll sends the records that have no outcome yet, and waits for theirs.
func (t *sinkTask) sendAll(ctx context.Context, records *connectapi.Records) error {
	defer t.window.watch(ctx, t.options.Timeout)()
	size := t.window.Size()

	index := -1
	for record := range records.All() {
		if index++; index < t.done {
			continue
		}
		if err := t.send(record, index); err != nil {
			return err
		}

		var err error
		if index < t.suspected {
			err = t.awaitOutcomes(0)
		} else if t.unconfirmed == size {
			err = t.awaitOutcomes(size / 2)
		}
		if err != nil {
			return err
		}
	}
	return t.awaitOutcomes(0)
}

func (t *sinkTask) send(record *connectapi.Record, index int) error {
	err := t.producer.Send(t.window.ctx, t.sent, record)
	if err != nil && connectapi.KindOf(err) == connectapi.Data && t.window.ctx.Err() == nil {
		record.Fail(err)
		return nil
	}

	// A message whose sending has failed may have reached the broker.
	*t.pendingAt(t.sent) = pendingRecord{record: *record, index: index}
	t.sent++
	t.unconfirmed++
	return err
}

func (t *sinkTask) pendingAt(number uint64) *pendingRecord {
	return &t.pending[number%uint64(len(t.pending))]
}

// awaitOutcomes waits until no more than some messages are unconfirmed.
func (t *sinkTask) awaitOutcomes(unconfirmed int) error {
	if err := t.producer.Flush(); err != nil {
		return err
	}

	for {
		if t.window.takeOutcomes(t.sent, t.finish); t.unconfirmed <= unconfirmed {
			return nil
		}
		select {
		case <-t.window.hasOutcomes:
		case <-t.window.ctx.Done():
			return t.window.ctx.Err()
		}
	}
}

// finish handles the outcome of the oldest unconfirmed message.
func (t *sinkTask) finish(number uint64, refusal error) {
	pending := t.pendingAt(number)
	if refusal != nil {
		pending.record.Fail(refusal)
	}

	t.done = pending.index + 1
	t.unconfirmed--
	*pending = pendingRecord{}
}

// blame is called when the broker has ended the connection because of one of the unconfirmed messages.
func (t *sinkTask) blame(cause error) {
	if t.unconfirmed == 1 {
		t.finish(t.sent-1, cause)
		t.suspected = 0
		return
	}
	t.suspected = t.pendingAt(t.sent-1).index + 1
}

func (t *sinkTask) disconnect() {
	if t.producer != nil {
		t.window.close(t.producer.Close)
		t.window.Unblock()
		t.producer = nil
		clear(t.pending)
	}
}

// Close implements [connectapi.SinkTask].
func (t *sinkTask) Close(context.Context) error {
	t.disconnect()
	return nil
}
