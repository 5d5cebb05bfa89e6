package message

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"

	"github.com/penstockio/penstock/broker/batch"
)

// A record without HeaderID gets an id that says where it is. It has 17 bytes in hexadecimal, as those of RocketMQ's
// clients have: the version 1, six bytes of the topic's id, the two low bytes of the partition, its third byte, and seven
// bytes of the offset.
const (
	idVersion    = 1
	idBytes      = 17
	idOffsetBits = 56
)

// ID returns the message id of a record.
func ID(r batch.Record, at Place) string {
	if id := Header(r, HeaderID); len(id) > 0 {
		return text(id)
	}
	return IDOfPlace(at.TopicID, at.Partition, at.Offset)
}

// IDOfPlace returns the message id of a record that has none of its own.
func IDOfPlace(topicID [16]byte, partition int32, offset int64) string {
	id := [idBytes]byte{idVersion}
	copy(id[1:7], topicID[:])
	binary.BigEndian.PutUint16(id[7:], uint16(partition))
	binary.BigEndian.PutUint64(id[9:], uint64(partition>>16)<<idOffsetBits|uint64(offset))
	return upperHex(id[:])
}

// ParseID returns the place that an id from IDOfPlace names, and false for other ids and those of other topics.
func ParseID(messageID string, topicID [16]byte) (partition int32, offset int64, ok bool) {
	id, err := hex.DecodeString(messageID)
	if err != nil || len(id) != idBytes || id[0] != idVersion || !bytes.Equal(id[1:7], topicID[:6]) {
		return 0, 0, false
	}

	partition = int32(id[9])<<16 | int32(binary.BigEndian.Uint16(id[7:]))
	return partition, int64(binary.BigEndian.Uint64(id[9:]) & (1<<idOffsetBits - 1)), true
}

func upperHex(data []byte) string {
	const digits = "0123456789ABCDEF"

	encoded := make([]byte, 0, 2*idBytes)
	for _, b := range data {
		encoded = append(encoded, digits[b>>4], digits[b&15])
	}
	return string(encoded)
}
