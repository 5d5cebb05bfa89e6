package host

import (
	"context"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load/loadmagic"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// ErrCannotScan means that a connector lacks the optional call that reads its tables.
var ErrCannotScan = errors.New("its plugin reads no current rows, so it can't be verified")

// OpenScanner begins a session in which a replicated table is read. A sink gets the configuration. A source needs none, since
// its running task serves the session. The first request returns the errors of opening it. Requests have no time limit.
func (p *Process) OpenScanner(ctx context.Context, connector string, config map[string]string) (connectapi.Scanner, error) {
	streamCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()

	stream, err := p.tables.Scan(streamCtx)
	if err != nil {
		cancel()
		return nil, p.explain(ctx, err)
	}
	return &scanner{process: p, stream: stream, cancel: cancel, config: wire.EncodeConfig(ctx, connector, config)}, nil
}

type scanner struct {
	process *Process
	stream  connectpb.Tables_ScanClient
	cancel  context.CancelFunc
	config  *connectpb.Config // nil after the first request
}

func (s *scanner) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	defer context.AfterFunc(ctx, s.cancel)()
	err := s.stream.Send(&connectpb.ScanRequest{Config: s.config, Request: request})
	if s.config = nil; err != nil && !errors.Is(err, io.EOF) { // after EOF, Recv has the cause
		return nil, s.explain(ctx, err)
	}

	for {
		reply := &connectpb.ScanReply{}
		received := connectpb.Pooled{Msg: reply, Field: connectpb.ScanReplyField}
		switch err := s.stream.RecvMsg(&received); {
		case err != nil:
			return nil, s.explain(ctx, err)
		case reply.Last:
			return reply.Data, nil
		}
		if received.Data != nil {
			reply.Data = received.Data
		}
		if err := send(reply.Data); err != nil {
			s.cancel()
			return nil, err
		}
		if loadmagic.Has(request) { // other callers may keep the data
			received.Release()
		}
	}
}

func (s *scanner) explain(ctx context.Context, err error) error {
	if pluginErr, isPluginError := wire.FromStatus(err); isPluginError {
		return pluginErr
	}
	if status.Code(err) == codes.Unimplemented {
		return ErrCannotScan
	}
	return fmt.Errorf("reading a table with plugin %s: %w", s.process.opts.Path, s.process.explain(ctx, err))
}

func (s *scanner) Close(context.Context) error {
	s.cancel()
	return nil
}
