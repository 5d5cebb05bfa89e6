package tables

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// Partition is where a file belongs.
type Partition struct {
	Spec   int
	Values map[int]any // by the ids of the partition fields
}

// Key returns a text that is equal for equal partitions, if their values were read from manifests.
func (p Partition) Key() string {
	key := fmt.Sprint(p.Spec)
	for _, id := range slices.Sorted(maps.Keys(p.Values)) {
		key += fmt.Sprintf("/%#v", p.Values[id])
	}
	return key
}

// NewFile describes a Parquet file that is to be written.
type NewFile struct {
	Content   iceberg.ManifestEntryContent
	Partition Partition
	Layout    *rows.Layout
	Rows      iter.Seq2[rows.Row, error]
}

// WriteProperties returns the properties by which files are written: the table's, and over them those of [Options].
func (t *Table) WriteProperties() iceberg.Properties {
	properties := iceberg.Properties{}
	maps.Copy(properties, t.Properties())
	maps.Copy(properties, t.catalog.writeProperties)
	return properties
}

// TargetFileSize returns the size that data files should have.
func (t *Table) TargetFileSize() int64 {
	const usual = 128 << 20
	return int64(t.WriteProperties().GetInt(table.WriteTargetFileSizeBytesKey, usual))
}

// Weight returns the size with which a file counts against [Table.TargetFileSize].
//
// Rows that compress very well count as minRowBytes, which limits a file of the usual size to four million rows. Readers look up
// each row in a set of its file's deleted positions, and that gets slow when the set outgrows the CPU's cache. A file is also the
// least that a compaction can rewrite, and that the index of keys then has to read again.
func Weight(bytes, rows int64) int64 {
	const minRowBytes = 32
	return max(bytes, rows*minRowBytes)
}

// Write writes a file. It becomes part of the table with a commit.
func (t *Table) Write(f NewFile) (iceberg.DataFile, error) { return t.write(f, (*FileWriter).Finish) }

func (t *Table) write(f NewFile, finish func(*FileWriter) (iceberg.DataFile, error)) (iceberg.DataFile, error) {
	w, err := t.NewFileWriter(f.Content, f.Partition, f.Layout)
	if err != nil {
		return nil, err
	}

	for row, err := range f.Rows {
		if err == nil {
			err = w.Rows.Add(row)
		}
		if err != nil {
			return nil, w.out.end(err)
		}
	}
	return finish(w)
}

// FileWriter writes a Parquet file. It must be finished or discarded.
type FileWriter struct {
	Rows *rows.Writer

	out  *output
	args table.DataFileArgs
}

// NewFileWriter begins a file.
func (t *Table) NewFileWriter(
	content iceberg.ManifestEntryContent, partition Partition, layout *rows.Layout,
) (_ *FileWriter, err error) {
	properties := t.WriteProperties()
	codecName := properties.Get(table.ParquetCompressionKey, table.ParquetCompressionDefault)
	codec, isKnown := rows.Codecs[strings.ToLower(codecName)]
	if !isKnown {
		return nil, fmt.Errorf("table %s has %s=%s, which is %w: use zstd, snappy, gzip or uncompressed",
			t.Name, table.ParquetCompressionKey, codecName, ErrUnsupported)
	}

	w := &FileWriter{args: table.DataFileArgs{
		Schema:          layout.Schema,
		Spec:            *t.SpecByID(partition.Spec),
		Format:          iceberg.ParquetFile,
		FilePath:        t.locations.NewDataLocation(t.newFileName(".parquet"), ""),
		Content:         content,
		PartitionValues: partition.Values,
		Properties:      properties,
		FormatVersion:   t.Metadata().FormatVersion(),
	}}
	switch content {
	case iceberg.EntryContentEqDeletes:
		w.args.EqualityFieldIDs = layout.IDs()
	case iceberg.EntryContentPosDeletes: // with whole paths as bounds, readers can skip the file for other data files
		w.args.Properties = iceberg.Properties{table.DefaultWriteMetricsModeKey: "full"}
	}

	if w.out, err = t.begin(w.args.FilePath); err != nil {
		return nil, err
	}
	if w.Rows, err = rows.NewWriter(w.out, layout, codec); err != nil {
		return nil, w.out.end(err)
	}
	return w, nil
}

// Weight returns the [Weight] of the file so far, which has so many rows. Only the bytes of complete row groups count.
func (w *FileWriter) Weight(rows int) int64 { return Weight(w.out.size, int64(rows)) }

// Finish makes the file durable.
func (w *FileWriter) Finish() (iceberg.DataFile, error) {
	file, err := w.seal()
	if err != nil {
		return nil, err
	}
	return file, w.out.end(nil)
}

// seal writes the footer and describes the file. Unless that fails, the caller must end w.out.
func (w *FileWriter) seal() (iceberg.DataFile, error) {
	footer, err := w.Rows.Finish()
	if err != nil {
		return nil, w.out.end(err)
	}

	w.args.Metadata, w.args.FileSize = footer, w.out.size
	omitPartialBounds(w.args.Properties, w.args.Schema, footer)
	file, err := table.DataFileFromMetadata(w.args)
	if err != nil {
		return nil, w.out.end(err)
	}
	return file, nil
}

