package protorow

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/protobuf"
	"github.com/penstockio/penstock/runtime/internal/schemasize"
)

// The parameters in the options confluent.field_meta and confluent.message_meta. The first three are Confluent's.
const (
	typeParameter      = "connect.type" // int8 or int16
	precisionParameter = "precision"
	scaleParameter     = "scale"
	nameParameter      = "connect.name"
	versionParameter   = "connect.version"
	defaultParameter   = "connect.default"  // in JSON
	optionalParameter  = "connect.optional" // "false": the value is never null, although Protobuf allows it
	columnParameter    = "connect.field"    // the name in Kafka Connect, if the field can't have it
	otherParameters    = "connect.parameter."

	connectPrecision = "connect.decimal.precision" // a parameter of the schema
)

// unnamed begins the name of messages whose schema has no name.
const unnamed = "ConnectDefault"

// Options change how schemas become Protobuf.
type Options struct {
	// ScrubNames replaces what Protobuf does not allow in names. Otherwise such a name is an error.
	ScrubNames bool

	// Earlier is the schema that the new one replaces, if there is one. Its fields keep their numbers.
	Earlier *protobuf.Schema
}

// wrapperTypes are Google's messages that have a single value. They stand for values that are no structs.
var wrapperTypes = map[connectapi.Type]string{
	connectapi.TypeInt8:    "Int32Value",
	connectapi.TypeInt16:   "Int32Value",
	connectapi.TypeInt32:   "Int32Value",
	connectapi.TypeInt64:   "Int64Value",
	connectapi.TypeFloat32: "FloatValue",
	connectapi.TypeFloat64: "DoubleValue",
	connectapi.TypeBoolean: "BoolValue",
	connectapi.TypeString:  "StringValue",
	connectapi.TypeBytes:   "BytesValue",
}

const wrapperPackage = "google.protobuf"

// logicalTypes has the messages for Kafka Connect's logical types, and the files that define them.
var logicalTypes = map[string]struct{ name, file string }{
	connectapi.DecimalName:   {"confluent.type.Decimal", "confluent/type/decimal.proto"},
	connectapi.DateName:      {"google.type.Date", "google/type/date.proto"},
	connectapi.TimeName:      {"google.type.TimeOfDay", "google/type/timeofday.proto"},
	connectapi.TimestampName: {"google.protobuf.Timestamp", "google/protobuf/timestamp.proto"},
}

// SchemaText returns the Protobuf schema for a schema of Kafka Connect. Its first message is the one for the values.
func SchemaText(s *connectapi.Schema, options Options) (string, error) {
	timer := schemasize.StartTimer()
	defer timer.Stop()

	w := schemaWriter{options: options, imports: map[string]bool{}, timer: timer}
	w.defaults = jsonvalue.Defaults{Format: jsonvalue.Format{IsJSONSchema: true}, MaxBytes: maxDefaultsBytes}
	name, err := w.fullName(s.Name())
	if err != nil {
		return "", err
	}

	var body string
	switch {
	case s.Type() == connectapi.TypeStruct:
		message := w.newMessageWriter("  ", nil)
		if options.Earlier != nil {
			message.earlier = earlierRoot(options.Earlier.File, name)
		}
		if body, err = message.definition(s, simpleName(name)); err != nil {
			return "", err
		}
	case wrapperTypes[s.Type()] != "" && s.Name() == "":
		name = wrapperPackage + "." + wrapperTypes[s.Type()]
		field := messageWriter{schemaWriter: &w, indent: "  "}
		line, err := field.field(connectapi.Field{Name: "value", Schema: s.AsRequired()}, "value", 1)
		if err != nil {
			return "", err
		}
		body = "message " + simpleName(name) + " {\n" + line + "}\n"
	default:
		return "", fmt.Errorf("a key or a value in Protobuf must be a struct or a simple value, not %s: "+
			"put it into a struct, for example with the transform HoistField", s)
	}

	text := "syntax = \"proto3\";\n"
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		text += "package " + name[:i] + ";\n"
	}
	for _, file := range []string{
		"confluent/meta.proto", "confluent/type/decimal.proto", "google/protobuf/timestamp.proto", "google/type/date.proto",
		"google/type/timeofday.proto",
	} {
		if w.imports[file] {
			text += "import \"" + file + "\";\n"
		}
	}
	return text + body, nil
}

