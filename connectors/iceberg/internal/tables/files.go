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

	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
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

// Write writes a file. It becomes part of the table with a commit.
func (t *Table) Write(f NewFile) (iceberg.DataFile, error) {
	properties := t.WriteProperties()
	codecName := properties.Get(table.ParquetCompressionKey, table.ParquetCompressionDefault)
	codec, isKnown := rows.Codecs[strings.ToLower(codecName)]
	if !isKnown {
		return nil, fmt.Errorf("table %s has %s=%s, which is %w: use zstd, snappy, gzip or uncompressed",
			t.Name, table.ParquetCompressionKey, codecName, ErrUnsupported)
	}

	args := table.DataFileArgs{
		Schema:          f.Layout.Schema,
		Spec:            *t.SpecByID(f.Partition.Spec),
		Format:          iceberg.ParquetFile,
		FilePath:        t.locations.NewDataLocation(t.newFileName(".parquet")),
		Content:         f.Content,
		PartitionValues: f.Partition.Values,
		Properties:      properties,
		FormatVersion:   t.Metadata().Version(),
	}
	switch f.Content {
	case iceberg.EntryContentEqDeletes:
		args.EqualityFieldIDs = f.Layout.IDs()
	case iceberg.EntryContentPosDeletes: // with whole paths as bounds, readers can skip the file for other data files
		args.Properties = iceberg.Properties{table.DefaultWriteMetricsModeKey: "full"}
	}

	var err error
	args.FileSize, err = t.create(args.FilePath, func(out io.Writer) error {
		footer, err := rows.Write(out, f.Layout, codec, f.Rows)
		if err != nil {
			return err
		}
		args.Metadata = footer
		omitPartialBounds(args.Properties, args.Schema, footer)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return table.DataFileFromMetadata(args)
}

// WriteOwnFile writes a file beside the table's metadata that no snapshot will have, and returns its path. It is removed
// as an orphan when it is old.
func (t *Table) WriteOwnFile(extension string, write func(io.Writer) error) (path string, err error) {
	path = t.locations.NewMetadataLocation(t.newFileName(extension))
	_, err = t.create(path, write)
	return path, err
}

// OpenOwnFile opens a file of [Table.WriteOwnFile].
func (t *Table) OpenOwnFile(path string) (io.ReadCloser, error) {
	return t.fs.Open(path)
}

// create writes a new file, and returns its size.
func (t *Table) create(path string, write func(io.Writer) error) (size int64, err error) {
	file, err := t.fs.Create(path)
	if err != nil {
		return 0, fmt.Errorf("creating %s: %w", path, err)
	}

	counter := &countingWriter{out: file}
	buffered := bufio.NewWriterSize(counter, 64<<10)
	if err = write(buffered); err == nil {
		err = buffered.Flush()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		t.Remove(path)
		return 0, fmt.Errorf("writing %s: %w", path, err)
	}
	return counter.size, nil
}

type countingWriter struct {
	out  io.Writer
	size int64
}

func (w *countingWriter) Write(b []byte) (int, error) {
	n, err := w.out.Write(b)
	w.size += int64(n)
	return n, err
}

// Read calls visit for all rows of a file, also for deleted ones. See [rows.Read].
func (t *Table) Read(ctx context.Context, f iceberg.DataFile, l *rows.Layout, visit func(uint32, rows.Row) error) error {
	if f.FileFormat() != iceberg.ParquetFile || f.Count() > math.MaxUint32 {
		return fmt.Errorf("%s has the format %s and %d rows, which is %w: rewrite it as Parquet with a query engine",
			f.FilePath(), f.FileFormat(), f.Count(), ErrUnsupported)
	}

	file, err := t.fs.Open(f.FilePath())
	if err != nil {
		return fmt.Errorf("opening %s: %w", f.FilePath(), err)
	}
	defer func() { _ = file.Close() }()

	if err := rows.Read(ctx, io.NewSectionReader(file, 0, f.FileSizeBytes()), l, visit); err != nil {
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

// WritePositions writes a file that deletes rows of a partition.
func (t *Table) WritePositions(partition Partition, positions Positions) (iceberg.DataFile, error) {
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
	return t.Write(NewFile{iceberg.EntryContentPosDeletes, partition, positionsLayout, sorted})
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
