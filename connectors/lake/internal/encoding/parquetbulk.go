package encoding

import (
	"bytes"
	"encoding/binary"
	"io"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/parquetwrite"
	"github.com/penstockio/penstock/internal/format/varint"
)

// BulkParquet writes a Parquet file from many rows at a time.
type BulkParquet struct {
	file   *parquetwrite.Writer
	staged *parquetRows

	// This memory is used again for each column.
	values  parquetwrite.Values
	numbers []int64
	wide    columns.Vector
}

// NewBulkParquet returns a writer for structs of a schema. The file has only their fields, and the connector's version. Times of day
// are microseconds, which all readers take.
func NewBulkParquet(out io.Writer, s *connectapi.Schema, version string) (*BulkParquet, error) {
	return newBulkParquet(out, s, version, columnBuilder{timesAreIntegers: true, hasLimits: true})
}

// NewTableParquet is like [NewBulkParquet], but gives times of day the type TIME.
func NewTableParquet(out io.Writer, s *connectapi.Schema, version string) (*BulkParquet, error) {
	return newBulkParquet(out, s, version, columnBuilder{spansAreIntegers: true, hasLimits: true})
}

func newBulkParquet(out io.Writer, s *connectapi.Schema, version string, b columnBuilder) (*BulkParquet, error) {
	l, err := b.layout(s)
	if err != nil {
		return nil, err
	}

	var empty bytes.Buffer
	options := []parquet.WriterOption{parquet.NewSchema("record", newGroup(l.columns)), parquet.PageBufferSize(64)}
	if err := parquet.NewGenericWriter[any](&empty, options...).Close(); err != nil {
		return nil, err
	}
	schema, err := parquetwrite.SchemaOf(empty.Bytes())
	if err != nil {
		return nil, err
	}
	return &BulkParquet{file: parquetwrite.NewWriter(out, schema, parquetwrite.Zstd, version), staged: newParquetRows(l)}, nil
}

// Add adds encoded structs. After an error, such as the rejection of a row, the file is of no use.
func (p *BulkParquet) Add(rows [][]byte) error {
	const valuesPerDrain, minRowsPerDrain = 6000, 64 // the staged values should stay in the processor's cache
	const bytesPerDrain = 1 << 20

	rowsPerDrain, size := max(valuesPerDrain/len(p.staged.columns), minRowsPerDrain), 0
	for _, row := range rows {
		if err := p.staged.addStruct(row); err != nil {
			return table.Reject(err)
		}
		if size += len(row); p.staged.count < rowsPerDrain && size < bytesPerDrain {
			continue
		}

		if err := p.drain(p.staged.count); err != nil {
			return err
		}
		size = 0
	}
	return p.drain(p.staged.count)
}

// drain passes the staged values to the file, which then has so many more rows.
func (p *BulkParquet) drain(rows int) error {
	const rowGroupBytes = 16 << 20
	for leaf := range p.file.Columns {
		c := &p.file.Columns[leaf]
		p.values.Reset()
		for _, staged := range p.staged.columns[leaf] {
			appendStaged(&p.values, c.Leaf, staged)
		}
		c.Add(&p.values)
	}
	p.staged.reset()

	if err := p.file.EndRows(rows); err != nil || p.file.Buffered() < rowGroupBytes {
		return err
	}
	return p.file.EndGroup()
}

func appendStaged(values *parquetwrite.Values, leaf *parquetwrite.Leaf, v parquet.Value) {
	if values.Definitions = append(values.Definitions, byte(v.DefinitionLevel())); leaf.MaxRepetition > 0 {
		values.Repetitions = append(values.Repetitions, byte(v.RepetitionLevel()))
	}

	switch v.Kind() {
	case nullKind:
	case parquet.ByteArray, parquet.FixedLenByteArray:
		values.AppendBytes(v.ByteArray())
	case parquet.Int32:
		values.Numbers = append(values.Numbers, int64(v.Int32()))
	default:
		values.Numbers = append(values.Numbers, v.Int64())
	}
}

