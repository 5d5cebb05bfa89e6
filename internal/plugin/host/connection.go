package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-plugin"
	"github.com/hashicorp/go-plugin/runner"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// socketBufferSize is how much is read from and written to the socket at once. Most batches are larger,
	// and waiting for the other process costs more than copying the bytes.
	socketBufferSize = 256 << 10

	// kernelBufferSize is how much the kernel may hold between the two processes.
	kernelBufferSize = 1 << 20

	// messageOverhead is how much larger than its rows a message may be.
	messageOverhead = 1 << 20
)

// connect opens the gRPC connection, and waits until the plugin's server answers.
//
// go-plugin could also start the process. But it hides why a start has failed, and starts processes from any
// thread (I1). So it only gets a process that runs already.
func (p *Process) connect(ctx context.Context, addr net.Addr) error {
	p.client = plugin.NewClient(&plugin.ClientConfig{
		HandshakeConfig: plugin.HandshakeConfig{
			ProtocolVersion:  connectpb.ProtocolVersion,
			MagicCookieKey:   connectpb.CookieKey,
			MagicCookieValue: connectpb.CookieValue,
		},
		Plugins:          plugin.PluginSet{},
		AllowedProtocols: []plugin.Protocol{plugin.ProtocolGRPC},
		SkipHostEnv:      true,
		Logger:           hclog.NewNullLogger(),
		SyncStdout:       &lineWriter{log: p.output, output: stdoutOutput},
		SyncStderr:       &lineWriter{log: p.output, output: stderrOutput},
		GRPCDialOptions:  p.dialOptions(addr),
		Reattach: &plugin.ReattachConfig{
			Protocol:        plugin.ProtocolGRPC,
			ProtocolVersion: connectpb.ProtocolVersion,
			Addr:            addr,
			Pid:             p.PID(),
			ReattachFunc:    func() (runner.AttachedRunner, error) { return attachedProcess{p}, nil },
		},
	})

	protocol, err := p.client.Client()
	if err != nil {
		return p.notReachable(ctx, err)
	}
	client, ok := protocol.(*plugin.GRPCClient)
	if !ok {
		return p.notReachable(ctx, fmt.Errorf("go-plugin made a %T, not a client of gRPC", protocol))
	}
	p.conn = client.Conn
	p.api, p.tables = connectpb.NewConnectorClient(client.Conn), connectpb.NewTablesClient(client.Conn)

	request := &grpc_health_v1.HealthCheckRequest{Service: plugin.GRPCServiceName}
	_, err = grpc_health_v1.NewHealthClient(client.Conn).Check(ctx, request, grpc.WaitForReady(true))
	if err != nil {
		return p.notReachable(ctx, err)
	}
	return nil
}

func (p *Process) dialOptions(addr net.Addr) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithDefaultCallOptions(
			grpc.ForceCodecV2(connectpb.Codec{Limits: &receiveLimits}),
			grpc.MaxCallRecvMsgSize(p.opts.MaxMessageBytes+messageOverhead),
			grpc.MaxCallSendMsgSize(p.opts.MaxMessageBytes+messageOverhead),
		),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return dial(ctx, addr) }),
		grpc.WithReadBufferSize(socketBufferSize),
		grpc.WithWriteBufferSize(socketBufferSize),
		grpc.WithInitialWindowSize(1 << 20),
		grpc.WithInitialConnWindowSize(4 << 20),
		grpc.WithMaxHeaderListSize(maxHeaderBytes),
		grpc.WithStreamInterceptor(refuseBroker),
		experimental.WithBufferPool(connectpb.Buffers), // gRPC's own pool clears buffers that are overwritten anyway
	}
}

func dial(ctx context.Context, addr net.Addr) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, addr.Network(), addr.String())
	if c, ok := conn.(interface{ SetWriteBuffer(int) error }); ok {
		_ = c.SetWriteBuffer(kernelBufferSize) // not every system allows so much
	}
	return conn, err
}

// brokerMethod belongs to go-plugin. With it, a plugin can ask the worker to connect to it. Nothing here uses
// that, and each such request would start a goroutine.
const brokerMethod = "/plugin.GRPCBroker/StartStream"

// refuseBroker is an interceptor that keeps go-plugin's client from opening brokerMethod.
func refuseBroker(
	ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer,
	opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	if method == brokerMethod {
		return nil, status.Error(codes.Unimplemented, "plugins cannot ask to be dialled")
	}
	return open(ctx, desc, conn, method, opts...)
}

// notReachable returns the error for a plugin that has printed its handshake, but does not answer.
func (p *Process) notReachable(ctx context.Context, err error) error {
	startErr := &StartError{Path: p.opts.Path, Reason: NotReachable, Err: err, Stderr: p.Stderr()}
	if errors.Is(context.Cause(ctx), errStartTimeout) {
		startErr.Err, startErr.Timeout = fmt.Errorf("not within %v: %w", p.opts.StartTimeout, err), p.opts.StartTimeout
	}
	if wait.IsClosed(p.exited) {
		startErr.Reason, startErr.Status = ExitedAtOnce, p.exitStatus
	}
	return startErr
}

// attachedProcess lets go-plugin's client wait for the process and kill it.
type attachedProcess struct{ process *Process }

var _ runner.AttachedRunner = attachedProcess{}

// Wait waits for the end of the process.
func (a attachedProcess) Wait(context.Context) error {
	<-a.process.done
	return nil
}

// Kill kills the process.
func (a attachedProcess) Kill(context.Context) error {
	a.process.killProcess()
	return nil
}

// ID returns the process's id.
func (a attachedProcess) ID() string {
	return strconv.Itoa(a.process.PID())
}

// PluginToHost returns the address unchanged: both processes see the same files.
func (attachedProcess) PluginToHost(network, addr string) (string, string, error) {
	return network, addr, nil
}

// HostToPlugin returns the address unchanged.
func (attachedProcess) HostToPlugin(network, addr string) (string, string, error) {
	return network, addr, nil
}
