package protorow

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// unmarshal is proto.Unmarshal for a message that must not become a tree of too many values.
func unmarshal(data []byte, message proto.Message) error {
	if countValues(message.ProtoReflect().Descriptor(), data, 0) > jsonvalue.MaxValues {
		return jsonvalue.ErrTooManyValues
	}
	return proto.Unmarshal(data, message)
}

// countValues returns about how many values an encoded message has. Fields that have a value even if they are left out
// always count. It stops at what proto.Unmarshal will refuse.
func countValues(d protoreflect.MessageDescriptor, data []byte, depth int) (count int) {
	fields := d.Fields()
	for i := range fields.Len() {
		if !fields.Get(i).HasPresence() {
			count++
		}
	}

	for len(data) > 0 && depth <= protowire.DefaultRecursionLimit && count <= jsonvalue.MaxValues {
		number, wireType, n := protowire.ConsumeField(data)
		if n < 0 {
			break
		}
		if f := fields.ByNumber(number); f != nil && wireType == protowire.BytesType {
			_, _, tagLength := protowire.ConsumeTag(data)
			content, _ := protowire.ConsumeBytes(data[tagLength:])
			count += countContent(f, content, depth)
		}
		count++
		data = data[n:]
	}
	return count
}

func countContent(f protoreflect.FieldDescriptor, content []byte, depth int) int {
	switch {
	case f.Message() != nil:
		return countValues(f.Message(), content, depth+1)
	case f.IsPacked():
		return len(content) / 4 // numbers take little memory
	}
	return 0
}
