package herder

import "context"

// eventLoop runs functions one after the other on one goroutine, so that what only they use needs no lock.
type eventLoop struct {
	events chan func()

	// ctx ends when the worker begins to stop. ended is closed when it has stopped and no function is run any more.
	ctx   context.Context
	stop  context.CancelFunc
	ended chan struct{}
}

func newEventLoop() *eventLoop {
	ctx, stop := context.WithCancel(context.Background())
	return &eventLoop{
		events: make(chan func(), 256),
		ctx:    ctx,
		stop:   stop,
		ended:  make(chan struct{}),
	}
}

// post has the loop run f. It waits only if hundreds of functions are waiting already. Once the worker has stopped,
// f is never run.
func (l *eventLoop) post(f func()) {
	select {
	case l.events <- f:
	case <-l.ended:
	}
}

// isStopping reports whether the worker has begun to stop.
func (l *eventLoop) isStopping() bool { return l.ctx.Err() != nil }

// run runs functions until the worker begins to stop.
func (l *eventLoop) run() {
	for {
		select {
		case f := <-l.events:
			f()
		case <-l.ctx.Done():
			return
		}
	}
}

// runWhile runs functions as long as condition holds. It is checked after each of them.
func (l *eventLoop) runWhile(condition func() bool) {
	for condition() {
		f := <-l.events
		f()
	}
}
