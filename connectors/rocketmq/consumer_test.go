package rocketmq

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"io"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/penstockio/penstock/connect-api/queue"
)

//tier:norace The tests have one goroutine.

func TestBodiesAreDecompressedUpToALimit(t *testing.T) {
	for name, newWriter := range map[string]func(io.Writer) io.WriteCloser{
		"gzip": func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		"zlib": func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) },
		"lz4":  func(w io.Writer) io.WriteCloser { return lz4.NewWriter(w) },
		"zstd": func(w io.Writer) io.WriteCloser { encoder, _ := zstd.NewWriter(w); return encoder },
	} {
		for size, isValid := range map[int]bool{5000: true, queue.MaxMessageBytes + 1: false} {
			var compressed bytes.Buffer
			w := newWriter(&compressed)
			_, _ = w.Write(make([]byte, size))
			_ = w.Close()

			body, err := decompress(compressed.Bytes())

			if (err == nil) != isValid || isValid && len(body) != size {
				t.Errorf("%d bytes in %s give %d bytes and %v", size, name, len(body), err)
			}
		}
	}
}
