package protorow

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/protobuf"
)

// Decoder reads Protobuf into values. It is not safe for concurrent use.
type Decoder struct {
	// MaxSize bounds a decoded value, in bytes. It may be lowered.
	MaxSize int

	// Times says what becomes of times that are finer than milliseconds. It must not change after the first value.
	Times Times

	// OnNewSchema is called when data has a message for the first time, whose schema the decoder keeps. It may be nil.
	OnNewSchema func(*connectapi.Schema)

	schema   *protobuf.Schema
	messages map[string]*rootMessage // by the encoded message indexes with which data begins
	current  *rootMessage            // the message that was read last

	found  []occurrence // the fields of the messages that are being read at present
	merged int          // the bytes that were copied to merge the parts of messages, which can happen on each level
}

// rootMessage is a message that is a whole value.
type rootMessage struct {
	*message
	wrapped *connectapi.Schema // the schema of the single value, if the message stands for one; nil for a struct
}

// occurrence is a field in encoded data.
type occurrence struct {
	position int // of the field in the message
	wireType protowire.Type
	number   uint64 // of a varint or a fixed number
	content  []byte // of everything that has a length
}

// NewDecoder returns a decoder for data that was written with a Protobuf schema.
func NewDecoder(s *protobuf.Schema) *Decoder {
	return &Decoder{MaxSize: maxSize, schema: s, messages: map[string]*rootMessage{}}
}

// Schema returns the schema of the value that was decoded last: a Protobuf schema can have several messages.
func (d *Decoder) Schema() *connectapi.Schema {
	if d.current.wrapped != nil {
		return d.current.wrapped
	}
	return d.current.schema
}

// maxSize bounds a decoded value. Fields without a value can make it many times as long as the data.
const maxSize = 64 << 20

// A decoder keeps room for the occurrences of the next value: some for free, and as many as take the memory of its
// schema. Only the schema is charged, and a converter may have a thousand decoders.
const (
	freeOccurrences = 512
	occurrenceSize  = 48
)

// maxIndexes bounds how deep a message is nested in others.
const maxIndexes = 100

// Decode returns the encoded value for data, which begins with message indexes. The result refers to the memory of data or
// of buffer, which is used again by the next call.
func (d *Decoder) Decode(buffer *[]byte, data []byte) ([]byte, error) {
	count, n := binary.Varint(data)
	if n <= 0 || count < 0 || count > maxIndexes {
		return nil, errors.New("it does not begin with the number of a message")
	}
	end := n
	indexes := []int{0} // a count of 0 stands for the first message
	if count > 0 {
		indexes = indexes[:0]
	}
	for range count {
		index, n := binary.Varint(data[end:])
		if n <= 0 {
			return nil, errors.New("it ends in the number of its message")
		}
		indexes = append(indexes, int(index))
		end += n
	}

	root := d.messages[string(data[:end])]
	if root == nil {
		var err error
		if root, err = d.newRoot(indexes); err != nil {
			return nil, err
		}
		d.messages[string(data[:end])] = root
		if d.OnNewSchema != nil {
			d.OnNewSchema(root.schema)
		}
	}
	d.current = root
	d.found, d.merged = d.found[:0], 0

	encoded, err := d.message((*buffer)[:0], root.message, data[end:], 0)
	d.forgetData()
	if err != nil {
		return nil, err
	}
	if encoded == nil {
		encoded = []byte{} // a struct without fields is not null
	}
	*buffer = encoded
	if root.wrapped != nil && (root.wrapped.Type() == connectapi.TypeString || root.wrapped.Type() == connectapi.TypeBytes) {
		r := connectapi.NewReader(encoded) // a whole string has no length
		return r.Bytes(), r.Err()
	}
	return encoded, nil
}

// forgetData lets go of the last data, which may point into a large fetch.
func (d *Decoder) forgetData() {
	if cap(d.found) > freeOccurrences+d.current.schema.MemorySize()/occurrenceSize {
		d.found = nil
	}
	clear(d.found[:cap(d.found)])
}

