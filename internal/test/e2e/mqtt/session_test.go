package mqtt

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"
)

// wire is a connection of MQTT 5 that sends and gets single packets. After a write has failed, so does the next read.
type wire struct {
	net.Conn
	reader     *bufio.Reader
	hasSession bool
}

// errRefused is for an answer of the broker that no kill explains.
var errRefused = errors.New("the broker has refused")

func dialWire(ctx context.Context, address string, request *packets.Connect) (*wire, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	w := &wire{Conn: socket, reader: bufio.NewReader(socket)}
	request.ProtocolName, request.ProtocolVersion = "MQTT", 5
	w.send(request)

	answer, err := w.next()
	if ack, isAck := answer.(*packets.Connack); isAck && ack.ReasonCode == 0 {
		w.hasSession = ack.SessionPresent
		return w, nil
	}
	if socket.Close(); err == nil {
		err = fmt.Errorf("%w the connection: %v", errRefused, answer)
	}
	return nil, err
}

func (w *wire) send(p io.WriterTo) {
	if _, err := p.WriteTo(w.Conn); err != nil {
		w.Close()
	}
}

func (w *wire) next() (packets.Packet, error) {
	_ = w.SetReadDeadline(time.Now().Add(patience))
	p, err := packets.ReadPacket(w.reader)
	if err != nil {
		return nil, err
	}
	return p.Content, nil
}

func (w *wire) mustSubscribe(t *testing.T, filter string, qos byte) {
	t.Helper()
	w.send(&packets.Subscribe{PacketID: 1, Subscriptions: []packets.SubOptions{{Topic: filter, QoS: qos}}})
	answer, err := w.next()
	if ack, isAck := answer.(*packets.Suback); !isAck || ack.Reasons[0] != qos {
		t.Fatalf("the subscription to %s has got %v, %v", filter, answer, err)
	}
}

// sessionHalf is the client's half of a session, which outlasts its connections.
type sessionHalf interface {
	resume(*wire)
	handle(*wire, packets.Packet) error
}

func persistentConnect(id string) *packets.Connect {
	properties := &packets.Properties{SessionExpiryInterval: new(uint32(3600)), ReceiveMaximum: new(uint16(32))}
	return &packets.Connect{ClientID: id, Properties: properties}
}

// stayConnected resumes a session again and again until ctx ends. It returns an error if the broker breaks the protocol.
func stayConnected(ctx context.Context, address, id string, half sessionHalf) error {
	for ctx.Err() == nil {
		w, err := dialWire(ctx, address, persistentConnect(id))
		switch {
		case errors.Is(err, errRefused):
			return err
		case err != nil:
			time.Sleep(5 * time.Millisecond)
		default:
			if err := serveHalf(ctx, w, half); err != nil {
				return err
			}
		}
	}
	return nil
}

func serveHalf(ctx context.Context, w *wire, half sessionHalf) error {
	defer w.Close()
	defer context.AfterFunc(ctx, func() { w.Close() })()
	if !w.hasSession {
		return errors.New("the session is lost")
	}

	half.resume(w)
	for p, err := w.next(); err == nil; p, err = w.next() {
		if err := half.handle(w, p); err != nil {
			return err
		}
	}
	return nil
}
