package mqtt

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/wait"
)

// conn is the connection of a client.
type conn struct {
	server *Server
	socket net.Conn
	stream stream
	ticket *admission.Ticket
	origin access.Origin

	ended    latch
	endOnce  sync.Once
	farewell *packet.Error // what the client is told; nil: nothing. It is set before ended

	// These are set during the login.
	hasTLS       bool
	certificates []*x509.Certificate
	version      packet.Version
	clientID     string
	user         *access.Session
	keepAlive    time.Duration // 0: none
	connectedAt  time.Time
	session      *session
	lastRights   atomic.Pointer[rights]

	// Only the reader uses these.
	small       [256]byte
	buffer      []byte // what was read and not handled
	pooled      *[readBufferBytes]byte
	reserved    int64 // for a packet that is larger than that
	isBusy      bool  // the last read has filled the buffer
	aliases     []string
	lastTopic   string
	headers     []batch.Header
	lastCommit  *commit
	namesSender bool // see headerSender
	hasWill     bool
	inherited   int // how many QoS 2 messages of earlier connections were not released

	sending
}

// readBufferBytes is the size of the buffer that a connection has while it reads more than a few small packets.
const readBufferBytes = 32 << 10

var readBuffers = sync.Pool{New: func() any { return new([readBufferBytes]byte) }}

// end makes the connection end, unless it does already. It does not wait.
func (c *conn) end(farewell *packet.Error) {
	c.endOnce.Do(func() {
		c.farewell = farewell
		c.ended.set()
		_ = c.socket.SetReadDeadline(time.Unix(1, 0)) // it fails only if the socket is closed
	})
}

// serve serves the connection until it ends.
func (c *conn) serve() {
	s := c.server
	defer s.conns.Remove(c)
	defer c.ticket.Close()

	err := c.connect()
	if err == nil {
		err = c.readPackets()
	}
	c.endFor(err)
	c.dropBuffer()

	if c.session != nil {
		c.disconnect()
	} else {
		c.refuseLogin()
	}
}

// errDisconnected says that the client has sent DISCONNECT.
var errDisconnected = errors.New("the client has disconnected")

// endFor ends the connection because of an error of the reader or the sender.
func (c *conn) endFor(err error) {
	s := c.server
	refusal, _ := errors.AsType[*packet.Error](err)
	if errors.Is(err, os.ErrDeadlineExceeded) && c.session != nil {
		refusal = packet.Errorf(packet.KeepAliveTimeout, "the client has not sent a whole packet in time")
	}

	_, isNetworkError := errors.AsType[*net.OpError](err)
	isOrdinary := errors.Is(err, errDisconnected) || errors.Is(err, io.EOF) || isNetworkError
	if !wait.IsClosed(c.ended) && !isOrdinary {
		s.refusalLog.Log(s.log, slog.LevelWarn, "ending a connection",
			"peer", c.socket.RemoteAddr().String(), "client", c.clientID, "error", err)
	}
	c.end(refusal)
}

// readPackets handles the packets that follow CONNECT.
func (c *conn) readPackets() error {
	for {
		var deadline time.Time
		if c.keepAlive > 0 {
			deadline = time.Now().Add(c.keepAlive * 3 / 2)
		}
		size, err := c.awaitPacket(c.server.config.MaxPacketBytes, deadline)

		handled, count := 0, 0
		for err == nil && size > 0 && size <= len(c.buffer) {
			err = c.handle(c.buffer[:size])
			c.buffer, handled, count = c.buffer[size:], handled+size, count+1
			if size, _ = packet.Size(c.buffer); size > c.server.config.MaxPacketBytes { // awaitPacket finds the errors
				break
			}
		}
		if err != nil {
			return err
		}

		// As with Kafka's protocol, a request is served and paid for afterwards.
		const percentOfPacket = 100 * 5e-6
		c.pay(access.ProducerByteRate, float64(handled))
		c.pay(access.RequestPercentage, float64(count)*percentOfPacket)
		if !c.awaitSender() {
			return net.ErrClosed
		}
	}
}

