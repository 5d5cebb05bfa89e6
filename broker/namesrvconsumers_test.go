package broker

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
)

// beginAsGo sends a request that names the language of rocketmq-client-go, and returns its id.
func (c *classicClient) beginAsGo(code int, fields wire.Fields) int32 {
	c.lastID++
	f := wire.Frame{Code: code, Opaque: c.lastID, Fields: fields}
	if _, err := c.Write(bytes.Replace(f.AppendHeader(nil), []byte(`"OTHER"`), []byte(`"GO"   `), 1)); err != nil {
		c.t.Fatal(err)
	}
	return f.Opaque
}

// propertyIn returns the value of a property of the first message in a frame that has it, or "".
func propertyIn(f wire.Frame, name string) string {
	_, rest, _ := strings.Cut(string(f.Body), "\x02"+name+"\x01")
	value, _, _ := strings.Cut(rest, "\x02")
	return value
}

func TestClassicCheckHasTheTransactionInTheMessageToo(t *testing.T) {
	t.Parallel()
	c := dialNameServer(t, startNameServer(t, map[string]string{transactionCheckMs: "50"}))
	c.expect(wire.Success, wire.SendV2, fields("a=shop b=orders e=0 f=4 g=1 h=0"), "m")

	check := c.request(wire.CheckTransaction)
	id := propertyIn(check, "__transactionId__")
	c.expect(wire.Success, wire.EndTransaction, fields("transactionId=%s commitOrRollback=8", id), "")

	pulled := c.expect(wire.Success, wire.Pull, pullFrom("orders", 0), "")
	checks, region := propertyIn(check, "TRANSACTION_CHECK_TIMES"), propertyIn(pulled, "MSG_REGION")
	if checks != "1" || region != "DefaultRegion" {
		t.Errorf("the check has the number %q, and the message has the region %q", checks, region)
	}
}

func TestClassicGoConsumerGetsNoResponseToARefusedSendBack(t *testing.T) {
	b := startNameServer(t, nil)
	createTopic(t, b, "RETRY.g", 1, "rocketmq.permission", "R")
	c := dialNameServer(t, b)
	c.expect(wire.Success, wire.SendV2, sendTo("orders"), "m")
	position := c.pullAll("orders", 1)[0].position

	c.expect(wire.NoPermission, wire.SendBack, fields("group=g offset=%d delayLevel=1", position), "")
	c.response(c.beginAsGo(wire.SendBack, fields("group=g offset=%d delayLevel=-1", position)), wire.Success)
	c.response(c.beginAsGo(wire.SendBack, fields("group=g offset=%d delayLevel=1", position+1)), wire.SystemError)
	c.beginAsGo(wire.SendBack, fields("group=g offset=%d delayLevel=1", position))

	// The broker answers the requests in flight before it closes its side.
	if err := c.Conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if rest, err := io.ReadAll(c.reader); len(rest) > 0 || err != nil {
		t.Errorf("the consumer has got %q: %v", rest, err)
	}
}

func TestClassicGoConsumerGetsNothingUntilItsFilterIsKnown(t *testing.T) {
	c := dialNameServer(t, startNameServer(t, nil))
	c.expect(wire.Success, wire.SendV2, sendTo("orders"), "m")
	pull := pullFrom("orders", 0)
	pull["expressionType"], pull["subVersion"] = "TAG", "0" // whatever its filter is

	c.response(c.beginAsGo(wire.Pull, pull), wire.SubscriptionNotLatest)
	c.expect(wire.Success, wire.Heartbeat, fields(""), `{"clientID": "c", "consumerDataSet": [{"groupName": "g",
		"subscriptionDataSet": [{"topic": "orders", "subString": "amount > 5", "expressionType": "SQL92"}]}]}`)

	c.response(c.beginAsGo(wire.Pull, pull), wire.PullRetryImmediately)
}

func TestClassicResetReachesAConsumerThatHasPulledUpToTheNewOffset(t *testing.T) {
	c := dialNameServer(t, startNameServer(t, nil))
	c.join("c")
	c.expect(wire.Success, wire.SendV2, sendTo("orders"), "poison")
	waiting := c.begin(wire.Pull, pullFrom("orders", 1), "")

	c.expect(wire.Success, wire.ResetOffset, fields("group=g topic=orders timestamp=-1 isForce=true"), "")

	if next := c.response(waiting, wire.PullOffsetMoved).Fields["nextBeginOffset"]; next != "1" {
		t.Errorf("the pull is to go on at %s", next)
	}
}

