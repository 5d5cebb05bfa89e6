package avrorow

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/avroname"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// The names and properties that Confluent's AvroConverter uses.
const (
	defaultNamespace = "io.confluent.connect.avro"
	defaultName      = "ConnectDefault" // of records whose schema has no name
	unionName        = defaultNamespace + ".Union"
	enumParameter    = defaultNamespace + ".Enum"
	mapEntryName     = "MapEntry" // a record with the fields key and value: an entry of a map whose keys are no strings

	docProperty          = "connect.doc"
	versionProperty      = "connect.version"
	parametersProperty   = "connect.parameters"
	defaultProperty      = "connect.default"
	nameProperty         = "connect.name"
	typeProperty         = "connect.type"
	internalTypeProperty = "connect.internal.type"

	precisionParameter = "connect.decimal.precision"
	defaultPrecision   = "64"
	fixedSizeParameter = "connect.fixed.size"
)

// logicalTypes has Avro's names of Kafka Connect's logical types.
var logicalTypes = map[string]string{
	connectapi.DecimalName:   "decimal",
	connectapi.DateName:      "date",
	connectapi.TimeName:      "time-millis",
	connectapi.TimestampName: "timestamp-millis",
}

// Options change how schemas become Avro.
type Options struct {
	// ScrubNames replaces what Avro does not allow in names. Otherwise such a name is an error.
	ScrubNames bool

	// OmitMetadata leaves out the properties that keep what Avro does not know of a schema, such as connect.name.
	OmitMetadata bool
}

// SchemaText returns the Avro schema for a schema of Kafka Connect.
func SchemaText(s *connectapi.Schema, options Options) (string, error) {
	w := schemaWriter{
		options:     options,
		records:     map[string]*connectapi.Schema{},
		names:       map[uint64]namedRecord{},
		lastNumbers: map[string]int{},
	}
	if err := w.schema(s); err != nil {
		return "", err
	}
	return w.String(), nil
}

type schemaWriter struct {
	strings.Builder
	options      Options
	records      map[string]*connectapi.Schema // the records that were defined, by their Avro names
	names        map[uint64]namedRecord        // by the fingerprints of their schemas
	lastNumbers  map[string]int                // that were put after each name to make it unique
	unnamedCount int
	defaultsSize defaultsSize
}

// namedRecord is a struct that is not optional, with its Avro name.
type namedRecord struct {
	name   string
	schema *connectapi.Schema
}

// schema writes a schema. One that is optional becomes a union with null. The default of a union belongs to its first
// branch.
func (w *schemaWriter) schema(s *connectapi.Schema) error {
	if !s.Optional() {
		return w.required(s)
	}
	if s.HasDefault() {
		w.WriteByte('[')
		err := w.required(s)
		w.WriteString(`,"null"]`)
		return err
	}
	w.WriteString(`["null",`)
	err := w.required(s)
	w.WriteByte(']')
	return err
}

// required writes a schema without regard to whether it is optional.
func (w *schemaWriter) required(s *connectapi.Schema) error {
	switch s.Type() {
	case connectapi.TypeStruct:
		return w.record(s)
	case connectapi.TypeArray:
		w.WriteString(`{"type":"array","items":`)
		if err := w.schema(s.Elem()); err != nil {
			return err
		}
	case connectapi.TypeMap:
		if err := w.mapParts(s); err != nil {
			return err
		}
	default:
		w.WriteString(`{"type":"` + avroType(s.Type()) + `"`)
	}

	if s.Name() == connectapi.DecimalName {
		scale, err := s.Scale()
		if err != nil {
			return err
		}
		precision, ok := s.Parameter(precisionParameter)
		if _, err := strconv.Atoi(precision); !ok || err != nil {
			precision = defaultPrecision
		}
		w.WriteString(`,"scale":` + strconv.Itoa(scale) + `,"precision":` + precision)
	}
	return w.end(s)
}

func avroType(t connectapi.Type) string {
	switch t {
	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32:
		return "int"
	case connectapi.TypeInt64:
		return "long"
	case connectapi.TypeFloat32:
		return "float"
	case connectapi.TypeFloat64:
		return "double"
	}
	return t.String()
}

