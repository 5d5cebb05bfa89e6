package trace

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/topic"
)

// Kind is the kind of an event. The numbers are stored.
type Kind uint8

// The kinds.
const (
	Sent       Kind = 1
	Checked    Kind = 2 // a producer was asked for the outcome of the transaction
	Committed  Kind = 3
	RolledBack Kind = 4
	Recalled   Kind = 5

	Delivered    Kind = 16
	Acknowledged Kind = 17
	Released     Kind = 18
	Expired      Kind = 19 // its lock has ended, or its holder has left
	GivenUp      Kind = 20
)

var kindNames = map[Kind]string{
	Sent:         "sent",
	Checked:      "checked",
	Committed:    "committed",
	RolledBack:   "rolled back",
	Recalled:     "recalled",
	Delivered:    "delivered",
	Acknowledged: "acknowledged",
	Released:     "released",
	Expired:      "lock ended",
	GivenUp:      "dead letter",
}

func (k Kind) String() string { return kindNames[k] }

// Event is something that has happened to a message, or in a group to a range of them.
type Event struct {
	Kind  Kind
	Time  int64 // Unix ms; Note sets it
	Topic topic.ID

	MessageID string // of Sent
	Handle    string // of a parked message

	// Where the messages are, unless they are parked.
	Partition   int32
	First, Last int64

	Client, User, Address string
	Group, Lane           string
	Attempt               int
}

// The first byte of a record's key. docs/internals/formats/rocketmq-trace.md describes the records.
const (
	keyOfID      = 'i'
	keyOfHandle  = 'h'
	keyOfOffsets = 'o'
)

// offsetsPerKey is how many neighbouring offsets share a key. An event has a record for each key that it touches.
const offsetsPerKey = 16

func textKey(kind byte, id topic.ID, text string) []byte {
	return append(append([]byte{kind}, id[:]...), text...)
}

func offsetsKey(id topic.ID, partition int32, offset int64) []byte {
	key := binary.BigEndian.AppendUint32(textKey(keyOfOffsets, id, ""), uint32(partition))
	return binary.BigEndian.AppendUint64(key, uint64(offset/offsetsPerKey))
}

// maxRecordsOfEvent bounds the records of one event, and so the offsets that it is found by.
const maxRecordsOfEvent = 4096

// appendRecords appends the records of an event.
func (e *Event) appendRecords(records []batch.Record) []batch.Record {
	value := e.encode()
	switch {
	case e.Kind == Sent:
		return append(records, batch.Record{Key: textKey(keyOfID, e.Topic, e.MessageID), Value: value})
	case e.Kind < Delivered:
		return append(records, batch.Record{Key: textKey(keyOfHandle, e.Topic, e.Handle), Value: value})
	}

	for i := range min(e.Last/offsetsPerKey-e.First/offsetsPerKey+1, maxRecordsOfEvent) {
		records = append(records, batch.Record{Key: offsetsKey(e.Topic, e.Partition, e.First+i*offsetsPerKey), Value: value})
	}
	return records
}

const eventVersion = 1

// The numbers are the fields from 1 on, and the texts those from firstTextField on.
const firstTextField = 8

func (e *Event) texts() [6]*string {
	return [...]*string{&e.Handle, &e.Client, &e.User, &e.Address, &e.Group, &e.Lane}
}

// encode returns the value of the event's records. The topic and the message id are only in their keys.
func (e *Event) encode() []byte {
	b := append(make([]byte, 0, 128), eventVersion)
	for i, n := range [...]int64{int64(e.Kind), e.Time, int64(e.Partition), e.First, e.Last, int64(e.Attempt)} {
		b = statemachine.AppendNumberUnlessZero(b, protowire.Number(1+i), uint64(n))
	}
	for i, text := range e.texts() {
		b = statemachine.AppendString(b, protowire.Number(firstTextField+i), *text)
	}
	return b
}

func decodeEvent(value []byte) (e Event, err error) {
	var numbers [6]int64
	texts := e.texts()
	err = statemachine.DecodeRecord(value, eventVersion, func(f statemachine.Field) error {
		switch n := int(f.Number); {
		case n >= 1 && n <= len(numbers):
			numbers[n-1] = int64(f.Value)
		case n >= firstTextField && n < firstTextField+len(texts):
			*texts[n-firstTextField] = string(f.Bytes)
		}
		return nil
	})

	e.Kind, e.Time, e.Partition = Kind(numbers[0]), numbers[1], int32(numbers[2])
	e.First, e.Last, e.Attempt = numbers[3], numbers[4], int(numbers[5])
	return e, err
}
