package encoding

import (
	"encoding/binary"
	"math"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// parquetRows stages rows for a Parquet file, as values of its columns. They are read straight from the encoded values.
// Byte arrays refer to the batch, or to the arena if they had to be made.
//
// Parquet stores nested values by two levels of each leaf value, which are called rep and def here. The repetition level
// says in which list the value begins a new element. The definition level says how many of the optional and repeated
// columns around it are not null or empty.
type parquetRows struct {
	layout  *Layout
	columns [][]parquet.Value // the leaves of the layout, and then originColumns
	count   int               // rows that are staged
	arena   []byte

	lastStarts []int // where the last row begins in each leaf

	// These are the same in all rows of a file.
	topic     []byte
	partition int32
	history   []byte
}

func newParquetRows(l *Layout) *parquetRows {
	return &parquetRows{
		layout:     l,
		columns:    make([][]parquet.Value, l.leaves+len(originColumns)),
		lastStarts: make([]int, l.leaves),
	}
}

// The positions of originColumns, which follow the leaves of the layout.
const (
	topicPosition = iota
	partitionPosition
	offsetPosition
	historyPosition
)

// values returns the staged values of a column. Those that are the same in all rows of a file are made only once.
func (r *parquetRows) values(col int) []parquet.Value {
	var constant parquet.Value
	switch col - r.layout.leaves {
	case topicPosition:
		constant = parquet.ByteArrayValue(r.topic)
	case partitionPosition:
		constant = parquet.Int32Value(r.partition)
	case historyPosition:
		constant = parquet.ByteArrayValue(r.history)
	default:
		return r.columns[col]
	}

	for len(r.columns[col]) < r.count {
		r.columns[col] = append(r.columns[col], constant)
	}
	return r.columns[col][:r.count]
}

// reset forgets the rows, and keeps their memory for the next ones.
func (r *parquetRows) reset() {
	offsets := r.layout.leaves + offsetPosition
	r.columns[offsets] = r.columns[offsets][:0]
	for i := range r.layout.leaves {
		clear(r.columns[i]) // the batch must not be kept
		r.columns[i] = r.columns[i][:0]
	}
	r.count = 0

	if cap(r.arena) > 1<<20 {
		r.arena = nil
	}
	r.arena = r.arena[:0]
}

// add stages a value as a row. An error leaves the rows as they were.
func (r *parquetRows) add(v connectapi.Value, origin *connectapi.Origin) error {
	for i := range r.lastStarts {
		r.lastStarts[i] = len(r.columns[i])
	}
	if err := r.addWhole(v); err != nil {
		r.truncateLeaves()
		return err
	}

	if r.topic == nil {
		r.topic, r.partition, r.history = []byte(origin.Topic), origin.Partition, []byte(origin.History)
	}
	r.putNumber(r.layout.leaves+offsetPosition, parquet.Int64, uint64(origin.Offset), 0, 0)
	r.count++
	return nil
}

// removeLast removes the row that was added last.
func (r *parquetRows) removeLast() {
	r.truncateLeaves()
	r.count--

	offsets := r.layout.leaves + offsetPosition
	r.columns[offsets] = r.columns[offsets][:r.count]
}

// truncateLeaves removes the values of the last row from the leaves of the layout.
func (r *parquetRows) truncateLeaves() {
	for i, start := range r.lastStarts {
		clear(r.columns[i][start:])
		r.columns[i] = r.columns[i][:start]
	}
}

// addWhole stages the value of a record.
func (r *parquetRows) addWhole(v connectapi.Value) error {
	l := r.layout
	if isStringOrBytes(l.schema) {
		return r.addBytes(l.columns[0], v.Encoded(), 0, 0)
	}

	in := v.Reader()
	if l.isOneColumn {
		if err := r.addPresent(l.columns[0], &in, 0, 0); err != nil {
			return err
		}
		return CheckEnd(&in)
	}

	for _, c := range l.columns {
		if err := r.addNested(c, &in, 0, 0); err != nil {
			return err
		}
	}
	return CheckEnd(&in)
}

// putNulls stages a null in each leaf of a column.
func (r *parquetRows) putNulls(c *column, rep, def int) {
	for leaf := c.firstLeaf; leaf < c.endLeaf; leaf++ {
		r.putNumber(leaf, nullKind, 0, rep, def)
	}
}

// addNested stages a value that is part of another one, and may be null.
func (r *parquetRows) addNested(c *column, in *connectapi.Reader, rep, def int) error {
	if c.schema.Optional() && !in.Union() {
		if in.Err() != nil {
			return in.Err()
		}
		if !c.isOptional {
			return c.nullError()
		}
		r.putNulls(c, rep, def)
		return nil
	}

	if c.isOptional {
		def++
	}
	return r.addPresent(c, in, rep, def)
}

// addPresent stages a value that is not null.
func (r *parquetRows) addPresent(c *column, in *connectapi.Reader, rep, def int) error {
	switch c.kind {
	case boolKind:
		r.put(c.firstLeaf, parquet.BooleanValue(in.Bool()), rep, def)
	case int64Kind:
		r.putNumber(c.firstLeaf, parquet.Int64, uint64(in.Int()), rep, def)
	case floatKind:
		r.put(c.firstLeaf, parquet.FloatValue(in.Float32()), rep, def)
	case doubleKind:
		r.putNumber(c.firstLeaf, parquet.Double, math.Float64bits(in.Float64()), rep, def)
	case emptyStructKind:
		r.putBytes(c.firstLeaf, parquet.ByteArray, []byte("{}"), rep, def)

	case int32Kind:
		n := in.Int()
		if !isInt32(n) {
			return c.int32Error(n)
		}
		r.putNumber(c.firstLeaf, parquet.Int32, uint64(int32(n)), rep, def)

	case dateKind:
		n, err := c.checked(in.Int())
		if err != nil {
			return err
		}
		r.putNumber(c.firstLeaf, parquet.Int32, uint64(int32(n)), rep, def)

	case checkedKind:
		n, err := c.checked(in.Int())
		if err != nil {
			return err
		}
		r.putNumber(c.firstLeaf, parquet.Int64, uint64(n), rep, def)

	case structKind:
		return r.addChildren(c, in, rep, def)
	case listKind, mapKind:
		return r.addElements(c, in, rep, def)

	default:
		b := c.readWhole(in)
		if in.Err() != nil {
			return in.Err()
		}
		return r.addBytes(c, b, rep, def)
	}
	return nil
}

// addChildren stages the fields of a struct, one element of a list, or one entry of a map.
func (r *parquetRows) addChildren(c *column, in *connectapi.Reader, rep, def int) error {
	for _, child := range c.children {
		if err := r.addNested(child, in, rep, def); err != nil {
			return c.addToPath(err)
		}
	}
	return in.Err()
}

// addElements stages a list or a map. All elements but the first have its repetition level.
func (r *parquetRows) addElements(c *column, in *connectapi.Reader, rep, def int) error {
	isEmpty := true
	for count := in.Block(c.schema); count > 0; count = in.Block(c.schema) {
		for range count {
			if err := r.addChildren(c, in, rep, def+1); err != nil {
				return err
			}
			rep, isEmpty = c.repetitionLevel, false
		}
	}

	if isEmpty {
		r.putNulls(c, rep, def)
	}
	return in.Err()
}

// addBytes stages a value whose schema has the type string or bytes.
func (r *parquetRows) addBytes(c *column, b []byte, rep, def int) error {
	switch c.kind {
	case stringKind:
		if !utf8.Valid(b) {
			return c.utf8Error(b)
		}
		r.putBytes(c.firstLeaf, parquet.ByteArray, b, rep, def)

	case bytesKind:
		r.putBytes(c.firstLeaf, parquet.ByteArray, b, rep, def)

	case zonedKind:
		ticks, err := c.zonedTicks(b)
		if err != nil {
			return err
		}
		r.putNumber(c.firstLeaf, parquet.Int64, uint64(ticks), rep, def)

	case decimalTextKind:
		arena, err := c.appendText(r.arena, connectapi.NewValue(c.schema, b))
		if err != nil {
			return err
		}
		start := len(r.arena)
		r.arena = arena
		r.putBytes(c.firstLeaf, parquet.ByteArray, r.arena[start:], rep, def)

	default:
		return r.addDecimal(c, b, rep, def)
	}
	return nil
}

// addDecimal stages an unscaled number in big-endian two's complement of any length.
func (r *parquetRows) addDecimal(c *column, unscaled []byte, rep, def int) error {
	wide := to128Bits(unscaled)
	low := int64(binary.BigEndian.Uint64(wide[8:]))
	if !hasPrecision(c, unscaled, low) {
		return c.precisionError(unscaled)
	}

	switch c.kind {
	case decimal32Kind:
		r.putNumber(c.firstLeaf, parquet.Int32, uint64(int32(low)), rep, def)
	case decimal64Kind:
		r.putNumber(c.firstLeaf, parquet.Int64, uint64(low), rep, def)
	default:
		start := len(r.arena)
		r.arena = append(r.arena, wide[:]...)
		r.putBytes(c.firstLeaf, parquet.FixedLenByteArray, r.arena[start:], rep, def)
	}
	return nil
}

// to128Bits extends the sign of a number in big-endian two's complement, or cuts off its first bytes.
func to128Bits(b []byte) (wide [16]byte) {
	if len(b) > 0 && b[0] >= 0x80 {
		binary.BigEndian.PutUint64(wide[:8], math.MaxUint64)
		binary.BigEndian.PutUint64(wide[8:], math.MaxUint64)
	}
	copy(wide[max(0, len(wide)-len(b)):], b[max(0, len(b)-len(wide)):])
	return wide
}

// hasPrecision reports whether an unscaled number, whose last 64 bits are low, has no more digits than its column. It
// avoids a big.Int for the usual numbers.
func hasPrecision(c *column, unscaled []byte, low int64) bool {
	switch {
	case len(unscaled) <= 8 && c.precision <= 18:
		return -c.limit64 < low && low < c.limit64
	case len(unscaled) <= 8: // it has at most 19 digits
		return true
	case len(unscaled) <= 15 && c.precision >= 36: // it has at most 36 digits
		return true
	}
	return connectapi.ParseUnscaled(unscaled).CmpAbs(c.limit) < 0
}
