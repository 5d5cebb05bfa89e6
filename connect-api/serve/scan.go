package serve

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load/loadmagic"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// Scan serves a session in which the worker reads a replicated table.
func (s *server) Scan(stream connectpb.Tables_ScanServer) error {
	s.worker.hasWork.Store(true)
	request, err := stream.Recv()
	if err != nil {
		return err
	}
	open, err := s.scanOpenerFor(request.Config)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()

	return wire.ToStatus(callConnector(func() error {
		scanner, err := open(ctx)
		if err != nil {
			return err
		}
		defer func() { _ = scanner.Close(context.WithoutCancel(ctx)) }() // it has changed nothing
		return answerScans(ctx, scanner, stream, request)
	}))
}

func (s *server) scanOpenerFor(config *connectpb.Config) (func(context.Context) (connectapi.Scanner, error), error) {
	d, err := s.prepare(config.GetConnector(), config)
	if err != nil {
		return nil, err
	}
	if isForTask := d.OpenSource != nil && len(config.GetValues()) == 0; d.OpenScanner != nil && !isForTask {
		return func(ctx context.Context) (connectapi.Scanner, error) { return d.OpenScanner(ctx, config.Values) }, nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	task, isRunning := s.sources[d.Name]
	if opener, canScan := task.(connectapi.ScanOpener); canScan {
		return opener.OpenScanner, nil
	}
	if d.OpenSource != nil && !isRunning {
		return nil, wire.ToStatus(errors.New("the source's task does not run"))
	}
	return nil, status.Error(codes.Unimplemented, "the connector can't read its tables")
}

// offerScans lets sessions reach a source's task until ctx ends. A process runs the tasks of one connector, and a source of table
// streams has one task.
func (s *server) offerScans(ctx context.Context, connector string, task connectapi.SourceTask) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sources == nil {
		s.sources = map[string]connectapi.SourceTask{}
	}
	s.sources[connector] = task
	s.sourceCount++

	number := s.sourceCount
	context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.sourceCount == number {
			delete(s.sources, connector)
		}
	})
}

func answerScans(ctx context.Context, scanner connectapi.Scanner, stream connectpb.Tables_ScanServer, r *connectpb.ScanRequest) error {
	for received := (connectpb.Pooled{}); ; {
		result, err := scanner.Scan(ctx, r.Request, func(data []byte) error { return stream.Send(&connectpb.ScanReply{Data: data}) })
		if err == nil {
			err = stream.Send(&connectpb.ScanReply{Data: result, Last: true})
		}
		if err != nil {
			return err
		}

		if loadmagic.Has(r.Request) { // other scanners may keep a request
			received.Release()
		}

		r = &connectpb.ScanRequest{}
		received = connectpb.Pooled{Msg: r, Field: connectpb.ScanRequestField}
		if err = stream.RecvMsg(&received); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if received.Data != nil {
			r.Request = received.Data
		}
	}
}