// mapParts writes a map, or an array of entries if the keys are no strings.
func (w *schemaWriter) mapParts(s *connectapi.Schema) error {
	if s.Keys().Type() == connectapi.TypeString && !s.Keys().Optional() {
		w.WriteString(`{"type":"map","values":`)
		return w.schema(s.Elem())
	}

	w.unnamedCount++
	name := mapEntryName
	if w.unnamedCount > 1 {
		name += strconv.Itoa(w.unnamedCount)
	}
	w.WriteString(`{"type":"array","items":{"type":"record","name":"` + name + `","namespace":"` + defaultNamespace +
		`","fields":[{"name":"key","type":`)
	if err := w.schema(s.Keys()); err != nil {
		return err
	}
	w.WriteString(`},{"name":"value","type":`)
	if err := w.schema(s.Elem()); err != nil {
		return err
	}
	w.WriteString(`}],"` + internalTypeProperty + `":"` + mapEntryName + `"}`)
	return nil
}

// record writes a struct, or only its name if it was written before.
func (w *schemaWriter) record(s *connectapi.Schema) error {
	name, err := w.recordName(s)
	if err != nil {
		return err
	}
	if w.records[name] != nil {
		w.quoted(name)
		return nil
	}
	w.records[name] = s
	if err := w.checkFieldNames(s); err != nil {
		return err
	}

	namespace, simpleName := "", name
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		namespace, simpleName = name[:i], name[i+1:]
	}
	w.WriteString(`{"type":"record","name":"` + simpleName + `","namespace":"` + namespace + `"`)
	if s.Doc() != "" {
		w.attribute("doc", s.Doc())
	}
	w.WriteString(`,"fields":[`)
	for i, f := range s.Fields() {
		if i > 0 {
			w.WriteByte(',')
		}
		if err := w.field(f); err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	w.WriteByte(']')
	return w.end(s)
}

// checkFieldNames returns an error if two fields of a struct would get the same name.
func (w *schemaWriter) checkFieldNames(s *connectapi.Schema) error {
	originals := map[string]string{}
	for _, f := range s.Fields() {
		name, err := w.name(f.Name)
		if err != nil {
			return err
		}
		if other, ok := originals[name]; ok {
			return fmt.Errorf("the fields %q and %q would both be named %s in Avro: "+
				"rename one, for example with the transform ReplaceField", other, f.Name, name)
		}
		originals[name] = f.Name
	}
	return nil
}

// recordName returns the Avro name of a struct. Two different structs need different names, but in Kafka Connect they can
// have the same one, or none.
func (w *schemaWriter) recordName(s *connectapi.Schema) (string, error) {
	if s.Name() == "" {
		w.unnamedCount++
		if w.unnamedCount == 1 {
			return defaultNamespace + "." + defaultName, nil
		}
		return defaultNamespace + "." + defaultName + strconv.Itoa(w.unnamedCount), nil
	}

	parts := strings.Split(s.Name(), ".")
	for i := range parts {
		part, err := w.name(parts[i])
		if err != nil {
			return "", err
		}
		parts[i] = part
	}
	name := strings.Join(parts, ".")
	return w.uniqueName(name, s.AsRequired()), nil
}

// uniqueName returns the name of an equal struct, or else a name with the first number that is free. It takes the
// same time even if thousands of structs have the name.
func (w *schemaWriter) uniqueName(name string, required *connectapi.Schema) string {
	if known, ok := w.names[required.Fingerprint()]; ok && known.schema.Equal(required) {
		return known.name
	}

	unique := name
	for w.records[unique] != nil {
		w.lastNumbers[name] = max(w.lastNumbers[name], 1) + 1
		unique = name + strconv.Itoa(w.lastNumbers[name])
	}
	w.names[required.Fingerprint()] = namedRecord{unique, required}
	return unique
}

// name returns a name that is possible in Avro.
func (w *schemaWriter) name(name string) (string, error) {
	if isAvroName(name) {
		return name, nil
	}
	if !w.options.ScrubNames {
		return "", fmt.Errorf("the name %q is not possible in Avro, whose names have only ASCII letters, digits and _, and "+
			"begin with no digit: set scrub.invalid.names=true on the converter", name)
	}
	return avroname.Scrub(name), nil
}

func isAvroName(name string) bool {
	return name != "" && avroname.Scrub(name) == name
}

