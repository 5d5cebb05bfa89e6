package serve

import (
	"context"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/wait"
)

// workerLiveness tracks when the worker last made a health check. If it has been silent for too long, another worker may
// have its tasks, and they must wait (I8). The zero value has no limit.
type workerLiveness struct {
	maxSilence time.Duration // 0: no limit
	start      time.Time
	lastHeard  atomic.Int64 // nanoseconds since start. That is measured with the monotonic clock, unlike a point in time.
	hasWork    atomic.Bool  // the process has had a task or a session
}

// livenessCheckInterval is how often a task that has to wait looks whether the worker is back.
const livenessCheckInterval = 20 * time.Millisecond

func (l *workerLiveness) init(maxSilence time.Duration) {
	l.maxSilence, l.start = maxSilence, time.Now()
}

// maxWorkerSilence returns the limit that the worker has set for this process, or 0.
func maxWorkerSilence() time.Duration {
	ms, err := strconv.ParseInt(os.Getenv(connectpb.SilenceKey), 10, 64)
	if err != nil || ms <= 0 {
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}

func (l *workerLiveness) setHeard() {
	l.lastHeard.Store(int64(time.Since(l.start)))
}

// isSilent reports whether the worker has been silent for too long.
func (l *workerLiveness) isSilent() bool {
	return l.maxSilence > 0 && time.Since(l.start)-time.Duration(l.lastHeard.Load()) > l.maxSilence
}

// waitUntilHeard waits while the worker is silent. It returns false if ctx ends first.
func (l *workerLiveness) waitUntilHeard(ctx context.Context) bool {
	for l.isSilent() {
		if !wait.Sleep(ctx, livenessCheckInterval) {
			return false
		}
	}
	return true
}

// abandonAfter is how long a process waits for a worker that has become silent, before it ends (I9). The worker's lease is over by
// then, so a worker that wakes up stops its tasks anyway.
const abandonAfter = 15 * time.Second

// abandoned returns a channel that is closed when the worker has stayed silent for abandonAfter, unless ctx ends first. It counts
// its own checks instead of the time, so that a process which was frozen together with its worker gets the chance to hear it again.
func (l *workerLiveness) abandoned(ctx context.Context) <-chan struct{} {
	const interval = time.Second
	abandoned := make(chan struct{})
	if l.maxSilence == 0 {
		return abandoned
	}

	go func() {
		for waited := time.Duration(0); waited < abandonAfter; {
			if !wait.Sleep(ctx, interval) {
				return
			}
			if waited += interval; !l.isSilent() || !l.hasWork.Load() {
				waited = 0
			}
		}
		close(abandoned)
	}()
	return abandoned
}
