package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// Report is what a task has reported about itself.
type Report struct {
	At         time.Time               // zero: the task has reported nothing yet
	WaitingFor string                  // why the task makes no progress; empty: it waits for nothing
	Metrics    map[string]float64      // see connectapi.SplitTargetMetric for the keys
	Status     connectapi.StatusReport // what the task is doing, and its conditions
}

// taskStream is what the streams of source and sink tasks have in common. One goroutine receives messages,
// and any may send.
type taskStream struct {
	process *Process
	name    string // CONNECTOR/TASK, for errors
	stream  grpc.ClientStream
	ctx     context.Context // of the stream; its cause tells why the stream has ended
	cancel  context.CancelCauseFunc
	report  atomic.Pointer[Report]

	lastingReports chan connectapi.StatusReport // see LastingReports
	tableReports   chan struct{}                // see TableReports

	sending sync.Mutex // gRPC allows only one goroutine to send

	openedOnce sync.Once
	opened     chan struct{} // closed when the plugin has opened the task
	ended      chan struct{} // closed when the receiving goroutine has ended
	err        error         // why it has ended; io.EOF if the plugin has closed the task. Valid when ended is closed.
}

var (
	errClosed     = errors.New("the stream was closed")
	errEndedEarly = status.Error(codes.Unavailable, "the plugin ended the stream without closing it")
)

// open starts a stream and sends its first message. The stream lives until close is called or the process
// ends, and not until ctx ends.
func (s *taskStream) open(ctx context.Context, p *Process, method, name string, first proto.Message) error {
	s.process, s.name = p, name
	s.opened, s.ended = make(chan struct{}), make(chan struct{})
	s.lastingReports = make(chan connectapi.StatusReport, maxLastingReports)
	s.tableReports = make(chan struct{}, 1)
	s.ctx, s.cancel = context.WithCancelCause(context.Background())

	stream, err := p.conn.NewStream(s.ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		s.cancel(errClosed)
		return fmt.Errorf("opening task %s: %w", name, p.explain(ctx, err))
	}
	s.stream = stream
	if err := s.send(first); err != nil {
		s.cancel(errClosed)
		return fmt.Errorf("opening task %s: %w", name, err)
	}
	return nil
}

// waitUntilOpened waits until the plugin has opened the task.
func (s *taskStream) waitUntilOpened(ctx context.Context) error {
	timeout := s.process.opts.CallTimeout
	ctx, cancel := context.WithTimeoutCause(ctx, timeout,
		fmt.Errorf("no response within %v: %w", timeout, context.DeadlineExceeded))
	defer cancel()

	select {
	case <-s.opened:
		return nil
	case <-s.ended:
		return fmt.Errorf("opening task %s: %w", s.name, s.err)
	case <-ctx.Done():
		s.close()
		return fmt.Errorf("opening task %s: %w", s.name, context.Cause(ctx))
	}
}

func (s *taskStream) setOpened() {
	s.openedOnce.Do(func() { close(s.opened) })
}

// close aborts the stream if it has not ended yet, and waits for the receiving goroutine.
func (s *taskStream) close() {
	s.cancel(errClosed)
	<-s.ended
}

// Done returns a channel that is closed when the stream has ended.
func (s *taskStream) Done() <-chan struct{} {
	return s.ended
}

// sendFrame sends a batch or another message.
func (s *taskStream) sendFrame(f *connectpb.Frame) error {
	s.sending.Lock()
	defer s.sending.Unlock()
	if err := s.stream.SendMsg(f); err != nil {
		return fmt.Errorf("writing to task %s: %w", s.name, s.reasonFor(err))
	}
	return nil
}

// send sends a message. Callers may ignore the error: if the stream is broken, Recv returns the reason.
func (s *taskStream) send(m proto.Message) error {
	return s.sendFrame(&connectpb.Frame{Msg: m})
}

// receiveLoop calls handle for every message until the stream ends. newFrame returns what the next message is
// received into.
func (s *taskStream) receiveLoop(newFrame func() *connectpb.Frame, handle func(*connectpb.Frame) error) {
	defer close(s.ended)
	for s.err == nil {
		f := newFrame()
		err := s.stream.RecvMsg(f)
		switch {
		case err != nil:
			s.err = s.reasonFor(err)
		case f.Refused != nil:
			s.err = s.protocolError(f.Refused)
		default:
			s.err = handle(f)
		}
	}

	// A goroutine that still sends gets the same error, unless the plugin has closed the task as planned.
	if s.err == io.EOF { //nolint:errorlint // handle returns io.EOF itself; an error that wraps it is a failure
		s.cancel(errClosed)
	} else {
		s.cancel(s.err)
	}
}

// reasonFor returns why sending or receiving has failed, which gRPC's error often does not tell.
func (s *taskStream) reasonFor(err error) error {
	if cause := context.Cause(s.ctx); cause != nil {
		return cause
	}
	if pluginErr, isPluginError := wire.FromStatus(err); isPluginError {
		return pluginErr
	}
	if status.Code(err) == codes.ResourceExhausted {
		return fmt.Errorf("a message above the limit of %d bytes between worker and plugin: raise the limit, "+
			"or make records smaller: %w", s.process.opts.MaxMessageBytes, err)
	}
	if reason, ok := decodingError(err); ok {
		return s.protocolError(errors.New(reason))
	}

	if errors.Is(err, io.EOF) { // gRPC returns it when the plugin has ended the stream
		err = errEndedEarly
	}
	return s.process.explain(s.ctx, err)
}

// protocolError returns the error for a plugin that does not follow the protocol, or nil if err is nil.
func (s *taskStream) protocolError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("plugin %s broke the protocol in task %s: %w", s.process.opts.Path, s.name, err)
}

// Report returns what the task has last reported about itself.
func (s *taskStream) Report() Report {
	if r := s.report.Load(); r != nil {
		return *r
	}
	return Report{}
}

// maxLastingReports is how many reports wait for the reader of LastingReports. Further ones are dropped.
const maxLastingReports = 32

// LastingReports delivers each status that changes the task's conditions of data loss, or its resolutions, even if the next
// report follows at once.
func (s *taskStream) LastingReports() <-chan connectapi.StatusReport { return s.lastingReports }

// TableReports receives a value when Report has changed and has tables.
func (s *taskStream) TableReports() <-chan struct{} { return s.tableReports }

func (s *taskStream) setReport(m *connectpb.Report) error {
	if err := checkReportedMetrics(m.GetMetrics()); err != nil {
		return s.protocolError(err)
	}
	reported, err := wire.DecodeStatus(m)
	if err != nil {
		return s.protocolError(err)
	}

	if wire.ChangesStored(s.Report().Status, reported) {
		offer(s.lastingReports, reported)
	}

	s.report.Store(&Report{
		At:         time.Now(),
		WaitingFor: shorten.EndWithCount(m.GetWaitingFor(), maxWaitingForBytes),
		Metrics:    m.GetMetrics(),
		Status:     reported,
	})
	if reported.Tables != nil {
		offer(s.tableReports, struct{}{})
	}
	return nil
}

// offer sends a value unless the channel is full.
func offer[T any](c chan<- T, value T) {
	select {
	case c <- value:
	default:
	}
}