func (d *Decoder) newRoot(indexes []int) (*rootMessage, error) {
	descriptor, err := d.schema.Message(indexes)
	if err != nil {
		return nil, err
	}
	plan, err := planOf(descriptor, d.Times)
	if err != nil {
		return nil, fmt.Errorf("reading a Protobuf schema as one of Kafka Connect: %w", err)
	}
	root := &rootMessage{message: plan}
	if isWrapper(descriptor) {
		root.wrapped = plan.fields[0].schema
	}
	return root, nil
}

// message appends a struct for an encoded message.
func (d *Decoder) message(dst []byte, m *message, data []byte, depth int) ([]byte, error) {
	if depth > connectapi.MaxSchemaDepth {
		return dst, errors.New("messages are nested too deep")
	}
	if len(dst) > d.MaxSize {
		return dst, d.tooLongError()
	}
	first := len(d.found)
	defer func() { d.found = d.found[:first] }()
	if err := d.findFields(m, data); err != nil {
		return dst, err
	}
	d.found = d.found[:first+len(withoutReplacedMembers(m, d.found[first:]))]
	byPosition := func(a, b occurrence) int { return cmp.Compare(a.position, b.position) }
	if found := d.found[first:]; !slices.IsSortedFunc(found, byPosition) {
		slices.SortStableFunc(found, byPosition)
	}

	next, end := first, len(d.found)
	for i := range m.fields {
		start := next
		for next < end && d.found[next].position == i {
			next++
		}
		var err error
		if dst, err = d.field(dst, &m.fields[i], start, next, depth); err != nil {
			return dst, fmt.Errorf("field %s: %w", m.schema.Fields()[i].Name, err)
		}
	}
	return dst, nil
}

func (d *Decoder) tooLongError() error {
	return fmt.Errorf("the value is longer than %.3g MiB", float64(d.MaxSize)/(1<<20))
}

// withoutReplacedMembers removes the members of a oneof that another one follows: only the last one is set.
func withoutReplacedMembers(m *message, found []occurrence) []occurrence {
	const replaced = -1
	last := map[int]int{} // the position of the last member, by the index of the oneof
	for i, o := range slices.Backward(found) {
		oneof := m.fields[o.position].oneof
		if oneof == nil {
			continue
		}
		if position, isSet := last[oneof.Index()]; isSet && position != o.position {
			found[i].position = replaced
		}
		last[oneof.Index()] = found[i].position
	}
	return slices.DeleteFunc(found, func(o occurrence) bool { return o.position == replaced })
}

// findFields appends the known fields of a message to d.found.
func (d *Decoder) findFields(m *message, data []byte) error {
	for len(data) > 0 {
		number, wireType, n := protowire.ConsumeTag(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]

		o := occurrence{wireType: wireType}
		switch wireType {
		case protowire.VarintType:
			o.number, n = protowire.ConsumeVarint(data)
		case protowire.Fixed32Type:
			var fixed uint32
			fixed, n = protowire.ConsumeFixed32(data)
			o.number = uint64(fixed)
		case protowire.Fixed64Type:
			o.number, n = protowire.ConsumeFixed64(data)
		case protowire.BytesType:
			o.content, n = protowire.ConsumeBytes(data)
		default:
			n = protowire.ConsumeFieldValue(number, wireType, data)
		}
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]

		if position, ok := m.positions[number]; ok {
			if len(d.found) == jsonvalue.MaxValues {
				return jsonvalue.ErrTooManyValues
			}
			o.position = position
			d.found = append(d.found, o)
		}
	}
	return nil
}

// field appends a field of a struct. Its occurrences are d.found[start:end].
func (d *Decoder) field(dst []byte, f *field, start, end, depth int) ([]byte, error) {
	isRepeated := f.isList || f.key != nil
	if f.schema.Optional() {
		if start == end && !isRepeated {
			return connectapi.AppendNull(dst), nil
		}
		dst = connectapi.AppendNotNull(dst)
	}
	if isRepeated {
		return d.elements(dst, f, start, end, depth)
	}
	if start == end {
		return d.value(dst, &f.value, occurrence{wireType: f.value.wireType()}, depth)
	}

	last := d.found[end-1]
	if f.value.kind == protoreflect.MessageKind && end-start > 1 { // the parts of a message are merged
		last.content = nil
		for _, o := range d.found[start:end] {
			if d.merged += len(o.content); d.merged > d.MaxSize {
				return dst, d.tooLongError()
			}
			last.content = append(last.content, o.content...)
		}
	}
	return d.value(dst, &f.value, last, depth)
}

