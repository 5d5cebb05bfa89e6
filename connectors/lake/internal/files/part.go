package files

import (
	"compress/gzip"
	"crypto/sha256"
	"hash"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/connectors/lake/internal/formats"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// zstdWindowBytes is smaller than usual, because many files may be open.
const zstdWindowBytes = 512 << 10

// compressorMemory says about how many bytes a compressor takes.
var compressorMemory = map[string]int64{"gzip": 1 << 20, "zstd": 3 << 20}

// part is the file with the values of records, or one of its side files. Its bytes go from the encoder through the
// compressor, if there is one, to the output.
type part struct {
	format     *formats.Format
	layout     *encoding.Layout
	encoder    encoding.Encoder // nil when the part is closed
	compressor io.WriteCloser   // nil before the first byte
	out        output

	publishedAs string // its path, if it is published
}

func newPart(f *formats.Format, l *encoding.Layout, s store.Store, tempPrefix string) *part {
	p := &part{format: f, layout: l, out: output{store: s, tempPrefix: tempPrefix}}
	if f.Name != formats.Parquet {
		p.out.hash = sha256.New()
	}
	p.encoder = f.NewEncoder(p, l)
	return p
}

// Write takes the bytes of the encoder.
func (p *part) Write(b []byte) (_ int, err error) {
	if p.compressor == nil {
		if p.compressor, err = newCompressor(&p.out, p.format); err != nil {
			return 0, err
		}
	}
	return p.compressor.Write(b)
}

// close writes the rest of the part, and frees its memory.
func (p *part) close(c Contents) error {
	if err := p.encoder.Close(c.metadata()); err != nil {
		return err
	}
	if err := p.compressor.Close(); err != nil {
		return err
	}

	p.encoder, p.compressor = nil, nil
	return nil
}

func newCompressor(out io.Writer, f *formats.Format) (io.WriteCloser, error) {
	switch f.Compression {
	case "gzip":
		return gzip.NewWriterLevel(out, f.CompressionLevel)
	case "zstd":
		return zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(zstdWindowBytes))
	}
	return uncompressed{out}, nil
}

type uncompressed struct{ io.Writer }

func (uncompressed) Close() error { return nil }

// output writes the bytes of a part into an upload, which it begins when the first bytes come.
type output struct {
	store      store.Store
	tempPrefix string

	upload store.Upload
	size   int64
	hash   hash.Hash // of all bytes; nil for Parquet, whose files always say what they hold
}

func (o *output) Write(b []byte) (int, error) {
	if o.upload == nil {
		upload, err := o.store.Create(o.tempPrefix)
		if err != nil {
			return 0, err
		}
		o.upload = upload
	}

	n, err := o.upload.Write(b)
	o.size += int64(n)
	if o.hash != nil {
		_, _ = o.hash.Write(b[:n]) // it never fails
	}
	return n, err
}
