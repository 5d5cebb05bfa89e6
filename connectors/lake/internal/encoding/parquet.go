package encoding

import (
	"fmt"
	"io"
	"reflect"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/compress/snappy"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/parquetwrite"
)

// The columns that say where a record was consumed.
const (
	topicColumn     = "__topic"
	partitionColumn = "__partition"
	OffsetColumn    = "__offset"
	historyColumn   = "__history"
)

// originColumns follow the columns of the value, in this order.
var originColumns = []string{topicColumn, partitionColumn, OffsetColumn, historyColumn}

const (
	pageBytes          = 32 << 10  // of a column, before compression. A required column allocates it at once.
	maxDictionaryBytes = 256 << 10 // of a column
	maxRowGroupBytes   = 64 << 20  // in memory, however large the budget is
	columnOverhead     = 24 << 10  // bytes that a column takes beyond what its writer says; see TestMemoryOfOpenFiles
)

var parquetCodecs = map[string]compress.Codec{
	"snappy": &fastSnappy{},
	"zstd":   &parquet.Zstd,
	"gzip":   &parquet.Gzip,
	"lz4":    &parquet.Lz4Raw,
	"brotli": &parquet.Brotli,
	"none":   &parquet.Uncompressed,
}

// fastSnappy is Snappy at the level of its original implementation. That of the library takes twice as long.
type fastSnappy struct{ snappy.Codec }

func (*fastSnappy) Encode(dst, src []byte) ([]byte, error) {
	return s2.EncodeSnappy(dst[:cap(dst)], src), nil
}

// ParquetLayouts returns the layouts of Parquet files. With timesAreIntegers, times of day are microseconds.
func ParquetLayouts(timesAreIntegers bool) *Layouts {
	return &Layouts{timesAreIntegers: timesAreIntegers, complete: checkColumnNames}
}

func checkColumnNames(l *Layout) error {
	for _, c := range l.columns {
		if slices.Contains(originColumns, c.name) {
			return fmt.Errorf("the value has a field %s, which names a column of the lake's own: rename it by a transform",
				c.name)
		}
	}
	return nil
}

func parquetSchema(l *Layout) *parquet.Schema {
	root := newGroup(l.columns)
	root.fields = append(root.fields,
		&groupField{parquet.Encoded(parquet.String(), &parquet.RLEDictionary), topicColumn},
		&groupField{parquet.Encoded(parquet.Int(32), &parquet.RLEDictionary), partitionColumn},
		&groupField{parquet.Encoded(parquet.Int(64), &parquet.DeltaBinaryPacked), OffsetColumn},
		&groupField{parquet.Encoded(parquet.String(), &parquet.RLEDictionary), historyColumn},
	)
	return parquet.NewSchema("record", root)
}

// group is a Parquet group whose fields keep their order. parquet.Group sorts them by name.
type group struct {
	parquet.Group
	fields []parquet.Field
}

func newGroup(columns []*column) *group {
	g := &group{}
	for _, c := range columns {
		g.fields = append(g.fields, &groupField{c.node, c.name})
	}
	return g
}

func (g *group) Fields() []parquet.Field { return g.fields }
func (g *group) String() string          { return fmt.Sprintf("group of %d fields", len(g.fields)) }

type groupField struct {
	parquet.Node
	name string
}

func (f *groupField) Name() string { return f.name }

// Value is needed only for rows that are Go values, and so is never called.
func (f *groupField) Value(reflect.Value) reflect.Value { return reflect.Value{} }

// parquetEncoder writes a Parquet file. It keeps a row group in memory.
type parquetEncoder struct {
	staged   *parquetRows
	writer   *parquet.GenericWriter[any]
	out      *countingWriter
	buffered int64 // bytes of the row group
}

type countingWriter struct {
	w     io.Writer
	count int64
}

func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.count += int64(n)
	return n, err
}

// NewParquet returns an encoder with the name of a codec. The file has the connector's version.
func NewParquet(out io.Writer, l *Layout, codec, version string) Encoder {
	e := &parquetEncoder{staged: newParquetRows(l), out: &countingWriter{w: out}}
	e.writer = parquet.NewGenericWriter[any](e.out, parquetSchema(l),
		parquet.Compression(parquetCodecs[codec]),
		parquet.PageBufferSize(pageBytes),
		parquet.DictionaryMaxBytes(maxDictionaryBytes),
		parquet.DataPageStatistics(false), // would put whole values into page headers; the column index has short ones
		parquet.CreatedBy("penstock", version, "lake"),
		parquet.KeyValueMetadata(parquetwrite.CalendarKey, parquetwrite.CalendarValue),
	)
	return e
}

func (e *parquetEncoder) Stage(v connectapi.Value, r *connectapi.Record) error {
	return e.staged.add(v, &r.Original)
}

func (e *parquetEncoder) Unstage() {
	e.staged.removeLast()
}

// Drain copies the staged rows into the buffers of the columns, and writes the row group if it has become large.
func (e *parquetEncoder) Drain() error {
	rows := e.staged
	if rows.count == 0 {
		return nil
	}

	for i, c := range e.writer.ColumnWriters() {
		if _, err := c.WriteRowValues(rows.values(i)); err != nil {
			return fmt.Errorf("column %s: %w", e.writer.Schema().Columns()[i], err)
		}
	}
	rows.reset()

	e.buffered = e.writer.Size() - e.out.count
	if e.buffered > maxRowGroupBytes {
		return e.Spill()
	}
	return nil
}

// Spill writes the row group. Staged rows go into the next one.
func (e *parquetEncoder) Spill() error {
	e.buffered = 0
	return e.writer.Flush()
}

func (e *parquetEncoder) Memory() (fixed, buffered int64) {
	return int64(len(e.staged.columns)) * columnOverhead, e.buffered
}

func (e *parquetEncoder) Close(metadata []Metadata) error {
	if err := e.Drain(); err != nil {
		return err
	}

	for _, entry := range metadata {
		e.writer.SetKeyValueMetadata(entry.Key, entry.Value)
	}
	return e.closeWriter()
}
