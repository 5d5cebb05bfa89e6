package lake

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/jsonvalue"
)

const (
	// lineBufferBytes is the largest buffer that a file keeps between batches.
	lineBufferBytes = 64 << 10

	// gzipBytes is about how much memory a gzip writer takes.
	gzipBytes = 1 << 20
)

// lineFile writes a file with one line for each value.
type lineFile struct {
	*file
	extension   string
	appendValue func(dst []byte, v connectapi.Value) ([]byte, error)

	buffer     []byte
	staged     int // lines in buffer
	writer     io.Writer
	compressor *gzip.Writer // may be nil
	hash       hash.Hash    // of the file's bytes
}

func newLineFile(base *file, cfg *Config) *lineFile {
	f := &lineFile{file: base, hash: sha256.New()}
	f.writer = io.MultiWriter(f.out, f.hash)

	if cfg.format() == jsonFormat {
		f.extension, f.appendValue = ".json", jsonLine{NumericDecimals: cfg.Decimals == "NUMERIC"}.append
	} else {
		f.extension, f.appendValue = ".bin", appendBytes
	}

	if cfg.LineCodec == "gzip" {
		f.compressor = gzip.NewWriter(f.writer)
		f.writer = f.compressor
		f.extension += ".gz"
	}
	return f
}

// jsonLine writes JSON without line breaks.
type jsonLine jsonvalue.Format

func (l jsonLine) append(dst []byte, v connectapi.Value) ([]byte, error) {
	if v.Schema() != nil {
		return jsonvalue.Format(l).Append(dst, v)
	}

	buffer := bytes.NewBuffer(dst)
	err := json.Compact(buffer, v.Encoded())
	return buffer.Bytes(), err
}

func appendBytes(dst []byte, v connectapi.Value) ([]byte, error) {
	if s := v.Schema(); s == nil || s.Type() != connectapi.TypeBytes {
		return nil, errors.New("the value is not bytes, which ByteArrayFormat needs: set value.converter=ByteArrayConverter")
	}
	return append(dst, v.Encoded()...), nil
}

func (f *lineFile) stage(r *connectapi.Record) (int, error) {
	buffer, err := f.appendValue(f.buffer, r.Value)
	if err != nil {
		return 0, connectapi.DataError(err)
	}

	buffer = append(buffer, '\n')
	f.buffer = buffer
	f.staged++
	return f.staged, nil
}

func (f *lineFile) drain() error {
	if _, err := f.writer.Write(f.buffer); err != nil {
		return fmt.Errorf("writing %s: %w", f.name(), err)
	}

	f.buffer, f.staged = f.buffer[:0], 0
	if cap(f.buffer) > lineBufferBytes {
		f.buffer = nil
	}
	return nil
}

func (f *lineFile) spill() error { return f.drain() }

func (f *lineFile) fixed() int64 {
	if f.compressor != nil {
		return lineBufferBytes + gzipBytes
	}
	return lineBufferBytes
}

func (f *lineFile) close() error {
	if err := f.drain(); err != nil || f.compressor == nil {
		return err
	}
	if err := f.compressor.Close(); err != nil {
		return fmt.Errorf("ending %s: %w", f.name(), err)
	}
	return nil
}

func (f *lineFile) put(ctx context.Context, s store, pad int) error {
	if f.n == 0 { // all its records have failed
		return nil
	}

	sum := f.hash.Sum(nil)
	name := fileName{tp: f.tp, first: f.first, pad: pad}.withoutExtension()
	longName := fmt.Sprintf("%s-%0*d+%x", name, pad, f.last, sum[:8])
	for _, name := range []string{name, longName} {
		path := f.dir + "/" + name + f.extension
		if err := f.up.publish(ctx, path); !errors.Is(err, fs.ErrExist) {
			return err
		}

		isSame, err := f.equals(ctx, s, path)
		if err != nil {
			return fmt.Errorf("reading file %s: %w", path, err)
		}
		if isSame {
			return nil
		}
	}
	return fmt.Errorf("publishing %s: %s is there already with other content; move it away", f.name(), longName)
}

// equals reports whether a published file has the bytes of this one.
func (f *lineFile) equals(ctx context.Context, s store, path string) (_ bool, err error) {
	other, err := s.open(ctx, path)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, other.Close()) }()
	if other.Size() != f.out.n {
		return false, nil
	}

	const requestBytes = 4 << 20 // each read of an object is a request
	otherHash := sha256.New()
	_, err = io.CopyBuffer(otherHash, io.NewSectionReader(other, 0, other.Size()), make([]byte, requestBytes))
	return bytes.Equal(otherHash.Sum(nil), f.hash.Sum(nil)), err
}
