package rocketmq

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/partitioner"
	"github.com/penstockio/penstock/broker/topic"
)

func TestAnsweredSendSurvivesPowerCut(t *testing.T) {
	h := newHarness(t)
	c := h.client("producer")
	_, _, err := c.openTelemetry(settingsOfProducer("orders"))
	must(t, err)
	first, second := newMessage("orders", "one"), newMessage("orders", string(make([]byte, 4<<20)))

	resp := c.trySend(first, second)
	h.cutPower(rand.New(rand.NewPCG(1, 2)))

	expectCode(t, resp.Status, v2.Code_OK)
	records := h.records("orders", 0)
	if len(records) != 2 || len(resp.Entries) != 2 {
		t.Fatalf("there are %d records and %d entries, want 2", len(records), len(resp.Entries))
	}
	for i, m := range []*v2.Message{first, second} {
		id, entry := string(message.Header(records[i], message.HeaderID)), resp.Entries[i]
		if id != m.SystemProperties.MessageId || entry.MessageId != id || entry.Offset != int64(i) {
			t.Errorf("message %d has the id %s and the entry %v", i, id, entry)
		}
		if string(records[i].Value) != string(m.Body) {
			t.Errorf("message %d has another body", i)
		}
	}
}

func gzipped(data []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(data)
	_ = w.Close()
	return packed.Bytes()
}

func TestSendChecksEachField(t *testing.T) {
	h := newHarness(t)
	h.createTopic("fifo", 1, map[string]string{topic.RocketMQMessageType: "FIFO"})
	h.createTopic("small", 1, map[string]string{topic.MaxMessageBytes: "1000"})
	h.createTopic("compacted", 1, map[string]string{topic.CleanupPolicy: "compact"})
	h.createTopic("read-only", 1, map[string]string{topic.RocketMQPermission: "R"})
	h.createTopic("__own", 1, nil)
	c := h.client("producer")

	type system = v2.SystemProperties
	to := func(name string) *v2.Message { return newMessage(name, "body") }
	body := func(topicName string, size int) *v2.Message { return newMessage(topicName, strings.Repeat("b", size)) }
	with := func(s *system) *v2.Message {
		s.MessageId = "id"
		return &v2.Message{Topic: resource("orders"), SystemProperties: s, Body: []byte("body")}
	}
	property := func(name, value string) *v2.Message {
		m := to("orders")
		m.UserProperties = map[string]string{name: value}
		return m
	}
	properties := func(n int) *v2.Message {
		m := property("0", "")
		for i := range n {
			m.UserProperties[fmt.Sprint(i)] = ""
		}
		return m
	}
	packed := func(data []byte) *v2.Message {
		m := with(&system{BodyEncoding: v2.Encoding_GZIP})
		m.Body = data
		return m
	}
	digest := func(kind v2.DigestType, sum string) *v2.Message {
		return with(&system{BodyDigest: &v2.Digest{Type: kind, Checksum: sum}})
	}

	for want, messages := range map[v2.Code][]*v2.Message{
		v2.Code_OK: {
			with(&system{MessageGroup: new(strings.Repeat("g", 63))}),
			with(&system{MessageType: v2.MessageType_DELAY}), // it has no time
			properties(128),
			property("p", strings.Repeat("v", 16<<10-1)),
			packed(gzipped([]byte("body"))),
			digest(v2.DigestType_MD5, "841a2d689ad86bd1611447453c22c6fc"),
			digest(v2.DigestType_CRC32, "DBA80BB2"),
			digest(v2.DigestType_CRC32, "3685223346"),
		},
		v2.Code_MESSAGE_BODY_EMPTY: {body("orders", 0), packed(gzipped(nil))},
		v2.Code_MESSAGE_BODY_TOO_LARGE: {
			body("orders", 4<<20+1), body("small", 1000), packed(gzipped(make([]byte, 5<<20))),
		},
		v2.Code_MESSAGE_CORRUPTED: {
			packed([]byte("no gzip")), digest(v2.DigestType_MD5, "00"), digest(v2.DigestType_CRC32, "1"),
			digest(v2.DigestType_SHA1, "00"),
		},
		v2.Code_ILLEGAL_MESSAGE_ID: {{Topic: resource("orders"), Body: []byte("body")}},
		v2.Code_ILLEGAL_MESSAGE_TAG: {
			with(&system{Tag: new(" ")}), with(&system{Tag: new("a|b")}), with(&system{Tag: new("a\x01")}),
		},
		v2.Code_ILLEGAL_MESSAGE_KEY: {
			with(&system{Keys: []string{" "}}), with(&system{Keys: []string{"a", "b\n"}}), to("compacted"),
		},
		v2.Code_ILLEGAL_MESSAGE_GROUP: {
			with(&system{MessageGroup: new(" ")}), with(&system{MessageGroup: new(strings.Repeat("g", 64))}),
		},
		v2.Code_ILLEGAL_MESSAGE_PROPERTY_KEY: {
			property("TAGS", "a"), property("a\x01", "b"), property("a", "b\x02"), property(batch.DeliverAtHeader, "soon"),
		},
		v2.Code_MESSAGE_PROPERTIES_TOO_LARGE: {
			properties(129),
			property("p", strings.Repeat("v", 16<<10)),
			with(&system{Tag: new(strings.Repeat("t", 1<<20))}),
			with(&system{BornHost: strings.Repeat("h", 1<<20)}),
		},
		v2.Code_ILLEGAL_DELIVERY_TIME: {with(&system{DeliveryTimestamp: &timestamppb.Timestamp{Seconds: 1 << 60}})},
		v2.Code_BAD_REQUEST:           {with(&system{OrphanedTransactionRecoveryDuration: durationpb.New(2 * time.Hour)})},
		v2.Code_PAYLOAD_TOO_LARGE:     {with(&system{Keys: make([]string, maxFields)})},
		v2.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE: {
			to("fifo"), with(&system{LiteTopic: new("lite")}), with(&system{Priority: new(int32(1))}),
		},
		v2.Code_ILLEGAL_TOPIC:   {{}, to(""), to("a b"), to("rmq_sys_x"), to("%DLQ%"), to("__own")},
		v2.Code_TOPIC_NOT_FOUND: {to("missing"), to("%RETRY%group")},
		v2.Code_FORBIDDEN:       {to("read-only")},
	} {
		for i, m := range messages {
			if got := c.trySend(m).Status; got.Code != want {
				t.Errorf("message %d for %v got %v", i, want, got)
			}
		}
	}

	if stored := len(h.records("orders", 0)); stored != 8 {
		t.Errorf("%d messages were stored, want only the 8 that were accepted", stored)
	}
	eventually(t, "all memory is released", func() bool { return h.requests.used() == 0 })
}

