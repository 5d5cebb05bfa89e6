package serve

import (
	"context"
	"io"

	"google.golang.org/grpc"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// readFunc is the Read of a source task that does nothing else.
type readFunc func(context.Context, *connectapi.Batch) error

func (f readFunc) Read(ctx context.Context, b *connectapi.Batch) error { return f(ctx, b) }
func (readFunc) Close(context.Context) error                           { return nil }

// fakeStream is the stream of a task. It keeps what the task sends, and the task receives what the test puts into the
// channel received.
type fakeStream struct {
	grpc.ServerStream
	sent     []*connectpb.Frame
	received chan *connectpb.Frame
}

func (s *fakeStream) SendMsg(m any) error {
	s.sent = append(s.sent, m.(*connectpb.Frame))
	return nil
}

func (s *fakeStream) RecvMsg(m any) error {
	f, ok := <-s.received
	if !ok {
		return io.EOF
	}
	*m.(*connectpb.Frame) = *f
	return nil
}
