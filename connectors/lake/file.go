package lake

import (
	"context"
	"fmt"
	"io"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// file is a file being written.
type file struct {
	tp          connectapi.TopicPartition
	history     string
	dir         string
	first, last int64
	n           int
	format      fileFormat
	up          upload
	out         *counter
	mem         int64
	finished    bool
	published   bool
}

// fileFormat is the part of a file that depends on format.class.
type fileFormat interface {
	// stage buffers a record and returns how many are staged. An error is the record's (I5).
	stage(r *connectapi.Record) (staged int, err error)
	// drain passes the staged records on, so that nothing refers to their batch (I6).
	drain() error
	// spill writes what is in memory.
	spill() error
	// fixed returns the bytes of memory that spill can't free.
	fixed() int64
	// close writes the end of the file.
	close() error
	// put publishes the file under a free name, unless it is there already. Offsets in names have pad digits.
	put(ctx context.Context, s store, pad int) error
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

func newFile(tp connectapi.TopicPartition, at slotKey, up upload, cfg *Config) *file {
	f := &file{tp: tp, history: at.history, dir: at.dir(), up: up, out: &counter{w: up}}
	if at.layout == lines {
		f.format = newLineFile(f, cfg)
	} else {
		f.format = newParquetFile(f, at.layout, codecs[cfg.Codec])
	}
	f.mem = f.format.fixed()
	return f
}

// add buffers a record and returns how many are staged. An error is the record's (I5).
func (f *file) add(r *connectapi.Record) (staged int, err error) {
	if staged, err = f.format.stage(r); err != nil {
		return 0, err
	}
	if f.n == 0 {
		f.first = r.Original.Offset
	}
	f.last = r.Original.Offset
	f.n++
	return staged, nil
}

func (f *file) name() string {
	return fmt.Sprintf("the file of offsets from %d in %s", f.first, f.dir)
}

func (f *file) finish() error {
	if f.finished {
		return nil
	}
	if err := f.format.close(); err != nil {
		return err
	}
	f.mem, f.finished = 0, true
	return nil
}

// publish makes a finished file appear. It may be called again after an error.
func (f *file) publish(ctx context.Context, s store, pad int) error {
	if f.published {
		return nil
	}
	err := f.format.put(ctx, s, pad)
	f.published = err == nil
	return err
}