func TestRequestIsStoredWholeOrNotAtAll(t *testing.T) {
	h := newHarness(t)
	c := h.client("producer")
	good := newMessage("orders", "good")

	expectCode(t, c.trySend().Status, v2.Code_MESSAGE_CORRUPTED)
	expectCode(t, c.trySend(good, newMessage("other", "good")).Status, v2.Code_MESSAGE_CORRUPTED)
	expectCode(t, c.trySend(good, newMessage("orders", "")).Status, v2.Code_MESSAGE_BODY_EMPTY)

	if records := h.records("orders", 0); len(records) > 0 {
		t.Errorf("%d records were stored", len(records))
	}
}

func TestMessagesGoToWritablePartitionsByGroupOrInTurn(t *testing.T) {
	h := newHarness(t)
	h.createTopic("shop.wide", 4, nil)
	must(t, h.Topics.AlterSettings(t.Context(), "shop.wide", topic.Apply, func(own map[string]string) error {
		own[topic.WritePartitions] = "3"
		return nil
	}))
	c := h.client("producer", namespaceKey, "shop")

	for range 3 {
		c.send(newMessage("wide", "in turn"))
	}
	var grouped []*v2.Message
	for i := range 20 {
		grouped = append(grouped, newMessage("wide", fmt.Sprint(i)))
		grouped[i].SystemProperties.MessageGroup = new(fmt.Sprint("group-", i/2))
	}
	resp := c.trySend(grouped...)

	expectCode(t, resp.Status, v2.Code_OK)
	for i, m := range grouped {
		records := h.records("shop.wide", partitioner.Of([]byte(m.SystemProperties.GetMessageGroup()), 3))
		if string(records[0].Value) != "in turn" || !bytes.Equal(records[resp.Entries[i].Offset].Value, m.Body) {
			t.Errorf("message %d is not at offset %d of its partition", i, resp.Entries[i].Offset)
		}
	}
}

func TestFullDiskRefusesSendsUntilThereIsSpace(t *testing.T) {
	h := newHarness(t)
	c := h.client("producer")
	large := newMessage("orders", strings.Repeat("b", 2<<20))

	h.disk.SetSize(1)
	status := statusOK
	eventually(t, "a send is refused", func() bool {
		status = c.trySend(large).Status
		return status.Code != v2.Code_OK
	})

	if status.Code != v2.Code_INTERNAL_SERVER_ERROR || status.Message != "storage full" {
		t.Errorf("the status is %v", status)
	}
	h.disk.SetSize(1 << 40)
	eventually(t, "sends are accepted", func() bool { return c.trySend(newMessage("orders", "b")).Status.Code == v2.Code_OK })
}

func TestClientNeverSeesTextOfUnknownError(t *testing.T) {
	status := newHarness(t).statusOf(fmt.Errorf("open /var/lib/penstock: %w", bytes.ErrTooLarge))

	if status.Code != v2.Code_INTERNAL_SERVER_ERROR || strings.Contains(status.Message, "/var") {
		t.Errorf("the status is %v", status)
	}
}

func TestEachTopicHasItsOwnTurns(t *testing.T) {
	var ts turns
	a, b := &topic.Topic{}, &topic.Topic{}
	a.ID, b.ID = topic.ID{1, 1}, topic.ID{1, 2}
	a.WritablePartitions, b.WritablePartitions = 2, 2

	first, _, second := ts.next(a), ts.next(b), ts.next(a)

	if first == second {
		t.Errorf("two messages of a topic go to partition %d", first)
	}
}
