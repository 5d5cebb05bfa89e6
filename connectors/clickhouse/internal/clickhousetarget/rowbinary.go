package clickhousetarget

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

const (
	secondsOfDay = 24 * 60 * 60

	// maxStringBytes is more than any record holds.
	maxStringBytes = 256 << 20
)

// The bytes before a value that may be null.
const valueMark, nullMark = 0, 1

// form is how RowBinary has the values of a column. Numbers have their lowest byte first.
type form uint8

const (
	stringForm  form = iota // the length as a varint, and the bytes
	textForm                // the same with the text of a value that is encoded otherwise
	boolForm                // one byte
	integerForm             // two's complement
	floatForm               // IEEE 754
	decimalForm             // the digits as an integer
	dateForm                // days since 1970
	timeForm                // ticks since 1970
)

// codec converts the values of one column. It is not safe for concurrent use.
type codec struct {
	typ        *table.Type
	form       form
	isNullable bool
	size       int           // in bytes; 0 for a string
	scale      int           // of a decimal
	tick       time.Duration // of a time
	bounds     [2]int64      // of a signed integer
	appendText table.AppendFunc
	scratch    []byte
}

var sizes = map[string]int{
	"Bool": 1, "Int8": 1, "Int16": 2, "Int32": 4, "Int64": 8, "UInt64": 8, "Float32": 4, "Float64": 8, "Date32": 4, "DateTime64": 8,
	"UInt8": 1, "UInt16": 2, "UInt32": 4,
}

func codecsOf(columns []replica.Column) []codec {
	codecs := make([]codec, len(columns))
	for i, column := range columns {
		native, kind := server.ParseType(column.Native), column.Type.Kind
		c := codec{typ: column.Type, isNullable: native.IsNullable, size: sizes[native.Name], scale: native.Scale}

		switch {
		case kind == table.Bytes, kind == table.String:
		case native.Name == "String":
			c.form, c.appendText = textForm, server.TextOf(column.Type)
		case kind == table.Bool:
			c.form = boolForm
		case kind.IsInteger():
			c.form, c.bounds = integerForm, cmp.Or(server.IntegerRanges[native.Name], [2]int64{0, 1}) // or it is a Bool
		case kind == table.Decimal:
			c.form, c.size = decimalForm, sizeOfDecimal(native.Precision)
		case kind == table.Date:
			c.form = dateForm
		case kind.HasDate():
			c.form, c.tick = timeForm, time.Second/time.Duration(math.Pow10(native.Scale))
		default:
			c.form = floatForm
		}
		codecs[i] = c
	}
	return codecs
}

func sizeOfDecimal(precision int) int {
	switch {
	case precision <= 9:
		return 4
	case precision <= 18:
		return 8
	case precision <= 38:
		return 16
	}
	return 32
}

// appendHeader appends what precedes the rows in RowBinaryWithNamesAndTypes (I3).
func appendHeader(dst []byte, names, types []string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(names)))
	for _, text := range slices.Concat(names, types) {
		dst = appendString(dst, []byte(text))
	}
	return dst
}