func (c *conn) handle(p []byte) error {
	switch kind := packet.TypeOf(p); kind {
	case packet.TypePublish:
		return c.publish(p)
	case packet.TypePubRel:
		return c.releaseReceived(p)
	case packet.TypePubAck, packet.TypePubRec, packet.TypePubComp:
		return c.acknowledge(kind, p)
	case packet.TypeSubscribe, packet.TypeUnsubscribe:
		return c.changeSubscriptions(kind, p)
	case packet.TypePingReq:
		err := packet.DecodePing(p)
		if err == nil {
			c.sendControl(packet.AppendPingResp)
		}
		return err
	case packet.TypeDisconnect:
		return c.handleDisconnect(p)
	case 0:
		return packet.Errorf(packet.Malformed, "there is no packet of type 0")
	default:
		return packet.Errorf(packet.ProtocolError, "a client that is connected can't send a packet of type %d", kind)
	}
}

// awaitPacket reads until the buffer begins with a whole packet, and returns its size. The deadline may be zero. A client that
// is logged in gets more time while it gets on with a large packet, within which it can't send PINGREQ.
func (c *conn) awaitPacket(limit int, deadline time.Time) (int, error) {
	const progressBytes = 4 << 10
	for progress := 0; ; {
		size, err := packet.Size(c.buffer)
		switch {
		case err != nil:
			return 0, err
		case size > limit:
			return 0, packet.Errorf(packet.TooLarge, "the packet has %d bytes, and the limit is %d", size, limit)
		case size > 0 && size <= len(c.buffer):
			return size, nil
		}

		if c.session != nil && len(c.buffer) >= progress+progressBytes {
			progress, deadline = len(c.buffer), time.Now().Add(c.server.config.StallTimeout)
		}
		if len(c.buffer) >= readBufferBytes && len(c.buffer) == cap(c.buffer) {
			if err := c.growBuffer(size, deadline); err != nil {
				return 0, err
			}
		} else if len(c.buffer) < readBufferBytes {
			c.moveBuffer(size)
		}
		if err := c.read(deadline); err != nil {
			return 0, err
		}
	}
}

// moveBuffer moves the beginning of a packet to the start of a buffer. A connection that is not busy waits with a small one.
func (c *conn) moveBuffer(size int) {
	var moved []byte
	if isSmall := size <= len(c.small) && !c.isBusy; isSmall {
		moved = c.small[:copy(c.small[:], c.buffer)]
		c.dropBuffer()
	} else {
		if c.pooled == nil {
			c.pooled = readBuffers.Get().(*[readBufferBytes]byte)
		}
		moved = c.pooled[:copy(c.pooled[:], c.buffer)]
		c.releaseLarge()
	}
	c.buffer = moved
}

// growBuffer makes room for more of a large packet that has filled the buffer. It doubles the buffer, so that a client takes
// no memory by only announcing a size. While memory is scarce it waits for all the rest, or nobody might get to an end.
func (c *conn) growBuffer(size int, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(c.server.draining, deadline)
	defer cancel()

	memory := c.server.incoming
	if !memory.isScarce() {
		size = min(size, 2*len(c.buffer))
	}
	more, err := memory.reserve(ctx, min(size, int(memory.size))-int(c.reserved))
	if err != nil {
		return packet.Errorf(packet.ServerBusy, "too many large packets are on their way (mqtt.memory.bytes)")
	}
	c.reserved += more
	c.buffer = append(make([]byte, 0, size), c.buffer...)
	return nil
}

func (c *conn) releaseLarge() {
	c.server.incoming.release(c.reserved)
	c.reserved = 0
}

func (c *conn) dropBuffer() {
	if c.releaseLarge(); c.pooled != nil {
		readBuffers.Put(c.pooled)
	}
	c.pooled, c.buffer = nil, nil
}

func (c *conn) read(deadline time.Time) error {
	if c.reserved > 0 && c.server.incoming.isScarce() && time.Until(deadline) > scarcePatience {
		deadline = time.Now().Add(scarcePatience)
	}
	_ = c.socket.SetReadDeadline(deadline) // Read fails too if the socket is closed
	if wait.IsClosed(c.ended) {            // end may have set its deadline before
		return net.ErrClosed
	}

	room := c.buffer[len(c.buffer):cap(c.buffer)]
	n, err := c.stream.Read(room)
	c.buffer, c.isBusy = c.buffer[:len(c.buffer)+n], n == len(room) && c.reserved == 0
	if n > 0 {
		return nil
	}
	return err
}
