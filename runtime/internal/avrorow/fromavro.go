package avrorow

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/avro"
	"github.com/penstockio/penstock/runtime/internal/schemasize"
)

// maxSchemaSize bounds the schemas of which a schema consists. A short text can describe very many, if it uses records
// that use other records several times.
const maxSchemaSize = 100_000

// schemaReader builds the schema of Kafka Connect for an Avro schema, together with the steps that convert values.
type schemaReader struct {
	open  []*avro.Schema         // what is being read, from the outermost to the innermost
	built map[*avro.Schema]*step // as they are without a field around them

	pending      schemasize.Pending
	timer        *schemasize.Timer
	defaultsSize defaultsSize
	defaultSizes map[*connectapi.Schema]int // what the default of each schema has added to defaultsSize
}

// fieldInfo is what a field says of its schema.
type fieldInfo struct {
	isOptional   bool
	doc          string
	defaultValue json.RawMessage // nil without one
}

// schema returns the step for an Avro schema. The step has the schema of Kafka Connect.
func (r *schemaReader) schema(a *avro.Schema, field fieldInfo) (*step, error) {
	if err := r.timer.Check(); err != nil {
		return nil, err
	}
	if a.Kind == avro.Union {
		return r.union(a, field)
	}

	plain := r.built[a]
	if plain == nil {
		var err error
		if plain, err = r.plainSchema(a); err != nil {
			return nil, err
		}
		r.built[a] = plain
	}
	isPlain := !field.isOptional && field.doc == "" && field.defaultValue == nil
	if isPlain {
		return plain, nil
	}

	inheritedSize := r.defaultSizes[plain.schema] // the builder copies the default
	if err := r.defaultsSize.add(inheritedSize); err != nil {
		return nil, err
	}
	builder := plain.schema.Builder()
	if field.isOptional {
		builder.Optional()
	}
	if field.doc != "" {
		builder.Doc(field.doc)
	}
	s := *plain
	var err error
	s.schema, err = r.withDefault(builder, field.defaultValue)
	r.addDefaultSize(s.schema, inheritedSize)
	return &s, err
}

// field is like schema, for a field of a struct that is not built yet.
func (r *schemaReader) field(a *avro.Schema, field fieldInfo) (*step, error) {
	s, err := r.schema(a, field)
	if err != nil {
		return nil, err
	}
	return s, r.pending.Add(s.schema)
}

// plainSchema returns the step for a schema that is no union, without regard to the field that has it.
func (r *schemaReader) plainSchema(a *avro.Schema) (*step, error) {
	if slices.Contains(r.open, a) {
		return nil, fmt.Errorf("the record %.200s contains itself, which schemas of Kafka Connect can't", a.Name)
	}
	if len(r.open) > connectapi.MaxSchemaDepth {
		return nil, fmt.Errorf("it is nested deeper than %d", connectapi.MaxSchemaDepth)
	}
	r.open = append(r.open, a)
	defer func() { r.open = r.open[:len(r.open)-1] }()

	s, builder, err := r.step(a)
	if err != nil {
		return nil, err
	}
	if s.schemaCount > maxSchemaSize {
		return nil, fmt.Errorf("it consists of more than %d schemas", maxSchemaSize)
	}
	s.schema, err = r.describe(builder, a)
	return s, err
}

// union reads a union. One of null and another type is that type, and optional.
func (r *schemaReader) union(a *avro.Schema, field fieldInfo) (*step, error) {
	if len(a.Branches) == 2 {
		for i, branch := range a.Branches {
			if branch.Kind != avro.Null {
				continue
			}
			field.isOptional = true
			inner, err := r.schema(a.Branches[1-i], field)
			if err != nil {
				return nil, err
			}
			if i == 0 {
				return inner, nil
			}
			nullSecond := *inner
			nullSecond.isNullSecond = true
			return &nullSecond, nil
		}
	}

	builder := connectapi.NewStruct(unionName)
	s := &step{kind: unionStep}
	defer r.pending.Restore(r.pending)
	for _, branch := range a.Branches {
		if branch.Kind == avro.Null {
			builder.Optional()
			s.parts = append(s.parts, nil)
			continue
		}
		part, err := r.field(branch, fieldInfo{isOptional: true})
		if err != nil {
			return nil, err
		}
		s.parts = append(s.parts, part)
		builder.Field(branchFieldName(branch), part.schema)
	}
	s = s.simplified()
	var err error
	s.schema, err = builder.Build()
	return s, err
}