func appendString(dst, text []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

// appendRows appends the rows of a batch, each followed by end.
func appendRows(dst []byte, b *replica.Batch, end []byte) (_ []byte, err error) {
	codecs, fields := codecsOf(b.Columns), b.Schema.Fields()
	dst = slices.Grow(dst, usualSize(b.Rows, codecs)+len(b.Rows)*len(end))

	for _, row := range b.Rows {
		in := connectapi.NewReader(row)
		for i := range codecs {
			if dst, err = codecs[i].append(dst, in.Value(fields[i].Schema)); err != nil {
				return nil, fmt.Errorf("column %s: %w", b.Columns[i].Name, err)
			}
		}
		if in.Err() != nil {
			return nil, in.Err()
		}
		dst = append(dst, end...)
	}
	return dst, nil
}

// usualSize returns about how many bytes some rows need. Each value of a fixed size has at least one byte in them already.
func usualSize(rows [][]byte, codecs []codec) (size int) {
	for _, c := range codecs {
		size += max(c.size-1, 0) * len(rows)
	}
	for _, row := range rows {
		size += len(row)
	}
	return size
}

var errNull = errors.New("a row has null in it, which it does not allow")

func (c *codec) append(dst []byte, v connectapi.Value) ([]byte, error) {
	switch {
	case v.IsNull() && !c.isNullable:
		return dst, errNull
	case v.IsNull():
		return append(dst, nullMark), nil
	case c.isNullable:
		dst = append(dst, valueMark)
	}
	return c.appendPresent(dst, v)
}

// appendPresent appends a value that is not null, without a mark.
func (c *codec) appendPresent(dst []byte, v connectapi.Value) (_ []byte, err error) {
	switch c.form {
	case stringForm:
		return appendString(dst, v.Encoded()), nil
	case textForm:
		c.scratch, err = c.appendText(c.scratch[:0], v)
		return appendString(dst, c.scratch), err
	case decimalForm:
		return c.appendDecimal(dst, v.Encoded())
	}

	bits, err := c.bitsOf(v)
	return binary.LittleEndian.AppendUint64(dst, uint64(bits))[:len(dst)+c.size], err
}

// bitsOf returns a value that has up to eight bytes.
func (c *codec) bitsOf(v connectapi.Value) (int64, error) {
	switch c.form {
	case boolForm:
		if isTrue, err := v.Bool(); !isTrue {
			return 0, err
		}
		return 1, nil
	case floatForm:
		f, err := v.Float64()
		if c.size == 4 {
			return int64(math.Float32bits(float32(f))), err
		}
		return int64(math.Float64bits(f)), err
	case dateForm, timeForm:
		at, err := c.typ.Time(v)
		return c.ticksOf(at), err
	}

	n, err := v.Int64()
	if !c.typ.IsUnsigned && (n < c.bounds[0] || n > c.bounds[1]) {
		return 0, errors.New("a value is out of its range")
	}
	return n, err
}

// infinity returns the number that stands for it in a key. That of -infinity is its negative.
func (c *codec) infinity() int64 {
	if c.form == dateForm {
		return math.MaxInt32
	}
	return math.MaxInt64
}

// ticksOf returns the number for a date or a timestamp.
func (c *codec) ticksOf(at time.Time) int64 {
	switch {
	case at.Equal(table.Infinity):
		return c.infinity()
	case at.Equal(table.NegativeInfinity):
		return -c.infinity()
	case c.form == dateForm:
		return at.Truncate(secondsOfDay*time.Second).Unix() / secondsOfDay
	}
	return at.Unix()*int64(time.Second/c.tick) + int64(at.Nanosecond())/int64(c.tick)
}

// timeAt undoes ticksOf.
func (c *codec) timeAt(n int64) time.Time {
	switch {
	case n == c.infinity():
		return table.Infinity
	case n == -c.infinity():
		return table.NegativeInfinity
	case c.form == dateForm:
		return time.Unix(n*secondsOfDay, 0).UTC()
	}
	perSecond := int64(time.Second / c.tick)
	return time.Unix(n/perSecond, n%perSecond*int64(c.tick)).UTC()
}

// appendDecimal appends digits that are a big-endian two's complement.
func (c *codec) appendDecimal(dst, unscaled []byte) ([]byte, error) {
	var sign byte
	if len(unscaled) > 0 {
		sign = byte(int8(unscaled[0]) >> 7)
	}
	for len(unscaled) > 1 && unscaled[0] == sign && byte(int8(unscaled[1])>>7) == sign {
		unscaled = unscaled[1:]
	}
	if len(unscaled) > c.size {
		return dst, errors.New("a value has more digits than its type allows")
	}

	for _, b := range slices.Backward(unscaled) {
		dst = append(dst, b)
	}
	for range c.size - len(unscaled) {
		dst = append(dst, sign)
	}
	return dst, nil
}

// read returns the bytes of the next value, which are valid until the next call, or nil for null.
func (c *codec) read(in *bufio.Reader) ([]byte, error) {
	if c.isNullable {
		if mark, err := in.ReadByte(); err != nil || mark == nullMark {
			return nil, err
		}
	}

	size := c.size
	if size == 0 {
		length, err := binary.ReadUvarint(in)
		if err != nil {
			return nil, err
		}
		if length > maxStringBytes {
			return nil, fmt.Errorf("a value has %d bytes", length)
		}
		size = int(length)
	}

	c.scratch = slices.Grow(c.scratch[:0], size+1)[:size] // it is not nil, even if it is empty
	_, err := io.ReadFull(in, c.scratch)
	return c.scratch, err
}

// integerOf returns a value that has up to eight bytes.
func integerOf(data []byte) int64 {
	var all [8]byte
	copy(all[len(all)-len(data):], data)
	return int64(binary.LittleEndian.Uint64(all[:])) >> (8 * (len(all) - len(data)))
}

// appendCanonical appends the canonical text of a result of read, which it may change.
func (c *codec) appendCanonical(dst, data []byte) []byte {
	switch {
	case c.typ.Kind == table.Bytes:
		return hex.AppendEncode(dst, data)
	case c.typ.Kind == table.Array && c.typ.Elem.Kind == table.JSON:
		return appendEmbeddedDocuments(dst, c.typ, data)
	case c.size == 0:
		return tablescan.AppendText(dst, c.typ, data)
	case c.form == decimalForm:
		var text [2 * server.MaxPrecision]byte
		slices.Reverse(data)
		return tablescan.AppendText(dst, c.typ, table.AppendDecimal(text[:0], data, c.scale))
	}

	switch n := integerOf(data); {
	case c.form == boolForm:
		return strconv.AppendBool(dst, n != 0)
	case c.form == dateForm, c.form == timeForm:
		return tablescan.AppendTime(dst, c.typ, c.timeAt(n))
	case c.form == floatForm && c.size == 4:
		return tablescan.AppendFloat(dst, c.typ, float64(math.Float32frombits(uint32(n))))
	case c.form == floatForm:
		return tablescan.AppendFloat(dst, c.typ, math.Float64frombits(uint64(n)))
	case c.typ.IsUnsigned:
		return strconv.AppendUint(dst, uint64(n), 10)
	default:
		return strconv.AppendInt(dst, n, 10)
	}
}

// appendEmbeddedDocuments is appendCanonical for an array of JSON. A string in it is a whole document, and not the text of one.
func appendEmbeddedDocuments(dst []byte, t *table.Type, data []byte) []byte {
	var elements []json.RawMessage
	if json.Unmarshal(data, &elements) != nil {
		return append(dst, data...)
	}

	texts := make([][]byte, len(elements))
	for i, element := range elements {
		if string(element) != "null" {
			texts[i] = tablescan.AppendText([]byte{}, t.Elem, element)
		}
	}
	return tablescan.AppendList(dst, texts)
}
