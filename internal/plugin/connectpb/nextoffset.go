package connectpb

import (
	"errors"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// NextOffset is an element of Batch.next_offsets. It replaces the generated PartitionOffset, because every
// batch for a sink has some: a frame that is received into again reuses its elements, and the topic's string
// if it is the same.
type NextOffset struct {
	Topic     string
	Partition int32
	Offset    int64
}

// Numbers of the fields of PartitionOffset.
const (
	offsetTopic     protowire.Number = 1
	offsetPartition protowire.Number = 2
	offsetOffset    protowire.Number = 3
)

// appendTo appends the encoding of the field next_offsets with n.
func (n *NextOffset) appendTo(b []byte) []byte {
	size := 0
	if n.Topic != "" {
		size += protowire.SizeTag(offsetTopic) + protowire.SizeBytes(len(n.Topic))
	}
	if n.Partition != 0 {
		size += protowire.SizeTag(offsetPartition) + protowire.SizeVarint(uint64(n.Partition))
	}
	if n.Offset != 0 {
		size += protowire.SizeTag(offsetOffset) + protowire.SizeVarint(uint64(n.Offset))
	}

	b = protowire.AppendTag(b, batchNextOffsets, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(size))
	if n.Topic != "" {
		b = protowire.AppendTag(b, offsetTopic, protowire.BytesType)
		b = protowire.AppendString(b, n.Topic)
	}
	b = appendNumber(b, offsetPartition, uint64(n.Partition))
	return appendNumber(b, offsetOffset, uint64(n.Offset))
}

var errTopicNotUTF8 = errors.New("a topic is not UTF-8")

// decode sets n from the encoding of a PartitionOffset.
func (n *NextOffset) decode(b []byte) error {
	var topic []byte
	n.Partition, n.Offset = 0, 0

	for len(b) > 0 {
		number, wireType, length := protowire.ConsumeTag(b)
		if length < 0 {
			return protowire.ParseError(length)
		}
		b = b[length:]

		var value uint64
		switch {
		case number == offsetTopic && wireType == protowire.BytesType:
			topic, length = protowire.ConsumeBytes(b)
		case number == offsetPartition && wireType == protowire.VarintType:
			value, length = protowire.ConsumeVarint(b)
			n.Partition = int32(value)
		case number == offsetOffset && wireType == protowire.VarintType:
			value, length = protowire.ConsumeVarint(b)
			n.Offset = int64(value)
		default:
			length = protowire.ConsumeFieldValue(number, wireType, b)
		}
		if length < 0 {
			return protowire.ParseError(length)
		}
		b = b[length:]
	}

	if n.Topic == string(topic) { // the usual case; the comparison does not allocate
		return nil
	}
	if !utf8.Valid(topic) {
		return errTopicNotUTF8
	}
	n.Topic = string(topic)
	return nil
}
