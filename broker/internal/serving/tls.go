package serving

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/penstockio/penstock/internal/access"
)

// FirstOfTLS is the first byte that a TLS client sends. A listener tells by it whether a client uses TLS.
const FirstOfTLS = 0x16

// Unread returns a connection that first returns a copy of some bytes that were already read from it.
func Unread(socket net.Conn, read []byte) net.Conn { return &prefixedConn{socket, slices.Clone(read)} }

type prefixedConn struct {
	net.Conn
	prefix []byte
}

func (c *prefixedConn) Read(p []byte) (int, error) {
	if len(c.prefix) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.prefix)
	if c.prefix = c.prefix[n:]; len(c.prefix) == 0 {
		c.prefix = nil
	}
	return n, nil
}

// Handshake begins TLS on a socket, and returns the client's certificates. It counts and audits a refusal.
func (c *Config) Handshake(socket net.Conn, from access.Origin, refusals Refusals) (net.Conn, []*x509.Certificate, error) {
	if c.TLS == nil {
		refusals.Refuse(RefusedHandshake)
		return nil, nil, errors.New("the client uses TLS, but the listener has no certificate: set broker.ssl.keystore.location")
	}

	secured := tls.Server(socket, c.TLS.Config())
	if err := secured.Handshake(); err != nil {
		if _, isNetworkError := errors.AsType[*net.OpError](err); !isNetworkError && !errors.Is(err, io.EOF) {
			refusals.Refuse(RefusedHandshake)
			c.Logins.Refuse(from, "TLS", err.Error())
		}
		return nil, nil, fmt.Errorf("TLS handshake: %w", err)
	}
	certificates := secured.ConnectionState().PeerCertificates
	return secured, certificates, c.TLS.Verify(certificates) // the files may have changed during the handshake
}
