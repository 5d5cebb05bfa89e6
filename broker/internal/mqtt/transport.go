package mqtt

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"github.com/penstockio/penstock/broker/internal/serving"
)

// stream carries the packets of a connection. Its deadlines for reading are set on the socket.
type stream interface {
	io.ReadWriter
	SetWriteDeadline(time.Time) error
}

// firstOfHTTP is the first byte of a request for WebSocket.
const firstOfHTTP = 'G'

// openStream finds out from the first bytes whether the client uses TLS, WebSocket, both or neither, and makes their handshakes.
// Afterwards the connection's buffer has the first bytes of MQTT, or none.
func (c *conn) openStream() error {
	s := c.server
	socket := c.socket
	n, err := socket.Read(c.small[:])
	if n > 0 && c.small[0] == serving.FirstOfTLS {
		socket, c.certificates, err = s.config.Handshake(serving.Unread(socket, c.small[:n]), c.origin, s.metrics.Refusals)
		if c.hasTLS = err == nil; c.hasTLS {
			n, err = socket.Read(c.small[:])
		}
	}

	switch {
	case err != nil:
		return err
	case s.config.RequiresTLS && !c.hasTLS:
		s.metrics.Refuse("plaintext")
		return errors.New("the client does not use TLS, which the listener requires")
	case c.small[0] == firstOfHTTP:
		c.stream, err = s.upgrade(serving.Unread(socket, c.small[:n]), c.hasTLS)
		return err
	}
	c.stream, c.buffer = socket, c.small[:n]
	return nil
}

var webSocketBuffers sync.Pool

// upgrade reads a request for WebSocket, on any path, and answers it.
func (s *Server) upgrade(socket net.Conn, hasTLS bool) (stream, error) {
	const maxRequestBytes, bufferBytes = 16 << 10, 1 << 10
	reader := bufio.NewReaderSize(io.LimitReader(socket, maxRequestBytes), bufferBytes)
	request, err := http.ReadRequest(reader)
	if err != nil {
		return nil, fmt.Errorf("reading the request for WebSocket: %w", err)
	}

	upgrader := websocket.Upgrader{
		Subprotocols:    []string{"mqtt", "mqttv3.1"},
		ReadBufferSize:  bufferBytes,
		WriteBufferSize: 16 << 10,
		WriteBufferPool: &webSocketBuffers,
		CheckOrigin:     func(r *http.Request) bool { return s.acceptsOrigin(r, hasTLS) },
		Error: func(_ http.ResponseWriter, _ *http.Request, status int, reason error) {
			_, _ = fmt.Fprintf(socket, "HTTP/1.1 %d %s\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"+
				"This port serves MQTT, also to the web pages in mqtt.websocket.origins. %v\n", status, http.StatusText(status), reason)
		},
	}
	upgraded, err := upgrader.Upgrade(hijacked{socket: socket, reader: reader}, request, nil)
	if err != nil {
		s.metrics.Refuse("websocket")
		return nil, err
	}
	return &webSocket{Conn: upgraded}, nil
}

// acceptsOrigin reports whether a request is not from a web page that is foreign. A browser would let any page connect to the
// brokers that it can reach.
func (s *Server) acceptsOrigin(r *http.Request, hasTLS bool) bool {
	origin := r.Header.Get("Origin")
	isListed := func(listed string) bool { return listed == "*" || strings.EqualFold(listed, origin) }
	if origin == "" || slices.ContainsFunc(s.config.WebSocketOrigins, isListed) {
		return true
	}
	parsed, err := url.Parse(origin)
	if err != nil || !strings.EqualFold(parsed.Host, r.Host) {
		return false
	}

	// Some libraries send the broker's own address. But a page can have its name point here, unless TLS or a login is in its way.
	isOwnName := net.ParseIP(parsed.Hostname()) != nil || parsed.Hostname() == "localhost"
	return isOwnName || hasTLS || !s.config.AllowsAnonymous && !s.Access.IsOpen()
}

// hijacked gives a socket to an upgrader, which uses it for nothing else.
type hijacked struct {
	http.ResponseWriter
	socket net.Conn
	reader *bufio.Reader
}

func (h hijacked) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return keptDeadline{h.socket}, bufio.NewReadWriter(h.reader, bufio.NewWriterSize(h.socket, 16)), nil
}

// keptDeadline keeps an upgrader from removing the deadline of the login.
type keptDeadline struct{ net.Conn }

func (keptDeadline) SetDeadline(time.Time) error { return nil }

// webSocket is the payloads of binary messages as one stream.
type webSocket struct {
	*websocket.Conn
	message io.Reader // nil: the next one is to be read
}

func (w *webSocket) Read(p []byte) (n int, err error) {
	for n == 0 && err == nil {
		if w.message == nil {
			var kind int
			if kind, w.message, err = w.NextReader(); err != nil {
				return 0, err
			} else if kind != websocket.BinaryMessage {
				return 0, errors.New("a message of WebSocket is not binary")
			}
		}
		if n, err = w.message.Read(p); errors.Is(err, io.EOF) {
			w.message, err = nil, nil
		}
	}
	return n, err
}

func (w *webSocket) Write(p []byte) (int, error) {
	return len(p), w.WriteMessage(websocket.BinaryMessage, p)
}