func newFieldInfo(f *avro.Field) fieldInfo {
	info := fieldInfo{doc: f.Doc, defaultValue: f.Default}
	if string(f.Default) == "null" {
		info.defaultValue = nil
	}
	return info
}

// branchFieldName returns the name of the field that has the values of a union's branch.
func branchFieldName(a *avro.Schema) string {
	if a.Name != "" {
		return simpleName(a.Name)
	}
	return string(a.Kind)
}

func simpleName(fullName string) string {
	return fullName[bytes.LastIndexByte([]byte(fullName), '.')+1:]
}

// step returns the step for a schema that is no union, and a builder that has the type and its parts.
func (r *schemaReader) step(a *avro.Schema) (*step, *connectapi.Builder, error) {
	switch a.Kind {
	case avro.Null:
		return nil, nil, errors.New("a value that is always null has no schema in Kafka Connect")

	case avro.Record:
		s, builder := &step{kind: structStep}, connectapi.NewStruct("")
		defer r.pending.Restore(r.pending)
		for _, f := range a.Fields {
			part, err := r.field(f.Type, newFieldInfo(f))
			if err != nil {
				return nil, nil, fmt.Errorf("field %.100s: %w", f.Name, err)
			}
			s.parts = append(s.parts, part)
			builder.Field(f.Name, part.schema)
		}
		return s.simplified(), builder, nil

	case avro.Array:
		if isMapEntry(a.Elem) {
			entry, err := r.schema(a.Elem, fieldInfo{})
			if err != nil {
				return nil, nil, err
			}
			fields := entry.schema.Fields()
			s := (&step{kind: listStep, parts: entry.partsOrNone()}).simplified()
			s.schemaCount = entry.schemaCount
			return s, connectapi.NewMap(fields[0].Schema, fields[1].Schema), nil
		}
		elem, err := r.schema(a.Elem, fieldInfo{})
		if err != nil {
			return nil, nil, err
		}
		s := &step{kind: listStep, parts: []*step{elem}}
		return s.simplified(), connectapi.NewArray(elem.schema), nil

	case avro.Map:
		elem, err := r.schema(a.Elem, fieldInfo{})
		if err != nil {
			return nil, nil, err
		}
		key := &step{schema: connectapi.StringSchema}
		s := &step{kind: listStep, parts: []*step{key, elem}}
		return s.simplified(), connectapi.NewMap(connectapi.StringSchema, elem.schema), nil

	case avro.Enum:
		builder := connectapi.NewSchema(connectapi.TypeString).Parameter(enumParameter, a.Name)
		for _, symbol := range a.Symbols {
			builder.Parameter(enumParameter+"."+symbol, symbol)
		}
		return &step{kind: enumStep, symbols: a.Symbols}, builder, nil
	}
	return r.scalar(a)
}

// debeziumNames has the names by which sinks know the logical types of long that Kafka Connect lacks.
var debeziumNames = map[string]string{
	"time-micros":            "io.debezium.time.MicroTime",
	"timestamp-micros":       "io.debezium.time.MicroTimestamp",
	"timestamp-nanos":        "io.debezium.time.NanoTimestamp",
	"local-timestamp-millis": "io.debezium.time.Timestamp",
	"local-timestamp-micros": "io.debezium.time.MicroTimestamp",
	"local-timestamp-nanos":  "io.debezium.time.NanoTimestamp",
}

