package lake

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strconv"

	"github.com/klauspost/compress/s2"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/compress/snappy"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Keys of a file's metadata.
const (
	metaTopic     = "penstock.topic"
	metaPartition = "penstock.partition"
	metaFirst     = "penstock.first.offset"
	metaLast      = "penstock.last.offset"
	metaRows      = "penstock.rows"
	metaHistory   = "penstock.history"
)

const (
	stageRows     = 128      // rows staged as values before they go into the column buffers
	pageBytes     = 32 << 10 // of a column, before compression; required columns take it at once
	dictionaryMax = 256 << 10
	rowGroupBytes = 64 << 20 // a row group in memory is never larger, whatever the budget
	columnFixed   = 24 << 10 // what a column takes beyond what its writer says (TestMemoryOfOpenFiles)
)

var codecs = map[string]compress.Codec{
	"snappy": &fastSnappy{}, "zstd": &parquet.Zstd, "gzip": &parquet.Gzip, "none": &parquet.Uncompressed,
}

// fastSnappy is Snappy at the level of its original implementation. That of the library takes twice as long.
type fastSnappy struct{ snappy.Codec }

func (*fastSnappy) Encode(dst, src []byte) ([]byte, error) {
	return s2.EncodeSnappy(dst[:cap(dst)], src), nil
}

// parquetFile writes a file as Parquet.
type parquetFile struct {
	*file
	rows *rows
	pw   *parquet.GenericWriter[any]
}

func newParquetFile(base *file, l *layout, codec compress.Codec) *parquetFile {
	f := &parquetFile{file: base, rows: newRows(l, base.tp.Topic, base.history)}
	f.pw = parquet.NewGenericWriter[any](f.out, l.parquet,
		parquet.Compression(codec),
		parquet.PageBufferSize(pageBytes),
		parquet.DictionaryMaxBytes(dictionaryMax),
		parquet.DataPageStatistics(false), // would put whole values into page headers; the column index has short ones
		parquet.CreatedBy("penstock", Version, "lake"),
	)
	return f
}

func (f *parquetFile) fixed() int64 { return int64(len(f.rows.cols)) * columnFixed }

func (f *parquetFile) stage(r *connectapi.Record) (int, error) {
	err := f.rows.add(r)
	return f.rows.n, err
}

// drain copies staged rows into the column buffers (I6), and writes a row group that has become large.
func (f *parquetFile) drain() error {
	if f.rows.n == 0 {
		return nil
	}
	for i, c := range f.pw.ColumnWriters() {
		if _, err := c.WriteRowValues(f.rows.values(i)); err != nil {
			return fmt.Errorf("writing %s of %s: %w", f.rows.layout.parquet.Columns()[i], f.name(), err)
		}
	}
	f.rows.reset()
	f.mem = f.fixed() + f.pw.Size() - f.out.n
	if f.mem > rowGroupBytes {
		return f.spill()
	}
	return nil
}

// spill writes what is in memory as a row group.
func (f *parquetFile) spill() error {
	if err := f.pw.Flush(); err != nil {
		return fmt.Errorf("writing a row group of %s: %w", f.name(), err)
	}
	f.mem = f.fixed()
	return nil
}

func (f *parquetFile) close() error {
	if err := f.drain(); err != nil {
		return err
	}
	f.pw.SetKeyValueMetadata(metaTopic, f.tp.Topic)
	f.pw.SetKeyValueMetadata(metaPartition, strconv.Itoa(int(f.tp.Partition)))
	f.pw.SetKeyValueMetadata(metaFirst, strconv.FormatInt(f.first, 10))
	f.pw.SetKeyValueMetadata(metaLast, strconv.FormatInt(f.last, 10))
	f.pw.SetKeyValueMetadata(metaRows, strconv.Itoa(f.n))
	f.pw.SetKeyValueMetadata(metaHistory, f.history)
	if err := f.closeWriter(); err != nil {
		return fmt.Errorf("ending %s: %w", f.name(), err)
	}
	f.pw, f.rows = nil, nil
	return nil
}

// put makes a finished file appear, under a longer name if its own is taken by other rows.
func (f *parquetFile) put(ctx context.Context, s store, pad int) error {
	n := fileName{tp: f.tp, first: f.first, last: f.last, pad: pad}
	for {
		path := f.dir + "/" + n.String()
		err := f.up.publish(ctx, path)
		if !errors.Is(err, fs.ErrExist) {
			return err
		}

		there, err := lookUp(ctx, s, path)
		if err != nil {
			return err
		}
		switch {
		case f.same(there):
			return nil
		case n.history == "" && there != nil && there.of(f.tp) && there.history != f.history && f.history != "":
			n.history = f.history
		case !n.toLast:
			n.toLast = true
		default:
			return fmt.Errorf("publishing %s: %s is there already and holds other rows: does another connector write here?", f.name(), path)
		}
	}
}

// same reports whether a file that is there is this one: published before, by a call whose answer was lost, or by an
// earlier run.
func (f *parquetFile) same(e *existing) bool {
	return e != nil && e.of(f.tp) && e.history == f.history && e.first == f.first && e.last == f.last && e.rows == f.n && e.size == f.out.n
}
