package filereader

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// avroType converts the values of an Avro type. The encodings mostly agree, so no value is decoded.
type avroType struct {
	name     string // of the type in Avro, or of its logical type if that needs a conversion
	label    string // that names it as a branch of a union
	schema   *connectapi.Schema
	children []*avroType // fields, branches, or the type of elements
	symbols  []string
	size     int // of a fixed; of a union: its branches other than null
}

// avroInput is the rest of a block.
type avroInput struct {
	connectapi.Reader
	limit int // of a record
	err   error
}

func (in *avroInput) isFailed() bool { return in.err != nil || in.Err() != nil }

// index reads the index of a branch or a symbol. It returns false if that does not exist.
func (in *avroInput) index(count int) (int, bool) {
	i := in.Int()
	if i < 0 || i >= int64(count) {
		in.err = errors.New("it has a branch or a symbol that its schema lacks")
	}
	return int(i), !in.isFailed()
}

func (in *avroInput) take(size int) []byte {
	rest := in.Rest()
	in.Advance(size)
	return rest[:min(size, len(rest))]
}

var (
	avroPrimitives = map[string]*connectapi.Schema{
		"null":    connectapi.OptionalStringSchema,
		"boolean": connectapi.BooleanSchema,
		"int":     connectapi.Int32Schema,
		"long":    connectapi.Int64Schema,
		"float":   connectapi.Float32Schema,
		"double":  connectapi.Float64Schema,
		"bytes":   connectapi.BytesSchema,
		"string":  connectapi.StringSchema,
	}

	avroLogicalTypes = map[string]*connectapi.Schema{
		"int date":                    dateSchema,
		"int time-millis":             timeSchema,
		"long time-micros":            microTimeSchema,
		"long timestamp-millis":       timestampSchema,
		"long timestamp-micros":       zonedTimestampSchema,
		"long timestamp-nanos":        zonedTimestampSchema,
		"long local-timestamp-millis": localMillisSchema,
		"long local-timestamp-micros": localTimestampSchema,
		"long local-timestamp-nanos":  localNanosSchema,
		"string uuid":                 uuidSchema,
	}

	localMillisSchema = logical(connectapi.TypeInt64, "io.debezium.time.Timestamp")
	localNanosSchema  = logical(connectapi.TypeInt64, "io.debezium.time.NanoTimestamp")
	uuidSchema        = logical(connectapi.TypeString, "io.debezium.data.Uuid")
)

// avroDefinition is the JSON of a complex type.
type avroDefinition struct {
	Type, Items, Values    json.RawMessage
	Name, Namespace        string
	LogicalType            string
	Symbols                []string
	Size, Precision, Scale int
	Fields                 []struct {
		Name string
		Type json.RawMessage
	}
}

// avroNames has the named types by their full names.
type avroNames map[string]*avroType

// parseAvroSchema returns the record for a schema. A value of another type becomes its field value.
func parseAvroSchema(text string) (*avroType, error) {
	const maxSchemaBytes = 4 << 20
	if len(text) > maxSchemaBytes {
		return nil, errors.New("the Avro schema is too large")
	}

	t, err := avroNames{}.parse([]byte(strings.TrimSpace(text)), "", 0)
	if err != nil {
		return nil, &Error{Err: fmt.Errorf("reading the Avro schema: %w", err)}
	}
	if t.name == "record" {
		return t, nil
	}
	s, err := connectapi.NewStruct("").Field("value", t.schema).Build()
	return &avroType{name: "record", schema: s, children: []*avroType{t}}, err
}

func (names avroNames) parse(text []byte, namespace string, depth int) (*avroType, error) {
	var name string
	var branches []json.RawMessage
	var d avroDefinition

	switch {
	case depth > connectapi.MaxSchemaDepth:
		return nil, errors.New("it is nested too deeply")
	case json.Unmarshal(text, &name) == nil:
		if s := avroPrimitives[name]; s != nil {
			return &avroType{name: name, label: name, schema: s}, nil
		}
		if t := cmp.Or(names[namespace+"."+name], names[name], names["."+name]); t != nil {
			return t, nil
		}
		return nil, fmt.Errorf("the type %.100q is not defined, or contains itself, which is not supported", name)
	case json.Unmarshal(text, &branches) == nil:
		return names.parseUnion(branches, namespace, depth)
	}

	if err := json.Unmarshal(text, &d); err != nil {
		return nil, err
	}
	d.Namespace = cmp.Or(d.Namespace, namespace)
	if i := strings.LastIndexByte(d.Name, '.'); i >= 0 {
		d.Namespace, d.Name = d.Name[:i], d.Name[i+1:]
	}

	t, err := names.parseComplex(&d, depth+1)
	if err == nil {
		err = t.applyLogicalType(&d)
	}
	if d.Name != "" {
		names[d.Namespace+"."+d.Name] = t
	}
	return t, err
}

