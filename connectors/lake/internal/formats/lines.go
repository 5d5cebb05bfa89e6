package formats

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// newLineFormat returns a format without columns.
func newLineFormat(name Name, extension string, syntax encoding.LineSyntax) *Format {
	return &Format{
		Name:       name,
		Extension:  extension,
		NewEncoder: func(out io.Writer, _ *encoding.Layout) encoding.Encoder { return encoding.NewLines(out, syntax) },
	}
}

// jsonLine writes JSON without line breaks.
type jsonLine struct {
	format jsonvalue.Format
}

func newJSONLine(c *config.Settings) jsonLine {
	return jsonLine{jsonvalue.Format{NumericDecimals: c.Decimals == "NUMERIC"}}
}

func (l jsonLine) append(dst []byte, v connectapi.Value, _ *connectapi.Record) ([]byte, error) {
	if v.IsNull() {
		return append(dst, "null"...), nil
	}
	if v.Schema() != nil {
		return l.format.Append(dst, v)
	}

	buffer := bytes.NewBuffer(dst)
	err := json.Compact(buffer, v.Encoded())
	return buffer.Bytes(), err
}

// appendBytes appends a line of ByteArrayFormat. That of a null key is empty.
func appendBytes(dst []byte, v connectapi.Value, _ *connectapi.Record) ([]byte, error) {
	if s := v.Schema(); !v.IsNull() && (s == nil || s.Type() != connectapi.TypeBytes) {
		return nil, errors.New("ByteArrayFormat needs bytes: set the converter to ByteArrayConverter")
	}
	return append(dst, v.Encoded()...), nil
}

// IsStringOrBytes reports whether whole values of a schema are their own bytes, without a length before them.
func IsStringOrBytes(s *connectapi.Schema) bool {
	return s != nil && (s.Type() == connectapi.TypeString || s.Type() == connectapi.TypeBytes)
}
