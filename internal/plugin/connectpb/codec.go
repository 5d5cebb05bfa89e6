package connectpb

import (
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/proto"
)

// Codec is the gRPC codec of workers and plugins. It encodes frames, and leaves all other messages to gRPC's
// own codec.
type Codec struct {
	Limits *Limits // of received messages; nil: no limits
}

var _ encoding.CodecV2 = Codec{}

// Name returns "proto", since the encoding is that of protobuf (I1).
func (Codec) Name() string {
	return proto.Name
}

// Marshal encodes a *Frame or any protobuf message. The rows of a frame belong to the codec from now on (I2).
func (Codec) Marshal(v any) (mem.BufferSlice, error) {
	f, isFrame := v.(*Frame)
	if !isFrame {
		return encoding.GetCodecV2(proto.Name).Marshal(v)
	}
	if !f.IsBatch {
		return encoding.GetCodecV2(proto.Name).Marshal(f.Msg)
	}

	head := f.encodeHead()
	if len(f.Rows) == 0 {
		return mem.BufferSlice{mem.SliceBuffer(head)}, nil
	}
	rows := f.Rows
	f.Rows = nil
	return mem.BufferSlice{mem.SliceBuffer(head), mem.NewBuffer(&rows, Buffers)}, nil
}

// Unmarshal decodes into a *Frame, a *Pooled or any protobuf message.
func (c Codec) Unmarshal(data mem.BufferSlice, v any) error {
	if p, isPooled := v.(*Pooled); isPooled {
		if p.unmarshal(data) {
			return nil
		}
		v = p.Msg
	}

	f, isFrame := v.(*Frame)
	if !isFrame {
		if m, isMessage := v.(pb.Message); isMessage && c.Limits != nil {
			return c.unmarshalWithinLimits(data, m)
		}
		return encoding.GetCodecV2(proto.Name).Unmarshal(data, v)
	}

	f.encoded, f.Refused = nil, nil
	if f.DecodeLater && isSingleField(data, f.Field) {
		data.Ref()
		f.IsBatch, f.encoded, f.Rows = true, data, nil
		return nil
	}
	return f.unmarshal(data, c.Limits)
}

// unmarshalWithinLimits decodes a message unless it exceeds the codec's limits.
func (c Codec) unmarshalWithinLimits(data mem.BufferSlice, m pb.Message) error {
	buffer := data.MaterializeToBuffer(Buffers)
	defer buffer.Free()
	if err := c.Limits.check(buffer.ReadOnlyData(), m); err != nil {
		return err
	}
	return pb.Unmarshal(buffer.ReadOnlyData(), m)
}

// unmarshal decodes a batch or another message. The rows of a batch refer to the buffer, which the frame keeps then.
func (f *Frame) unmarshal(data mem.BufferSlice, limits *Limits) error {
	buffer := data.MaterializeToBuffer(Buffers)
	encoded := buffer.ReadOnlyData()
	f.IsBatch, f.Rows = false, nil

	batch, err := findField(encoded, f.Field)
	switch {
	case err != nil:
	case batch != nil:
		err = f.decodeBatch(batch)
	default:
		if limits != nil {
			f.Refused = limits.check(encoded, f.Msg)
		}
		if f.Refused == nil {
			err = pb.Unmarshal(encoded, f.Msg)
		}
	}

	if err != nil || len(f.Rows) == 0 {
		buffer.Free()
		return err
	}
	f.buffer = buffer
	return nil
}

// isSingleField reports whether a message consists of one field of type bytes with the given number. It may
// return false for one that does, if the beginning of the message is split between buffers.
func isSingleField(data mem.BufferSlice, field protowire.Number) bool {
	if len(data) == 0 {
		return false
	}
	start := data[0].ReadOnlyData()
	number, wireType, tagLength := protowire.ConsumeTag(start)
	if tagLength < 0 || number != field || wireType != protowire.BytesType {
		return false
	}
	size, sizeLength := protowire.ConsumeVarint(start[tagLength:])
	return sizeLength > 0 && uint64(data.Len()-tagLength-sizeLength) == size
}

// findField returns the content of a field of type bytes, or nil if the message does not have it. If the field occurs
// several times, the last one counts.
func findField(message []byte, field protowire.Number) ([]byte, error) {
	var found []byte
	for len(message) > 0 {
		number, wireType, n := protowire.ConsumeTag(message)
		if n < 0 {
			return nil, protowire.ParseError(n)
		}
		message = message[n:]

		if number == field && wireType == protowire.BytesType {
			content, n := protowire.ConsumeBytes(message)
			if n < 0 {
				return nil, protowire.ParseError(n)
			}
			message = message[n:]
			found = content[:len(content):len(content)]
			if found == nil {
				found = []byte{}
			}
			continue
		}

		if n = protowire.ConsumeFieldValue(number, wireType, message); n < 0 {
			return nil, protowire.ParseError(n)
		}
		message = message[n:]
	}
	return found, nil
}
