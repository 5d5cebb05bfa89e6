package protorow

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/schemasize"
)

// message says how the values of a Protobuf message are read as a struct, and written.
type message struct {
	schema    *connectapi.Schema
	fields    []field                  // in the order of the schema
	positions map[protowire.Number]int // in fields
}

type field struct {
	number protowire.Number
	schema *connectapi.Schema
	value  value // of the field, or of the elements of a list or a map
	isList bool
	oneof  protoreflect.OneofDescriptor // of which the field is a member; nil if it is none, or the only one
	key    *value                       // of the keys of a map; nil for everything else
}

// value says how a single value is encoded.
type value struct {
	kind     protoreflect.Kind
	schema   *connectapi.Schema // without regard to whether it is optional
	logical  string             // the name of a logical type, which has a message of its own
	message  *message           // of a struct
	symbols  map[int32]string   // the names of an enum's values
	jsonType proto.Message      // one of the jsonTypes, or nil
}

// maxMessages bounds the messages of which a schema consists: a short text can describe very many by using each several
// times.
const maxMessages = 10_000

// maxDefaultsBytes limits all defaults of a schema together.
const maxDefaultsBytes = 1 << 20

// planner builds the plans of messages.
type planner struct {
	open     []protoreflect.FullName
	count    int
	pending  schemasize.Pending
	timer    *schemasize.Timer
	defaults jsonvalue.Defaults
	times    Times
}

func newPlanner(timer *schemasize.Timer) *planner {
	defaults := jsonvalue.Defaults{Format: jsonvalue.Format{IsJSONSchema: true}, MaxBytes: maxDefaultsBytes}
	return &planner{timer: timer, defaults: defaults}
}

// planOf returns the plan of a message that is a whole value.
func planOf(d protoreflect.MessageDescriptor, times Times) (*message, error) {
	timer := schemasize.StartTimer()
	defer timer.Stop()

	p := newPlanner(timer)
	p.times = times
	return p.message(d)
}

func (p *planner) message(d protoreflect.MessageDescriptor) (*message, error) {
	if slices.Contains(p.open, d.FullName()) {
		return nil, fmt.Errorf("the message %.200s contains itself, which schemas of Kafka Connect can't", d.FullName())
	}
	if len(p.open) > connectapi.MaxSchemaDepth {
		return nil, fmt.Errorf("it is nested deeper than %d", connectapi.MaxSchemaDepth)
	}
	if p.count++; p.count > maxMessages {
		return nil, fmt.Errorf("it consists of more than %d messages", maxMessages)
	}
	p.open = append(p.open, d.FullName())
	defer func() { p.open = p.open[:len(p.open)-1] }()

	m := &message{positions: map[protowire.Number]int{}}
	name := string(d.Name())
	if strings.HasPrefix(name, unnamed) {
		name = ""
	}
	doc, params := metaOf(d.Options())
	if connectName := params[nameParameter]; connectName != "" {
		name = connectName
	}
	builder := connectapi.NewStruct(name).Doc(doc)
	describe(builder, params)
	defer p.pending.Restore(p.pending)
	for i := range d.Fields().Len() {
		f, err := p.field(d.Fields().Get(i))
		if err == nil {
			err = p.pending.Add(f.schema)
		}
		if err != nil {
			return nil, fmt.Errorf("field %.100s: %w", d.Fields().Get(i).Name(), err)
		}
		m.fields = append(m.fields, f)
		m.positions[f.number] = i
		builder.Field(columnName(d.Fields().Get(i)), f.schema)
	}

	var err error
	m.schema, err = builder.Build()
	return m, err
}

func (p *planner) field(d protoreflect.FieldDescriptor) (field, error) {
	if err := p.timer.Check(); err != nil {
		return field{}, err
	}

	doc, params := metaOf(d.Options())
	f := field{number: d.Number(), isList: d.IsList()}
	if oneof := d.ContainingOneof(); oneof != nil && oneof.Fields().Len() > 1 {
		f.oneof = oneof
	}
	var builder *connectapi.Builder
	isOptional := d.HasPresence()
	switch {
	case d.IsMap():
		key, err := p.value(d.MapKey(), nil)
		if err != nil {
			return f, err
		}
		if f.value, err = p.value(d.MapValue(), params); err != nil {
			return f, err
		}
		f.key = &key
		builder, isOptional = connectapi.NewMap(key.schema, f.value.schema), true

	default:
		var err error
		if f.value, err = p.value(d, params); err != nil {
			return f, err
		}
		builder = f.value.schema.Builder()
		if d.IsList() {
			builder, isOptional = connectapi.NewArray(f.value.schema), true
		}
	}

	if isOptional && params[optionalParameter] != "false" && d.Cardinality() != protoreflect.Required {
		builder.Optional()
	}
	if f.value.message == nil || d.IsList() || d.IsMap() {
		builder.Doc(doc)
		describe(builder, params)
	}
	var err error
	if f.schema, err = builder.Build(); err != nil || params[defaultParameter] == "" {
		return f, err
	}
	encoded, err := p.defaults.Parse(f.schema, []byte(params[defaultParameter]))
	if err != nil {
		return f, fmt.Errorf("%s: %w", defaultParameter, err)
	}
	f.schema, err = builder.BuildWithDefault(encoded)
	return f, err
}

// describe adds what the parameters say of a schema.
func describe(builder *connectapi.Builder, params map[string]string) {
	if name := params[nameParameter]; name != "" {
		builder.Name(name)
	}
	if version, err := strconv.Atoi(params[versionParameter]); err == nil {
		builder.Version(int32(version))
	}
	for _, key := range slices.Sorted(maps.Keys(params)) {
		if own, ok := strings.CutPrefix(key, otherParameters); ok {
			builder.Parameter(own, params[key])
		}
	}
}