func simpleName(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

type schemaWriter struct {
	defaults     jsonvalue.Defaults
	messageCount int
	options      Options
	imports      map[string]bool
	unnamedCount int

	timer         *schemasize.Timer
	reservedBytes int // of all lines that reserve numbers and names
}

// fullName returns the name of a message, with its package.
func (w *schemaWriter) fullName(name string) (string, error) {
	if name == "" {
		w.unnamedCount++
		return unnamed + strconv.Itoa(w.unnamedCount), nil
	}
	parts := strings.Split(name, ".")
	for i := range parts {
		var err error
		if parts[i], err = w.name(parts[i]); err != nil {
			return "", err
		}
	}
	return strings.Join(parts, "."), nil
}

func (w *schemaWriter) name(name string) (string, error) {
	scrubbed := scrub(name)
	if scrubbed != name && !w.options.ScrubNames {
		return "", fmt.Errorf("the name %q is not possible in Protobuf, whose names have only ASCII letters, digits and _, and "+
			"begin with no digit: set scrub.invalid.names=true on the converter", name)
	}
	return scrubbed, nil
}

// scrub replaces every character that is not possible by _, and puts an x before a name that begins with such a character or
// with a digit.
func scrub(name string) string {
	var b strings.Builder
	for _, c := range name {
		isLetter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		isOther := c == '_' || c >= '0' && c <= '9'
		if b.Len() == 0 && !isLetter && c != '_' {
			b.WriteByte('x')
		}
		if !isLetter && !isOther {
			c = '_'
		}
		b.WriteRune(c)
	}
	if b.Len() == 0 {
		return "x"
	}
	return b.String()
}

// messageWriter writes one message. The messages of its fields are defined in it.
type messageWriter struct {
	*schemaWriter
	indent      string
	types       map[string]*connectapi.Schema // the messages that were defined in this one, by their names
	nested      []string                      // their text
	shared      map[messageKey]string         // their names
	lastNumbers map[string]int                // that were put after each name to make it unique

	earlier protoreflect.MessageDescriptor // this message in the schema that is replaced, or nil
}

// messageKey says from what a message was made. Structs with the same schema can share it, unless their fields had
// different numbers before.
type messageKey struct {
	name        string // without the number that makes it unique
	fingerprint uint64
	earlier     protoreflect.MessageDescriptor
}

// newMessageWriter returns a writer for a message that replaces an earlier one, which may be nil.
func (w *schemaWriter) newMessageWriter(indent string, earlier protoreflect.MessageDescriptor) *messageWriter {
	return &messageWriter{
		schemaWriter: w,
		indent:       indent,
		types:        map[string]*connectapi.Schema{},
		shared:       map[messageKey]string{},
		lastNumbers:  map[string]int{},
		earlier:      earlier,
	}
}

// definition returns the definition of a struct's message.
func (w *messageWriter) definition(s *connectapi.Schema, name string) (string, error) {
	if err := w.timer.Check(); err != nil {
		return "", err
	}

	outer := w.indent[2:]
	text := outer + "message " + name + " {\n"
	params := schemaParams(s)
	if s.Name() != name && s.Name() != "" {
		params = append(params, param{nameParameter, s.Name()})
	}
	if option := w.meta("message_meta", s.Doc(), params); option != "" {
		text += w.indent + "option " + option + ";\n"
	}

	columns, err := w.columnNames(s)
	if err != nil {
		return "", err
	}
	fieldNames := w.fieldNames(columns)
	names := map[string]bool{}
	for _, fieldName := range fieldNames {
		names[fieldName] = true
	}

	numbers := newFieldNumbers(w.earlier)
	reserved := numbers.reserved(w.indent, names)
	if w.reservedBytes += len(reserved); w.reservedBytes > maxReservedBytes {
		return "", fmt.Errorf("what the latest version of the schema reserves would take more than %d MiB", maxReservedBytes>>20)
	}
	text += reserved

	var lines []string
	for i, f := range s.Fields() {
		number, err := numbers.of(fieldNames[i])
		if err != nil {
			return "", fmt.Errorf("field %s: %w", f.Name, err)
		}
		line, err := w.field(f, fieldNames[i], number)
		if err != nil {
			return "", fmt.Errorf("field %s: %w", f.Name, err)
		}
		lines = append(lines, line)
	}
	return text + strings.Join(lines, "") + strings.Join(w.nested, "") + outer + "}\n", nil
}

// field returns the line for a field, which has the given name in Protobuf.
func (w *messageWriter) field(f connectapi.Field, name string, number protowire.Number) (_ string, err error) {
	s, label := f.Schema, ""
	isRepeated := s.Type() == connectapi.TypeArray || s.Type() == connectapi.TypeMap
	if s.Optional() && !isRepeated {
		label = "optional "
	}
	var params []param
	var fieldType string
	switch s.Type() {
	case connectapi.TypeArray:
		label = "repeated "
		fieldType, params, err = w.valueType(s.Elem(), name)
	case connectapi.TypeMap:
		fieldType, params, err = w.mapType(s, name)
	default:
		fieldType, params, err = w.valueType(s, name)
	}
	if err != nil {
		return "", err
	}

	if column := scrub(f.Name); column != name {
		params = append(params, param{columnParameter, column})
	}
	isStruct := s.Type() == connectapi.TypeStruct
	if !s.Optional() && (isStruct || isRepeated || logicalTypes[s.Name()].name != "") {
		params = append(params, param{optionalParameter, "false"})
	}
	doc := ""
	if !isStruct { // that of a struct is in its message
		doc = s.Doc()
		params = append(params, schemaParams(s)...)
		if s.Name() != "" && logicalTypes[s.Name()].name == "" {
			params = append(params, param{nameParameter, s.Name()})
		}
	}
	if s.HasDefault() {
		encoded, err := w.defaults.Text(s)
		if err != nil {
			return "", fmt.Errorf("its default: %w", err)
		}
		params = append(params, param{defaultParameter, string(encoded)})
	}

	options := ""
	if option := w.meta("field_meta", doc, params); option != "" {
		options = " [" + option + "]"
	}
	return fmt.Sprintf("%s%s%s %s = %d%s;\n", w.indent, label, fieldType, name, number, options), nil
}

// valueType returns the type for values of a schema that is no array and no map, and the parameters that say more. It
// defines the message of a struct.
func (w *messageWriter) valueType(s *connectapi.Schema, field string) (string, []param, error) {
	if logical := logicalTypes[s.Name()]; logical.name != "" {
		w.imports[logical.file] = true
		var params []param
		if precision, ok := s.Parameter(connectPrecision); ok {
			params = append(params, param{precisionParameter, precision})
		}
		if s.Name() == connectapi.DecimalName {
			scale, err := s.Scale()
			if err != nil {
				return "", nil, err
			}
			params = append(params, param{scaleParameter, strconv.Itoa(scale)})
		}
		return logical.name, params, nil
	}

	switch s.Type() {
	case connectapi.TypeInt8, connectapi.TypeInt16:
		return "int32", []param{{typeParameter, s.Type().String()}}, nil
	case connectapi.TypeInt32, connectapi.TypeInt64, connectapi.TypeString, connectapi.TypeBytes:
		return s.Type().String(), nil, nil
	case connectapi.TypeFloat32:
		return "float", nil, nil
	case connectapi.TypeFloat64:
		return "double", nil, nil
	case connectapi.TypeBoolean:
		return "bool", nil, nil
	case connectapi.TypeStruct:
		name, err := w.message(s, field)
		return name, nil, err
	}
	return "", nil, errors.New("Protobuf has no lists of lists or maps, and no maps of them: put the inner one into a struct")
}

// message returns the name of the message for a struct. It defines the message if there is none yet.
func (w *messageWriter) message(s *connectapi.Schema, field string) (string, error) {
	fullName, err := w.fullName(s.Name())
	if err != nil {
		return "", err
	}
	name := simpleName(fullName)
	earlier := w.earlierMessage(s, field, name)
	if s.Name() == "" && earlier != nil && strings.HasPrefix(string(earlier.Name()), unnamed) {
		name = string(earlier.Name()) // the count changes with the fields before this one
	}
	if name == field {
		name += "Message" // a field and a message can't have the same name
	}
	required := s.AsRequired()
	key := messageKey{name, required.Fingerprint(), earlier}
	if known, ok := w.shared[key]; ok && w.types[known].Equal(required) {
		return known, nil
	}

	if w.messageCount++; w.messageCount > maxMessages {
		return "", fmt.Errorf("it consists of more than %d messages", maxMessages)
	}
	unique := name
	for w.types[unique] != nil {
		w.lastNumbers[name] = max(w.lastNumbers[name], 1) + 1
		unique = name + strconv.Itoa(w.lastNumbers[name])
	}
	w.types[unique], w.shared[key] = required, unique

	inner := w.newMessageWriter(w.indent+"  ", earlier)
	definition, err := inner.definition(s, unique)
	w.nested = append(w.nested, definition)
	return unique, err
}

func (w *messageWriter) mapType(s *connectapi.Schema, field string) (string, []param, error) {
	switch s.Keys().Type() {
	case connectapi.TypeString, connectapi.TypeBoolean, connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32,
		connectapi.TypeInt64:
	default:
		return "", nil, fmt.Errorf("the keys of a map in Protobuf can't be %s", s.Keys())
	}
	keys, _, err := w.valueType(s.Keys(), field)
	if err != nil {
		return "", nil, err
	}
	values, params, err := w.valueType(s.Elem(), field)
	return "map<" + keys + ", " + values + ">", params, err
}

type param struct{ key, value string }

// schemaParams returns what Protobuf does not know of a schema, except for its name, its default and its documentation.
func schemaParams(s *connectapi.Schema) []param {
	var params []param
	isLogical := logicalTypes[s.Name()].name != ""
	if s.Version() != 0 && !isLogical {
		params = append(params, param{versionParameter, strconv.Itoa(int(s.Version()))})
	}
	for _, p := range s.Parameters() {
		isKnown := isLogical && (p.Key == scaleParameter || p.Key == connectPrecision)
		if !isKnown {
			params = append(params, param{otherParameters + p.Key, p.Value})
		}
	}
	return params
}

// meta returns an option of Confluent's, or "" if there is nothing to say.
func (w *schemaWriter) meta(name, doc string, params []param) string {
	if doc == "" && len(params) == 0 {
		return ""
	}
	w.imports["confluent/meta.proto"] = true

	var parts []string
	if doc != "" {
		parts = append(parts, "doc: "+quoted(doc))
	}
	if len(params) > 0 {
		entries := make([]string, len(params))
		for i, p := range params {
			entries[i] = "{ key: " + quoted(p.key) + ", value: " + quoted(p.value) + " }"
		}
		parts = append(parts, "params: ["+strings.Join(entries, ", ")+"]")
	}
	return "(confluent." + name + ") = { " + strings.Join(parts, ", ") + " }"
}

func quoted(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "\x00", `\000`).Replace(text) + `"`
}
