package broker

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
)

// startNameServer starts a broker for classic clients, with the topic orders. A sealed access key is its own secret.
func startNameServer(t *testing.T, settings map[string]string) *Broker {
	b := startBrokerWith(t, Config{
		DataDir:          t.TempDir(),
		NameServerListen: anyRocketMQPort,
		Settings:         settings,
		OpenAccessKey:    func(_, sealed string) (string, error) { return sealed, nil },
	})
	createTopic(t, b, "orders", 2)
	return b
}

// classicClient sends raw requests of RocketMQ's remoting protocol.
type classicClient struct {
	net.Conn
	t            *testing.T
	reader       *bufio.Reader
	user, secret string
	lastID       int32
	unclaimed    []wire.Frame  // were read while the client waited for others
	patience     time.Duration // for each read and write
}

func dialNameServer(t *testing.T, b *Broker) *classicClient {
	conn, err := net.Dial("tcp", b.NameServerAddr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &classicClient{Conn: conn, t: t, reader: bufio.NewReader(conn), patience: time.Minute}
}

func (c *classicClient) renewDeadline() {
	_ = c.SetDeadline(time.Now().Add(c.patience)) // a closed connection fails at its next use
}

// fields returns the fields in a text such as "topic=orders queueId=0".
func fields(format string, a ...any) wire.Fields {
	all := wire.Fields{}
	for field := range strings.FieldsSeq(fmt.Sprintf(format, a...)) {
		name, value, _ := strings.Cut(field, "=")
		all[name] = value
	}
	return all
}

// begin sends a request, and returns its id. Requests take turns with the two encodings.
func (c *classicClient) begin(code int, fields wire.Fields, body string) int32 {
	c.lastID++
	f := wire.Frame{Code: code, Opaque: c.lastID, Fields: fields, Body: []byte(body), IsBinary: c.lastID%2 == 0}
	if c.user != "" {
		fields["AccessKey"] = c.user
		mac := hmac.New(sha1.New, []byte(c.secret))
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			mac.Write([]byte(fields[name]))
		}
		mac.Write(f.Body)
		fields["Signature"] = base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}

	c.renewDeadline()
	if _, err := c.Write(append(f.AppendHeader(nil), body...)); err != nil {
		c.t.Fatal(err)
	}
	return f.Opaque
}

// await returns the first frame that matches.
func (c *classicClient) await(matches func(wire.Frame) bool) wire.Frame {
	c.t.Helper()
	for {
		if i := slices.IndexFunc(c.unclaimed, matches); i >= 0 {
			f := c.unclaimed[i]
			c.unclaimed = slices.Delete(c.unclaimed, i, i+1)
			return f
		}

		c.renewDeadline()
		prefix, err := c.reader.Peek(4)
		if err != nil {
			c.t.Fatal(err)
		}
		data := make([]byte, 4+binary.BigEndian.Uint32(prefix))
		_, _ = io.ReadFull(c.reader, data) // a frame that is cut off can't be decoded
		f, err := wire.Decode(data)
		if err != nil {
			c.t.Fatal(err)
		}
		c.unclaimed = append(c.unclaimed, f)
	}
}

// response returns the response to a request, which must have a code.
func (c *classicClient) response(id int32, code int) wire.Frame {
	c.t.Helper()
	f := c.await(func(f wire.Frame) bool { return f.Flag&wire.FlagResponse != 0 && f.Opaque == id })
	if f.Code != code {
		c.t.Fatalf("the response has the code %d and the remark %q, want %d", f.Code, f.Remark, code)
	}
	return f
}

// request returns the server's next request with a code.
func (c *classicClient) request(code int) wire.Frame {
	c.t.Helper()
	return c.await(func(f wire.Frame) bool { return f.Flag&wire.FlagResponse == 0 && f.Code == code })
}

func (c *classicClient) expect(want, code int, fields wire.Fields, body string) wire.Frame {
	c.t.Helper()
	return c.response(c.begin(code, fields, body), want)
}

func (c *classicClient) expectEnd() {
	c.t.Helper()
	c.renewDeadline()
	_, err := io.Copy(io.Discard, c.reader)
	if e, ok := err.(net.Error); ok && e.Timeout() { //nolint:errorlint // Copy does not wrap it
		c.t.Fatal("the connection is still open")
	}
}

func sendTo(topic string) wire.Fields { return fields("a=producers b=%s d=4 e=0 f=0 g=1 h=0", topic) }

func pullFrom(topic string, offset int) wire.Fields {
	return fields("consumerGroup=g topic=%s queueId=0 queueOffset=%d maxMsgNums=32 sysFlag=2 suspendTimeoutMillis=60000",
		topic, offset)
}

func (c *classicClient) join(id string) {
	c.t.Helper()
	c.expect(wire.Success, wire.Heartbeat, fields(""), `{"clientID": "`+id+`", "consumerDataSet": [{"groupName": "g",
		"subscriptionDataSet": [{"topic": "orders", "subString": "*"}, {"topic": "%RETRY%g", "subString": "*"}]}]}`)
}

// pulledMessage has the parts of a message that the tests look at.
type pulledMessage struct {
	position int64
	body     string
}

// messagesOf decodes messages whose hosts have addresses of IPv4.
func messagesOf(f wire.Frame) (messages []pulledMessage) {
	const positionAt, bodyAt = 28, 88
	for rest := f.Body; len(rest) > 0; rest = rest[binary.BigEndian.Uint32(rest):] {
		body := rest[bodyAt : bodyAt+binary.BigEndian.Uint32(rest[bodyAt-4:])]
		messages = append(messages, pulledMessage{int64(binary.BigEndian.Uint64(rest[positionAt:])), string(body)})
	}
	return messages
}

// pullAll pulls the first queue of a topic until it has so many messages.
func (c *classicClient) pullAll(topic string, count int) (messages []pulledMessage) {
	c.t.Helper()
	for offset := 0; len(messages) < count; {
		id := c.begin(wire.Pull, pullFrom(topic, offset), "")
		f := c.await(func(f wire.Frame) bool { return f.Flag&wire.FlagResponse != 0 && f.Opaque == id })
		if f.Code != wire.Success && f.Code != wire.PullRetryImmediately {
			c.t.Fatalf("a pull has got the code %d: %s", f.Code, f.Remark)
		}
		messages = append(messages, messagesOf(f)...)
		offset, _ = strconv.Atoi(f.Fields["nextBeginOffset"])
	}
	return messages
}
