package statemachine

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// Field is one field of a message. Bytes and Raw alias the message.
type Field struct {
	Number protowire.Number
	Value  uint64 // of a varint or fixed64 field
	Bytes  []byte // of a length-delimited field
	Raw    []byte // the whole field with its tag, so that a field of a later version can be kept
}

// DecodeRecord calls f for every field of a metadata record, in order, and stops at the first error. The
// record must have the given version.
func DecodeRecord(payload []byte, version uint8, f func(Field) error) error {
	if len(payload) == 0 {
		return errors.New("the payload is empty: no version byte")
	}
	if payload[0] != version {
		return fmt.Errorf("the payload has version %d, this program knows %d: was the log written by a newer one?",
			payload[0], version)
	}
	return EachField(payload[1:], f)
}

// DecodeAnyRecord is DecodeRecord for records whose later versions only add fields: it accepts every version but 0.
func DecodeAnyRecord(payload []byte, f func(Field) error) error {
	if len(payload) == 0 || payload[0] == 0 {
		return errors.New("it has no version")
	}
	return EachField(payload[1:], f)
}

// EachField calls f for every field of a message, in order, and stops at the first error.
func EachField(message []byte, f func(Field) error) error {
	for len(message) > 0 {
		field, size, err := consumeField(message)
		if err != nil {
			return err
		}
		if err := f(field); err != nil {
			return err
		}
		message = message[size:]
	}
	return nil
}

// consumeField returns the first field of a message, and its size with the tag.
func consumeField(message []byte) (field Field, size int, err error) {
	number, wireType, tagSize := protowire.ConsumeTag(message)
	if tagSize < 0 {
		return Field{}, 0, fmt.Errorf("reading a field's tag: %w", protowire.ParseError(tagSize))
	}
	field.Number = number

	var valueSize int
	value := message[tagSize:]
	switch wireType {
	case protowire.VarintType:
		field.Value, valueSize = protowire.ConsumeVarint(value)
	case protowire.Fixed64Type:
		field.Value, valueSize = protowire.ConsumeFixed64(value)
	case protowire.BytesType:
		field.Bytes, valueSize = protowire.ConsumeBytes(value)
	default:
		valueSize = protowire.ConsumeFieldValue(number, wireType, value)
	}
	if valueSize < 0 {
		return Field{}, 0, fmt.Errorf("reading field %d: %w", number, protowire.ParseError(valueSize))
	}

	size = tagSize + valueSize
	field.Raw = message[:size]
	return field, size, nil
}

// The next three functions leave out a field that is zero, false or empty, as Protocol Buffers do.

// AppendNumberUnlessZero appends a varint field, unless it is zero.
func AppendNumberUnlessZero(b []byte, number protowire.Number, v uint64) []byte {
	if v == 0 {
		return b
	}
	return AppendNumber(b, number, v)
}

// AppendBool appends a varint field with 1, unless v is false.
func AppendBool(b []byte, number protowire.Number, v bool) []byte {
	if !v {
		return b
	}
	return AppendNumber(b, number, 1)
}

// AppendString appends a length-delimited field, unless it is empty.
func AppendString(b []byte, number protowire.Number, v string) []byte {
	if v == "" {
		return b
	}
	return protowire.AppendString(protowire.AppendTag(b, number, protowire.BytesType), v)
}

// The others always append their field.

// AppendNumber appends a varint field, even if it is zero.
func AppendNumber(b []byte, number protowire.Number, v uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, number, protowire.VarintType), v)
}

// AppendFixed64 appends a field of eight bytes. Its size does not depend on the value.
func AppendFixed64(b []byte, number protowire.Number, v uint64) []byte {
	return protowire.AppendFixed64(protowire.AppendTag(b, number, protowire.Fixed64Type), v)
}

// AppendBytes appends a length-delimited field, even if it is empty: a message in a repeated field, or a
// value for which empty is not the same as missing.
func AppendBytes(b []byte, number protowire.Number, v []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, number, protowire.BytesType), v)
}

// AppendNumbers appends a message whose fields 1, 2 and so on are the values.
func AppendNumbers(b []byte, number protowire.Number, values ...uint64) []byte {
	var message []byte
	for i, v := range values {
		message = AppendNumber(message, protowire.Number(i+1), v)
	}
	return AppendBytes(b, number, message)
}
