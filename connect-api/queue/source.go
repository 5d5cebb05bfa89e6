package queue

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/internal/wait"
)

// steadyAfter is how long a connection without messages must last to end an outage.
const steadyAfter = time.Second

// Consumer receives the messages of one connection. It passes them to [Inbox.Deliver], and calls [Connection.Fail] when the
// connection breaks. M is the client's type of a message.
type Consumer[M any] interface {
	// Append adds the record of a message to a batch. An error fails the task, and leaves the message with the broker. It may
	// run at the same time as Settle.
	Append(b *connectapi.Batch, message M) error

	// Settle acknowledges messages. They are always the oldest unsettled ones, in the order of their delivery, so a
	// cumulative acknowledgement of the last one is enough. The context ends with the connection.
	Settle(ctx context.Context, messages []M) error

	// Close sends acknowledgements that the client has buffered, and disconnects. It is also called after a failure.
	Close()
}

// Leaser is a [Consumer] whose broker delivers a message again after a time, and not when the connection ends.
type Leaser[M any] interface {
	// Lease returns that time.
	Lease() time.Duration

	// Extend renews the lease of messages whose records take long to become durable.
	Extend(ctx context.Context, messages []M) error

	// Release lets the broker deliver messages again at once. A stopping task calls it for those that are not settled.
	Release(ctx context.Context, messages []M) error
}

// NewSourceTask returns a task that reads from a broker. It calls connect whenever it has no connection.
func NewSourceTask[M any](
	task connectapi.TaskContext, options Options, connect func(*Inbox[M]) (Consumer[M], error),
) connectapi.SourceTask {
	return &sourceTask[M]{
		options: options.withDefaults(),
		connect: connect,
		outage:  outage{status: connectapi.NewStatus(task), broker: options.Broker},
	}
}

type sourceTask[M any] struct {
	options Options
	connect func(*Inbox[M]) (Consumer[M], error)
	outage  outage

	connections int64
	connectedAt time.Time
	pause       backoff.Backoff                 // after a connection that has not lasted
	current     atomic.Pointer[subscription[M]] // nil: not connected
}

// subscription is a connection with its consumer.
type subscription[M any] struct {
	inbox     *Inbox[M]
	consumer  Consumer[M]
	partition connectapi.Partition // of its positions; no other connection of the task has the same (I1)
	timeout   time.Duration
	settling  sync.Mutex // held during Settle, Extend, Release and Close
}

// Read implements [connectapi.SourceTask].
func (t *sourceTask[M]) Read(ctx context.Context, b *connectapi.Batch) error {
	s, err := t.subscribe(ctx)
	if err != nil {
		return t.outage.report(ctx, err)
	}

	messages := s.inbox.awaitUnread(ctx, steadyAfter)
	if cause := context.Cause(s.inbox.ctx); cause != nil && len(messages) == 0 {
		t.unsubscribe()
		return t.outage.report(ctx, cause)
	}
	t.outage.end()

	count := 0
	for ; count < len(messages) && !b.Full(); count++ {
		if err = s.consumer.Append(b, messages[count]); err != nil {
			err = connectapi.DataError(fmt.Errorf("reading a message of %s: %w", t.options.Broker, err))
			break
		}
	}
	if count > 0 {
		b.AckOnly(s.partition, connectapi.NewOffset("read", s.inbox.markRead(count)))
	}
	return err
}

// subscribe returns the current subscription, or else makes one.
func (t *sourceTask[M]) subscribe(ctx context.Context) (*subscription[M], error) {
	if s := t.current.Load(); s != nil {
		return s, nil
	}

	// The worker's backoff ends with each record, but a broker may fail at the same message of each connection.
	if time.Since(t.connectedAt) >= steadyAfter {
		t.pause.Reset()
	} else if err := t.pause.Wait(ctx); err != nil {
		return nil, err
	}

	t.connections++
	s := &subscription[M]{
		inbox:     newInbox[M](t.outage.status, t.options.MaxInFlight),
		partition: connectapi.NewPartition("connection", t.connections),
		timeout:   t.options.Timeout,
	}
	var connectErr error
	cause := s.inbox.call(ctx, s.timeout, func() error {
		s.consumer, connectErr = t.connect(s.inbox)
		return connectErr
	})
	if connectErr != nil {
		return nil, preferConfigError(connectErr, cause)
	}

	if leaser, hasLeases := s.consumer.(Leaser[M]); hasLeases {
		go s.extendLeases(leaser)
	}
	t.connectedAt = time.Now()
	t.current.Store(s)
	return s, nil
}

// preferConfigError returns why a connection has ended, unless connect has found a wrong setting. A client may report the
// closed socket first.
func preferConfigError(connectErr, cause error) error {
	if connectapi.KindOf(connectErr) == connectapi.Config {
		return connectErr
	}
	return cause
}

// Ack implements [connectapi.Acker]. If it fails, the connection ends, and Read reports that.
func (t *sourceTask[M]) Ack(ctx context.Context, durable []connectapi.Position) error {
	s := t.current.Load()
	last := durable[len(durable)-1]
	if s == nil || last.Partition != s.partition {
		return nil // the broker delivers the messages of a lost connection again
	}
	read, err := last.Offset.Int64("read")
	if err != nil {
		return err
	}

	s.settling.Lock()
	defer s.settling.Unlock()
	if count := s.apply(ctx, read, s.consumer.Settle); count > 0 {
		s.inbox.remove(count)
	}
	return nil
}

// apply calls a method of the consumer for those of the connection's first messages that are not settled. It returns their
// number, or 0 if the connection has ended. The caller holds the lock.
func (s *subscription[M]) apply(ctx context.Context, first int64, method func(context.Context, []M) error) int {
	messages := s.inbox.unsettled(first)
	if len(messages) == 0 || s.inbox.ctx.Err() != nil {
		return 0
	}
	if s.inbox.call(ctx, s.timeout, func() error { return method(s.inbox.ctx, messages) }) != nil {
		return 0
	}
	return len(messages)
}

// extendLeases renews the leases of the messages that have waited for a third of it, until the connection ends.
func (s *subscription[M]) extendLeases(leaser Leaser[M]) {
	var old int64
	for wait.Sleep(s.inbox.ctx, leaser.Lease()/3) {
		delivered := s.inbox.delivered()
		s.settling.Lock()
		s.apply(s.inbox.ctx, old, leaser.Extend)
		s.settling.Unlock()
		old = delivered
	}
}

func (t *sourceTask[M]) unsubscribe() {
	s := t.current.Swap(nil)
	if s == nil {
		return
	}

	s.inbox.stopDeliveries()
	s.inbox.close(func() {
		s.settling.Lock()
		defer s.settling.Unlock()
		if leaser, hasLeases := s.consumer.(Leaser[M]); hasLeases {
			s.apply(s.inbox.ctx, s.inbox.delivered(), leaser.Release)
		}
		s.consumer.Close()
	})
}

// Close implements [connectapi.SourceTask].
func (t *sourceTask[M]) Close(context.Context) error {
	t.unsubscribe()
	return nil
}

// EqualTasks can be used as the Tasks function of a source whose broker divides the messages among its consumers.
func EqualTasks[Config any](_ context.Context, cfg Config, maxTasks int) ([]Config, error) {
	return slices.Repeat([]Config{cfg}, maxTasks), nil
}
