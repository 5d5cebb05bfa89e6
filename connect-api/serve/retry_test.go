package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

var errBusy = connectapi.Retry(errors.New("busy"), 0)

// allowRetries prepares a stream for pauses of at most 300 ms. The function it returns tells what the task waits for.
func allowRetries(ctx context.Context, s *taskStream, timeoutMs int64) (waitingFor func() string) {
	s.ctx, s.worker, s.log = ctx, &workerLiveness{}, slog.New(slog.DiscardHandler)
	s.options = &connectpb.Open{RetryTimeoutMs: timeoutMs, RetryMaxDelayMs: 300}
	s.reports.send = func(*connectpb.Report) {}

	return func() string {
		s.reports.mu.Lock()
		defer s.reports.mu.Unlock()
		return s.reports.sentWaitingFor
	}
}

func TestPausesGrowUntilTheTimeIsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task := &sinkTask{}
		allowRetries(t.Context(), &task.taskStream, 1000)
		start := time.Now()
		var attempts []time.Duration

		err := task.callWithRetries(func() error {
			attempts = append(attempts, time.Since(start))
			return errBusy
		})

		if fmt.Sprint(attempts) != "[0s 100ms 300ms 600ms 900ms 1s]" || !errors.Is(err, errBusy) {
			t.Errorf("attempts at %v ended with %v", attempts, err)
		}
	})
}

func TestSinkIsNotRetriedWhileItsWorkerIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		task := &sinkTask{}
		allowRetries(ctx, &task.taskStream, -1)
		task.worker.init(time.Second)

		task.callWithRetries(func() error {
			if task.worker.isSilent() {
				t.Fatal("the task writes, although another worker may have it")
			}
			return errBusy
		})
	})
}

func TestSourceIsRetriedUntilItIsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		task := newSourceTask(100, 100)
		waitingFor := allowRetries(t.Context(), &task.taskStream, -1)
		task.task = readFunc(func(context.Context, *connectapi.Batch) error { return errBusy })

		task.readLoop(ctx)

		if task.readError != nil || !strings.Contains(waitingFor(), "busy") {
			t.Errorf("the task waited for %q, and ended with %v", waitingFor(), task.readError)
		}
	})
}

func TestAnOutageNamesTheServerTheCauseAndTheNextAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stream := &taskStream{}
		waitingFor := allowRetries(t.Context(), stream, -1)
		stream.options.RetryMaxDelayMs = 60_000
		refused := &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
		request := &url.Error{Op: "Get", URL: "http://lake:8181/v1/namespaces/a%1Fb/tables/orders", Err: refused}
		err := connectapi.Retry(fmt.Errorf("loading table orders: %w", request), 0)

		retrier := stream.newRetrier()
		for range 9 { // the last pause has 25.6 seconds
			retrier.pauseAfter(t.Context(), err)
		}

		const cause = "loading table orders: the server lake:8181 is not available: connection refused"
		if got := waitingFor(); got != "the next attempt (within 30s): "+cause {
			t.Errorf("the task waits for %q", got)
		}
		if got := encodeFailure(err); got.Message != cause || got.Kind != connectpb.Failure_Kind(connectapi.Transient) {
			t.Errorf("a task that can't be opened fails with %v", got)
		}
	})
}

func TestReadThatWaitsForDataCountsAsRecovered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stream := &taskStream{}
		waitingFor := allowRetries(t.Context(), stream, 1000)
		retrier := stream.newRetrier()
		retrier.pauseAfter(t.Context(), errBusy)

		err := retrier.callRead(func() error {
			time.Sleep(time.Hour)
			if reason := waitingFor(); reason != "" {
				t.Errorf("the task still waits for %s", reason)
			}
			return errBusy
		})

		if err := retrier.pauseAfter(t.Context(), err); err != nil {
			t.Errorf("the second failure is not retried: %v", err)
		}
	})
}

func TestRecordThatFailsInEachAttemptIsReportedOnce(t *testing.T) {
	var f failures
	f.init(false, nil)

	for _, offset := range []int64{1, 2, 1, 2} {
		f.add(&connectapi.Record{Original: connectapi.Origin{Offset: offset}}, nil)
	}

	if failed := f.takeUnsent(); len(failed) != 2 {
		t.Errorf("the worker is told of %v", failed)
	}
}

func TestErrorThatIsANilPointerFailsOnlyItsTask(t *testing.T) {
	if err := callConnector(func() error { return (*connectapi.ValueError)(nil) }); !isPanic(err) {
		t.Errorf("the error has no stack trace: %v", err)
	}
}
