package rows

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/formats"
)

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
		config.KeyField:       key.AsOptional(),
		config.ValueField:     value.AsOptional(),
		config.OffsetField:    connectapi.Int64Schema,
		config.TimestampField: connectapi.OptionalInt64Schema,
		config.HeadersField:   headersSchema,
	}
	builder := connectapi.NewStruct("connector_records")
	for _, name := range e.fields {
		builder.Field(name, fieldSchemas[name])
	}
	schema, err := builder.Build()
	if err != nil {
		return nil, err
	}

	remember(&e.schemas, pair, schema)
	return schema, nil
}

// append appends the encoded struct of a record. Key and value are the record's, but have schemas unless they are null.
func (e *envelopes) append(dst []byte, r *connectapi.Record, key, value connectapi.Value) (_ []byte, err error) {
	for _, name := range e.fields {
		switch name {
		case config.KeyField:
			dst = appendOptional(dst, key)
		case config.ValueField:
			dst = appendOptional(dst, value)
		case config.OffsetField:
			dst = connectapi.AppendInt(dst, r.Original.Offset)
		case config.TimestampField:
			if r.Time.IsZero() {
				dst = connectapi.AppendNull(dst)
			} else {
				dst = connectapi.AppendInt(connectapi.AppendNotNull(dst), r.Time.UnixMilli())
			}
		case config.HeadersField:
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
	if formats.IsStringOrBytes(v.Schema()) {
		return connectapi.AppendBytes(dst, v.Encoded())
	}
	return append(dst, v.Encoded()...)
}
