package cdc

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// errands lets other goroutines have work done by the driver's, between two transactions of a stream.
type errands struct {
	arriving chan *errand
	outage   atomic.Pointer[error] // why the task has no stream; nil while it may have one soon

	// These belong to the driver's goroutine.
	waiting   []*errand
	arrivedAt time.Time
}

type errand struct {
	run func(context.Context, Stream) error

	// needsEnd postpones it until the stream has sent all that was committed at its arrival, and no load is queued.
	needsEnd  bool
	isReached func() (bool, error)

	// drainedTopic postpones it further, until the documents of that topic were sent for those changes.
	drainedTopic string
	mark         *int64 // of their queue

	abandoned <-chan struct{}
	result    chan error
}

var errTaskEnded = errors.New("the source's task has ended")

// do waits until an errand has run, and returns its error.
func (e *errands) do(ctx context.Context, work errand) error {
	ctx, abandon := context.WithCancel(ctx)
	defer abandon()
	work.abandoned, work.result = ctx.Done(), make(chan error, 1)

	ticker := time.NewTicker(idleWait)
	defer ticker.Stop()
	for arriving := e.arriving; ; {
		if outage := e.outage.Load(); outage != nil {
			return *outage
		}

		select {
		case arriving <- &work:
			arriving = nil
		case err := <-work.result:
			return err
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// areFrequent reports whether another errand is likely to arrive soon, so that the stream should not wait for long.
func (e *errands) areFrequent() bool {
	return len(e.waiting) > 0 || !e.arrivedAt.IsZero() && time.Since(e.arrivedAt) < time.Second
}

// forgetEnds is called when a stream begins, since an end belongs to the stream that has found it.
func (e *errands) forgetEnds() {
	for _, work := range e.waiting {
		work.isReached = nil
	}
}

// runErrands runs those that are due.
func (r *Replicator) runErrands(ctx context.Context, s Stream) error {
	e := &r.errands
	select {
	case work := <-e.arriving:
		e.waiting, e.arrivedAt = append(e.waiting, work), time.Now()
	default:
	}

	for i := 0; i < len(e.waiting); i++ {
		work := e.waiting[i]
		if !wait.IsClosed(work.abandoned) {
			isDue, err := r.isDue(work, s)
			if err != nil {
				return err
			} else if !isDue {
				continue
			}
			work.result <- work.run(ctx, s)
		}
		e.waiting, e.arrivedAt = slices.Delete(e.waiting, i, i+1), time.Now()
		i--
	}
	return nil
}

func (r *Replicator) isDue(work *errand, s Stream) (isDue bool, err error) {
	if !work.needsEnd {
		r.settle()
		return true, nil
	}

	if work.isReached == nil {
		finder, ok := s.(EndFinder)
		if !ok {
			return false, errNoTableStreams
		}
		if work.isReached, err = finder.FindEnd(); err != nil {
			return false, err
		}
	}
	isDue, err = work.isReached()
	r.settle()
	if stream := r.streams[work.drainedTopic]; isDue && stream != nil && stream.document != nil {
		if work.mark == nil {
			work.mark = new(stream.document.Queue.Mark())
		}
		isDue = stream.document.Queue.HasPassed(*work.mark)
	}
	return isDue && len(r.driver.state.ConsistentJobs) == 0, err
}
