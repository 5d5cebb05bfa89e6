package rows

import (
	"bytes"
	"io"
	"iter"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connectors/internal/parquetwrite"
)

const (
	batchRows     = 8192      // that are read at once
	batchBytes    = 256 << 10 // of rows, which are passed to the columns at once
	rowGroupBytes = 32 << 20  // of rows; a row group is in memory until it is complete

	// writerVersion is named in each file, so that readers can work around the faults of a writer.
	writerVersion = "1.0.0"
)

// Codecs are the values of the table property write.parquet.compression-codec that can be written.
var Codecs = map[string]parquetwrite.Codec{
	"zstd":         parquetwrite.Zstd,
	"snappy":       parquetwrite.Snappy,
	"gzip":         parquetwrite.Gzip,
	"uncompressed": parquetwrite.Uncompressed,
}

// parquetSchemaOf returns the schema that the libraries give the files of a table.
func parquetSchemaOf(s *iceberg.Schema) (*parquetwrite.Schema, error) {
	arrowSchema, err := table.SchemaToArrowSchema(s, nil, true, false)
	if err != nil {
		return nil, err
	}
	properties := parquet.NewWriterProperties(parquet.WithStoreDecimalAsInteger(true))
	schema, err := pqarrow.ToParquet(arrowSchema, properties, pqarrow.DefaultWriterProps())
	if err != nil {
		return nil, err
	}

	var empty bytes.Buffer
	w, err := file.NewParquetWriterWithError(&empty, schema.Root(), file.WithWriterProps(properties))
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, err
	}
	return parquetwrite.SchemaOf(empty.Bytes())
}

// Write writes rows as a Parquet file, and returns its footer.
func Write(out io.Writer, l *Layout, codec parquetwrite.Codec, rows iter.Seq2[Row, error]) (*metadata.FileMetaData, error) {
	w, err := NewWriter(out, l, codec)
	if err != nil {
		return nil, err
	}

	for row, err := range rows {
		if err == nil {
			err = w.Add(row)
		}
		if err != nil {
			return nil, err
		}
	}
	return w.Finish()
}

// Writer collects rows by their columns, and passes those to a Parquet file.
type Writer struct {
	GroupBytes int // of the rows in a row group

	file    *parquetwrite.Writer
	columns []node
	leaves  []*leaf

	bytes      int // of the rows in the leaves
	rows       int // in the leaves
	drained    int // the bytes of the rows before them
	groupBytes int // of those that are in the present row group

	// This memory is used again for each value or vector.
	field   Row
	value   []byte
	numbers []int64
}

// NewWriter begins a file.
func NewWriter(out io.Writer, l *Layout, codec parquetwrite.Codec) (*Writer, error) {
	schema, err := l.parquetSchema()
	if err != nil {
		return nil, err
	}

	w := &Writer{GroupBytes: rowGroupBytes, file: parquetwrite.NewWriter(out, schema, codec, writerVersion)}
	for i := range w.file.Columns {
		w.leaves = append(w.leaves, &leaf{column: &w.file.Columns[i]})
	}
	w.columns, _ = planNodes(l.columns, 0, w.leaves)
	return w, nil
}

// Add adds a row, and does not keep it.
func (w *Writer) Add(row Row) error {
	addFields(w.columns, row, levels{})
	return w.endRow(len(row))
}

// endRow counts a row of some size that the leaves have got.
func (w *Writer) endRow(size int) error {
	if w.rows, w.bytes = w.rows+1, w.bytes+size; w.bytes < batchBytes {
		return nil
	}
	return w.drain()
}

// drain passes the values in the leaves to the file.
func (w *Writer) drain() error {
	for _, l := range w.leaves {
		if err := l.drain(); err != nil {
			return err
		}
	}

	err := w.file.EndRows(w.rows)
	w.groupBytes, w.drained = w.groupBytes+w.bytes, w.drained+w.bytes
	if w.rows, w.bytes = 0, 0; err != nil || w.groupBytes < w.GroupBytes {
		return err
	}

	w.groupBytes = 0
	return w.file.EndGroup()
}

// RowBytes returns about how many bytes the rows so far have before compression.
func (w *Writer) RowBytes() int { return w.drained + w.bytes }

// Finish ends the file, and returns its footer.
func (w *Writer) Finish() (*metadata.FileMetaData, error) {
	if err := w.drain(); err != nil {
		return nil, err
	}
	footer, err := w.file.Close()
	if err != nil {
		return nil, err
	}
	return metadata.NewFileMetaData(footer, nil)
}
