package rows

import (
	"fmt"
	"io"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/extensions"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"
)

const (
	batchRows     = 8192     // that are converted at once
	batchBytes    = 4 << 20  // the same, for large rows
	rowGroupBytes = 64 << 20 // of rows; a row group is in memory until it is complete

	// A column with more distinct values than fit into its dictionary is written without one.
	dictionaryBytes = 64 << 10
)

// Codecs are the values of the table property write.parquet.compression-codec that can be written.
var Codecs = map[string]compress.Compression{
	"zstd":         compress.Codecs.Zstd,
	"snappy":       compress.Codecs.Snappy,
	"gzip":         compress.Codecs.Gzip,
	"uncompressed": compress.Codecs.Uncompressed,
}

// Write writes rows as a Parquet file, and returns its footer.
func Write(out io.Writer, l *Layout, codec compress.Compression, rows iter.Seq2[Row, error]) (*metadata.FileMetaData, error) {
	schema, err := table.SchemaToArrowSchema(l.Schema, nil, true, false)
	if err != nil {
		return nil, err
	}

	properties := parquet.NewWriterProperties(
		parquet.WithCompression(codec),
		parquet.WithStoreDecimalAsInteger(true),
		parquet.WithDictionaryPageSizeLimit(dictionaryBytes),
	)
	// The wrapper hides Close, which is the caller's to call.
	file, err := pqarrow.NewFileWriter(schema, struct{ io.Writer }{out}, properties, pqarrow.DefaultWriterProps())
	if err != nil {
		return nil, err
	}

	w, err := newBatchWriter(file, schema)
	if err != nil {
		return nil, err
	}
	defer w.encoding.Wait() //nolint:errcheck // after another error, the file must only not be written any more

	for row, err := range rows {
		if err == nil {
			err = w.add(row)
		}
		if err != nil {
			return nil, err
		}
	}

	if err := w.flush(); err != nil {
		return nil, err
	}
	if err := w.encoding.Wait(); err != nil {
		return nil, err
	}
	if err := file.Close(); err != nil {
		return nil, err
	}
	return file.FileMetadata()
}

// batchWriter collects rows in Arrow arrays, and passes those to a file. It collects the next rows while another goroutine
// encodes the last ones.
type batchWriter struct {
	file       *pqarrow.FileWriter
	encoding   errgroup.Group // at most one goroutine
	builder    *array.RecordBuilder
	columns    []buildFunc
	rows       int // in the builder
	bytes      int // of these rows
	groupBytes int // of the rows in the open row group
}

func newBatchWriter(file *pqarrow.FileWriter, schema *arrow.Schema) (_ *batchWriter, err error) {
	w := &batchWriter{file: file, builder: array.NewRecordBuilder(memory.DefaultAllocator, schema)}
	w.columns, err = planBuilders(w.builder.Fields()...)
	return w, err
}

func (w *batchWriter) add(row Row) error {
	buildFields(w.columns, row)
	w.rows++
	w.bytes += len(row)

	if w.rows < batchRows && w.bytes < batchBytes {
		return nil
	}
	return w.flush()
}

func (w *batchWriter) flush() error {
	if w.rows == 0 {
		return nil
	}
	if err := w.encoding.Wait(); err != nil {
		return err
	}
	if w.groupBytes >= rowGroupBytes {
		if err := w.file.NewBufferedRowGroupChecked(); err != nil {
			return err
		}
		w.groupBytes = 0
	}

	batch := w.builder.NewRecordBatch()
	w.encoding.Go(func() error {
		defer batch.Release()
		return w.file.WriteBuffered(batch)
	})

	if w.rows == batchRows {
		w.builder.Reserve(batchRows)
	}
	w.groupBytes += w.bytes
	w.rows, w.bytes = 0, 0
	return nil
}

// buildFunc adds a value to an Arrow array. Nil is null.
type buildFunc func(value []byte)

// buildFields gives each field to its function. After the last function it begins again, as lists and maps need it.
func buildFields(columns []buildFunc, fields Row) {
	for len(fields) > 0 {
		for _, build := range columns {
			var value []byte
			value, fields = fields.Next()
			build(value)
		}
	}
}

func planBuilders(builders ...array.Builder) ([]buildFunc, error) {
	columns := make([]buildFunc, len(builders))
	for i, builder := range builders {
		build, err := planBuilder(builder)
		if err != nil {
			return nil, err
		}

		columns[i] = func(value []byte) {
			if value == nil {
				builder.AppendNull()
			} else {
				build(value)
			}
		}
	}
	return columns, nil
}

// planBuilder returns a function for the values that are not null.
func planBuilder(builder array.Builder) (buildFunc, error) {
	switch b := builder.(type) {
	case *array.BooleanBuilder:
		return func(v []byte) { b.Append(v[0] != 0) }, nil
	case *array.Int32Builder:
		return func(v []byte) { b.Append(int32(Int(v))) }, nil
	case *array.Int64Builder:
		return func(v []byte) { b.Append(Int(v)) }, nil
	case *array.Date32Builder:
		return func(v []byte) { b.Append(arrow.Date32(Int(v))) }, nil
	case *array.Time64Builder:
		return func(v []byte) { b.Append(arrow.Time64(Int(v))) }, nil
	case *array.TimestampBuilder:
		return func(v []byte) { b.Append(arrow.Timestamp(Int(v))) }, nil
	case *array.Float32Builder:
		return func(v []byte) { b.Append(float32(floatOf(v))) }, nil
	case *array.Float64Builder:
		return func(v []byte) { b.Append(floatOf(v)) }, nil
	case *array.Decimal128Builder:
		return func(v []byte) { b.Append(decimalOf(v)) }, nil
	case *array.StringBuilder:
		return b.BinaryBuilder.Append, nil
	case *array.BinaryBuilder:
		return b.Append, nil
	case *array.FixedSizeBinaryBuilder:
		return b.Append, nil
	case *extensions.UUIDBuilder:
		return func(v []byte) { b.Append(uuid.UUID(v)) }, nil
	case *array.ListBuilder:
		return planNestedBuilder(b.Append, b.ValueBuilder())
	case *array.MapBuilder:
		return planNestedBuilder(b.Append, b.KeyBuilder(), b.ItemBuilder())

	case *array.StructBuilder:
		fields := make([]array.Builder, b.NumField())
		for i := range fields {
			fields[i] = b.FieldBuilder(i)
		}
		return planNestedBuilder(b.Append, fields...)
	}
	return nil, fmt.Errorf("columns of the type %s can't be written", builder.Type())
}

func planNestedBuilder(begin func(isValid bool), children ...array.Builder) (buildFunc, error) {
	columns, err := planBuilders(children...)
	return func(value []byte) {
		begin(true)
		buildFields(columns, value)
	}, err
}
