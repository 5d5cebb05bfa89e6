package mqttclient

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/internal/wait"
)

// The protocol levels.
const (
	Version311 = 4
	Version5   = 5
)

// Errors of Connect.
var (
	ErrVersion = errors.New("the broker does not speak this version of MQTT")
	ErrLogin   = errors.New("the broker refuses the login")
)

const bufferBytes = 64 << 10

// Client is a connection. One goroutine may read while others write.
type Client struct {
	Connack *packets.Connack

	conn     *watchedConn
	isLegacy bool
	reader   *bufio.Reader

	mu     sync.Mutex
	writer *bufio.Writer
}

// watchedConn fails a read that gets nothing for some time.
type watchedConn struct {
	net.Conn
	patience time.Duration // 0: no limit
}

func (c *watchedConn) Read(p []byte) (int, error) {
	if c.patience > 0 {
		_ = c.SetReadDeadline(time.Now().Add(c.patience))
	}
	return c.Conn.Read(p)
}

// Connect sends a CONNECT with a keep alive above 0, and waits for the response. The client pings until ctx ends.
func Connect(ctx context.Context, conn net.Conn, connect *packets.Connect) (*Client, error) {
	c := &Client{conn: &watchedConn{Conn: conn}, isLegacy: connect.ProtocolVersion == Version311}
	c.reader, c.writer = bufio.NewReaderSize(c.conn, bufferBytes), bufio.NewWriterSize(conn, bufferBytes)
	connect.ProtocolName = "MQTT"
	if err := c.Send(connect); err != nil {
		return nil, err
	}
	if err := c.readConnack(); err != nil {
		return nil, err
	}

	seconds := connect.KeepAlive
	if own := c.Connack.Properties.ServerKeepAlive; own != nil && *own > 0 {
		seconds = *own
	}
	keepAlive := time.Duration(seconds) * time.Second
	c.conn.patience = keepAlive * 3 / 2
	go func() {
		for wait.Sleep(ctx, keepAlive/2) {
			_ = c.Send(&packets.Pingreq{}) // Read gets the error too
		}
	}()
	return c, nil
}

func (c *Client) readConnack() error {
	// A broker for 3.1.1 refuses version 5 in its own format, which has two bytes.
	if header, err := c.reader.Peek(2); err == nil && header[1] == 2 {
		c.isLegacy = true
	}
	packet, err := c.Read()
	if err != nil {
		return err
	}

	var isConnack bool
	if c.Connack, isConnack = packet.(*packets.Connack); !isConnack {
		return errors.New("the response is not that of an MQTT broker")
	}
	switch c.Connack.ReasonCode {
	case packets.ConnackSuccess:
		return nil
	case packets.ConnackUnsupportedProtocolVersion:
		return ErrVersion
	case packets.ConnackBadUsernameOrPassword, packets.ConnackNotAuthorized:
		return ErrLogin
	}
	return fmt.Errorf("the broker refuses the connection: %s", c.Connack.Reason())
}

// IsLegacy reports whether the connection uses MQTT 3.1.1, which has no properties.
func (c *Client) IsLegacy() bool { return c.isLegacy }

// Read returns the next packet. A DISCONNECT is an error.
func (c *Client) Read() (packets.Packet, error) {
	headerSize, size, err := c.peekSize()
	if err != nil {
		return nil, err
	}
	if size > queue.MaxMessageBytes {
		return nil, fmt.Errorf("a message has %d bytes, above the limit of %d; remove it from the broker",
			size, queue.MaxMessageBytes)
	}
	if c.isLegacy {
		return readLegacy(c.reader, headerSize, size)
	}

	packet, err := packets.ReadPacket(c.reader)
	if err != nil {
		return nil, err
	}
	if disconnect, isDisconnect := packet.Content.(*packets.Disconnect); isDisconnect {
		return nil, &DisconnectError{disconnect}
	}
	return packet.Content, nil
}

// peekSize returns the sizes of the next packet's fixed header and of its rest.
func (c *Client) peekSize() (headerSize, size int, err error) {
	const maxHeaderSize = 5
	for headerSize = 2; headerSize <= maxHeaderSize; headerSize++ {
		header, err := c.reader.Peek(headerSize)
		if err != nil {
			return 0, 0, err
		}
		if rest, n := binary.Uvarint(header[1:]); n > 0 {
			return headerSize, int(rest), nil
		}
	}
	return 0, 0, errors.New("the broker has sent a malformed packet")
}

// DisconnectError says why the broker has ended the connection.
type DisconnectError struct{ *packets.Disconnect }

func (e *DisconnectError) Error() string { return "the broker has disconnected: " + e.Reason() }

// Write buffers a packet.
func (c *Client) Write(packet packets.Packet) (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.isLegacy {
		_, err = c.writer.Write(appendLegacy(c.writer.AvailableBuffer(), packet))
	} else {
		_, err = packet.WriteTo(c.writer)
	}
	return err
}

// Flush sends the buffered packets.
func (c *Client) Flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writer.Flush()
}

// Send writes a packet and flushes.
func (c *Client) Send(packet packets.Packet) error {
	if err := c.Write(packet); err != nil {
		return err
	}
	return c.Flush()
}
