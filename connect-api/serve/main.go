package serve

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	connectapi "github.com/penstockio/penstock/connect-api"
	_ "github.com/penstockio/penstock/internal/pipeline/sink" // for replica.Open; see package sinkhook
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

const (
	closeTasksTimeout   = 4 * time.Second // for all tasks when the process ends
	parentCheckInterval = 2 * time.Second
)

// Main serves connectors to the worker that has started the process, and does not return. If a person has
// started it, Main prints what the executable is for and the documentation of its connectors.
func Main(connectors ...connectapi.Connector) {
	definitions, err := definitionsOf(connectors)
	if err != nil {
		fmt.Fprintln(os.Stderr, "This plugin cannot be served:", err)
		os.Exit(1)
	}

	if !isStartedByWorker() {
		printUsage(os.Stdout, os.Args[0], definitions)
		os.Exit(0)
	}
	os.Exit(run(definitions))
}

// definitionsOf returns the connectors' definitions, or what is wrong with them.
func definitionsOf(connectors []connectapi.Connector) ([]*connectapi.Definition, error) {
	var definitions []*connectapi.Definition
	names := map[string]bool{}
	for _, connector := range connectors {
		d, err := connector.Definition()
		if err != nil {
			return nil, err
		}
		if d.Name == "" || names[d.Name] {
			return nil, fmt.Errorf("two connectors named %q, or one without a name", d.Name)
		}
		if (d.OpenSource == nil) == (d.OpenSink == nil) {
			return nil, fmt.Errorf("connector %s: exactly one of OpenSource and OpenSink must be set", d.Name)
		}

		names[d.Name] = true
		if d.Config == nil {
			d.Config, _ = connectapi.NewConfigDef()
		}
		definitions = append(definitions, d)
	}
	if len(definitions) == 0 {
		return nil, fmt.Errorf("it has no connectors")
	}
	return definitions, nil
}

// run serves the connectors until the worker is gone or ends the process. It returns the exit code.
func run(definitions []*connectapi.Definition) int {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	srv := newServer(ctx, definitions, maxMessageBytes())
	connections := newConnectionCounter(&srv.worker)

	listening := make(chan *plugin.ReattachConfig, 1)
	serverEnded := make(chan struct{})
	serving, stopServing := context.WithCancel(context.Background())
	defer stopServing()

	// In its test mode, go-plugin leaves stdout, stderr, signals and the exit to its caller. Otherwise it
	// would print the handshake on os.Stdout, where code of a connector may print, too (I1).
	go plugin.Serve(&plugin.ServeConfig{
		HandshakeConfig: plugin.HandshakeConfig{
			ProtocolVersion:  connectpb.ProtocolVersion,
			MagicCookieKey:   connectpb.CookieKey,
			MagicCookieValue: connectpb.CookieValue,
		},
		Plugins: plugin.PluginSet{"connector": &goPlugin{server: srv}},
		Logger:  hclog.NewNullLogger(),
		GRPCServer: func(options []grpc.ServerOption) *grpc.Server {
			return grpc.NewServer(append(options, serverOptions(srv.maxMessageBytes, connections)...)...)
		},
		Test: &plugin.ServeTestConfig{Context: serving, ReattachConfigCh: listening, CloseCh: serverEnded},
	})

	select {
	case config := <-listening:
		if err := writeHandshake(workerStdout, config.Addr); err != nil {
			fmt.Fprintln(os.Stderr, "writing the handshake:", err)
			return 1
		}
	case <-serverEnded:
		fmt.Fprintf(os.Stderr, "no socket could be made in %s\n", os.Getenv(connectpb.SocketDirKey))
		return 1
	}

	waitForEnd(connections.allClosed, serverEnded, srv.worker.abandoned(ctx))
	cancel()
	srv.waitForTasks(closeTasksTimeout)
	stopServing()
	return 0
}

// writeHandshake writes go-plugin's handshake, which tells the worker where the plugin listens.
func writeHandshake(out io.WriteCloser, addr net.Addr) error {
	_, err := fmt.Fprintf(out, "%d|%d|%s|%s|grpc|\n",
		connectpb.CoreVersion, connectpb.ProtocolVersion, addr.Network(), addr.String())
	if closeErr := out.Close(); err == nil {
		err = closeErr
	}
	return err
}

// waitForEnd returns when the process should end: on SIGTERM, when the worker has gone (I6) or stays silent (I9), or
// when it has called go-plugin's Shutdown, which ends the server.
func waitForEnd(connectionsClosed, serverEnded, abandoned <-chan struct{}) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	parent := os.Getppid()
	checkParent := time.NewTicker(parentCheckInterval)
	defer checkParent.Stop()

	for {
		select {
		case s := <-signals:
			if s == syscall.SIGTERM {
				return
			} // SIGINT comes from ^C in the worker's terminal; the worker handles that
		case <-checkParent.C:
			if os.Getppid() != parent {
				return
			}
		case <-abandoned:
			fmt.Fprintln(os.Stderr, "the worker does not respond, so this plugin ends, and another worker can take over its work")
			return
		case <-connectionsClosed:
			return
		case <-serverEnded:
			return
		}
	}
}

// maxMessageBytes returns the size of the largest gRPC message.
func maxMessageBytes() int {
	n, err := strconv.Atoi(os.Getenv(connectpb.MaxMessageKey))
	if err != nil || n <= 0 || n > connectpb.MaxMessage {
		return connectpb.DefaultMaxMessage
	}
	return n
}