func (r *schemaReader) scalar(a *avro.Schema) (*step, *connectapi.Builder, error) {
	s := &step{}
	if a.Kind == avro.Fixed {
		s = &step{kind: fixedStep, size: a.Size}
	}

	logicalType := a.LogicalType()
	switch {
	case logicalType == "decimal" && (a.Kind == avro.Bytes || a.Kind == avro.Fixed):
		builder := connectapi.NewDecimal(intProperty(a, "scale"))
		if precision := a.Property("precision"); precision != nil && string(precision) != defaultPrecision {
			builder.Parameter(precisionParameter, string(precision))
		}
		return s, builder, nil
	case logicalType == "date" && a.Kind == avro.Int:
		return s, connectapi.NewDate(), nil
	case logicalType == "time-millis" && a.Kind == avro.Int:
		return s, connectapi.NewTime(), nil
	case logicalType == "timestamp-millis" && a.Kind == avro.Long:
		return s, connectapi.NewTimestamp(), nil
	case debeziumNames[logicalType] != "" && a.Kind == avro.Long:
		return s, connectapi.NewSchema(connectapi.TypeInt64).Name(debeziumNames[logicalType]).Version(1), nil
	}

	switch a.Kind {
	case avro.Fixed:
		builder := connectapi.NewSchema(connectapi.TypeBytes)
		return s, builder.Parameter(fixedSizeParameter, strconv.Itoa(a.Size)), nil
	case avro.Int:
		switch textProperty(a, typeProperty) {
		case "int8":
			return s, connectapi.NewSchema(connectapi.TypeInt8), nil
		case "int16":
			return s, connectapi.NewSchema(connectapi.TypeInt16), nil
		}
		return s, connectapi.NewSchema(connectapi.TypeInt32), nil
	case avro.Long:
		return s, connectapi.NewSchema(connectapi.TypeInt64), nil
	case avro.Float:
		return s, connectapi.NewSchema(connectapi.TypeFloat32), nil
	case avro.Double:
		return s, connectapi.NewSchema(connectapi.TypeFloat64), nil
	}
	t, ok := connectapi.ParseType(string(a.Kind))
	if !ok {
		return nil, nil, fmt.Errorf("the Avro type %s has no schema in Kafka Connect", a.Kind)
	}
	return s, connectapi.NewSchema(t), nil
}

// isMapEntry reports whether an array of records stands for a map whose keys are no strings.
func isMapEntry(a *avro.Schema) bool {
	isMarked := a.Name == defaultNamespace+"."+mapEntryName || textProperty(a, internalTypeProperty) == mapEntryName
	return a.Kind == avro.Record && isMarked && len(a.Fields) == 2 && a.Fields[0].Name == "key" && a.Fields[1].Name == "value"
}

func textProperty(a *avro.Schema, name string) string {
	var text string
	if value := a.Property(name); value != nil && json.Unmarshal(value, &text) == nil {
		return text
	}
	return ""
}

func intProperty(a *avro.Schema, name string) int {
	n, _ := strconv.Atoi(string(a.Property(name)))
	return n
}

// describe adds what the properties of an Avro schema say, and builds the schema.
func (r *schemaReader) describe(builder *connectapi.Builder, a *avro.Schema) (*connectapi.Schema, error) {
	doc := cmp.Or(a.Doc, textProperty(a, docProperty))
	builder.Doc(doc)

	if version := intProperty(a, versionProperty); version > 0 {
		builder.Version(int32(version))
	}
	if value := a.Property(parametersProperty); value != nil {
		var parameters map[string]string
		if err := json.Unmarshal(value, &parameters); err != nil {
			return nil, fmt.Errorf("%s must be an object of strings: %w", parametersProperty, err)
		}
		builder.Parameters(parameters)
	}
	if name := schemaName(a); name != "" {
		builder.Name(name)
	}
	return r.withDefault(builder, a.Property(defaultProperty))
}

// withDefault builds a schema with a default in the form of Avro. Nil and null are no default.
func (r *schemaReader) withDefault(builder *connectapi.Builder, value json.RawMessage) (*connectapi.Schema, error) {
	s, err := builder.Build()
	if err != nil || value == nil || string(value) == "null" {
		return s, err
	}

	sizeBefore := r.defaultsSize
	decoded, err := r.connectDefault(s, value)
	if errors.Is(err, errCollectionKey) {
		return s, nil // Avro data has all its values, so it can be read without the default
	}
	if err != nil {
		return nil, fmt.Errorf("the default %.100s does not fit %s: %w", value, s, err)
	}

	s, err = builder.Default(decoded).Build()
	r.addDefaultSize(s, int(r.defaultsSize-sizeBefore))
	return s, err
}

