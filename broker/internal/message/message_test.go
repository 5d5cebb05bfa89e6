package message

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/broker/batch"
)

const traceParent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

var (
	rules = Rules{MaxBodyBytes: 1 << 20}
	place = Place{TopicID: [16]byte{1, 2, 3, 4, 5, 6, 7}, Partition: 3, Offset: 42, StoreTime: 5000}
)

func examples() []*v2.Message {
	with := func(system *v2.SystemProperties, properties map[string]string) *v2.Message {
		system.MessageId, system.BornTimestamp = "id-1", timestamp(1000)
		return &v2.Message{SystemProperties: system, UserProperties: properties, Body: []byte("body")}
	}
	return []*v2.Message{
		with(&v2.SystemProperties{
			MessageType:  v2.MessageType_NORMAL,
			Tag:          new("paid"),
			Keys:         []string{"order-1", "ann"},
			BornHost:     "shop-3",
			TraceContext: new(traceParent),
		}, map[string]string{"region": "eu", "empty": ""}),
		with(&v2.SystemProperties{MessageType: v2.MessageType_FIFO, MessageGroup: new("order-1")}, nil),
		with(&v2.SystemProperties{MessageType: v2.MessageType_DELAY, DeliveryTimestamp: timestamp(9000)}, nil),
		with(&v2.SystemProperties{MessageType: v2.MessageType_TRANSACTION, TraceContext: new("other")},
			map[string]string{HeaderTraceParent: traceParent}),
		with(&v2.SystemProperties{
			MessageType:     v2.MessageType_NORMAL,
			DeadLetterQueue: &v2.DeadLetterQueue{Topic: "orders", MessageId: "id-0"},
		}, nil),
	}
}

func TestRecordsAreThoseOfTheGoldenFile(t *testing.T) {
	var got strings.Builder
	for _, m := range examples() {
		r, err := ToRecord(m, rules)
		if err != nil {
			t.Fatal(err)
		}

		fmt.Fprintf(&got, "key=%s value=%s\n", r.Key, r.Value)
		for _, h := range r.Headers {
			fmt.Fprintf(&got, "  %s=%s\n", h.Key, h.Value)
		}
	}

	if want, err := os.ReadFile("testdata/records.txt"); err != nil || got.String() != string(want) {
		t.Errorf("the records differ from testdata/records.txt (%v):\n%s", err, &got)
	}
}

func TestMessageComesBackAsItWasSent(t *testing.T) {
	for _, m := range examples() {
		r, _ := ToRecord(m, rules)

		got := FromRecord(r, place)

		system := m.SystemProperties
		system.BodyDigest = &v2.Digest{Type: v2.DigestType_MD5, Checksum: "841A2D689AD86BD1611447453C22C6FC"}
		system.BodyEncoding, system.StoreTimestamp = v2.Encoding_IDENTITY, timestamp(5000)
		system.QueueId, system.QueueOffset = 3, new(int64(42))
		if !proto.Equal(got, m) {
			t.Errorf("got  %v\nwant %v", got, m)
		}
	}
}

func TestRecordOfKafkaProducerBecomesMessage(t *testing.T) {
	r := batch.Record{Time: 1000, Key: []byte("order-1"), Headers: []batch.Header{
		{Key: HeaderTraceParent, Value: []byte(traceParent)},
		{Key: HeaderKeys, Value: []byte("a  b")},
		{Key: "twice", Value: []byte("first")},
		{Key: "twice", Value: []byte("last")},
		{Key: "binary", Value: []byte{0xff, 0}},
	}}
	onFIFOTopic := place
	onFIFOTopic.IsFIFOTopic = true

	m, fifo := FromRecord(r, place), FromRecord(r, onFIFOTopic).SystemProperties

	want := map[string]string{HeaderTraceParent: traceParent, "twice": "last", "binary#b64": "/wA=", PropertyTombstone: "true"}
	if !maps.Equal(m.UserProperties, want) {
		t.Errorf("the properties are %v, want %v", m.UserProperties, want)
	}
	system := m.SystemProperties
	if system.MessageId != "010102030405060003000000000000002A" || !slices.Equal(system.Keys, []string{"a", "b"}) ||
		system.GetTraceContext() != traceParent || system.BornTimestamp.Seconds != 1 {
		t.Errorf("the system properties are %v", system)
	}
	if system.MessageGroup != nil || fifo.GetMessageGroup() != "order-1" || fifo.MessageType != v2.MessageType_FIFO {
		t.Errorf("the key must be the group on a FIFO topic alone: %v and %v", system, fifo)
	}
}

func TestIDNamesItsPlaceOnlyInItsTopic(t *testing.T) {
	const partition, offset = 999_999, 1<<50 + 7
	id := IDOfPlace(place.TopicID, partition, offset)

	if p, o, ok := ParseID(id, place.TopicID); !ok || p != partition || o != offset {
		t.Errorf("%s names partition %d and offset %d, %v", id, p, o, ok)
	}
	if _, _, ok := ParseID(id, [16]byte{9}); ok {
		t.Errorf("%s was found in another topic", id)
	}
	if _, _, ok := ParseID(id[:32], place.TopicID); ok {
		t.Error("a short id was accepted")
	}
}

func FuzzToRecord(f *testing.F) {
	for _, m := range examples() {
		encoded, _ := proto.Marshal(m)
		f.Add(encoded)
	}

	f.Fuzz(func(t *testing.T, encoded []byte) {
		m := &v2.Message{}
		if proto.Unmarshal(encoded, m) != nil {
			return
		}
		r, err := ToRecord(m, rules)
		if err != nil {
			return
		}

		stored, err := batch.Encode(nil, 1, r).Records(1 << 30)
		if err != nil {
			t.Fatal(err)
		}
		got := FromRecord(stored[0], place)
		sent, received := m.SystemProperties, got.SystemProperties
		if !maps.Equal(got.UserProperties, m.UserProperties) || received.MessageId != sent.MessageId ||
			received.GetTag() != sent.GetTag() || received.GetMessageGroup() != sent.GetMessageGroup() {
			t.Errorf("sent     %v\nreceived %v", m, got)
		}
	})
}

func FuzzFromRecord(f *testing.F) {
	for _, name := range []string{HeaderID, HeaderTag, HeaderKeys, HeaderGroup, HeaderBornTime, HeaderTraceParent, "\xff"} {
		f.Add(int64(-1), []byte{0xfe}, name, []byte("\xff 1"))
	}

	f.Fuzz(func(t *testing.T, ms int64, key []byte, name string, value []byte) {
		r := batch.Record{Time: ms, Key: key, Headers: []batch.Header{{Key: name, Value: value}}}

		m := FromRecord(r, Place{IsFIFOTopic: true, StoreTime: ms})

		_, err := proto.Marshal(m)
		if system := m.SystemProperties; err != nil || !system.BornTimestamp.IsValid() || system.MessageId == "" {
			t.Errorf("the message is %v: %v", m, err)
		}
	})
}
