// Command hostileplugin is a plugin that breaks the protocol, for tests of the worker's side. It does not use
// package serve, which would not let it.
//
// The environment variable HOSTILE says how the process misbehaves, and the configuration key "mode" how a task does.
package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	path := filepath.Join(os.Getenv(connectpb.SocketDirKey), "hostile")
	listener, err := net.Listen("unix", path)
	if err != nil {
		return err
	}
	srv := grpc.NewServer(grpc.MaxSendMsgSize(1<<30), grpc.MaxRecvMsgSize(1<<30))
	healthServer := health.NewServer()
	healthServer.SetServingStatus("plugin", grpc_health_v1.HealthCheckResponse_SERVING)
	grpc_health_v1.RegisterHealthServer(srv, healthServer)
	connectpb.RegisterConnectorServer(srv, connectorServer{})
	fmt.Printf("1|1|unix|%s|grpc|\n", path)

	switch os.Getenv("HOSTILE") {
	case "stderr":
		go flood(os.Stderr, strings.Repeat("x", 1000)+"\n")
	case "stderr without lines":
		go flood(os.Stderr, strings.Repeat("x", 1000))
	case "stdout":
		go flood(os.Stdout, strings.Repeat("x", 1000)+"\n")
	}
	return srv.Serve(listener)
}

// flood writes a text of about 1,000 bytes 200,000 times.
func flood(w io.Writer, text string) {
	block := bytes.Repeat([]byte(text), 1000)
	for range 200 {
		if _, err := w.Write(block); err != nil {
			return
		}
	}
}

type connectorServer struct {
	connectpb.UnimplementedConnectorServer
}

func (connectorServer) Describe(context.Context, *connectpb.DescribeRequest) (*connectpb.Descriptions, error) {
	d := &connectpb.Description{Protocol: 1, Name: "hostile", Version: "1", Kind: connectpb.Description_SOURCE}
	switch os.Getenv("HOSTILE") {
	case "many keys":
		d.Config = make([]*connectpb.Key, 1_000_000)
		for i := range d.Config {
			d.Config[i] = &connectpb.Key{}
		}
	case "long name":
		d.Name = strings.Repeat("n", 1<<20)
	case "long error":
		return nil, status.Error(codes.Unknown, strings.Repeat("e", 10<<20))
	case "error of 300 KB":
		return nil, status.Error(codes.Unknown, strings.Repeat("e", 300<<10))
	}
	return &connectpb.Descriptions{Connectors: []*connectpb.Description{d}}, nil
}

func (connectorServer) Tasks(_ context.Context, r *connectpb.TasksRequest) (*connectpb.TasksReply, error) {
	return &connectpb.TasksReply{Tasks: []*connectpb.Config{r.Config}}, nil
}

func (connectorServer) Validate(context.Context, *connectpb.Config) (*connectpb.Validation, error) {
	return &connectpb.Validation{}, nil
}
