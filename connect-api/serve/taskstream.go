package serve

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// closeTimeout is how long a task's Close may take.
const closeTimeout = 10 * time.Second

// taskStream is what source and sink tasks have in common: the gRPC stream, and the methods of
// connectapi.TaskContext.
type taskStream struct {
	stream    grpc.ServerStream
	ctx       context.Context // ends with the stream, or when the process should end
	cancel    context.CancelFunc
	options   *connectpb.Open // the first message of the stream
	connector *connectapi.Definition
	worker    *workerLiveness
	reports   reporter
	log       *slog.Logger

	sending sync.Mutex // gRPC allows only one goroutine to send
}

// open prepares the stream. If it returns no error, the caller must call s.cancel in the end.
func (s *taskStream) open(srv *server, stream grpc.ServerStream, options *connectpb.Open) error {
	connector, err := srv.prepare(options.GetConnector(), options.GetConfig())
	if err != nil {
		return err
	}
	s.stream, s.options, s.connector, s.worker = stream, options, connector, &srv.worker
	s.log = srv.log.With("connector_class", connector.Name, "task", options.Task)
	s.reports.metrics.declared = connector.Metrics

	ctx, cancel := context.WithCancel(stream.Context())
	stopWatchingProcess := context.AfterFunc(srv.ctx, cancel)
	s.ctx = wire.WithShapeOf(ctx, options.GetConfig())
	s.cancel = func() {
		cancel()
		stopWatchingProcess()
		s.reports.close()
	}
	return nil
}

// sendFrame sends a batch or another message.
func (s *taskStream) sendFrame(f *connectpb.Frame) error {
	s.sending.Lock()
	defer s.sending.Unlock()
	return s.stream.SendMsg(f)
}

// send sends a message. Callers may ignore the error: if the stream is broken, its context ends.
func (s *taskStream) send(m proto.Message) error {
	return s.sendFrame(&connectpb.Frame{Msg: m})
}

// Log returns the task's logger.
func (s *taskStream) Log() *slog.Logger {
	return s.log
}

// Report sends the worker what the task waits for, and the values of its metrics.
func (s *taskStream) Report(waitingFor string, metrics map[string]float64) {
	s.reports.report(waitingFor, metrics)
}

// ReportActivity sends the worker what the task is doing.
func (s *taskStream) ReportActivity(text string) {
	s.reports.reportActivity(text)
}

// ReportStatus sends the worker the task's activity and conditions.
func (s *taskStream) ReportStatus(status connectapi.StatusReport) {
	s.reports.reportStatus(status)
}

// closeTask calls a task's Close, and reports whether it returned in time. It has its own deadline, because
// the stream may have ended already.
func (s *taskStream) closeTask(closeFunc func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), closeTimeout)
	defer cancel()
	closed := make(chan error, 1)
	go func() {
		closed <- callConnector(func() error { return closeFunc(ctx) })
	}()

	select {
	case err := <-closed:
		if err != nil {
			s.log.Warn("closing the task", "error", err.Error())
		}
		return true
	case <-ctx.Done():
		s.log.Error("closing the task took more than " + closeTimeout.String())
		return false
	}
}

// taskError is an error of the connector, which is sent to the worker as the task's failure. Any other error, such as a
// broken stream, becomes the status with which the gRPC call ends.
type taskError struct{ err error }

func (e *taskError) Error() string {
	return e.err.Error()
}

// logTrace logs the stack trace of an error, if it has one.
func (s *taskStream) logTrace(err error) {
	if e := connectapi.AsError(err); e.Trace != "" {
		s.log.Error(e.Error(), "trace", e.Trace)
	}
}
