package source

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// requestQueue runs the requests of other goroutines on the task's goroutine, between two transactions of the log.
type requestQueue struct {
	jobs jobQueue

	streams *Streams

	arriving chan *request
	outage   atomic.Pointer[error] // why the task has no stream; nil while it may have one soon

	// These belong to the task's goroutine.
	waiting   []*request
	arrivedAt time.Time
	nextEndAt time.Time // see findEnd
}

type request struct {
	run func(context.Context, Log) error

	// needsEnd postpones the request until the stream has sent all that was committed at its arrival, and no load is queued.
	needsEnd  bool
	isReached func() (bool, error)

	// drainedTopic postpones it further, until the documents of that topic were sent for those changes.
	drainedTopic string
	mark         *int64 // of their queue

	abandoned <-chan struct{}
	result    chan error
}

// do waits until a request has run, and returns its error.
func (q *requestQueue) do(ctx context.Context, work request) error {
	ctx, abandon := context.WithCancel(ctx)
	defer abandon()
	work.abandoned, work.result = ctx.Done(), make(chan error, 1)

	const outageCheckInterval = 200 * time.Millisecond
	ticker := time.NewTicker(outageCheckInterval)
	defer ticker.Stop()
	for arriving := q.arriving; ; {
		if outage := q.outage.Load(); outage != nil {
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

// areFrequent reports whether another request is likely to arrive soon, so that the stream should not wait for long.
func (q *requestQueue) areFrequent() bool {
	return len(q.waiting) > 0 || !q.arrivedAt.IsZero() && time.Since(q.arrivedAt) < time.Second
}

// forgetEnds is called when a stream begins, since an end belongs to the stream that has found it.
func (q *requestQueue) forgetEnds() {
	for _, work := range q.waiting {
		work.isReached = nil
	}
}

// accept takes the requests that are arriving. Each caller waits for its result, so there are only as many as callers.
func (q *requestQueue) accept() {
	for {
		select {
		case work := <-q.arriving:
			q.waiting, q.arrivedAt = append(q.waiting, work), time.Now()
		default:
			return
		}
	}
}

// step accepts new requests, and runs the requests that are due.
func (q *requestQueue) step(ctx context.Context, log Log) error {
	q.accept()

	for i := 0; i < len(q.waiting); i++ {
		work := q.waiting[i]
		if !wait.IsClosed(work.abandoned) {
			isDue, err := q.isDue(work, log)
			if err != nil {
				return err
			} else if !isDue {
				continue
			}
			work.result <- work.run(ctx, log)
		}
		q.waiting, q.arrivedAt = slices.Delete(q.waiting, i, i+1), time.Now()
		i--
	}
	return nil
}

// findEnd finds one end of the log for all requests that have none. That may read the whole catalog. So it rests for a while
// after each call, and the requests of concurrent sessions gather meanwhile.
func (q *requestQueue) findEnd(log Log) error {
	const restFactor, maxRest = 3, 100 * time.Millisecond
	began := time.Now()
	if began.Before(q.nextEndAt) {
		return nil
	}

	isReached, err := log.FindEnd()
	if err != nil {
		return err
	}
	for _, work := range q.waiting {
		if work.isReached == nil {
			work.isReached = isReached
		}
	}
	q.nextEndAt = time.Now().Add(min(restFactor*time.Since(began), maxRest))
	return nil
}

func (q *requestQueue) isDue(work *request, log Log) (isDue bool, err error) {
	if !work.needsEnd {
		return true, nil
	}

	if work.isReached == nil {
		if err := q.findEnd(log); err != nil || work.isReached == nil {
			return false, err
		}
	}
	isDue, err = work.isReached()
	if stream := q.streams.byTopic[work.drainedTopic]; isDue && stream != nil && stream.document != nil {
		if work.mark == nil {
			work.mark = new(stream.document.Queue.Mark())
		}
		isDue = stream.document.Queue.HasPassed(*work.mark)
	}
	return isDue && q.jobs.isEmpty(), err
}