func (r *schemaReader) addDefaultSize(s *connectapi.Schema, size int) {
	if r.defaultSizes == nil {
		r.defaultSizes = map[*connectapi.Schema]int{}
	}
	r.defaultSizes[s] += size
}

// errCollectionKey is returned for a default that has no Go value, because a Go map can't have such keys.
var errCollectionKey = errors.New("the keys of a map are arrays or maps")

// schemaName returns the name that a schema has in Kafka Connect. Names that schemaWriter has made up are left out.
func schemaName(a *avro.Schema) string {
	if name := textProperty(a, nameProperty); name != "" {
		return name
	}
	if a.Kind != avro.Record && a.Kind != avro.Enum && a.Kind != avro.Fixed || a.LogicalType() == "decimal" {
		return ""
	}
	isMadeUp := len(a.Name) >= len(defaultNamespace)+1 && a.Name[:len(defaultNamespace)] == defaultNamespace
	if isMadeUp {
		return ""
	}
	return a.Name
}

// connectDefault returns a default in the form of Avro as a Go value.
func (r *schemaReader) connectDefault(s *connectapi.Schema, value json.RawMessage) (any, error) {
	if err := r.defaultsSize.add(len(value)); err != nil {
		return nil, err
	}
	if len(value) == 0 || string(value) == "null" {
		return nil, nil
	}

	switch s.Type() {
	case connectapi.TypeBytes:
		return defaultBytes(value)

	case connectapi.TypeArray:
		var elements []json.RawMessage
		if err := json.Unmarshal(value, &elements); err != nil {
			return nil, err
		}
		decoded := make([]any, len(elements))
		for i, element := range elements {
			var err error
			if decoded[i], err = r.connectDefault(s.Elem(), element); err != nil {
				return nil, err
			}
		}
		return decoded, nil

	case connectapi.TypeMap:
		return r.connectMapDefault(s, value)

	case connectapi.TypeStruct:
		var members map[string]json.RawMessage
		if err := json.Unmarshal(value, &members); err != nil {
			return nil, err
		}
		decoded := connectapi.NewStructValue(s)
		for i, f := range s.Fields() {
			member, ok := members[f.Name]
			if !ok {
				if err := r.defaultsSize.add(r.defaultSizes[f.Schema]); err != nil {
					return nil, err
				}
				decoded.SetAt(i, f.Schema.Default())
				continue
			}
			v, err := r.connectDefault(f.Schema, member)
			if err != nil {
				return nil, fmt.Errorf("field %s: %w", f.Name, err)
			}
			decoded.SetAt(i, v)
		}
		return decoded, nil
	}
	return connectScalarDefault(s, value)
}

func (r *schemaReader) connectMapDefault(s *connectapi.Schema, value json.RawMessage) (any, error) {
	if value[0] == '{' {
		var members map[string]json.RawMessage
		if err := json.Unmarshal(value, &members); err != nil {
			return nil, err
		}
		decoded := map[string]any{}
		for key, member := range members {
			v, err := r.connectDefault(s.Elem(), member)
			if err != nil {
				return nil, err
			}
			decoded[key] = v
		}
		return decoded, nil
	}

	var entries []struct{ Key, Value json.RawMessage }
	if err := json.Unmarshal(value, &entries); err != nil {
		return nil, err
	}
	decoded := map[any]any{}
	for _, entry := range entries {
		key, err := r.connectDefault(s.Keys(), entry.Key)
		if err != nil {
			return nil, err
		}
		switch k := key.(type) {
		case []byte:
			key = connectapi.BytesKey(k)
		case []any, map[string]any, map[any]any:
			return nil, errCollectionKey
		}
		if decoded[key], err = r.connectDefault(s.Elem(), entry.Value); err != nil {
			return nil, err
		}
	}
	return decoded, nil
}

func connectScalarDefault(s *connectapi.Schema, value json.RawMessage) (any, error) {
	switch s.Type() {
	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64:
		return strconv.ParseInt(string(value), 10, 64)
	case connectapi.TypeFloat32, connectapi.TypeFloat64:
		return strconv.ParseFloat(string(bytes.Trim(value, `"`)), 64)
	case connectapi.TypeBoolean:
		return strconv.ParseBool(string(value))
	}
	var text string
	err := json.Unmarshal(value, &text)
	return text, err
}
