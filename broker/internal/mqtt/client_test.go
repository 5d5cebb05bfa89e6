package mqtt

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
)

// client sends and expects single packets. Paho decodes what it gets in version 5.
type client struct {
	t       *testing.T
	socket  net.Conn
	reader  *bufio.Reader
	version packet.Version
	lastID  uint16
	connAck received
}

// hello is what a client connects with.
type hello struct {
	id, user, password string
	resumes            bool // it asks for no clean start
	keepAlive          uint16
	properties         packet.Properties
	will               *packet.Publish
}

// persistent returns the hello of a client that keeps its session, in any version.
func persistent(id string) hello {
	return hello{id: id, resumes: true, properties: number(packet.SessionExpiry, 3600)}
}

func number(id packet.PropertyID, n uint32) packet.Properties {
	return packet.Properties{}.WithNumber(id, n)
}

func (h *harness) dial(version packet.Version) *client {
	h.t.Helper()
	socket, err := net.Dial("tcp", h.address)
	must(h.t, err)
	return newClient(h.t, socket, version)
}

func newClient(t *testing.T, socket net.Conn, version packet.Version) *client {
	t.Cleanup(func() { socket.Close() })
	return &client{t: t, socket: socket, reader: bufio.NewReader(socket), version: version}
}

// connect returns a client that has been accepted.
func (h *harness) connect(version packet.Version, l hello) *client {
	h.t.Helper()
	c := h.dial(version)
	c.logIn(l, 0)
	return c
}

func (c *client) logIn(l hello, wantedCode packet.Reason) {
	c.t.Helper()
	c.write(c.encodeConnect(l))
	if c.connAck = c.expect(packet.TypeConnAck); c.connAck.reason != wantedCode {
		c.t.Fatalf("the CONNACK is %+v, want code %v", c.connAck, wantedCode)
	}
}

func field[T string | []byte](text T) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...)
}

func frame(first byte, parts ...[]byte) []byte {
	body := slices.Concat(parts...)
	return append(binary.AppendUvarint([]byte{first}, uint64(len(body))), body...)
}

func (c *client) encode(properties packet.Properties) []byte {
	if c.version < packet.V5 {
		return nil
	}
	return append(binary.AppendUvarint(nil, uint64(len(properties))), properties...)
}

func (c *client) encodeConnect(l hello) []byte {
	name, flags, payload := "MQTT", byte(2), field(l.id)
	if c.version == packet.V31 {
		name = "MQIsdp"
	}
	if l.resumes {
		flags = 0
	}
	if w := l.will; w != nil {
		flags |= 4 | w.QoS<<3 | byte(flag(w.IsRetained))<<5
		payload = slices.Concat(payload, c.encode(w.Properties), field(w.Topic), field(w.Payload))
	}
	if l.user != "" {
		flags, payload = flags|192, slices.Concat(payload, field(l.user), field(l.password))
	}
	header := binary.BigEndian.AppendUint16([]byte{byte(c.version), flags}, l.keepAlive)
	return frame(0x10, field(name), header, c.encode(l.properties), payload)
}

func (c *client) write(b []byte) {
	c.t.Helper()
	_, err := c.socket.Write(b)
	must(c.t, err)
}

// received is a packet of the server.
type received struct {
	packet.Publish
	kind       packet.Type
	reason     packet.Reason
	reasons    []byte
	hasSession bool
}

func (c *client) tryRead() (r received, err error) {
	_ = c.socket.SetReadDeadline(time.Now().Add(patience))
	first, err := c.reader.ReadByte()
	if err != nil {
		return r, err
	}
	length, _ := binary.ReadUvarint(c.reader)
	body := make([]byte, length)
	if _, err := io.ReadFull(c.reader, body); err != nil {
		return r, err
	}
	if c.version == packet.V5 {
		if _, err := packets.ReadPacket(bytes.NewReader(frame(first, body))); err != nil {
			c.t.Errorf("Paho refuses %x %.100x: %v", first, body, err)
		}
	}

	take := func(n int) (taken []byte) {
		taken, body = body[:n], body[n:]
		return taken
	}
	switch r.kind = packet.Type(first >> 4); r.kind {
	case packet.TypeConnAck:
		r.hasSession, r.reason = take(1)[0] == 1, packet.Reason(take(1)[0])
	case packet.TypePublish:
		r.QoS, r.IsRetained, r.IsDuplicate = first>>1&3, first&1 != 0, first&8 != 0
		if r.Topic = string(take(int(binary.BigEndian.Uint16(take(2))))); r.QoS > 0 {
			r.PacketID = binary.BigEndian.Uint16(take(2))
		}
	case packet.TypePingResp:
	case packet.TypeDisconnect:
		r.reason = packet.Reason(take(1)[0])
	default:
		if r.PacketID = binary.BigEndian.Uint16(take(2)); r.kind <= packet.TypePubComp && len(body) > 0 {
			r.reason = packet.Reason(take(1)[0])
		}
	}
	if c.version == packet.V5 && len(body) > 0 {
		size, n := binary.Uvarint(body)
		r.Properties = take(n + int(size))[n:]
	}
	r.Payload, r.reasons = body, body
	return r, nil
}

func (c *client) expect(kind packet.Type) received {
	c.t.Helper()
	r, err := c.tryRead()
	if err != nil || r.kind != kind {
		c.t.Fatalf("got %.300s, %v; want a packet of type %d", fmt.Sprintf("%+v", r), err, kind)
	}
	return r
}

