package lake

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"strconv"
	"time"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/jsonvalue"
)

// newCSVFormat returns the format of RFC 4180, with the names of the columns in the first line. A null is nothing, and
// an empty string is "".
func newCSVFormat() *format {
	return &format{
		name:      csvFormat,
		extension: ".csv",
		layouts:   &layouts{},
		newEncoder: func(out io.Writer, l *layout) encoder {
			line := &csvLine{layout: l}
			syntax := lineSyntax{appendLine: line.append, start: csvHeader(l), between: "\n", end: "\n"}
			return &lineEncoder{syntax: syntax, out: out}
		},
	}
}

func csvHeader(l *layout) string {
	var header []byte
	for i, c := range l.columns {
		if i > 0 {
			header = append(header, ',')
		}
		header = appendCSVText(header, []byte(c.name))
	}
	return string(header) + "\n"
}

// csvLine writes the values of one layout.
type csvLine struct {
	layout *layout
	text   []byte // of the present cell
}

func (l *csvLine) append(dst []byte, v connectapi.Value, _ *connectapi.Record) (_ []byte, err error) {
	if l.layout.isOneColumn {
		return l.appendCell(dst, l.layout.columns[0], v)
	}

	in := v.Reader()
	for i, c := range l.layout.columns {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst, err = l.appendCell(dst, c, in.Value(c.schema)); err != nil {
			return nil, err
		}
	}
	return dst, checkEnd(&in)
}

func (l *csvLine) appendCell(dst []byte, c *column, v connectapi.Value) (_ []byte, err error) {
	if v.IsNull() {
		return dst, nil
	}

	if l.text, err = appendCellText(l.text[:0], c, v); err != nil {
		return nil, err
	}
	if !utf8.Valid(l.text) {
		return nil, c.utf8Error(l.text)
	}
	return appendCSVText(dst, l.text), nil
}

// appendCellText appends a value that is not null. Dates and times follow ISO 8601, bytes are in base64, and arrays, maps
// and structs are JSON.
func appendCellText(dst []byte, c *column, v connectapi.Value) ([]byte, error) {
	switch c.kind {
	case stringKind, zonedKind:
		return append(dst, v.Encoded()...), nil
	case bytesKind:
		return base64.StdEncoding.AppendEncode(dst, v.Encoded()), nil
	case decimal32Kind, decimal64Kind, decimal128Kind, decimalTextKind:
		text, err := c.decimalText(v.Encoded())
		return append(dst, text...), err
	case floatKind:
		n, err := v.Float64()
		return strconv.AppendFloat(dst, n, 'g', -1, 32), err
	case doubleKind:
		n, err := v.Float64()
		return strconv.AppendFloat(dst, n, 'g', -1, 64), err
	case int32Kind, int64Kind, scaledKind, timeKind:
		n, err := v.Int64()
		return appendIntegerText(dst, c.schema.Name(), n), err
	}
	return jsonvalue.Format{NumericDecimals: true}.Append(dst, v)
}

// appendIntegerText appends an integer, or the date or time that it stands for by the name of its schema.
func appendIntegerText(dst []byte, schemaName string, n int64) []byte {
	const withoutZone = "2006-01-02T15:04:05.999999999"

	switch schemaName {
	case connectapi.DateName, debeziumDate:
		return time.Unix(n*secondsOfDay, 0).UTC().AppendFormat(dst, time.DateOnly)
	case connectapi.TimeName, debeziumTime:
		return appendTimeOfDay(dst, time.Duration(n)*time.Millisecond)
	case debeziumMicroTime:
		return appendTimeOfDay(dst, time.Duration(n)*time.Microsecond)
	case debeziumNanoTime:
		return appendTimeOfDay(dst, time.Duration(n))
	case connectapi.TimestampName:
		return time.UnixMilli(n).UTC().AppendFormat(dst, time.RFC3339Nano)
	case debeziumTimestamp:
		return time.UnixMilli(n).UTC().AppendFormat(dst, withoutZone)
	case debeziumMicroTimestamp:
		return time.UnixMicro(n).UTC().AppendFormat(dst, withoutZone)
	case debeziumNanoTimestamp:
		return time.Unix(0, n).UTC().AppendFormat(dst, withoutZone)
	}
	return strconv.AppendInt(dst, n, 10)
}

// appendTimeOfDay appends a time such as 13:05:00.25. Like MySQL's TIME, it may be negative or longer than a day.
func appendTimeOfDay(dst []byte, d time.Duration) []byte {
	if d < 0 {
		dst, d = append(dst, '-'), -d
	}
	dst = fmt.Appendf(dst, "%02d:", int64(d/time.Hour))
	return time.Time{}.Add(d%time.Hour).AppendFormat(dst, "04:05.999999999")
}

// appendCSVText appends the text of a cell, in quotes if it needs them.
func appendCSVText(dst, text []byte) []byte {
	if len(text) > 0 && !bytes.ContainsAny(text, ",\"\r\n") {
		return append(dst, text...)
	}

	dst = append(dst, '"')
	for _, c := range text {
		if c == '"' {
			dst = append(dst, '"')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}