// Discard removes the file.
func (w *FileWriter) Discard() { _ = w.out.end(context.Canceled) }

// WriteOwnFile writes a file beside the table's metadata that no snapshot will have, and returns its path. It is removed
// as an orphan when it is old.
func (t *Table) WriteOwnFile(extension string, write func(io.Writer) error) (path string, err error) {
	path = t.locations.NewMetadataLocation(t.newFileName(extension))
	_, err = t.create(path, write)
	return path, err
}

// OpenOwnFile opens a file of [Table.WriteOwnFile].
func (t *Table) OpenOwnFile(path string) (io.ReadCloser, error) {
	return t.fs.Open(t.ctx, path)
}

// create writes a new file, and returns its size.
func (t *Table) create(path string, write func(io.Writer) error) (size int64, err error) {
	out, err := t.begin(path)
	if err != nil {
		return 0, err
	}
	err = out.end(write(out))
	return out.size, err
}

// output is a new file.
type output struct {
	table    *Table
	path     string
	file     io.Closer
	buffered *bufio.Writer
	size     int64
}

func (t *Table) begin(path string) (*output, error) {
	file, err := t.fs.Create(t.ctx, path)
	if err != nil {
		return nil, fmt.Errorf("creating %s: %w", path, err)
	}
	return &output{table: t, path: path, file: file, buffered: bufio.NewWriterSize(file, 16<<10)}, nil
}

func (o *output) Write(b []byte) (int, error) {
	n, err := o.buffered.Write(b)
	o.size += int64(n)
	return n, err
}

// end closes the file. It removes the file if that fails, or if writing it has ended with an error.
func (o *output) end(err error) error {
	if err == nil {
		err = o.buffered.Flush()
	}
	if upload, isUpload := o.file.(*bucketUpload); isUpload && err != nil {
		upload.Abort()
		return fmt.Errorf("writing %s: %w", o.path, err)
	}

	if err = errors.Join(err, o.file.Close()); err != nil {
		o.table.Remove(o.path)
		return fmt.Errorf("writing %s: %w", o.path, err)
	}
	return nil
}

// Read calls visit for all rows of a file, also for deleted ones. See [rows.Read].
func (t *Table) Read(ctx context.Context, f iceberg.DataFile, l *rows.Layout, visit func(uint32, rows.Row) error) error {
	return t.withParquet(f, func(in *io.SectionReader) error { return rows.Read(ctx, in, l, visit) })
}

// withParquet opens a file, which must be in Parquet, for the time of a call.
func (t *Table) withParquet(f iceberg.DataFile, read func(*io.SectionReader) error) error {
	if f.FileFormat() != iceberg.ParquetFile || f.Count() > math.MaxUint32 {
		return fmt.Errorf("%s has the format %s and %d rows, which is %w: rewrite it as Parquet with a query engine",
			f.FilePath(), f.FileFormat(), f.Count(), ErrUnsupported)
	}

	file, err := t.cachedFS().Open(t.ctx, f.FilePath())
	if err != nil {
		return fmt.Errorf("opening %s: %w", f.FilePath(), err)
	}
	defer func() { _ = file.Close() }()

	if err := read(io.NewSectionReader(file, 0, f.FileSizeBytes())); err != nil {
		return fmt.Errorf("reading %s: %w", f.FilePath(), err)
	}
	return nil
}

// Positions are rows of data files, by the paths of the files.
type Positions map[string]*roaring.Bitmap

// In returns the positions in a file, which the caller may add to.
func (p Positions) In(path string) *roaring.Bitmap {
	if p[path] == nil {
		p[path] = roaring.New()
	}
	return p[path]
}

var positionsLayout = rows.NewLayout(iceberg.PositionalDeleteSchema)

// PositionsFile describes a file that deletes rows of a partition.
func PositionsFile(partition Partition, positions Positions) NewFile {
	sorted := func(yield func(rows.Row, error) bool) {
		for _, path := range slices.Sorted(maps.Keys(positions)) {
			prefix := slices.Grow(rows.Row{}.Append([]byte(path)), 16)
			for position := range roaring.Values(positions[path]) {
				if !yield(prefix.AppendInt(int64(position)), nil) {
					return
				}
			}
		}
	}
	return NewFile{iceberg.EntryContentPosDeletes, partition, positionsLayout, sorted}
}

func (t *Table) readPositions(ctx context.Context, f iceberg.DataFile) (Positions, error) {
	positions := Positions{}
	return positions, t.Read(ctx, f, positionsLayout, func(_ uint32, row rows.Row) error {
		path, position := row.Field(0), row.Field(1)
		if position == nil || uint64(rows.Int(position)) > math.MaxUint32 {
			return errors.New("a row has no valid position")
		}

		bitmap := positions[string(path)] // this form allocates no string
		if bitmap == nil {
			bitmap = positions.In(string(path))
		}
		bitmap.Add(uint32(rows.Int(position)))
		return nil
	})
}
