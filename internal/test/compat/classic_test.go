package compat

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The codes of requests in RocketMQ's remoting protocol.
const (
	classicPull         = 11
	classicQueryOffset  = 14
	classicUpdateOffset = 15
	classicHeartbeat    = 34
	classicSendBack     = 36
	classicSend         = 310
)

// TestClassicGroupsContinue upgrades a broker with two groups of RocketMQ's classic consumers. One has consumed a part of
// a topic, and has a retry and a dead letter. The other has consumed all of the topic.
func TestClassicGroupsContinue(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()

	store := func(t *testing.T, w workspace) {
		server, c := startClassicServer(t, w)
		for _, body := range []string{"consumed", "retried", "dead", "waiting"} {
			c.send(t, body)
		}

		c.join(t, "billing")
		messages := c.pull(t, "billing", "orders", "0")
		c.sendBack(t, messages[1], 1)
		c.sendBack(t, messages[2], -1)
		c.call(t, classicUpdateOffset, "consumerGroup=billing topic=orders queueId=0 commitOffset=3", "")
		c.pull(t, "billing", "%RETRY%billing", "0")
		c.call(t, classicUpdateOffset, "consumerGroup=billing topic=%RETRY%billing queueId=0 commitOffset=0", "")

		c.join(t, "audit")
		c.call(t, classicUpdateOffset, "consumerGroup=audit topic=orders queueId=0 commitOffset=4", "")
		check(t, server.Stop())
	}

	forEachArchive(t, "classic", store, func(t *testing.T, w workspace, r release) {
		server, c := startClassicServer(t, w)
		current := facts{}
		resume := func(group, topic string) []classicMessage {
			c.join(t, group)
			offset := c.call(t, classicQueryOffset, "consumerGroup="+group+" topic="+topic+" queueId=0", "").Fields["offset"]
			messages := c.pull(t, group, topic, offset)
			current["group "+group+" gets from "+topic] = fmt.Sprintf("%+v", messages)
			return messages
		}

		c.send(t, "upgraded")
		resume("audit", "orders")
		resume("billing", "orders")
		c.sendBack(t, resume("billing", "%RETRY%billing")[0], -1)
		for _, m := range c.pull(t, "billing", "%DLQ%billing", "0") {
			current["dead letter "+m.body] = fmt.Sprint(m.retries, " retries")
		}

		offsets, err := kadm.NewClient(newClient(t, server)).FetchOffsets(t.Context(), "billing")
		check(t, err)
		offsets.Each(func(o kadm.OffsetResponse) { current["Kafka's clients see billing in "+o.Topic] = fmt.Sprint(o.At) })
		r.expectSame(t, "classic.txt", current)
	})
}

// classicClient sends one request of the remoting protocol at a time.
type classicClient struct{ net.Conn }

type classicFrame struct {
	Code   int               `json:"code"`
	Flag   int               `json:"flag"`
	Remark string            `json:"remark,omitempty"`
	Fields map[string]string `json:"extFields"`
	body   []byte
}

type classicMessage struct {
	body     string
	position uint64
	retries  uint32
}

func startClassicServer(t *testing.T, w workspace) (*testenv.Penstock, classicClient) {
	address := fmt.Sprint("127.0.0.1:", testenv.FreePort())
	server := newServer(t, w, nil, "broker.namesrv.listen="+address)
	server.Start(t)

	conn, err := net.Dial("tcp", address)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	return server, classicClient{conn}
}

// call sends a request with fields such as "topic=orders queueId=0". It must succeed.
func (c classicClient) call(t *testing.T, code int, fields, body string) classicFrame {
	t.Helper()
	request := classicFrame{Code: code, Fields: map[string]string{}}
	for field := range strings.FieldsSeq(fields) {
		name, value, _ := strings.Cut(field, "=")
		request.Fields[name] = value
	}
	header, err := json.Marshal(request)
	check(t, err)

	frame := binary.BigEndian.AppendUint32(nil, uint32(4+len(header)+len(body)))
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(header)))
	check(t, c.SetDeadline(time.Now().Add(patience)))
	_, err = c.Write(append(append(frame, header...), body...))
	check(t, err)

	response := c.readResponse(t)
	if response.Code != 0 {
		t.Fatalf("request %d with %s has got the code %d: %s", code, fields, response.Code, response.Remark)
	}
	return response
}

// readResponse skips the requests of the broker.
func (c classicClient) readResponse(t *testing.T) classicFrame {
	const isResponse = 1
	for {
		var sizes struct{ Frame, Header uint32 }
		check(t, binary.Read(c, binary.BigEndian, &sizes))
		data := make([]byte, sizes.Frame-4)
		_, err := io.ReadFull(c, data)
		check(t, err)

		f := classicFrame{body: data[sizes.Header:]}
		check(t, json.Unmarshal(data[:sizes.Header], &f))
		if f.Flag&isResponse != 0 {
			return f
		}
	}
}

func (c classicClient) send(t *testing.T, body string) {
	c.call(t, classicSend, "a=producers b=orders c=TBW102 d=1 e=0 f=0 g=1 h=0", body)
}

func (c classicClient) join(t *testing.T, group string) {
	c.call(t, classicHeartbeat, "", `{"clientID": "compat", "consumerDataSet": [{"groupName": "`+group+`", "subscriptionDataSet":
		[{"topic": "orders", "subString": "*"}, {"topic": "%RETRY%`+group+`", "subString": "*"}]}]}`)
}

// sendBack has the group billing retry a message after a delay level. The level -1 makes it a dead letter.
func (c classicClient) sendBack(t *testing.T, m classicMessage, level int) {
	c.call(t, classicSendBack, fmt.Sprintf("group=billing offset=%d delayLevel=%d", m.position, level), "")
}

// pull waits for messages in the first queue of a topic.
func (c classicClient) pull(t *testing.T, group, topic, offset string) (messages []classicMessage) {
	const positionAt, retriesAt, bodyAt = 28, 72, 88 // with addresses of IPv4
	response := c.call(t, classicPull, "consumerGroup="+group+" topic="+topic+" queueId=0 queueOffset="+offset+
		" maxMsgNums=32 sysFlag=6 subscription=* suspendTimeoutMillis=60000", "")

	for rest := response.body; len(rest) > 0; rest = rest[binary.BigEndian.Uint32(rest):] {
		messages = append(messages, classicMessage{
			body:     string(rest[bodyAt : bodyAt+binary.BigEndian.Uint32(rest[bodyAt-4:])]),
			position: binary.BigEndian.Uint64(rest[positionAt:]),
			retries:  binary.BigEndian.Uint32(rest[retriesAt:]),
		})
	}
	return messages
}
