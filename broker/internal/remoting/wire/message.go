package wire

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"net/netip"
)

// A message begins with one of these numbers. After the second one, the length of its topic has two bytes.
const (
	magic          = -626843481
	magicLongTopic = -626843477
)

// Message is a message as the server sends it to clients.
type Message struct {
	Topic       string
	Queue       int32
	QueueOffset int64
	Position    int64 // RocketMQ's offset in its commit log, by which clients refer to the message

	Flag, SysFlag       int32
	Retries             int32
	BornTime, StoreTime int64 // Unix ms
	BornHost, StoreHost netip.AddrPort

	Body       []byte
	Properties []byte // at most 32,767 bytes
}

// AppendTo appends the encoded message.
func (m *Message) AppendTo(b []byte) []byte {
	start, sysFlag := len(b), m.SysFlag
	if m.BornHost.Addr().Is6() {
		sysFlag |= bornHostV6
	}
	if m.StoreHost.Addr().Is6() {
		sysFlag |= storeHostV6
	}
	hasLongTopic := len(m.Topic) > math.MaxInt8

	b = appendInt32(b, 0) // the size
	if hasLongTopic {
		b = appendInt32(b, magicLongTopic)
	} else {
		b = appendInt32(b, magic)
	}
	b = appendInt32(b, int32(crc32.ChecksumIEEE(m.Body)&math.MaxInt32))
	b = appendInt32(appendInt32(b, m.Queue), m.Flag)
	b = appendInt64(appendInt64(b, m.QueueOffset), m.Position)
	b = appendInt32(b, sysFlag)
	b = appendHost(appendInt64(b, m.BornTime), m.BornHost)
	b = appendHost(appendInt64(b, m.StoreTime), m.StoreHost)
	b = appendInt64(appendInt32(b, m.Retries), 0) // the position of a transaction's half message

	b = append(appendInt32(b, int32(len(m.Body))), m.Body...)
	if hasLongTopic {
		b = append(b, byte(len(m.Topic)>>8))
	}
	b = append(append(b, byte(len(m.Topic))), m.Topic...)
	b = append(binary.BigEndian.AppendUint16(b, uint16(len(m.Properties))), m.Properties...)

	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start))
	return b
}

// appendHost appends an address and a port. An address that is not valid becomes 0.0.0.0.
func appendHost(b []byte, host netip.AddrPort) []byte {
	if address := host.Addr(); address.Is6() {
		bytes := address.As16()
		b = append(b, bytes[:]...)
	} else if address.Is4() {
		bytes := address.As4()
		b = append(b, bytes[:]...)
	} else {
		b = appendInt32(b, 0)
	}
	return appendInt32(b, int32(host.Port()))
}

// OffsetID returns the id from which clients take the address of a message's broker, and the position of the message.
func OffsetID(host netip.AddrPort, position int64) string {
	return fmt.Sprintf("%X", appendInt64(appendHost(make([]byte, 0, 28), host), position))
}

// Sent is a message as a producer sends it.
type Sent struct {
	Flag       int32
	Body       []byte
	Properties string
}

// DecodeBatch decodes the body of a batch with at most limit messages. Their bodies point into the batch.
func DecodeBatch(body []byte, limit int) (messages []Sent, err error) {
	const unusedBytes = 12 // the size, and two numbers that are always 0

	d := decoder{rest: body}
	for len(d.rest) > 0 {
		if len(messages) == limit {
			return nil, fmt.Errorf("it has more than %d messages", limit)
		}

		d.bytes(unusedBytes)
		m := Sent{Flag: d.int32()}
		m.Body = d.bytes(int(d.int32()))
		m.Properties = string(d.bytes(d.uint16()))
		messages = append(messages, m)
	}
	if d.err != nil {
		return nil, d.err
	}
	return messages, nil
}
