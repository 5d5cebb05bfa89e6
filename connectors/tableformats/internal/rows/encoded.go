package rows

import (
	"encoding/binary"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go/format"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/varint"
)

// AddEncoded adds a row for each encoded struct, with the same values as [RowConverter.Append] would give it. The converter must
// have the columns of the file. After an error, which is a rejection if a row is at fault, the file is of no use.
//
// The usual values of the usual types go from a struct straight into the array of their column. All others are converted to a
// field of a [Row] first.
func (w *Writer) AddEncoded(converter *RowConverter, structs [][]byte) error {
	for _, encoded := range structs {
		if err := w.addEncoded(converter.columns, encoded); err != nil {
			return table.Reject(err)
		}
		if err := w.endRow(len(encoded) + len(w.leaves)*bytesPerValue); err != nil {
			return err
		}
	}
	return nil
}

// bytesPerValue is about how much larger a value is in its column than in an encoded struct.
const bytesPerValue = 4

// valueMark precedes an optional field of an encoded struct that is not null.
const valueMark = 2

func (w *Writer) addEncoded(columns []exactColumn, rest []byte) (err error) {
	for i := range columns {
		c, l := &columns[i], w.columns[i].leaves[0]
		value := rest
		if c.isOptional && len(value) > 0 && value[0] == valueMark {
			value = value[1:]
		} else if c.isOptional {
			value = nil
		}

		size := 0 // of the value, if it has taken its shortcut
		switch c.shortcut {
		case integerShortcut:
			if n, length := varint.Read(value); length > 0 && c.lowest <= n && n <= c.highest {
				l.addInteger(n * c.factor)
				size = length
			}
		case doubleShortcut:
			if len(value) >= 8 {
				l.Numbers, size = append(l.Numbers, int64(binary.LittleEndian.Uint64(value))), 8
			}
		case textShortcut:
			if text, length := bytesAt(value); length > 0 {
				l.AppendBytes(text)
				l.hasUncheckedText, size = true, length
			}
		case decimalShortcut:
			unscaled, length := bytesAt(value)
			n := smallInteger(unscaled)
			if length > 0 && len(unscaled) <= 8 && c.lowest <= n && n <= c.highest {
				l.addInteger(n)
				size = length
			}
		case instantShortcut:
			text, length := bytesAt(value)
			if micros, isUsual := table.ParseUTCMicros(text); isUsual {
				l.Numbers, size = append(l.Numbers, micros), length
			}
		}

		if size == 0 {
			if rest, err = w.addUnusual(c, &w.columns[i], rest); err != nil {
				return err
			}
		} else if rest = value[size:]; l.column.MaxDefinition > 0 {
			l.Definitions = append(l.Definitions, 1)
		}
	}
	return nil
}

// bytesAt returns the string or bytes at the start of data, and their size there. That is 0 if data is too short.
func bytesAt(data []byte) (_ []byte, size int) {
	length, start := varint.Read(data)
	if start <= 0 || uint64(length) > uint64(len(data)-start) {
		return nil, 0
	}
	return data[start : start+int(length)], start + int(length)
}

// hasValidText reports whether all values of a leaf are UTF-8. That is so if their concatenation is, and none
// begins within a character.
func (l *leaf) hasValidText() bool {
	for _, end := range l.Ends {
		if int(end) < len(l.Data) && !utf8.RuneStart(l.Data[end]) {
			return false
		}
	}
	return utf8.Valid(l.Data)
}

// addInteger adds an integer, a time or an unscaled decimal.
func (l *leaf) addInteger(n int64) {
	if l.column.Type != format.FixedLenByteArray {
		l.Numbers = append(l.Numbers, n)
		return
	}

	var wide [16]byte
	l.AppendBytes(appendInt(appendInt(wide[:0], n>>63), n)[len(wide)-l.column.Length:])
}

// addUnusual adds the field at the start of data, and returns what follows it.
func (w *Writer) addUnusual(c *exactColumn, n *node, data []byte) (rest []byte, err error) {
	const nullMark = 0
	if c.isOptional && len(data) > 0 && data[0] == nullMark {
		n.add(nil, levels{})
		return data[1:], nil
	}

	in := connectapi.NewReader(data)
	v := in.Value(c.schema)
	if in.Err() != nil {
		return nil, in.Err()
	}
	return in.Rest(), w.addValue(c, n, v)
}

func (w *Writer) addValue(c *exactColumn, n *node, v connectapi.Value) (err error) {
	if w.field, err = c.convert(w.field[:0], v); err != nil {
		return err
	}

	value, _ := w.field.Next()
	n.add(value, levels{})
	return nil
}