// unsignedSchema is the schema of uint64 and fixed64, half of whose values don't fit an int64.
var unsignedSchema = connectapi.NewDecimal(0).Parameter(connectPrecision, "20").MustBuild()

// value returns how a field's value is encoded, or the elements of a list.
func (p *planner) value(d protoreflect.FieldDescriptor, params map[string]string) (value, error) {
	v := value{kind: d.Kind()}
	switch d.Kind() {
	case protoreflect.BoolKind:
		v.schema = connectapi.BooleanSchema
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		v.schema = connectapi.Int32Schema
		switch params[typeParameter] {
		case "int8":
			v.schema = connectapi.Int8Schema
		case "int16":
			v.schema = connectapi.Int16Schema
		}
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		v.schema = unsignedSchema
		if params[nameParameter] != "" || params[defaultParameter] != "" { // these describe an int64
			v.schema = connectapi.Int64Schema
		}
	case protoreflect.FloatKind:
		v.schema = connectapi.Float32Schema
	case protoreflect.DoubleKind:
		v.schema = connectapi.Float64Schema
	case protoreflect.StringKind:
		v.schema = connectapi.StringSchema
	case protoreflect.BytesKind:
		v.schema = connectapi.BytesSchema
	case protoreflect.EnumKind:
		return enumValue(d.Enum())
	case protoreflect.MessageKind:
		return p.messageValue(d.Message(), params)
	case protoreflect.GroupKind:
		return v, errors.New("groups are not supported: use a message")
	default:
		v.schema = connectapi.Int64Schema
	}
	return v, nil
}

// The parameters that Confluent's converter gives to strings that come from enums.
const enumParameter = "io.confluent.connect.protobuf.Enum"

func enumValue(d protoreflect.EnumDescriptor) (value, error) {
	v := value{kind: protoreflect.EnumKind, symbols: map[int32]string{}}
	builder := connectapi.NewSchema(connectapi.TypeString).Name(string(d.Name())).Parameter(enumParameter, string(d.Name()))
	for i := range d.Values().Len() {
		named := d.Values().Get(i)
		v.symbols[int32(named.Number())] = string(named.Name())
		builder.Parameter(enumParameter+"."+string(named.Name()), strconv.Itoa(int(named.Number())))
	}
	var err error
	v.schema, err = builder.Build()
	return v, err
}

// logicalName returns the name of the logical type for which a message stands, or "".
func logicalName(d protoreflect.MessageDescriptor) string {
	for logical, known := range logicalTypes {
		if known.name == string(d.FullName()) {
			return logical
		}
	}
	return ""
}

func (p *planner) messageValue(d protoreflect.MessageDescriptor, params map[string]string) (value, error) {
	v := value{kind: protoreflect.MessageKind, logical: logicalName(d), jsonType: jsonTypes[d.FullName()]}
	if v.jsonType != nil {
		v.schema = jsonSchema
		return v, nil
	}

	var err error
	switch v.logical {
	case connectapi.DecimalName:
		scale, scaleErr := strconv.Atoi(params[scaleParameter])
		if scaleErr != nil {
			// Only Kafka Connect gives decimals a fixed scale. In Protobuf each value has its own, which a Decimal can't.
			v.schema = connectapi.StringSchema
			return v, nil
		}
		builder := connectapi.NewDecimal(scale)
		if precision := params[precisionParameter]; precision != "" {
			builder.Parameter(connectPrecision, precision)
		}
		v.schema, err = builder.Build()
	case connectapi.DateName:
		v.schema, err = connectapi.NewDate().Build()
	case connectapi.TimeName:
		v.schema, err = p.times.schema(connectapi.NewTime(), "io.debezium.time.NanoTime")
	case connectapi.TimestampName:
		v.schema, err = p.times.schema(connectapi.NewTimestamp(), "io.debezium.time.NanoTimestamp")
	default:
		if v.message, err = p.message(d); err == nil {
			v.schema = v.message.schema
		}
	}
	return v, err
}

// metaNumber is the number of Confluent's options for files, messages, fields and enums.
const metaNumber = 1088

// metaOf returns the documentation and the parameters in an option of Confluent's. A schema need not import the file that
// defines it, so the encoded option is read.
func metaOf(options proto.Message) (doc string, params map[string]string) {
	params = map[string]string{}
	encoded, err := proto.Marshal(options)
	if err != nil {
		return "", params
	}
	eachField(encoded, func(number protowire.Number, meta []byte) {
		if number != metaNumber {
			return
		}
		eachField(meta, func(number protowire.Number, content []byte) {
			switch number {
			case 1:
				doc = string(content)
			case 2:
				var key, value string
				eachField(content, func(number protowire.Number, text []byte) {
					if number == 1 {
						key = string(text)
					} else {
						value = string(text)
					}
				})
				params[key] = value
			}
		})
	})
	return doc, params
}

// eachField calls do for each field of a message that has a length. It stops at an error.
func eachField(encoded []byte, do func(number protowire.Number, content []byte)) {
	for len(encoded) > 0 {
		number, wireType, n := protowire.ConsumeTag(encoded)
		if n < 0 {
			return
		}
		encoded = encoded[n:]
		if wireType == protowire.BytesType {
			content, _ := protowire.ConsumeBytes(encoded)
			do(number, content)
		}
		if n = protowire.ConsumeFieldValue(number, wireType, encoded); n < 0 {
			return
		}
		encoded = encoded[n:]
	}
}
