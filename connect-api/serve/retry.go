package serve

import (
	"cmp"
	"context"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/outage"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	firstRetryDelay      = 100 * time.Millisecond
	defaultMaxRetryDelay = time.Minute

	// recoveredAfter is how long a Read must run after a failure until it counts as waiting for data. An attempt to
	// connect to a host that does not answer ends sooner.
	recoveredAfter = 3 * time.Minute
)

// retrier decides whether a method of a task is called again after an error, and tells the worker of the wait.
type retrier struct {
	stream  *taskStream
	timeout time.Duration
	retries wait.Retries
	backoff wait.Backoff // the status names each pause before it begins
}

func (s *taskStream) newRetrier() retrier {
	timeout := time.Duration(s.options.GetRetryTimeoutMs()) * time.Millisecond
	maxDelay := cmp.Or(time.Duration(s.options.GetRetryMaxDelayMs())*time.Millisecond, defaultMaxRetryDelay)
	return retrier{
		stream:  s,
		timeout: timeout,
		retries: wait.NewRetries(timeout, maxDelay),
		backoff: wait.Backoff{First: firstRetryDelay, Max: maxDelay},
	}
}

// pauseAfter returns nil when it is time for the next attempt, or else the error with which the task ends.
func (r *retrier) pauseAfter(ctx context.Context, err error) error {
	e := connectapi.AsError(err)
	if e.Kind != connectapi.Transient || r.timeout == 0 || ctx.Err() != nil {
		return err
	}

	if !r.retries.HasFailed() {
		r.stream.log.Warn("trying again after an error", "error", err.Error())
	}
	pause := min(e.RetryAfter, r.backoff.Max)
	if pause <= 0 {
		pause = r.backoff.Next()
	}
	r.stream.reports.reportRetry(outage.Describe(err, pause))

	// Another worker may have got the task during the pause (I8).
	if r.retries.Pause(ctx, pause) && r.stream.worker.waitUntilHeard(ctx) {
		return nil
	}
	if ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("no attempt succeeded within %v (errors.retry.timeout): %w", r.timeout, err)
}

// reset is called after a success.
func (r *retrier) reset() {
	if r.retries.HasFailed() {
		r.retries.Reset()
		r.backoff.Reset()
		r.stream.reports.reportRetry("")
	}
}

// callRead calls a source's Read once. A Read that works again does not return while there is no data, so earlier
// failures are forgotten when it has run for long enough.
func (r *retrier) callRead(read func() error) error {
	if !r.retries.HasFailed() {
		return callConnector(read)
	}

	recovered := time.AfterFunc(recoveredAfter, func() { r.stream.reports.reportRetry("") })
	err := callConnector(read)
	if !recovered.Stop() {
		r.reset()
	}
	return err
}

// callWithRetries calls a method of the task, and again after each transient error, as long as the worker allows.
func (t *sinkTask) callWithRetries(call func() error) error {
	retrier := t.newRetrier()
	defer retrier.reset()

	for {
		err := callConnector(call)
		if err == nil {
			return nil
		}
		if err := retrier.pauseAfter(t.ctx, err); err != nil {
			return err
		}
	}
}

// encodeFailure returns the message for the error with which a task ends. The worker gets only its text, and shows that during
// an outage.
func encodeFailure(err error) *connectpb.Failure {
	if connectapi.KindOf(err) == connectapi.Transient || connectapi.IsUnreachable(err) {
		err = outage.WithoutURL(err)
	}
	return wire.EncodeError(err)
}
