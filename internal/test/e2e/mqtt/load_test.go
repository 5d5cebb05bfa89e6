package mqtt

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"time"
)

// loadClient is a client of MQTT 3.1.1 that does as little as it can, since it shares its cores with the servers.
type loadClient struct {
	net.Conn
	reader *bufio.Reader
	acks   []byte // that are not sent yet
}

// The first bytes of packets.
const (
	firstOfConnAck = 0x20
	firstOfPubAck  = 0x40
	firstOfSubAck  = 0x90
)

func withLength(text string) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...)
}

func loadPacket(first byte, parts ...[]byte) []byte {
	body := slices.Concat(parts...)
	return append(binary.AppendUvarint([]byte{first}, uint64(len(body))), body...)
}

// loadPublish returns a PUBLISH with 100 bytes, and with QoS 1 unless its identifier is 0.
func loadPublish(name string, id uint16) []byte {
	if id == 0 {
		return loadPacket(0x30, withLength(name), make([]byte, 100))
	}
	return loadPacket(0x32, withLength(name), binary.BigEndian.AppendUint16(nil, id), make([]byte, 100))
}

// loadSession says how a client connects.
type loadSession struct {
	id           string
	isPersistent bool
	filter       string // empty: it does not subscribe
	qos          byte
	bufferBytes  int
}

// dialLoad connects and subscribes. It also returns how long the CONNACK has taken.
func dialLoad(address string, s loadSession) (*loadClient, time.Duration, error) {
	began := time.Now()
	socket, err := net.Dial("tcp", address)
	if err != nil {
		return nil, 0, err
	}
	c := &loadClient{Conn: socket, reader: bufio.NewReaderSize(socket, max(s.bufferBytes, 512))}
	_ = c.SetDeadline(time.Now().Add(2 * time.Minute)) // reading fails too if it is closed

	flags := byte(2)
	if s.isPersistent {
		flags = 0
	}
	err = c.call(loadPacket(0x10, withLength("MQTT"), []byte{4, flags, 0, 0}, withLength(s.id)), firstOfConnAck, 0)
	took := time.Since(began)
	if err == nil && s.filter != "" {
		err = c.call(loadPacket(0x82, []byte{0, 1}, withLength(s.filter), []byte{s.qos}), firstOfSubAck, s.qos)
	}
	if err != nil {
		socket.Close()
	}
	return c, took, err
}

// storeSession makes a persistent session with a subscription of QoS 1, and leaves it. It sends all packets at once.
func storeSession(address, id, filter string) error {
	socket, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer socket.Close()

	_, _ = socket.Write(slices.Concat( // the answers show whether that has worked
		loadPacket(0x10, withLength("MQTT"), []byte{4, 0, 0, 0}, withLength(id)),
		loadPacket(0x82, []byte{0, 1}, withLength(filter), []byte{1}),
		loadPacket(0xe0)))
	answers, err := io.ReadAll(socket)
	if err == nil && !bytes.Equal(answers, []byte{firstOfConnAck, 2, 0, 0, firstOfSubAck, 3, 0, 1, 1}) {
		err = fmt.Errorf("the answers are %x", answers)
	}
	return err
}

// call sends a packet, and expects one with a first and a last byte.
func (c *loadClient) call(request []byte, first, last byte) error {
	if _, err := c.Write(request); err != nil {
		return err
	}
	got, body, err := c.next()
	if err == nil && (got != first || body[len(body)-1] != last) {
		err = fmt.Errorf("the answer is %x %x", got, body)
	}
	return err
}

// next returns the next packet, whose body is valid until the next call.
func (c *loadClient) next() (first byte, body []byte, err error) {
	if first, err = c.reader.ReadByte(); err != nil {
		return 0, nil, err
	}
	length, err := binary.ReadUvarint(c.reader)
	if err == nil {
		body, err = c.reader.Peek(int(length))
	}
	_, _ = c.reader.Discard(len(body)) // they are in the buffer
	return first, body, err
}

// receive reads and acknowledges so many messages. It calls got with their number whenever it has read all that there are.
func (c *loadClient) receive(count int, got func(int)) error {
	for since := 0; count > 0; count-- {
		first, body, err := c.next()
		if err != nil {
			return fmt.Errorf("%d messages are missing: %w", count, err)
		}
		if first&6 != 0 {
			id := body[2+binary.BigEndian.Uint16(body):]
			c.acks = append(c.acks, firstOfPubAck, 2, id[0], id[1])
		}

		const wholePacket = 200
		if since++; c.reader.Buffered() >= wholePacket && count > 1 {
			continue
		}
		if len(c.acks) > 0 {
			if _, err := c.Write(c.acks); err != nil {
				return err
			}
		}
		got(since)
		c.acks, since = c.acks[:0], 0
	}
	return nil
}

// publishAcknowledged sends messages of QoS 1, so many at a time, and returns how long each round has taken.
func (c *loadClient) publishAcknowledged(name string, rounds, atOnce int) (times []time.Duration, err error) {
	var packets []byte
	for id := range uint16(atOnce) {
		packets = append(packets, loadPublish(name, id+1)...)
	}

	for range rounds {
		began := time.Now()
		_, err = c.Write(packets)
		for i := 0; i < atOnce && err == nil; i++ {
			_, _, err = c.next()
		}
		if err != nil {
			return nil, err
		}
		times = append(times, time.Since(began))
	}
	return times, nil
}