// elements appends a list or a map.
func (d *Decoder) elements(dst []byte, f *field, start, end, depth int) (_ []byte, err error) {
	countAt, count := len(dst), 0
	for i := start; i < end; i++ {
		o := d.found[i]
		switch {
		case f.key != nil:
			count++
			dst, err = d.entry(dst, f, o.content, depth)
		case o.wireType == protowire.BytesType && f.value.wireType() != protowire.BytesType:
			var n int
			dst, n, err = d.packed(dst, f, o.content, depth)
			count += n
		default:
			count++
			dst, err = d.value(dst, &f.value, o, depth)
		}
		if err != nil {
			return dst, err
		}
	}
	if count > 0 {
		if f.key != nil && count > 1 {
			var entries []byte
			entries, count = withoutReplacedEntries(f, dst[countAt:], count)
			dst = append(dst[:countAt], entries...)
		}
		dst = slices.Insert(dst, countAt, connectapi.AppendBlock(nil, count)...)
	}
	return connectapi.AppendEnd(dst), nil
}

// withoutReplacedEntries returns the encoded entries of a map with only the last value of each key, and their number.
func withoutReplacedEntries(f *field, encoded []byte, count int) ([]byte, int) {
	var entries [][]byte
	positions := map[string]int{} // in entries, by key
	r := connectapi.NewReader(encoded)
	for range count {
		start := r.Offset()
		key := string(r.Value(f.key.schema).Encoded())
		r.Skip(f.value.schema)

		if _, isKnown := positions[key]; !isKnown {
			positions[key] = len(entries)
			entries = append(entries, nil)
		}
		entries[positions[key]] = encoded[start:r.Offset()]
	}
	return slices.Concat(entries...), len(entries)
}

// packed appends the numbers of a list that has one tag for all of them.
func (d *Decoder) packed(dst []byte, f *field, content []byte, depth int) (_ []byte, count int, err error) {
	for len(content) > 0 {
		o := occurrence{wireType: f.value.wireType()}
		var n int
		switch o.wireType {
		case protowire.Fixed32Type:
			var fixed uint32
			fixed, n = protowire.ConsumeFixed32(content)
			o.number = uint64(fixed)
		case protowire.Fixed64Type:
			o.number, n = protowire.ConsumeFixed64(content)
		default:
			o.number, n = protowire.ConsumeVarint(content)
		}
		if n < 0 {
			return dst, count, protowire.ParseError(n)
		}
		content = content[n:]
		count++
		if dst, err = d.value(dst, &f.value, o, depth); err != nil {
			return dst, count, err
		}
	}
	return dst, count, nil
}

// entry appends an entry of a map, which is a message with a key and a value.
func (d *Decoder) entry(dst []byte, f *field, content []byte, depth int) ([]byte, error) {
	entry := &message{
		schema:    entrySchema,
		fields:    []field{{number: 1, schema: f.key.schema, value: *f.key}, {number: 2, schema: f.value.schema, value: f.value}},
		positions: entryPositions,
	}
	return d.message(dst, entry, content, depth+1)
}

var (
	entrySchema = connectapi.NewStruct("").
			Field("key", connectapi.StringSchema).Field("value", connectapi.StringSchema).MustBuild() // only for the names
	entryPositions = map[protowire.Number]int{1: 0, 2: 1}
)

