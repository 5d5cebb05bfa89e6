package lake

import (
	"encoding/base64"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/jsonvalue"
)

// The values of format.output.fields. With them, Aiven's S3 sink writes more of a record than its value.
const (
	keyField       = "key"
	valueField     = "value"
	offsetField    = "offset"
	timestampField = "timestamp"
	headersField   = "headers"
)

var envelopeFields = []string{keyField, valueField, offsetField, timestampField, headersField}

// maxCachedSchemas bounds what is remembered about schemas. A source may make a new one for every record.
const maxCachedSchemas = 1 << 12

// envelopes makes structs of the fields of records, for Parquet and Avro.
type envelopes struct {
	fields  []string
	schemas map[[2]*connectapi.Schema]*connectapi.Schema // by the schemas of key and value
}

// schema returns the schema of the structs for keys and values with these schemas.
func (e *envelopes) schema(key, value *connectapi.Schema) (*connectapi.Schema, error) {
	pair := [2]*connectapi.Schema{key, value}
	if schema, isKnown := e.schemas[pair]; isKnown {
		return schema, nil
	}

	if key == nil { // of a null
		key = connectapi.StringSchema
	}
	fieldSchemas := map[string]*connectapi.Schema{
		keyField:       key.AsOptional(),
		valueField:     value.AsOptional(),
		offsetField:    connectapi.Int64Schema,
		timestampField: connectapi.OptionalInt64Schema,
		headersField:   headersSchema,
	}
	builder := connectapi.NewStruct("connector_records")
	for _, name := range e.fields {
		builder.Field(name, fieldSchemas[name])
	}
	schema, err := builder.Build()
	if err != nil {
		return nil, err
	}

	if e.schemas == nil || len(e.schemas) >= maxCachedSchemas {
		e.schemas = map[[2]*connectapi.Schema]*connectapi.Schema{}
	}
	e.schemas[pair] = schema
	return schema, nil
}

// append appends the encoded struct of a record. Key and value are the record's, but have schemas unless they are null.
func (e *envelopes) append(dst []byte, r *connectapi.Record, key, value connectapi.Value) (_ []byte, err error) {
	for _, name := range e.fields {
		switch name {
		case keyField:
			dst = appendOptional(dst, key)
		case valueField:
			dst = appendOptional(dst, value)
		case offsetField:
			dst = connectapi.AppendInt(dst, r.Original.Offset)
		case timestampField:
			if r.Time.IsZero() {
				dst = connectapi.AppendNull(dst)
			} else {
				dst = connectapi.AppendInt(connectapi.AppendNotNull(dst), r.Time.UnixMilli())
			}
		case headersField:
			if dst, err = appendHeaders(dst, r.Headers); err != nil {
				return nil, err
			}
		}
	}
	return dst, nil
}

// appendOptional appends a whole value as an optional field.
func appendOptional(dst []byte, v connectapi.Value) []byte {
	if v.IsNull() {
		return connectapi.AppendNull(dst)
	}

	dst = connectapi.AppendNotNull(dst)
	if isStringOrBytes(v.Schema()) {
		return connectapi.AppendBytes(dst, v.Encoded())
	}
	return append(dst, v.Encoded()...)
}

// isStringOrBytes reports whether whole values of a schema are their own bytes, without a length before them.
func isStringOrBytes(s *connectapi.Schema) bool {
	return s != nil && (s.Type() == connectapi.TypeString || s.Type() == connectapi.TypeBytes)
}

// aivenJSONLine writes the fields of a record as a JSON object.
type aivenJSONLine struct {
	json   jsonLine
	fields []string
}

func (l aivenJSONLine) append(dst []byte, value connectapi.Value, r *connectapi.Record) (_ []byte, err error) {
	dst = append(dst, '{')
	for i, name := range l.fields {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(jsonvalue.AppendString(dst, name), ':')

		switch name {
		case keyField:
			dst, err = l.json.append(dst, r.Key, r)
		case valueField:
			dst, err = l.json.append(dst, value, r)
		case offsetField:
			dst = strconv.AppendInt(dst, r.Original.Offset, 10)
		case timestampField:
			dst = appendJSONTime(dst, r.Time)
		case headersField:
			dst, err = l.appendHeaders(dst, r)
		}
		if err != nil {
			return nil, err
		}
	}
	return append(dst, '}'), nil
}

func (l aivenJSONLine) appendHeaders(dst []byte, r *connectapi.Record) (_ []byte, err error) {
	dst = append(dst, '[')
	separator := ""
	for header := range r.Headers.All() {
		dst = jsonvalue.AppendString(append(dst, separator+`{"key":`...), header.Name)
		if dst, err = l.json.append(append(dst, `,"value":`...), header.Value, r); err != nil {
			return nil, err
		}
		dst, separator = append(dst, '}'), ","
	}
	return append(dst, ']'), nil
}

// appendJSONTime appends a time as Java's Instant prints it, or null for the zero time.
func appendJSONTime(dst []byte, t time.Time) []byte {
	switch {
	case t.IsZero():
		return append(dst, "null"...)
	case t.Nanosecond() == 0:
		return t.UTC().AppendFormat(dst, `"2006-01-02T15:04:05Z"`)
	}
	return t.UTC().AppendFormat(dst, `"2006-01-02T15:04:05.000Z"`)
}

// aivenCSVLine writes the fields of a record with commas between them. Keys and headers are in base64.
type aivenCSVLine struct {
	fields       []string
	encodesValue bool // in base64
}

func (l aivenCSVLine) append(dst []byte, value connectapi.Value, r *connectapi.Record) (_ []byte, err error) {
	for i, name := range l.fields {
		if i > 0 {
			dst = append(dst, ',')
		}

		switch {
		case name == keyField:
			dst, err = appendBase64(dst, r.Key)
		case name == valueField && l.encodesValue:
			dst, err = appendBase64(dst, value)
		case name == valueField:
			dst, err = appendPlain(dst, value)
		case name == offsetField:
			dst = strconv.AppendInt(dst, r.Original.Offset, 10)
		case name == timestampField && !r.Time.IsZero():
			dst = strconv.AppendInt(dst, r.Time.UnixMilli(), 10)
		case name == headersField:
			dst, err = appendBase64Headers(dst, r.Headers)
		}
		if err != nil {
			return nil, err
		}
	}
	return dst, nil
}

// appendBase64Headers appends NAME:VALUE; for each header.
func appendBase64Headers(dst []byte, headers connectapi.Headers) (_ []byte, err error) {
	for header := range headers.All() {
		dst = base64.StdEncoding.AppendEncode(dst, []byte(header.Name))
		if dst, err = appendBase64(append(dst, ':'), header.Value); err != nil {
			return nil, err
		}
		dst = append(dst, ';')
	}
	return dst, nil
}

func appendBase64(dst []byte, v connectapi.Value) ([]byte, error) {
	plain, err := appendPlain(nil, v)
	return base64.StdEncoding.AppendEncode(dst, plain), err
}

// appendPlain appends strings and bytes as they are, nothing for a null, and other values as JSON.
func appendPlain(dst []byte, v connectapi.Value) ([]byte, error) {
	if v.IsNull() || isStringOrBytes(v.Schema()) {
		return append(dst, v.Encoded()...), nil
	}
	return jsonLine{}.append(dst, v, nil)
}
