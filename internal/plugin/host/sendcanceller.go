package host

import (
	"context"
	"sync"
)

// sendCanceller aborts a stream when the context of a Send ends while the plugin does not receive (I3). A
// batch that was sent in part can't be taken back, so the whole stream has to end.
//
// Callers use the same context for many batches. It is watched only once, because that allocates memory.
type sendCanceller struct {
	mu        sync.Mutex
	isSending bool
	watched   <-chan struct{} // Done of the context that is watched
	unwatch   func() bool
}

// begin is called before a batch is sent. If ctx ends before end is called, cancelStream is called with the cause.
func (c *sendCanceller) begin(ctx context.Context, cancelStream context.CancelCauseFunc) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isSending = true
	done := ctx.Done()
	if c.watched == done && ctx.Err() == nil {
		return
	}

	if c.unwatch != nil {
		c.unwatch()
	}
	c.watched = done
	c.unwatch = context.AfterFunc(ctx, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.isSending && c.watched == done {
			cancelStream(context.Cause(ctx))
		}
	})
}

// end is called when a batch was sent.
func (c *sendCanceller) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isSending = false
}

// stop is called when the stream has ended.
func (c *sendCanceller) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unwatch != nil {
		c.unwatch()
	}
}