func TestClassicResetIsLeftToTheMemberThatHasTheQueue(t *testing.T) {
	b := startNameServer(t, nil)
	previous, current := dialNameServer(t, b), dialNameServer(t, b)
	previous.join("previous")
	current.join("current")
	current.expect(wire.Success, wire.SendV2, sendTo("orders"), "m")
	stale := previous.begin(wire.Pull, pullFrom("orders", 1), "")
	previous.expect(wire.Success, wire.GetMaxOffset, fields("topic=orders queueId=0"), "") // its pull has arrived
	current.pullAll("orders", 1)

	current.expect(wire.Success, wire.ResetOffset, fields("group=g topic=orders timestamp=0 isForce=true"), "")
	current.expect(wire.Success, wire.SendV2, sendTo("orders"), "m")

	previous.response(stale, wire.Success)
	current.expect(wire.PullOffsetMoved, wire.Pull, pullFrom("orders", 1), "")
}

func TestClassicConsumerThatStartsAtATimeSkipsNoRetry(t *testing.T) {
	c := dialNameServer(t, startNameServer(t, nil))
	c.expect(wire.Success, wire.SendV2, sendTo("%RETRY%g"), "m")
	c.expect(wire.Success, wire.Heartbeat, fields(""),
		`{"clientID": "c", "consumerDataSet": [{"groupName": "g", "consumeFromWhere": "CONSUME_FROM_TIMESTAMP"}]}`)

	c.expect(wire.QueryNotFound, wire.QueryOffset, fields("consumerGroup=g topic=orders queueId=0"), "")
	ofRetries := c.expect(wire.Success, wire.QueryOffset, fields("consumerGroup=g topic=%%RETRY%%g queueId=0"), "")

	if offset := ofRetries.Fields["offset"]; offset != "0" {
		t.Errorf("the retries are read from %s on", offset)
	}
}

func TestClassicSendToAClosedQueueGoesToAnOpenOne(t *testing.T) {
	c := dialNameServer(t, startNameServer(t, nil))
	c.expect(wire.Success, wire.UpdateTopic, fields("topic=orders readQueueNums=2 writeQueueNums=1 perm=6"), "")

	sent := c.expect(wire.Success, wire.SendV2, fields("a=p b=orders e=1 f=0 g=1 h=0"), "m")

	if sent.Fields["queueId"] != "0" {
		t.Errorf("the send has returned %v", sent.Fields)
	}
	c.expect(wire.SystemError, wire.SendV2, fields("a=p b=orders e=2 f=0 g=1 h=0"), "m")
}

func TestClassicBatchMayHaveMessagesWhoseDelayIsOver(t *testing.T) {
	c := dialNameServer(t, startNameServer(t, nil))
	batchWith := func(properties string) string {
		b := append(binary.BigEndian.AppendUint32(make([]byte, 16), 1), 'm')
		return string(binary.BigEndian.AppendUint16(b, uint16(len(properties)))) + properties
	}

	c.expect(wire.Success, wire.SendBatch, sendTo("orders"), batchWith("TIMER_DELIVER_MS\x011000"))
	c.expect(wire.MessageIllegal, wire.SendBatch, sendTo("orders"), batchWith("DELAY\x012"))
}

func TestClassicAdminRequestsOfCommonOptionsAreServed(t *testing.T) {
	c := dialNameServer(t, startNameServer(t, nil))

	c.expect(wire.Success, wire.GetKeyValue, fields("namespace=ORDER_TOPIC_CONFIG key=orders"), "")
	c.expect(wire.Success, wire.PutKeyValue, fields("namespace=ORDER_TOPIC_CONFIG key=orders value=penstock:2"), "")
	c.expect(wire.NotSupported, wire.PutKeyValue, fields("namespace=own key=k value=v"), "")
	c.expect(wire.Success, wire.GetRoute, fields("topic=DefaultCluster"), "")
	progress := c.expect(wire.Success, wire.GetConsumeStats, fields("consumerGroup=new topic=orders"), "").Body

	if bytes.Count(progress, []byte("brokerOffset")) != 2 {
		t.Errorf("the progress of a group without offsets is %s", progress)
	}
}
