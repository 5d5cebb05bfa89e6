package queue

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// Window tracks the messages of one connection until the broker has confirmed them. Its methods are safe for concurrent use.
type Window struct {
	*Connection

	status      *connectapi.Status
	isBlocked   atomic.Bool
	hasOutcomes wait.Signal

	mu        sync.Mutex
	outcomes  []outcome // a ring with the messages from oldest on
	oldest    uint64    // the first message whose outcome the task has not taken
	limit     int
	confirmed uint64 // how many outcomes have come
}

type outcome struct {
	isKnown bool
	refusal error
}

func newWindow(status *connectapi.Status, size int) *Window {
	return &Window{
		Connection:  newConnection(),
		status:      status,
		hasOutcomes: wait.NewSignal(),
		outcomes:    make([]outcome, size),
		limit:       size,
	}
}

// Confirm reports the outcome of the message with a number. If refusal is not nil, the broker will never take the
// message, and its record fails. For a cause that may pass, such as a full queue, call [Connection.Fail] instead.
// Outcomes may come in any order, and the first one of a message counts.
func (w *Window) Confirm(number uint64, refusal error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	size := uint64(len(w.outcomes))
	if o := &w.outcomes[number%size]; number >= w.oldest && number-w.oldest < size && !o.isKnown {
		*o = outcome{isKnown: true, refusal: refusal}
		w.confirmed++
		w.hasOutcomes.Set()
	}
}

// Limit lowers the number of unconfirmed messages to what the broker allows.
func (w *Window) Limit(messages int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.limit = max(1, min(w.limit, messages))
}

// Size returns how many messages may be unconfirmed.
func (w *Window) Size() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.limit
}

// Block reports that the broker holds messages back on purpose, for example since its disk is full. Until Unblock is called,
// the task waits without a timeout, and has the condition [CodeBlocked].
func (w *Window) Block(reason string) {
	w.isBlocked.Store(true)
	w.status.Set(connectapi.Condition{
		Code:     CodeBlocked,
		Severity: connectapi.SeverityError,
		Message:  "the broker takes no messages until this is resolved there: " + reason,
	})
}

// Unblock undoes Block.
func (w *Window) Unblock() {
	if w.isBlocked.Swap(false) {
		w.status.Clear(CodeBlocked, connectapi.Subject{})
	}
}

// takeOutcomes passes on the outcomes of the oldest messages, up to the first that has none. sent is the number of all
// messages.
func (w *Window) takeOutcomes(sent uint64, take func(number uint64, refusal error)) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for ; w.oldest < sent; w.oldest++ {
		o := &w.outcomes[w.oldest%uint64(len(w.outcomes))]
		if !o.isKnown {
			return
		}
		take(w.oldest, o.refusal)
		*o = outcome{}
	}
}

func (w *Window) progress() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.confirmed
}

// watch ends the connection if ctx ends or no outcome comes within a timeout, until stop is called.
func (w *Window) watch(ctx context.Context, timeout time.Duration) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		ticker := time.NewTicker(max(timeout/4, time.Millisecond))
		defer ticker.Stop()

		progress, since := w.progress(), time.Now()
		for {
			select {
			case <-stopped:
				return
			case <-ticker.C:
			}

			if latest := w.progress(); latest != progress || w.isBlocked.Load() {
				progress, since = latest, time.Now()
			} else if time.Since(since) >= timeout {
				w.Fail(silenceError(timeout))
			}
		}
	}()

	ignoreContext := context.AfterFunc(ctx, func() { w.Fail(ctx.Err()) })
	return func() {
		ignoreContext()
		close(stopped)
	}
}