// expectEnd expects that the server closes the connection, in version 5 after a DISCONNECT with a reason.
func (c *client) expectEnd(reason packet.Reason) {
	c.t.Helper()
	if c.version == packet.V5 && reason != 0 {
		if r := c.expect(packet.TypeDisconnect); r.reason != reason {
			c.t.Fatalf("the DISCONNECT has %v %q, want %v", r.reason, r.Properties, reason)
		}
	}
	if r, err := c.tryRead(); err == nil || isTimeout(err) {
		c.t.Fatalf("got %+v, %v; want the end of the connection", r, err)
	}
}

func isTimeout(err error) bool {
	timeout, ok := err.(net.Error) //nolint:errorlint // it is not wrapped
	return ok && timeout.Timeout()
}

func (c *client) nextID() uint16 {
	c.lastID = c.lastID%60000 + 1
	return c.lastID
}

func (c *client) ack(kind packet.Type, id uint16) {
	c.t.Helper()
	c.write(packet.AppendAck(nil, c.version, kind, id, 0))
}

// send sends a PUBLISH and goes through its acknowledgements. It returns the reason of the first one.
func (c *client) send(p packet.Publish) packet.Reason {
	c.t.Helper()
	if p.PacketID == 0 {
		p.PacketID = c.nextID()
	}
	if c.write(p.AppendTo(nil, c.version)); p.QoS == 0 {
		return 0
	}

	r := c.expect(packet.TypePubAck + packet.Type(p.QoS-1))
	if p.QoS == 2 && !r.reason.IsFailure() {
		c.ack(packet.TypePubRel, p.PacketID)
		c.expect(packet.TypePubComp)
	}
	return r.reason
}

func (c *client) publish(name, payload string, qos byte) {
	c.t.Helper()
	if reason := c.send(packet.Publish{Topic: name, Payload: []byte(payload), QoS: qos}); reason != 0 {
		c.t.Fatalf("the publish has got %v", reason)
	}
}

func (c *client) retain(name, payload string, qos byte) {
	c.t.Helper()
	c.send(packet.Publish{Topic: name, Payload: []byte(payload), QoS: qos, IsRetained: true})
}

// trySubscribe returns the reasons for filters that have the same options.
func (c *client) trySubscribe(options byte, properties packet.Properties, filters ...string) []byte {
	c.t.Helper()
	body := append(binary.BigEndian.AppendUint16(nil, c.nextID()), c.encode(properties)...)
	for _, filter := range filters {
		body = append(append(body, field(filter)...), options)
	}
	c.write(frame(0x82, body))
	return c.expect(packet.TypeSubAck).reasons
}

func (c *client) subscribe(options byte, filters ...string) *client {
	c.t.Helper()
	if got := c.trySubscribe(options, nil, filters...); !bytes.Equal(got, bytes.Repeat([]byte{options & 3}, len(filters))) {
		c.t.Fatalf("the SUBACK has %x", got)
	}
	return c
}

func (c *client) unsubscribe(filter string) []byte {
	c.t.Helper()
	c.write(frame(0xa2, binary.BigEndian.AppendUint16(nil, c.nextID()), c.encode(nil), field(filter)))
	return c.expect(packet.TypeUnsubAck).reasons
}

// receive returns so many messages, and completes them.
func (c *client) receive(count int) (messages []received) {
	c.t.Helper()
	for open := 0; len(messages) < count || open > 0; {
		r, err := c.tryRead()
		switch {
		case err == nil && r.kind == packet.TypePubRel:
			c.ack(packet.TypePubComp, r.PacketID)
			open--
		case err != nil || r.kind != packet.TypePublish || len(messages) == count:
			c.t.Fatalf("got %+v, %v after %d of %d messages", r, err, len(messages), count)
		default:
			if messages, open = append(messages, r), open+int(r.QoS/2); r.QoS > 0 {
				c.ack(packet.TypePubAck+packet.Type(r.QoS-1), r.PacketID)
			}
		}
	}
	return messages
}

// String returns the topic, the payload, the QoS, and r and d for the flags.
func (r received) String() string {
	if r.kind != packet.TypePublish {
		return fmt.Sprintf("type %d, id %d, reason %v, %q", r.kind, r.PacketID, r.reason, r.Properties)
	}
	flags := map[bool]string{true: "r"}[r.IsRetained] + map[bool]string{true: "d"}[r.IsDuplicate]
	return fmt.Sprintf("%s %s %d%s", r.Topic, r.Payload, r.QoS, flags)
}

func (c *client) expectMessages(want ...string) []received {
	c.t.Helper()
	got := c.receive(len(want))
	if !slices.EqualFunc(got, want, func(r received, text string) bool { return r.String() == text }) {
		c.t.Fatalf("got %.500s, want %.500s", fmt.Sprint(got), fmt.Sprint(want))
	}
	return got
}

// ping expects that a PINGREQ is answered before anything else comes.
func (c *client) ping() {
	c.t.Helper()
	c.write([]byte{0xc0, 0})
	c.expect(packet.TypePingResp)
}

// expectNothing expects that no message has been published for the client, nor waits for it.
func (c *client) expectNothing() {
	c.t.Helper()
	name := fmt.Sprintf("marker/%p", c)
	c.subscribe(0, name).publish(name, "", 0)
	c.expectMessages(name + "  0")
	c.unsubscribe(name)
}

// disconnect sends DISCONNECT, and waits until the server has closed the connection.
func (c *client) disconnect(rest ...byte) {
	c.t.Helper()
	c.write(frame(0xe0, rest))
	c.expectEnd(0)
}

// inVersions runs a test with a new server in each version.
func inVersions(t *testing.T, test func(*harness, packet.Version), options ...func(*harness)) {
	for name, version := range map[string]packet.Version{"3.1.1": packet.V311, "5": packet.V5} {
		t.Run(name, func(t *testing.T) { test(newHarness(t, options...), version) })
	}
}