func (names avroNames) parseComplex(d *avroDefinition, depth int) (t *avroType, err error) {
	name := strings.Trim(string(d.Type), `"`)
	t = &avroType{name: name, label: cmp.Or(d.Name, name), symbols: d.Symbols, size: max(d.Size, 0)}

	switch name {
	case "enum":
		t.schema = connectapi.StringSchema
	case "fixed":
		t.schema = connectapi.BytesSchema

	case "record":
		b := connectapi.NewStruct(strings.TrimPrefix(d.Namespace+"."+d.Name, "."))
		for _, field := range d.Fields {
			child, err := names.parse(field.Type, d.Namespace, depth)
			if err != nil {
				return nil, err
			}
			t.children = append(t.children, child)
			b.Field(field.Name, child.schema)
		}
		t.schema, err = b.Build()

	case "array", "map":
		child, err := names.parse(slices.Concat(d.Items, d.Values), d.Namespace, depth)
		if err != nil {
			return nil, err
		}
		b := connectapi.NewArray(child.schema)
		if t.children = []*avroType{child}; name == "map" {
			b = connectapi.NewMap(connectapi.StringSchema, child.schema)
		}
		t.schema, err = b.Build()
		return t, err

	default:
		inner, err := names.parse(d.Type, d.Namespace, depth)
		if err != nil {
			return nil, err
		}
		return new(*inner), nil
	}
	return t, err
}

func (t *avroType) applyLogicalType(d *avroDefinition) error {
	if d.LogicalType == "decimal" && (t.name == "bytes" || t.name == "fixed") {
		s, err := decimalSchema(d.Precision, d.Scale)
		if err == nil {
			t.schema = s.AsRequired()
		}
		return err
	}

	if s := avroLogicalTypes[t.name+" "+d.LogicalType]; s != nil {
		if t.schema = s.AsRequired(); s == zonedTimestampSchema {
			t.name = d.LogicalType
		}
	}
	return nil
}

// parseUnion makes an optional value of a union with null, and a struct with a field for each branch of one with several types.
func (names avroNames) parseUnion(branches []json.RawMessage, namespace string, depth int) (t *avroType, err error) {
	t = &avroType{name: "union", schema: connectapi.OptionalStringSchema}
	b := connectapi.NewStruct("io.confluent.connect.avro.Union").Optional()
	for _, text := range branches {
		branch, err := names.parse(text, namespace, depth+1)
		if err != nil {
			return nil, err
		}
		if branch.name == "union" {
			return nil, errors.New("a union contains another")
		}

		if t.children = append(t.children, branch); branch.name != "null" {
			t.schema, t.size = branch.schema.AsOptional(), t.size+1
			b.Field(branch.label, t.schema)
		}
	}

	if t.size > 1 {
		t.schema, err = b.Build()
	}
	return t, err
}

// append converts the next value, and appends it as a field.
func (t *avroType) append(dst []byte, in *avroInput) []byte {
	switch t.name {
	case "null":
		return connectapi.AppendNull(dst)
	case "boolean":
		return connectapi.AppendBool(dst, in.Bool())
	case "int":
		return connectapi.AppendInt(dst, int64(int32(in.Int())))
	case "long":
		return connectapi.AppendInt(dst, in.Int())
	case "float":
		return append(dst, in.take(4)...)
	case "double":
		return append(dst, in.take(8)...)
	case "bytes", "string":
		return connectapi.AppendBytes(dst, in.Bytes())
	case "fixed":
		return connectapi.AppendBytes(dst, in.take(t.size))
	case "timestamp-micros":
		return appendInstant(dst, time.UnixMicro(in.Int()))
	case "timestamp-nanos":
		return appendInstant(dst, time.Unix(0, in.Int()))
	case "enum":
		if i, ok := in.index(len(t.symbols)); ok {
			dst = connectapi.AppendString(dst, t.symbols[i])
		}
		return dst
	case "union":
		return t.appendBranch(dst, in)
	case "array", "map":
		return t.appendElements(dst, in)
	}

	for _, field := range t.children {
		dst = field.append(dst, in)
	}
	return dst
}

func (t *avroType) appendBranch(dst []byte, in *avroInput) []byte {
	chosen, ok := in.index(len(t.children))
	if !ok || t.children[chosen].name == "null" {
		return connectapi.AppendNull(dst)
	}

	if t.size > 1 {
		dst = connectapi.AppendNotNull(dst)
	}
	for i, branch := range t.children {
		if i == chosen {
			dst = branch.append(connectapi.AppendNotNull(dst), in)
		} else if branch.name != "null" {
			dst = connectapi.AppendNull(dst)
		}
	}
	return dst
}

func (t *avroType) appendElements(dst []byte, in *avroInput) []byte {
	for count := in.Int(); count != 0 && !in.isFailed(); count = in.Int() {
		if count < 0 { // the size of the elements follows
			count = -count
			in.Int()
		}
		if count < 0 || count > int64(in.Len()) {
			in.err = errors.New("an array has more elements than bytes")
			return dst
		}

		dst = connectapi.AppendBlock(dst, int(count))
		for ; count > 0 && !in.isFailed(); count-- {
			if t.name == "map" {
				dst = connectapi.AppendBytes(dst, in.Bytes())
			}
			if dst = t.children[0].append(dst, in); len(dst) > max(in.limit, maxBlockBytes) {
				in.err = errLargeBlock
			}
		}
	}
	return connectapi.AppendEnd(dst)
}
