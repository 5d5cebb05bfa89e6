package formats

import (
	"encoding/base64"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// newAivenFormat returns the format of format.output.type. It has no extension, because the template makes the whole name.
func newAivenFormat(c *config.Settings) *Format {
	var f *Format
	switch c.AivenType() {
	case "parquet":
		return newParquetFormat(c, c.FileCompression).withoutExtension()
	case "avro":
		f = newAvroFormat(c)
	case "csv":
		line := aivenCSVLine{fields: c.OutputFields, encodesValue: c.ValueEncoding == "base64"}
		f = newLineFormat(aivenCSVFormat, "", encoding.LineSyntax{AppendLine: line.append, Between: "\n", End: "\n"})
	default:
		f = newLineFormat(JSON, "", aivenJSONSyntax(c))
	}

	f.Compression, f.CompressionLevel = c.FileCompression, c.CompressionLevel
	return f.withoutExtension()
}

func aivenJSONSyntax(c *config.Settings) encoding.LineSyntax {
	syntax := encoding.LineSyntax{AppendLine: newJSONLine(c).append, Between: "\n", End: "\n"}
	if c.HasEnvelope {
		syntax.AppendLine = aivenJSONLine{json: newJSONLine(c), fields: c.OutputFields}.append
	}
	if c.OutputType == "json" { // the file is one array
		syntax.Start, syntax.Between, syntax.End = "[\n", ",\n", "\n]"
	}
	return syntax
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
		case config.KeyField:
			dst, err = l.json.append(dst, r.Key, r)
		case config.ValueField:
			dst, err = l.json.append(dst, value, r)
		case config.OffsetField:
			dst = strconv.AppendInt(dst, r.Original.Offset, 10)
		case config.TimestampField:
			dst = appendJSONTime(dst, r.Time)
		case config.HeadersField:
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
		case name == config.KeyField:
			dst, err = appendBase64(dst, r.Key)
		case name == config.ValueField && l.encodesValue:
			dst, err = appendBase64(dst, value)
		case name == config.ValueField:
			dst, err = appendPlain(dst, value)
		case name == config.OffsetField:
			dst = strconv.AppendInt(dst, r.Original.Offset, 10)
		case name == config.TimestampField && !r.Time.IsZero():
			dst = strconv.AppendInt(dst, r.Time.UnixMilli(), 10)
		case name == config.HeadersField:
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
	if v.IsNull() || IsStringOrBytes(v.Schema()) {
		return append(dst, v.Encoded()...), nil
	}
	return jsonLine{}.append(dst, v, nil)
}
