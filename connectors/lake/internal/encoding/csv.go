package encoding

import (
	"bytes"
	"encoding/base64"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// NewCSV returns an encoder for the format of RFC 4180, with the names of the columns in the first line. A null is nothing, and an
// empty string is "".
func NewCSV(out io.Writer, l *Layout) Encoder {
	return (&csvLine{layout: l}).newEncoder(out)
}

// NewCSVWithoutFormulas is like [NewCSV], but puts an apostrophe before each cell that a spreadsheet would run as a formula.
func NewCSVWithoutFormulas(out io.Writer, l *Layout) Encoder {
	return (&csvLine{layout: l, CSVOptions: CSVOptions{EscapesFormulas: true}}).newEncoder(out)
}

// csvLine writes the values of one layout.
type csvLine struct {
	CSVOptions
	layout    *Layout
	documents map[*column]*table.JSONEncoder
	text      []byte // of the present cell

	names, quotedNames []byte // the header, and a row with the same texts
}

func (l *csvLine) newEncoder(out io.Writer) Encoder {
	l.documents = map[*column]*table.JSONEncoder{}
	return NewLines(out, LineSyntax{AppendLine: l.append, Start: l.header(), Between: "\n", End: "\n"})
}

func (l *csvLine) header() string {
	var names []string
	for _, c := range l.layout.columns {
		names = append(names, c.name)
	}
	return string(l.setNames(names)) + "\n"
}

func (l *csvLine) append(dst []byte, v connectapi.Value, _ *connectapi.Record) (_ []byte, err error) {
	if l.layout.isOneColumn {
		return l.appendCell(dst, l.layout.columns[0], v)
	}

	in, start := v.Reader(), len(dst)
	for i, c := range l.layout.columns {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst, err = l.appendCell(dst, c, in.Value(c.schema)); err != nil {
			return nil, err
		}
	}
	return l.markAsData(dst, start), CheckEnd(&in)
}

// markAsData puts quotes around all cells of the row that begins at start, if that equals the header. A reader would otherwise take
// the row for the header of a second file that was appended to the first.
func (l *csvLine) markAsData(dst []byte, start int) []byte {
	if !bytes.Equal(dst[start:], l.names) {
		return dst
	}
	return append(dst[:start], l.quotedNames...)
}

// setNames returns the header for some columns, without its line break.
func (l *csvLine) setNames(names []string) []byte {
	l.names, l.quotedNames = nil, nil
	for i, name := range names {
		if i > 0 {
			l.names, l.quotedNames = append(l.names, l.separator()), append(l.quotedNames, l.separator())
		}

		cell := l.appendText(nil, []byte(name))
		l.names = append(l.names, cell...)
		if cell[0] != '"' {
			cell = slices.Concat([]byte{'"'}, cell, []byte{'"'})
		}
		l.quotedNames = append(l.quotedNames, cell...)
	}
	return l.names
}

func (l *csvLine) appendCell(dst []byte, c *column, v connectapi.Value) (_ []byte, err error) {
	if v.IsNull() {
		return dst, nil
	}

	if l.text, err = l.appendCellText(l.text[:0], c, v); err != nil {
		return nil, err
	}
	if !utf8.Valid(l.text) {
		return nil, c.utf8Error(l.text)
	}
	return l.appendText(dst, l.text), nil
}

// appendCellText appends a value that is not null. Dates and times follow ISO 8601, bytes are in base64, and arrays, maps
// and structs are JSON.
func (l *csvLine) appendCellText(dst []byte, c *column, v connectapi.Value) ([]byte, error) {
	switch c.kind {
	case stringKind, zonedKind:
		return append(dst, v.Encoded()...), nil
	case bytesKind:
		return base64.StdEncoding.AppendEncode(dst, v.Encoded()), nil
	case floatKind:
		n, err := v.Float64()
		return strconv.AppendFloat(dst, n, 'g', -1, 32), err
	case doubleKind:
		n, err := v.Float64()
		return strconv.AppendFloat(dst, n, 'g', -1, 64), err
	case structKind, emptyStructKind, listKind, mapKind:
		if l.documents[c] == nil {
			l.documents[c] = table.NewJSONEncoder(c.typ, table.JSONOptions{Override: table.LikeJSONConverter})
		}
		return l.documents[c].Append(dst, v)
	}
	return c.appendText(dst, v)
}

// appendText appends the text of a cell, in quotes if it needs them.
func (l *csvLine) appendText(dst, text []byte) []byte {
	isEscaped := l.EscapesFormulas && isFormula(text)
	if len(text) > 0 && !isEscaped && !l.needsQuotes(text) && string(text) != l.NullText {
		return append(dst, text...)
	}

	dst = append(dst, '"')
	if isEscaped {
		dst = append(dst, '\'')
	}
	for at := bytes.IndexByte(text, '"'); at >= 0; at = bytes.IndexByte(text, '"') {
		dst, text = append(append(dst, text[:at+1]...), '"'), text[at+1:]
	}
	return append(append(dst, text...), '"')
}

func (l *csvLine) needsQuotes(text []byte) bool {
	has := func(c byte) bool { return bytes.IndexByte(text, c) >= 0 } // much faster than bytes.ContainsAny
	return has(l.separator()) || has('"') || has('\r') || has('\n')
}

var negativeNumber = regexp.MustCompile(`^-[0-9]+(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?$`)

// isFormula reports whether a spreadsheet could take a cell for a formula. Some also take the signs of full width.
func isFormula(text []byte) bool {
	first, _ := utf8.DecodeRune(bytes.TrimLeft(text, " \t\r\n"))
	return strings.ContainsRune("=+-@＝＋－＠", first) && !negativeNumber.Match(text)
}
