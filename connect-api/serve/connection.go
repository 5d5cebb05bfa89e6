package serve

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/stats"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// socketBufferSize is how much is read from and written to the socket at once.
	socketBufferSize = 256 << 10

	// messageOverhead is how much larger than its rows a message may be.
	messageOverhead = 1 << 20

	// reconnectTimeout is how long the worker may have no connection before it counts as gone.
	reconnectTimeout = 2 * time.Second
)

func serverOptions(maxMessageBytes int, connections *connectionCounter) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(connectpb.Codec{}),
		grpc.MaxRecvMsgSize(maxMessageBytes + messageOverhead),
		grpc.MaxSendMsgSize(maxMessageBytes + messageOverhead),
		grpc.InitialWindowSize(1 << 20),
		grpc.InitialConnWindowSize(4 << 20),
		grpc.ReadBufferSize(socketBufferSize),
		grpc.WriteBufferSize(socketBufferSize),
		experimental.BufferPool(connectpb.Buffers), // gRPC's own pool clears buffers that are overwritten anyway
		grpc.StatsHandler(connections),
	}
}

// connectionCounter counts the worker's connections, to notice when the worker has gone (I6). It also notices the
// worker's health checks.
type connectionCounter struct {
	open      atomic.Int32
	allClosed wait.Signal
	worker    *workerLiveness
}

var _ stats.Handler = (*connectionCounter)(nil)

func newConnectionCounter(worker *workerLiveness) *connectionCounter {
	return &connectionCounter{allClosed: wait.NewSignal(), worker: worker}
}

// HandleConn counts connections. A worker that connects again within the reconnectTimeout is still there.
func (c *connectionCounter) HandleConn(_ context.Context, event stats.ConnStats) {
	switch event.(type) {
	case *stats.ConnBegin:
		c.open.Add(1)
	case *stats.ConnEnd:
		if c.open.Add(-1) > 0 {
			return
		}
		time.AfterFunc(reconnectTimeout, func() {
			if c.open.Load() == 0 {
				c.allClosed.Set()
			}
		})
	}
}

// HandleRPC notices health checks, with which the worker shows that it still has its tasks.
func (c *connectionCounter) HandleRPC(_ context.Context, event stats.RPCStats) {
	header, ok := event.(*stats.InHeader)
	if ok && header.FullMethod == grpc_health_v1.Health_Check_FullMethodName {
		c.worker.setHeard()
	}
}

// TagConn is needed for the interface only.
func (*connectionCounter) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context {
	return ctx
}

// TagRPC is needed for the interface only.
func (*connectionCounter) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context {
	return ctx
}

// goPlugin registers the server with go-plugin.
type goPlugin struct {
	plugin.NetRPCUnsupportedPlugin
	server *server
}

var _ plugin.GRPCPlugin = (*goPlugin)(nil)

// GRPCServer registers the service of connectors.
func (p *goPlugin) GRPCServer(_ *plugin.GRPCBroker, registrar *grpc.Server) error {
	connectpb.RegisterConnectorServer(registrar, p.server)
	connectpb.RegisterTablesServer(registrar, p.server)
	return nil
}

// GRPCClient is needed for the interface only: the worker has its own client.
func (*goPlugin) GRPCClient(context.Context, *plugin.GRPCBroker, *grpc.ClientConn) (any, error) {
	return nil, errors.New("a plugin process has no client")
}
