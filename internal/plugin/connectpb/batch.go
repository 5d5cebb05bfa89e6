package connectpb

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/proto"
)

// Numbers of the fields of Batch.
const (
	batchID            protowire.Number = 1
	batchCount         protowire.Number = 2
	batchBaseTimestamp protowire.Number = 3
	batchRows          protowire.Number = 4
	batchPositions     protowire.Number = 5
	batchNextOffsets   protowire.Number = 6
	batchSlot          protowire.Number = 7
	batchSlotLength    protowire.Number = 8
)

const (
	// MaxPositions is the highest number of positions in a batch from a source.
	MaxPositions = 1 << 18

	// maxNextOffsets is the highest number of partitions in a batch for a sink.
	maxNextOffsets = 1 << 18
)

// maxHeadOverhead is the most that four numbers take: the tag and length of the batch within its message, and
// the tag and length of the rows within the batch.
const maxHeadOverhead = 4 * binary.MaxVarintLen64

// encodeHead returns the encoding of a message with a batch, up to the rows, which follow in a buffer of their own.
//
// The message begins with the length of the batch, which is not known before its fields are encoded. So the
// fields are written after some free space, and the tag and length are then put directly before them.
func (f *Frame) encodeHead() []byte {
	b := f.appendFields(make([]byte, maxHeadOverhead, 2*maxHeadOverhead+32))
	if len(f.Rows) > 0 {
		b = protowire.AppendTag(b, batchRows, protowire.BytesType)
		b = protowire.AppendVarint(b, uint64(len(f.Rows)))
	}

	batchSize := len(b) - maxHeadOverhead + len(f.Rows)
	start := maxHeadOverhead - protowire.SizeTag(f.Field) - protowire.SizeVarint(uint64(batchSize))
	prefix := protowire.AppendTag(b[start:start], f.Field, protowire.BytesType)
	protowire.AppendVarint(prefix, uint64(batchSize))
	return b[start:]
}

// appendFields encodes the fields of a batch except for its rows.
func (f *Frame) appendFields(b []byte) []byte {
	b = appendNumber(b, batchID, f.ID)
	b = appendNumber(b, batchCount, uint64(f.Count))
	b = appendNumber(b, batchBaseTimestamp, uint64(f.BaseTimestamp))
	b = appendNumber(b, batchSlot, uint64(f.Slot))
	b = appendNumber(b, batchSlotLength, uint64(f.SlotLength))
	for _, position := range f.Positions {
		b = appendMessage(b, batchPositions, position)
	}
	for i := range f.NextOffsets {
		b = f.NextOffsets[i].appendTo(b)
	}
	return b
}

// appendNumber encodes a field of a number, which is left out if it is 0, as protobuf does.
func appendNumber(b []byte, field protowire.Number, value uint64) []byte {
	if value == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), value)
}

func appendMessage(b []byte, field protowire.Number, m pb.Message) []byte {
	b = protowire.AppendTag(b, field, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(pb.Size(m)))

	// This only fails if a required field is missing, and there are no required fields.
	b, _ = pb.MarshalOptions{UseCachedSize: true}.MarshalAppend(b, m)
	return b
}

// decodeBatch decodes a Batch. All fields of the frame that describe a batch are set, whatever they were before.
func (f *Frame) decodeBatch(b []byte) error {
	f.IsBatch = true
	f.ID, f.Count, f.BaseTimestamp = 0, 0, 0
	f.Positions, f.NextOffsets = nil, f.NextOffsets[:0]
	f.Slot, f.SlotLength = 0, 0

	for len(b) > 0 {
		number, wireType, n := protowire.ConsumeTag(b)
		if n < 0 {
			return protowire.ParseError(n)
		}
		b = b[n:]

		isNumber := number <= batchBaseTimestamp || number == batchSlot || number == batchSlotLength
		switch {
		case wireType == protowire.VarintType && isNumber:
			var value uint64
			value, n = protowire.ConsumeVarint(b)
			f.setNumber(number, value)
		case wireType == protowire.BytesType && number >= batchRows && number <= batchNextOffsets:
			var value []byte
			if value, n = protowire.ConsumeBytes(b); n >= 0 {
				if err := f.setBytes(number, value); err != nil {
					return err
				}
			}
		default:
			n = protowire.ConsumeFieldValue(number, wireType, b)
		}
		if n < 0 {
			return protowire.ParseError(n)
		}
		b = b[n:]
	}
	return nil
}

func (f *Frame) setNumber(field protowire.Number, value uint64) {
	switch field {
	case batchID:
		f.ID = value
	case batchCount:
		f.Count = uint32(value)
	case batchBaseTimestamp:
		f.BaseTimestamp = int64(value)
	case batchSlot:
		f.Slot = uint32(value)
	case batchSlotLength:
		f.SlotLength = uint32(value)
	}
}

func (f *Frame) setBytes(field protowire.Number, value []byte) error {
	switch field {
	case batchRows:
		f.Rows = value[:len(value):len(value)]

	case batchPositions:
		if len(f.Positions) == MaxPositions {
			return fmt.Errorf("batch %d has more than %d positions", f.ID, MaxPositions)
		}
		position := new(Position)
		if err := pb.Unmarshal(value, position); err != nil {
			return fmt.Errorf("reading a batch: %w", err)
		}
		f.Positions = append(f.Positions, position)

	case batchNextOffsets:
		if len(f.NextOffsets) == maxNextOffsets {
			return fmt.Errorf("batch %d has the offsets of more than %d partitions", f.ID, maxNextOffsets)
		}
		if len(f.NextOffsets) < cap(f.NextOffsets) {
			f.NextOffsets = f.NextOffsets[:len(f.NextOffsets)+1] // the element of an earlier batch, see NextOffset
		} else {
			f.NextOffsets = append(f.NextOffsets, NextOffset{})
		}
		if err := f.NextOffsets[len(f.NextOffsets)-1].decode(value); err != nil {
			return fmt.Errorf("reading a batch: %w", err)
		}
	}
	return nil
}
