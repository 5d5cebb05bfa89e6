package lake

import (
	"context"
	"errors"
	"fmt"
	"io"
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

// file is a Parquet file being written.
type file struct {
	tp          connectapi.TopicPartition
	history     string
	dir         string
	first, last int64
	n           int
	rows        *rows
	up          upload
	out         *counter
	pw          *parquet.GenericWriter[any]
	mem         int64
	finished    bool
	published   bool
}

type counter struct {
	w io.Writer
	n int64
}

func (c *counter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}

func newFile(tp connectapi.TopicPartition, at slotKey, up upload, codec compress.Codec) *file {
	out := &counter{w: up}
	f := &file{tp: tp, history: at.history, dir: at.dir(), rows: newRows(at.layout, tp.Topic, at.history), up: up, out: out}
	f.pw = parquet.NewGenericWriter[any](out, at.layout.parquet,
		parquet.Compression(codec),
		parquet.PageBufferSize(pageBytes),
		parquet.DictionaryMaxBytes(dictionaryMax),
		parquet.DataPageStatistics(false), // would put whole values into page headers; the column index has short ones
		parquet.CreatedBy("penstock", Version, "lake"),
	)
	f.mem = f.fixed()
	return f
}

func (f *file) fixed() int64 { return int64(len(f.rows.cols)) * columnFixed }

// add takes a record; an error is the record's (I5).
func (f *file) add(r *connectapi.Record) error {
	if err := f.rows.add(r); err != nil {
		return err
	}
	if f.n == 0 {
		f.first = r.Original.Offset
	}
	f.last = r.Original.Offset
	f.n++
	return nil
}

// drain copies staged rows into the column buffers (I6), and writes a row group that has become large.
func (f *file) drain() error {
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
func (f *file) spill() error {
	if err := f.pw.Flush(); err != nil {
		return fmt.Errorf("writing a row group of %s: %w", f.name(), err)
	}
	f.mem = f.fixed()
	return nil
}

func (f *file) name() string {
	return fmt.Sprintf("the file of offsets from %d in %s", f.first, f.dir)
}

func (f *file) finish() error {
	if f.finished {
		return nil
	}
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
	f.pw, f.rows, f.mem = nil, nil, 0
	f.finished = true
	return nil
}

// publish makes a finished file appear, under a longer name if its own is taken by other rows.
func (f *file) publish(ctx context.Context, s store, pad int) error {
	if f.published {
		return nil
	}

	n := fileName{tp: f.tp, first: f.first, last: f.last, pad: pad}
	for {
		path := f.dir + "/" + n.String()
		err := f.up.publish(ctx, path)
		if !errors.Is(err, fs.ErrExist) {
			f.published = err == nil
			return err
		}

		there, err := lookUp(ctx, s, path)
		if err != nil {
			return err
		}
		switch {
		case f.same(there):
			f.published = true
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
func (f *file) same(e *existing) bool {
	return e != nil && e.of(f.tp) && e.history == f.history && e.first == f.first && e.last == f.last && e.rows == f.n && e.size == f.out.n
}