// The bytes before an optional field of an encoded struct.
const nullMark, valueMark = 0, 2

// addStruct stages the same values as add does for a struct without an origin. It reads the usual values itself, which saves a
// fifth of the time, and leaves all others to addNested. After an error the rows are of no use.
func (r *parquetRows) addStruct(rest []byte) error {
	for _, c := range r.layout.columns {
		value, def := rest, 0
		switch {
		case !c.isOptional:
		case len(rest) > 0 && rest[0] == valueMark:
			value, def = rest[1:], 1
		case len(rest) > 0 && rest[0] == nullMark:
			r.putNulls(c, 0, 0)
			rest = rest[1:]
			continue
		default:
			value = nil
		}

		if size := r.addUsual(c, value, def); size > 0 {
			rest = value[size:]
			continue
		}
		in := connectapi.NewReader(rest)
		if err := r.addNested(c, &in, 0, 0); err != nil {
			return err
		} else if in.Err() != nil {
			return in.Err()
		}
		rest = in.Rest()
	}

	r.count++
	in := connectapi.NewReader(rest)
	return CheckEnd(&in)
}

// addUsual stages the value at the start of data, and returns its size. It returns 0 if the value needs more care.
func (r *parquetRows) addUsual(c *column, data []byte, def int) (size int) {
	n, size := varint.Read(data) // most values are an integer, or begin with their length
	switch {
	case c.kind == doubleKind && len(data) >= 8:
		r.putNumber(c.firstLeaf, parquet.Double, binary.LittleEndian.Uint64(data), 0, def)
		return 8
	case size <= 0:
		return 0
	}

	switch c.kind {
	case int64Kind:
		r.putNumber(c.firstLeaf, parquet.Int64, uint64(n), 0, def)
		return size
	case int32Kind:
		if isInt32(n) {
			r.putNumber(c.firstLeaf, parquet.Int32, uint64(n), 0, def)
			return size
		}
	case checkedKind:
		if checked, err := c.checked(n); err == nil {
			r.putNumber(c.firstLeaf, parquet.Int64, uint64(checked), 0, def)
			return size
		}
	case stringKind, zonedKind, decimal32Kind, decimal64Kind:
		if uint64(n) <= uint64(len(data)-size) && r.addUsualBytes(c, data[size:size+int(n)], def) {
			return size + int(n)
		}
	}
	return 0
}

func (r *parquetRows) addUsualBytes(c *column, b []byte, def int) (isAdded bool) {
	switch c.kind {
	case stringKind:
		if isAdded = utf8.Valid(b); isAdded {
			r.putBytes(c.firstLeaf, parquet.ByteArray, b, 0, def)
		}
		return isAdded
	case zonedKind:
		micros, isUsual := table.ParseUTCMicros(b)
		if isUsual {
			r.putNumber(c.firstLeaf, parquet.Int64, uint64(micros*c.factor), 0, def)
		}
		return isUsual
	}

	if len(b) == 0 || len(b) > 8 {
		return false
	}
	unscaled, kind := int64(int8(b[0])), parquet.Int64
	for _, digit := range b[1:] {
		unscaled = unscaled<<8 | int64(digit)
	}
	if c.kind == decimal32Kind {
		kind = parquet.Int32
	}
	if isAdded = -c.limit64 < unscaled && unscaled < c.limit64; isAdded {
		r.putNumber(c.firstLeaf, kind, uint64(unscaled), 0, def)
	}
	return isAdded
}

// AppendFile adds all rows of a file that a writer of the same kind and schema has written.
func (p *BulkParquet) AppendFile(file io.ReaderAt, size int64) error {
	return p.file.AppendFile(file, size)
}

// Size returns about how many bytes the file would have if it ended now.
func (p *BulkParquet) Size() int64 { return p.file.Written() + p.file.Buffered() }

// Close completes the file.
func (p *BulkParquet) Close() error {
	_, err := p.file.Close()
	return err
}
