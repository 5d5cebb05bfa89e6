// Package inflight lets a request to a server finish when its task stops.
//
// A server carries a request out even if its client has left. If nothing fences the request, it could take effect after the
// requests of the next task, and undo their work.
package inflight

import (
	"context"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// grace is shorter than the time that a task has to stop.
const grace = 3 * time.Second

// WithGrace returns the context for one request, which ends some seconds after ctx. If ctx has ended already, so has the new one,
// and the request is not sent.
func WithGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() != nil {
		return ctx, func() {}
	}

	request, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		wait.Sleep(request, grace)
		cancel()
	})
	return request, func() {
		stop()
		cancel()
	}
}