// value appends a value. One that is missing is 0 or empty.
func (d *Decoder) value(dst []byte, v *value, o occurrence, depth int) ([]byte, error) {
	if len(dst) > d.MaxSize {
		return dst, d.tooLongError()
	}
	if o.wireType != v.wireType() {
		return dst, fmt.Errorf("a value of type %s is encoded in another way", v.kind)
	}

	number := int64(o.number)
	switch v.kind {
	case protoreflect.StringKind, protoreflect.BytesKind:
		return connectapi.AppendBytes(dst, o.content), nil
	case protoreflect.BoolKind:
		return connectapi.AppendBool(dst, o.number != 0), nil
	case protoreflect.FloatKind:
		return connectapi.AppendFloat32(dst, math.Float32frombits(uint32(o.number))), nil
	case protoreflect.DoubleKind:
		return connectapi.AppendFloat64(dst, math.Float64frombits(o.number)), nil
	case protoreflect.EnumKind:
		symbol, ok := v.symbols[int32(number)]
		if !ok { // a newer schema has it
			symbol = strconv.Itoa(int(int32(number)))
		}
		return connectapi.AppendString(dst, symbol), nil
	case protoreflect.MessageKind:
		if v.message != nil {
			return d.message(dst, v.message, o.content, depth+1)
		}
		if v.jsonType != nil {
			return appendJSON(dst, v.jsonType, o.content)
		}
		return d.logicalValue(dst, v, o.content)

	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		if v.schema == unsignedSchema {
			return connectapi.AppendBytes(dst, connectapi.AppendUnscaled(nil, new(big.Int).SetUint64(o.number))), nil
		}
		if number < 0 {
			return dst, fmt.Errorf("%d does not fit %s", o.number, v.schema)
		}
	case protoreflect.Sint32Kind, protoreflect.Sint64Kind:
		number = protowire.DecodeZigZag(o.number)
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind:
		number = int64(int32(number))
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		number = int64(uint32(number))
	}
	isTooLarge := v.schema.Type() == connectapi.TypeInt8 && number != int64(int8(number)) ||
		v.schema.Type() == connectapi.TypeInt16 && number != int64(int16(number))
	if isTooLarge {
		return dst, fmt.Errorf("%d does not fit %s", number, v.schema)
	}
	return connectapi.AppendInt(dst, number), nil
}

// maxScale bounds the digits after the point that data can ask for.
const maxScale = 4096

// logicalValue appends the value for the message of a logical type.
func (d *Decoder) logicalValue(dst []byte, v *value, content []byte) ([]byte, error) {
	var numbers [5]int64 // by the numbers of the fields
	var unscaled []byte
	for len(content) > 0 {
		number, wireType, n := protowire.ConsumeTag(content)
		if n < 0 {
			return dst, protowire.ParseError(n)
		}
		content = content[n:]
		switch {
		case wireType == protowire.VarintType && int(number) < len(numbers):
			var varint uint64
			varint, n = protowire.ConsumeVarint(content)
			numbers[number] = int64(varint)
		case wireType == protowire.BytesType && number == 1:
			unscaled, n = protowire.ConsumeBytes(content)
		default:
			n = protowire.ConsumeFieldValue(number, wireType, content)
		}
		if n < 0 {
			return dst, protowire.ParseError(n)
		}
		content = content[n:]
	}

	switch v.logical {
	case connectapi.DecimalName:
		if numbers[3] < -maxScale || numbers[3] > maxScale {
			return dst, fmt.Errorf("a decimal with %d digits after the point", numbers[3])
		}
		if err := connectapi.CheckUnscaled(unscaled); err != nil {
			return dst, err
		}
		decimal := connectapi.Decimal{Unscaled: connectapi.ParseUnscaled(unscaled), Scale: int(numbers[3])}
		if v.schema.Type() == connectapi.TypeString {
			return connectapi.AppendString(dst, decimal.String()), nil
		}

		scale, err := v.schema.Scale()
		if err != nil {
			return dst, err
		}
		if decimal.Scale != scale {
			rescaled, isExact := decimal.Rescale(scale)
			if !isExact {
				return dst, fmt.Errorf("%s has more than the schema's %d digits after the point", decimal, scale)
			}
			decimal = rescaled
		}
		return connectapi.AppendBytes(dst, connectapi.AppendUnscaled(nil, decimal.Unscaled)), nil

	case connectapi.DateName:
		day := time.Date(int(numbers[1]), time.Month(numbers[2]), int(numbers[3]), 0, 0, 0, 0, time.UTC)
		return connectapi.AppendInt(dst, day.Unix()/(24*60*60)), nil

	case connectapi.TimeName:
		seconds := (numbers[1]*60+numbers[2])*60 + numbers[3]
		return d.Times.append(dst, seconds, numbers[4])
	}
	return d.Times.append(dst, numbers[1], numbers[2])
}
