package rows

import (
	"io"
	"iter"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	parquetschema "github.com/apache/arrow-go/v18/parquet/schema"
	"github.com/apache/iceberg-go/table"
)

const (
	batchRows     = 8192      // that are read at once
	batchBytes    = 256 << 10 // of rows, which are passed to the columns at once
	rowGroupBytes = 32 << 20  // of rows; a row group is in memory until it is complete

	// A column with more distinct values than fit into its dictionary is written without one.
	dictionaryBytes = 64 << 10

	// Each column has several buffers for a page, whose sizes are powers of two. A page ends after the batch that fills it.
	pageBytes = 400 << 10

	maxDrainedRows = 4096 // the library takes so many values at once, and then ends the page if that is full
)

// Codecs are the values of the table property write.parquet.compression-codec that can be written.
var Codecs = map[string]compress.Compression{
	"zstd":         compress.Codecs.Zstd,
	"snappy":       compress.Codecs.Snappy,
	"gzip":         compress.Codecs.Gzip,
	"uncompressed": compress.Codecs.Uncompressed,
}

// levelOf returns the level of a codec.
func levelOf(codec compress.Compression) int {
	if codec == compress.Codecs.Zstd {
		return zstdLevel
	}
	return compress.DefaultCompressionLevel
}

// Write writes rows as a Parquet file, and returns its footer.
func Write(out io.Writer, l *Layout, codec compress.Compression, rows iter.Seq2[Row, error]) (*metadata.FileMetaData, error) {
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

	file    *file.Writer
	columns []node
	leaves  []*leaf
	arrays  arrays
	rows    int // in the leaves
	bytes   int // of those rows
	drained int // of the rows before them
	field   Row // see addUnusual

	group      file.BufferedRowGroupWriter // nil before the first one
	groupBytes int                         // of its rows
}

// NewWriter begins a file.
func NewWriter(out io.Writer, l *Layout, codec compress.Compression) (*Writer, error) {
	options := []parquet.WriterProperty{
		parquet.WithCompression(codec),
		parquet.WithCompressionLevel(levelOf(codec)),
		parquet.WithStoreDecimalAsInteger(true),
		parquet.WithDictionaryPageSizeLimit(dictionaryBytes),
		parquet.WithDataPageSize(pageBytes),
		parquet.WithBatchSize(maxDrainedRows),
	}
	arrowSchema, err := table.SchemaToArrowSchema(l.Schema, nil, true, false)
	if err != nil {
		return nil, err
	}
	schema, err := pqarrow.ToParquet(arrowSchema, parquet.NewWriterProperties(options...), pqarrow.DefaultWriterProps())
	if err != nil {
		return nil, err
	}

	w := &Writer{GroupBytes: rowGroupBytes}
	for i := range schema.NumColumns() {
		column := schema.Column(i)
		w.leaves = append(w.leaves, newLeaf(column))

		// Before Iceberg 1.10, Spark's vectorized reader fails on UUIDs in a dictionary.
		if column.LogicalType().Equals(parquetschema.UUIDLogicalType{}) {
			options = append(options, parquet.WithDictionaryPath(column.ColumnPath(), false))
		}
	}
	w.columns, _ = planNodes(l.columns, 0, w.leaves)

	// The wrapper hides Close, which is the caller's to call.
	properties := parquet.NewWriterProperties(options...)
	w.file, err = file.NewParquetWriterWithError(struct{ io.Writer }{out}, schema.Root(), file.WithWriterProps(properties))
	return w, err
}

// Add adds a row, and does not keep it.
func (w *Writer) Add(row Row) error {
	addFields(w.columns, row, levels{})
	return w.endRow(len(row))
}

// endRow counts a row of some size that the leaves have got.
func (w *Writer) endRow(size int) error {
	if w.rows, w.bytes = w.rows+1, w.bytes+size; w.bytes < batchBytes && w.rows < maxDrainedRows {
		return nil
	}
	return w.drain()
}

func (w *Writer) drain() (err error) {
	if w.bytes == 0 {
		return nil
	}
	if w.group == nil || w.groupBytes >= w.GroupBytes {
		if w.group, err = w.file.AppendBufferedRowGroupChecked(); err != nil {
			return err
		}
		w.groupBytes = 0
		for _, l := range w.leaves {
			l.known = dictionary{}
		}
	}

	for i, l := range w.leaves {
		column, err := w.group.Column(i)
		if err == nil {
			err = l.drain(column, &w.arrays)
		}
		if err != nil {
			return err
		}
	}
	w.groupBytes, w.drained = w.groupBytes+w.bytes, w.drained+w.bytes
	w.rows, w.bytes = 0, 0
	return nil
}

// RowBytes returns about how many bytes the rows so far have before compression.
func (w *Writer) RowBytes() int { return w.drained + w.bytes }

// Finish ends the file, and returns its footer.
func (w *Writer) Finish() (*metadata.FileMetaData, error) {
	if err := w.drain(); err != nil {
		return nil, err
	}
	if err := w.file.Close(); err != nil {
		return nil, err
	}
	return w.file.FileMetadata()
}
