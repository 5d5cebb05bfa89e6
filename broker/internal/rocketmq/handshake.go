package rocketmq

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
)

func (s *Server) newTLSConfig() *tls.Config {
	if s.config.TLS != nil {
		return withHTTP2(s.config.TLS.Config())
	}
	return withHTTP2(&tls.Config{Certificates: []tls.Certificate{s.config.SelfSigned}, MinVersion: tls.VersionTLS12})
}

// withHTTP2 returns a configuration that agrees on HTTP/2 with ALPN, which gRPC's clients demand.
func withHTTP2(config *tls.Config) *tls.Config {
	config = config.Clone()
	config.NextProtos = []string{"h2"}
	if current := config.GetConfigForClient; current != nil {
		config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := current(hello)
			if chosen == nil {
				return nil, err
			}
			return withHTTP2(chosen), err
		}
	}
	return config
}

// The first byte of TLS, and the first bytes of HTTP/2.
const (
	tlsHandshake = 0x16
	http2Preface = "PRI "
)

// handshake lets one port take both TLS and plain HTTP/2. It returns the socket on which HTTP/2 begins.
func (c *connection) handshake() (socket net.Conn, err error) {
	s := c.server
	c.ticket.BeginLogin(nil)
	defer c.ticket.EndLogin()

	ctx, cancel := context.WithTimeout(s.draining, s.config.LoginTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()

	first := make([]byte, len(http2Preface))
	if _, err := io.ReadFull(c.Conn, first); err != nil {
		return nil, err
	}
	c.peeked = first

	socket = c
	switch {
	case first[0] == tlsHandshake:
		socket, err = c.beginTLS()
	case first[0] <= 1: // a frame of that protocol begins with its length, which is at most 16 MiB
		s.metrics.refuse(refusedProtocol)
		err = errors.New("the client seems to use the remoting protocol of RocketMQ 4.x, or Kafka's; " +
			"this port serves only the gRPC clients of RocketMQ 5")
	case !bytes.Equal(first, []byte(http2Preface)):
		s.metrics.refuse(refusedProtocol)
		err = errors.New("the client uses neither TLS nor HTTP/2; this port serves only the gRPC clients of RocketMQ 5")
	case s.config.RequiresTLS:
		s.metrics.refuse(refusedPlaintext)
		err = errors.New("the client does not use TLS, which the listener requires")
	}
	if err != nil {
		s.refusalLog.Log(s.log, slog.LevelWarn, "refusing a connection", "peer", c.RemoteAddr().String(), "error", err)
		return nil, err
	}

	c.isReady.Store(true)
	return socket, nil
}

func (c *connection) beginTLS() (net.Conn, error) {
	secured := tls.Server(c, c.server.tls)
	if err := secured.Handshake(); err != nil {
		if _, isNetworkError := errors.AsType[*net.OpError](err); !isNetworkError && !errors.Is(err, io.EOF) {
			c.server.metrics.refuse(refusedHandshake)
			c.server.config.Logins.Refuse(c.origin, "TLS", err.Error())
		}
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}

	c.certificates = secured.ConnectionState().PeerCertificates
	if len(c.certificates) > 0 { // the files may have changed during the handshake
		return secured, c.server.config.TLS.Verify(c.certificates)
	}
	return secured, nil
}
