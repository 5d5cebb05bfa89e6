package encoding

import (
	"encoding/hex"
	"fmt"
	"math"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
)

// TableText writes the rows of a table as lines from which a database can read the same values, if it knows their types.
type TableText struct {
	Header []byte // with its line break; may be empty

	// AppendRow appends an encoded struct with its line break. It is not safe for concurrent use.
	AppendRow func(dst, row []byte) ([]byte, error)

	// AppendColumns is the same for all rows of a batch. It is nil if the format has no faster way for those.
	AppendColumns func(dst []byte, b *columns.Batch) ([]byte, error)
}

const lineBreak = "\r\n"

// CSVOptions are the ways in which a file may differ from RFC 4180.
type CSVOptions struct {
	HasTabs         bool   // in the place of commas
	NullText        string // the cell for null; a text that equals it gets quotes
	EscapesFormulas bool

	// OnEmptyRow is called for each row of several columns that has only separators. It may be nil.
	OnEmptyRow func()
}

func (o CSVOptions) separator() byte {
	if o.HasTabs {
		return '\t'
	}
	return ','
}

// NewTableCSV returns the format of RFC 4180 for structs of a schema. A null is nothing, and an empty text is "".
func NewTableCSV(s *connectapi.Schema, options CSVOptions) TableText {
	line, fields, separator := csvLine{CSVOptions: options}, table.TypeOf(s).Fields, options.separator()

	var names []string
	var cells []table.AppendFunc
	for _, f := range fields {
		names, cells = append(names, f.Name), append(cells, cellTextOf(f.Type))
	}

	appendRow := func(dst, row []byte) (_ []byte, err error) {
		in, start := connectapi.NewReader(row), len(dst)
		for i, f := range fields {
			if i > 0 {
				dst = append(dst, separator)
			}

			v := in.Value(f.Type.Schema)
			if v.IsNull() {
				dst = append(dst, options.NullText...)
				continue
			}
			if line.text, err = cells[i](line.text[:0], v); err != nil {
				return nil, fmt.Errorf("column %s: %w", f.Name, err)
			}
			dst = line.appendText(dst, line.text)
		}
		return line.endRow(dst, start, len(fields)), CheckEnd(&in)
	}
	return TableText{
		Header:        slices.Concat(line.setNames(names), []byte(lineBreak)),
		AppendRow:     appendRow,
		AppendColumns: (&csvVectors{line: &line, fields: fields, texts: cells}).append,
	}
}

// endRow ends the row of a table that begins at start.
func (l *csvLine) endRow(dst []byte, start, columns int) []byte {
	if columns > 1 && len(dst)-start == columns-1 && l.OnEmptyRow != nil {
		l.OnEmptyRow()
	}
	return append(l.markAsData(dst, start), lineBreak...)
}

func cellTextOf(t *table.Type) table.AppendFunc {
	switch t.Kind {
	case table.Bytes:
		return func(dst []byte, v connectapi.Value) ([]byte, error) {
			return appendEscaped(dst, v.Encoded(), `\x`), nil
		}
	case table.Array, table.Map, table.Struct:
		return newExactJSON(t).Append
	}
	return t.AppendText
}

// NewTableJSON returns the format with one JSON object for each struct of a schema.
func NewTableJSON(s *connectapi.Schema) TableText {
	encoder := newExactJSON(table.TypeOf(s))
	return TableText{AppendRow: func(dst, row []byte) ([]byte, error) {
		dst, err := encoder.Append(dst, connectapi.NewValue(s, row))
		return append(dst, '\n'), err
	}}
}

// newExactJSON returns an encoder that writes a number as a string if JSON lacks it, or if a reader's float could round it.
func newExactJSON(t *table.Type) *table.JSONEncoder {
	return table.NewJSONEncoder(t, table.JSONOptions{EmbedsJSON: true, Override: func(_ string, t *table.Type) table.AppendFunc {
		asString := func(dst []byte, v connectapi.Value) ([]byte, error) {
			dst, err := t.AppendText(append(dst, '"'), v)
			return append(dst, '"'), err
		}

		isLongDecimal := t.Kind == table.Decimal && !t.FitsDouble()
		switch {
		case t.Kind == table.Bytes:
			return func(dst []byte, v connectapi.Value) ([]byte, error) {
				return append(appendEscaped(append(dst, '"'), v.Encoded(), `\\x`), '"'), nil
			}
		case isLongDecimal, t.Kind == table.Bits:
			return asString
		case t.Kind == table.Float32, t.Kind == table.Float64:
			return func(dst []byte, v connectapi.Value) ([]byte, error) {
				switch f, _ := v.Float64(); {
				case math.IsInf(f, 1): // DuckDB refuses the plus sign
					return append(dst, `"Inf"`...), nil
				case math.IsInf(f, -1), math.IsNaN(f):
					return asString(dst, v)
				}
				return t.AppendText(dst, v)
			}
		}
		return nil
	}})
}

// appendEscaped appends each byte as a prefix and two hexadecimal digits.
func appendEscaped(dst, data []byte, prefix string) []byte {
	for i := range data {
		dst = hex.AppendEncode(append(dst, prefix...), data[i:i+1])
	}
	return dst
}
