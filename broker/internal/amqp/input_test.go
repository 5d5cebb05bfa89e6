package amqp_test

import (
	"bufio"
	"errors"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/internal/test/tier"
)

func method(channel uint16, payload wire.Encoder) []byte {
	return wire.AppendFrame(nil, wire.FrameMethod, channel, payload)
}

// publishOf returns the frames that announce a message for the queue jobs.
func publishOf(size uint64) []byte {
	publish := method(1, wire.Begin(wire.BasicPublish).Short(0).ShortString("").ShortString("jobs").Bits())
	return wire.AppendFrame(publish, wire.FrameHeader, 1, wire.Encoder{}.Short(60).Short(0).LongLong(size).Short(0))
}

var consumeJobs = method(1, wire.Begin(wire.BasicConsume).Short(0).ShortString("jobs").ShortString("").Bits().Table(nil))

// sendRaw logs in, opens channel 1, and sends some bytes.
func sendRaw(t *testing.T, address string, heartbeat uint16, input []byte) *net.TCPConn {
	socket, err := net.Dial("tcp", address)
	must(t, err)
	t.Cleanup(func() { socket.Close() })
	socket.SetDeadline(time.Now().Add(patience))
	socket.Write(slices.Concat([]byte(wire.ProtocolHeader),
		method(0, wire.Begin(wire.ConnectionStart.OK()).Table(nil).ShortString("PLAIN").LongString("\x00a\x00b").ShortString("")),
		method(0, wire.Begin(wire.ConnectionTune.OK()).Short(0).Long(0).Short(heartbeat)),
		method(0, wire.Begin(wire.ConnectionOpen).ShortString("/").ShortString("").Bits()),
		method(1, wire.Begin(wire.ChannelOpen).ShortString("")), input))
	return socket.(*net.TCPConn)
}

// awaitEnd returns the code with which the server closes a channel or the connection, or 0 if it only hangs up.
func awaitEnd(t *testing.T, socket net.Conn) (code, heartbeats int) {
	defer socket.Close()
	for r := bufio.NewReader(socket); ; {
		f, err := wire.ReadFrame(r, 1<<20)
		if expect(t, errors.Is(err, os.ErrDeadlineExceeded), false); err != nil {
			return 0, heartbeats
		}
		in := wire.NewDecoder(f.Payload)
		if m := wire.Method(in.Long()); m == wire.ChannelClose || m == wire.ConnectionClose {
			return int(in.Short()), heartbeats
		} else if f.Type == wire.FrameHeartbeat {
			heartbeats++
		}
	}
}

func declareWith(v wire.Value) []byte {
	return method(1, wire.Begin(wire.QueueDeclare).Short(0).ShortString("jobs").Bits().Table(wire.Table{"a": v}))
}

func TestBadInputIsRefusedWithItsCode(t *testing.T) {
	address, nested := startBroker(t, t.TempDir()).AMQPAddr(), wire.Array()
	for range 1000 {
		nested = wire.Array(nested)
	}
	for name, c := range map[string]struct {
		input []byte
		code  int
	}{
		"prefetch size":  {method(1, wire.Begin(wire.BasicQos).Long(1).Short(1).Bits()), 540},
		"huge frame":     {[]byte{1, 0, 1, 255, 255, 255, 255}, 501},
		"no end marker":  {[]byte{8, 0, 0, 0, 0, 0, 0, 0}, 501},
		"huge message":   {publishOf(math.MaxUint64), 406},
		"long body":      {wire.AppendFrame(publishOf(1), wire.FrameBody, 1, []byte("ab")), 501},
		"missing body":   {append(publishOf(1), consumeJobs...), 505},
		"cut method":     {method(1, wire.Begin(wire.QueueDeclare)), 502},
		"deep nesting":   {declareWith(nested), 502},
		"closed channel": {method(2, wire.Begin(wire.BasicAck)), 504},
	} {
		if code, _ := awaitEnd(t, sendRaw(t, address, 0, c.input)); code != c.code {
			t.Errorf("%s: got %d, want %d", name, code, c.code)
		}
	}
}

func TestDamagedSessionsLeaveTheBrokerWorking(t *testing.T) {
	address, r := startBroker(t, t.TempDir(), "amqp.memory.bytes=1048576").AMQPAddr(), rand.New(rand.NewPCG(1, 2))
	for range 300 {
		input := slices.Concat(declareWith(wire.Int(1)), publishOf(0), consumeJobs, publishOf(300_000))
		input[r.IntN(len(input))] = byte(r.IntN(128))
		socket := sendRaw(t, address, 0, input)
		socket.CloseWrite()
		awaitEnd(t, socket)
	}

	keepsProperties(t, connect(t, urlOf(address))) // this needs all memory for large messages
}

func TestAConsumerThatDoesNotReadHoldsUpNobody(t *testing.T) {
	address := startBroker(t, t.TempDir()).AMQPAddr()
	c := connect(t, urlOf(address))
	c.send("", c.declare("jobs", nil), "first")
	sendRaw(t, address, 0, consumeJobs)
	c.awaitReady("jobs", 0)

	c.send("", "jobs", strings.Repeat(strings.Repeat("x", 1<<20)+" ", 24)+"last")

	for from := c.consume("jobs", nil); wordOf(receive(t, from)) != "last"; {
	}
}

func TestSilentAndStalledClientsAreDisconnected(t *testing.T) {
	tier.In(t, tier.Full)
	address := startBroker(t, t.TempDir()).AMQPAddr()
	silent, inFrame, inMessage := sendRaw(t, address, 1, nil), sendRaw(t, address, 0, []byte{1}), sendRaw(t, address, 0, publishOf(9))

	if _, heartbeats := awaitEnd(t, silent); heartbeats == 0 {
		t.Error("the server has sent no heartbeat")
	}
	awaitEnd(t, inFrame)
	awaitEnd(t, inMessage)
}