func (w *schemaWriter) field(f connectapi.Field) error {
	name, err := w.name(f.Name)
	if err != nil {
		return err
	}

	w.WriteString(`{"name":"` + name + `","type":`)
	if err := w.schema(f.Schema); err != nil {
		return err
	}
	if f.Schema.Doc() != "" {
		w.attribute("doc", f.Schema.Doc())
	}
	switch {
	case f.Schema.HasDefault():
		w.WriteString(`,"default":`)
		if err := w.defaultValue(f.Schema); err != nil {
			return err
		}
	case f.Schema.Optional():
		w.WriteString(`,"default":null`)
	}
	w.WriteByte('}')
	return nil
}

// end writes the properties of a schema, and ends it.
func (w *schemaWriter) end(s *connectapi.Schema) error {
	if !w.options.OmitMetadata {
		if err := w.metadata(s); err != nil {
			return err
		}
	}
	if logicalType := logicalTypes[s.Name()]; logicalType != "" {
		w.attribute("logicalType", logicalType)
	}
	w.WriteByte('}')
	return nil
}

// metadata writes the properties that keep what Avro does not know.
func (w *schemaWriter) metadata(s *connectapi.Schema) error {
	if s.Doc() != "" {
		w.attribute(docProperty, s.Doc())
	}
	if s.Version() != 0 {
		w.WriteString(`,"` + versionProperty + `":` + strconv.Itoa(int(s.Version())))
	}
	if len(s.Parameters()) > 0 {
		w.WriteString(`,"` + parametersProperty + `":{`)
		for i, p := range s.Parameters() {
			if i > 0 {
				w.WriteByte(',')
			}
			w.quoted(p.Key)
			w.WriteByte(':')
			w.quoted(p.Value)
		}
		w.WriteByte('}')
	}
	if s.HasDefault() {
		w.WriteString(`,"` + defaultProperty + `":`)
		if err := w.defaultValue(s); err != nil {
			return err
		}
	}
	if s.Name() != "" {
		w.attribute(nameProperty, s.Name())
	}
	if s.Type() == connectapi.TypeInt8 || s.Type() == connectapi.TypeInt16 {
		w.attribute(typeProperty, s.Type().String())
	}
	return nil
}

func (w *schemaWriter) attribute(name, value string) {
	w.WriteString(`,"` + name + `":`)
	w.quoted(value)
}

func (w *schemaWriter) quoted(text string) { w.Write(jsonvalue.AppendString(nil, text)) }

// defaultValue writes the default of a schema in the form of Avro.
func (w *schemaWriter) defaultValue(s *connectapi.Schema) error {
	value, err := w.avroDefault(s, s.Default())
	if err != nil {
		return err
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("the default of %s can't be written as JSON: %w", s, err)
	}
	w.Write(encoded)
	return nil
}

// avroDefault returns a value that json.Marshal writes in the form of Avro: bytes are a string with one character for
// each byte.
func (w *schemaWriter) avroDefault(s *connectapi.Schema, value any) (any, error) {
	switch v := value.(type) {
	case connectapi.BytesKey:
		return w.avroDefault(s, []byte(v))

	case []byte:
		var text strings.Builder
		for _, b := range v {
			text.WriteRune(rune(b))
		}
		return text.String(), nil

	case string:
		if !utf8.ValidString(v) {
			return nil, errors.New("a default is not UTF-8")
		}
		return v, nil

	case []any:
		elements := make([]any, len(v))
		for i := range v {
			element, err := w.avroDefault(s.Elem(), v[i])
			if err != nil {
				return nil, err
			}
			elements[i] = element
		}
		return elements, nil

	case map[string]any:
		members := map[string]any{}
		for key := range v {
			member, err := w.avroDefault(s.Elem(), v[key])
			if err != nil {
				return nil, err
			}
			members[key] = member
		}
		return members, nil

	case map[any]any:
		entries := []any{}
		for key := range v {
			entryKey, err := w.avroDefault(s.Keys(), key)
			if err != nil {
				return nil, err
			}
			entryValue, err := w.avroDefault(s.Elem(), v[key])
			if err != nil {
				return nil, err
			}
			entries = append(entries, map[string]any{"key": entryKey, "value": entryValue})
		}
		return entries, nil

	case *connectapi.Struct:
		members := map[string]any{}
		for i, f := range v.Schema().Fields() {
			if err := w.defaultsSize.add(len(f.Name)); err != nil { // it is repeated for each element of an array
				return nil, err
			}
			name, err := w.name(f.Name)
			if err != nil {
				return nil, err
			}
			if members[name], err = w.avroDefault(f.Schema, v.At(i)); err != nil {
				return nil, err
			}
		}
		return members, nil
	}
	return value, nil
}
