package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"strconv"

	"github.com/parquet-go/parquet-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/connectors/lake/internal/formats"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
	"github.com/penstockio/penstock/internal/format/parquetfile"
)

// The keys under which a file says what it holds: in the footer of Parquet, and in the label of any file.
const (
	metaTopic     = "penstock.topic"
	metaPartition = "penstock.partition"
	MetaFirst     = "penstock.first.offset"
	MetaLast      = "penstock.last.offset"
	MetaRows      = "penstock.rows"
	metaHistory   = "penstock.history"
	metaConnector = "penstock.connector"
)

// Contents says which records a file holds.
type Contents struct {
	Origin      connectapi.TopicPartition
	History     string
	First, Last int64 // offsets
	Rows        int
	Connector   string // that has written it; files of earlier versions have none
}

// hasRecordsOf reports whether both files hold the same records, whichever connectors have written them.
func (c Contents) hasRecordsOf(other Contents) bool {
	other.Connector = c.Connector
	return c == other
}

// hasOriginOf reports whether the offsets of both files are those of the same records.
func (c Contents) hasOriginOf(other Contents) bool {
	return c.Origin == other.Origin && c.History == other.History
}

func (c Contents) metadata() []encoding.Metadata {
	return []encoding.Metadata{
		{Key: metaTopic, Value: c.Origin.Topic},
		{Key: metaPartition, Value: strconv.Itoa(int(c.Origin.Partition))},
		{Key: MetaFirst, Value: strconv.FormatInt(c.First, 10)},
		{Key: MetaLast, Value: strconv.FormatInt(c.Last, 10)},
		{Key: MetaRows, Value: strconv.Itoa(c.Rows)},
		{Key: metaHistory, Value: c.History},
		{Key: metaConnector, Value: c.Connector},
	}
}

// Label returns the metadata as the query of a URL. A store keeps it with the file.
func (c Contents) Label() string {
	values := url.Values{}
	for _, entry := range c.metadata() {
		values.Set(entry.Key, entry.Value)
	}
	return values.Encode()
}

// parseContents reads metadata by its keys. It returns false if this connector has not written it.
func parseContents(get func(key string) string) (Contents, bool) {
	partition, partitionErr := strconv.ParseInt(get(metaPartition), 10, 32)
	first, firstErr := strconv.ParseInt(get(MetaFirst), 10, 64)
	last, lastErr := strconv.ParseInt(get(MetaLast), 10, 64)
	rows, rowsErr := strconv.Atoi(get(MetaRows))

	c := Contents{
		Origin:    connectapi.TopicPartition{Topic: get(metaTopic), Partition: int32(partition)},
		History:   get(metaHistory), // files of earlier versions have none
		First:     first,
		Last:      last,
		Rows:      rows,
		Connector: get(metaConnector),
	}
	return c, errors.Join(partitionErr, firstErr, lastErr, rowsErr) == nil
}

// Published is a file that this connector has published.
type Published struct {
	Contents
	Path    string
	Offsets []int64 // of all rows, in ascending order; nil unless it is Parquet
}

// LookUp returns the file at a path. It returns nil if there is none, or if it does not say what it holds.
func LookUp(ctx context.Context, s store.Store, path string, name formats.Name) (_ *Published, err error) {
	in, err := s.Open(ctx, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("opening file %s: %w", path, err)
	}
	defer func() { err = errors.Join(err, in.Close()) }()

	if name == formats.Parquet {
		return readParquetContents(in, path)
	}

	values, _ := url.ParseQuery(in.Label()) // a wrong one lacks keys
	c, isOurs := parseContents(values.Get)
	if !isOurs {
		return nil, nil
	}
	return &Published{Contents: c, Path: path}, nil
}

func readParquetContents(in store.File, path string) (*Published, error) {
	reader := &errorKeepingReader{r: in}
	f, err := parquet.OpenFile(reader, in.Size(), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		return nil, reader.err // without one, the file is not Parquet
	}

	c, isOurs := parseContents(func(key string) string {
		value, _ := f.Lookup(key)
		return value
	})
	if !isOurs {
		return nil, nil
	}

	offsets, err := readOffsets(reader, in.Size())
	if err != nil {
		return nil, fmt.Errorf("reading offsets of file %s: %w", path, cmp.Or(reader.err, err))
	}
	return &Published{Contents: c, Path: path, Offsets: offsets}, nil
}

// errorKeepingReader keeps the first error of reading. That tells a store which fails from a file which is not Parquet.
type errorKeepingReader struct {
	r   io.ReaderAt
	err error
}

func (r *errorKeepingReader) ReadAt(b []byte, offset int64) (int, error) {
	n, err := r.r.ReadAt(b, offset)
	if err != nil && !errors.Is(err, io.EOF) && r.err == nil {
		r.err = err
	}
	return n, err
}

// readOffsets returns the values of the column __offset.
func readOffsets(in io.ReaderAt, size int64) (offsets []int64, err error) {
	f, err := parquetfile.Open(in, size, nil)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	leaf, ok := f.Schema().Lookup(encoding.OffsetColumn)
	if !ok {
		return nil, fmt.Errorf("there is no column %s", encoding.OffsetColumn)
	}

	offsets = make([]int64, 0, f.NumRows())
	for _, group := range f.RowGroups() {
		if offsets, err = appendIntegers(offsets, group.ColumnChunks()[leaf.ColumnIndex]); err != nil {
			return nil, err
		}
	}
	return offsets, nil
}

func appendIntegers(dst []int64, chunk parquet.ColumnChunk) ([]int64, error) {
	in := parquet.NewColumnChunkValueReader(chunk)
	var values [512]parquet.Value

	for {
		n, err := in.ReadValues(values[:])
		for _, v := range values[:n] {
			dst = append(dst, v.Int64())
		}

		if errors.Is(err, io.EOF) {
			return dst, in.Close()
		}
		if err != nil {
			return nil, errors.Join(err, in.Close())
		}
	}
}
