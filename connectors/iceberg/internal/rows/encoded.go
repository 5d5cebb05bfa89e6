package rows

import (
	"encoding/binary"
	"math"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/parquet"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// AddEncoded adds a row for each encoded struct, with the same values as [RowConverter.Append] would give it. The converter must
// have the columns of the file. After an error, which is a rejection if a row is at fault, the file is of no use.
//
// This is the path of loaded rows. The usual values of the usual types go from a struct straight into the array of their column.
// All others are converted to a field of a [Row] first.
func (w *Writer) AddEncoded(converter *RowConverter, structs [][]byte) error {
	for _, encoded := range structs {
		if err := w.addEncoded(converter.columns, encoded); err != nil {
			return table.Reject(err)
		}
		if w.bytes += len(encoded) + len(w.leaves)*bytesPerValue; w.bytes >= batchBytes {
			if err := w.drain(); err != nil {
				return err
			}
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
		c, n := &columns[i], &w.columns[i]
		value := rest
		if c.isOptional && len(value) > 0 && value[0] == valueMark {
			value = value[1:]
		} else if c.isOptional {
			value = nil
		}

		if size := n.leaves[0].addUsual(c, value); size > 0 {
			rest = value[size:]
		} else if rest, err = w.addUnusual(c, n, rest); err != nil {
			return err
		}
	}
	return nil
}

// addUsual adds the value at the start of data if that takes its column's shortcut, and returns its size. Otherwise it returns 0.
func (l *leaf) addUsual(c *exactColumn, data []byte) (size int) {
	if len(data) == 0 || c.shortcut == noShortcut {
		return 0
	}

	// All of these types but one begin with an integer, which is their value or their length.
	n := int64(0)
	if c.shortcut != doubleShortcut {
		zigzag := uint64(data[0])
		if size = 1; zigzag >= 0x80 {
			if zigzag, size = binary.Uvarint(data); size <= 0 {
				return 0
			}
		}
		n = int64(zigzag>>1) ^ -int64(zigzag&1)
	}

	switch c.shortcut {
	case integerShortcut:
		if n < c.lowest || n > c.highest {
			return 0
		}
		l.addInteger(n * c.factor)

	case doubleShortcut:
		if size = 8; len(data) < size {
			return 0
		}
		l.doubles = append(l.doubles, math.Float64frombits(binary.LittleEndian.Uint64(data)))

	default:
		if uint64(n) > uint64(len(data)-size) || !l.addUsualBytes(c, data[size:size+int(n)]) {
			return 0
		}
		size += int(n)
	}

	if l.isOptional {
		l.definitions = append(l.definitions, 1)
	}
	return size
}

func (l *leaf) addUsualBytes(c *exactColumn, value []byte) (isAdded bool) {
	switch c.shortcut {
	case textShortcut:
		if isAdded = utf8.Valid(value); isAdded {
			l.bytes = append(l.bytes, value...)
			l.ends = append(l.ends, len(l.bytes))
		}
	case decimalShortcut:
		n := smallInteger(value)
		if isAdded = len(value) <= 8 && c.lowest <= n && n <= c.highest && l.physical != parquet.Types.FixedLenByteArray; isAdded {
			l.addInteger(n)
		}
	case instantShortcut:
		at, isUsual := table.ParseUTC(value)
		if isAdded = isUsual && at.Nanosecond()%1000 == 0; isAdded {
			l.int64s = append(l.int64s, at.UnixMicro())
		}
	}
	return isAdded
}

func (l *leaf) addInteger(n int64) {
	if l.physical == parquet.Types.Int32 {
		l.int32s = append(l.int32s, int32(n))
	} else {
		l.int64s = append(l.int64s, n)
	}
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
	if w.field, err = c.convert(w.field[:0], v); err != nil {
		return nil, err
	}

	value, _ := w.field.Next()
	n.add(value, levels{})
	return in.Rest(), nil
}
