package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/hashicorp/go-plugin"

	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// errStartTimeout is the cause of a context whose StartTimeout is over.
var errStartTimeout = errors.New("no handshake in time")

// waitForHandshake returns the address on which the plugin listens. The error is a *StartError, or wraps the cause
// of ctx's end.
func (p *Process) waitForHandshake(ctx context.Context, firstLine <-chan string) (net.Addr, error) {
	var line string
	select {
	case line = <-firstLine:
	case <-ctx.Done():
		return nil, p.handshakeTimeout(ctx)
	}

	if line == "" { // stdout was closed, which usually means that the process ends
		select {
		case <-p.done:
			return nil, &StartError{Path: p.opts.Path, Reason: ExitedAtOnce, Status: p.exitStatus, Stderr: p.Stderr()}
		case <-ctx.Done():
			return nil, p.handshakeTimeout(ctx)
		}
	}

	addr, startErr := parseHandshake(strings.TrimRight(line, "\r\n"))
	if startErr != nil {
		startErr.Path, startErr.Stderr = p.opts.Path, p.Stderr()
		return nil, startErr
	}
	return addr, nil
}

// handshakeTimeout returns the error for a context that ended before the handshake.
func (p *Process) handshakeTimeout(ctx context.Context) error {
	if cause := context.Cause(ctx); !errors.Is(cause, errStartTimeout) {
		return fmt.Errorf("starting plugin %s: %w", p.opts.Path, cause)
	}
	return &StartError{
		Path:    p.opts.Path,
		Reason:  NoHandshake,
		Timeout: p.opts.StartTimeout,
		Stderr:  p.Stderr(),
	}
}

// parseHandshake reads the first line that a plugin prints: the version of go-plugin's own protocol, that of
// the protocol of connectors, network, address, "grpc" and perhaps a certificate, separated by bars.
func parseHandshake(line string) (net.Addr, *StartError) {
	fields := strings.Split(line, "|")
	coreVersion, err := strconv.Atoi(fields[0])
	if err != nil || len(fields) < 4 {
		return nil, &StartError{Reason: PrintedFirst, Printed: shorten.EndWithCount(line, maxPrinted)}
	}

	notSupported := &StartError{Reason: NotSupported, Printed: shorten.EndWithCount(line, maxPrinted)}
	if coreVersion != connectpb.CoreVersion {
		return nil, notSupported
	}
	if version := fields[1]; version != strconv.Itoa(connectpb.ProtocolVersion) {
		return nil, &StartError{
			Reason:        WrongVersion,
			HostVersion:   connectpb.ProtocolVersion,
			PluginVersion: shorten.EndWithCount(version, maxPrinted),
		}
	}
	if len(fields) < 5 || fields[4] != string(plugin.ProtocolGRPC) || fields[2] != "unix" {
		return nil, notSupported
	}

	return &net.UnixAddr{Name: fields[3], Net: "unix"}, nil
}
