package leangrpc

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	// Window is how much a client may send on a stream before the handler asks for it.
	Window = 64 << 10

	// connectionWindow is given back as data arrives, so it limits only what is on the network.
	connectionWindow = 16 << 20

	// These are HTTP/2's defaults.
	initialWindow   = 65535
	maxFrameBytes   = 16 << 10
	headerTableSize = 4096

	readBufferBytes = 64 << 10

	// lingerTime is how long the server waits for a client's part in closing a connection.
	lingerTime = time.Second
)

// The errors of Conn.Serve.
var (
	ErrProtocol     = errors.New("the client breaks the rules of HTTP/2")
	ErrReadStalled  = errors.New("the client has stopped sending a request")
	ErrWriteStalled = errors.New("the client has stopped reading responses")
)

// Config is the configuration of connections. No field has a default.
type Config struct {
	// Handle serves a stream. The client gets the gRPC status of its error, unless that is ErrLater. It may hold up the
	// connection until it calls Stream.Detach.
	Handle func(*Stream) error

	MetadataKeys     []string // all other metadata is dropped
	MaxMetadataBytes int
	MaxStreams       int

	HandshakeTimeout time.Duration // for the client's preface and settings
	StallTimeout     time.Duration // for each Peek, each Send and each write to the socket
	PingInterval     time.Duration // a client that is silent for so long gets a ping, and as long again to answer
	IdleTimeout      time.Duration // without a stream
}

type phase int

const (
	handshaking phase = iota
	open
	announcing // the first GOAWAY is sent, and streams that were on their way are still accepted
	draining   // the second GOAWAY is sent
	closed
)

// Conn is a connection with a client.
type Conn struct {
	config *Config
	socket net.Conn
	tasks  sync.WaitGroup // the goroutines and the streams

	// These belong to the goroutine that reads.
	in        *http2.Framer
	headers   headerReader
	lastID    uint32    // of the client's latest stream
	received  int       // bytes of the connection's window that were not given back yet
	completed *Stream   // by the last frame; its handler runs next
	unstarted []*Stream // their handlers start when their requests are complete, or before the next read

	mu         sync.Mutex
	phase      phase
	err        error // why it was closed
	streams    map[uint32]*Stream
	running    int     // streams that are open, or whose handlers are not done
	attached   *Stream // whose handler runs in the goroutine that reads
	acceptedID uint32
	idleSince  time.Time
	closeTimer *time.Timer
	writer
}

// NewConn returns a connection on a socket from which nothing of HTTP/2 was read yet.
func NewConn(socket net.Conn, config *Config) *Conn {
	c := &Conn{config: config, socket: socket, streams: map[uint32]*Stream{}, idleSince: time.Now()}
	c.headers.init(config)
	c.writer = writer{sendWindow: initialWindow, streamWindow: initialWindow, hasRoom: sync.NewCond(&c.mu)}
	c.out = http2.NewFramer(bufferWriter{c}, nil)
	c.encoder = hpack.NewEncoder(&c.block)
	return c
}

// Serve serves the connection until it ends, closes the socket, and waits for the handlers. When ctx ends, it asks the
// client to go away, and lets the open streams finish. To end it at once, close the socket.
//
// The error wraps ErrProtocol, ErrReadStalled or ErrWriteStalled, or is that of the socket. It is nil for a normal end.
func (c *Conn) Serve(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.goAway()
	})
	defer stop()

	c.tasks.Go(func() {
		if err := c.handshake(); err != nil {
			c.stopReading(err)
		} else {
			c.readFrames()
		}
	})
	c.tasks.Wait()
	return c.err
}

// handshake sends the server's settings, and reads the client's preface and settings.
func (c *Conn) handshake() error {
	c.mu.Lock()
	_ = c.out.WriteSettings(
		http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: uint32(c.config.MaxStreams)},
		http2.Setting{ID: http2.SettingInitialWindowSize, Val: Window},
		http2.Setting{ID: http2.SettingMaxHeaderListSize, Val: uint32(c.config.MaxMetadataBytes)},
	)
	_ = c.out.WriteWindowUpdate(0, connectionWindow-initialWindow)
	c.after(c.config.HandshakeTimeout, func() { c.close(os.ErrDeadlineExceeded) })
	c.mu.Unlock()

	buffered := bufio.NewReaderSize(socketReader{c}, readBufferBytes)
	preface := make([]byte, len(http2.ClientPreface))
	if _, err := io.ReadFull(buffered, preface); err != nil {
		return err
	}
	if string(preface) != http2.ClientPreface {
		return violation(http2.ErrCodeProtocol, "the preface is wrong")
	}

	c.in = http2.NewFramer(nil, buffered)
	c.in.SetMaxReadFrameSize(maxFrameBytes)
	c.in.SetReuseFrames()
	frame, err := c.in.ReadFrame()
	if err != nil {
		return err
	}
	settings, ok := frame.(*http2.SettingsFrame)
	if !ok {
		return violation(http2.ErrCodeProtocol, "the first frame is not SETTINGS")
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase == handshaking {
		c.phase = open
		c.closeTimer.Stop()
	}
	return c.onSettings(settings)
}

// socketReader reads from the socket, and does what is due before the connection waits for the client.
type socketReader struct{ *Conn }

func (r socketReader) Read(p []byte) (int, error) {
	r.startHandlers()

	for isPinged := false; ; isPinged = true {
		if err := r.socket.SetReadDeadline(time.Now().Add(r.config.PingInterval)); err != nil {
			return 0, err
		}
		n, err := r.socket.Read(p)

		r.mu.Lock()
		if r.phase == open && r.running == 0 && time.Since(r.idleSince) > r.config.IdleTimeout {
			r.goAway()
		}
		needsPing := n == 0 && !isPinged && errors.Is(err, os.ErrDeadlineExceeded)
		if needsPing {
			_ = r.out.WritePing(false, [8]byte{})
		}
		r.mu.Unlock()

		if !needsPing {
			return n, err
		}
	}
}
