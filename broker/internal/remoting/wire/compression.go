package wire

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/penstockio/penstock/internal/limits/lz4check"
)

// The algorithms in bits 8 to 10 of a message's sysFlag. Old clients know only zlib, and leave the bits 0.
const (
	algorithmDefault = 0
	algorithmLZ4     = 1
	algorithmZstd    = 2
	algorithmZlib    = 3
)

const maxZstdWindow = 8 << 20

// zlibReaders keeps readers, since each is many times as large as most bodies.
var zlibReaders sync.Pool

// Decompress returns the plain body of a compressed message, or an error if that has more than limit bytes.
func Decompress(body []byte, sysFlag int32, limit int) ([]byte, error) {
	reader, release, err := newDecompressor(body, sysFlag>>8&7)
	if err != nil {
		return nil, err
	}
	defer release()

	plain, err := io.ReadAll(io.LimitReader(reader, int64(limit)+1))
	if err == nil && len(plain) > limit {
		return nil, fmt.Errorf("it has more than %d bytes when it is decompressed", limit)
	}
	return plain, err
}

func newDecompressor(body []byte, algorithm int32) (_ io.Reader, release func(), err error) {
	compressed := bytes.NewReader(body)
	switch algorithm {
	case algorithmLZ4:
		return lz4.NewReader(compressed), func() {}, lz4check.Check(body)

	case algorithmZstd:
		reader, err := zstd.NewReader(compressed, zstd.WithDecoderConcurrency(1),
			zstd.WithDecoderMaxWindow(maxZstdWindow))
		if err != nil {
			return nil, nil, err
		}
		return reader, reader.Close, nil

	case algorithmDefault, algorithmZlib:
		reader, isKept := zlibReaders.Get().(io.ReadCloser)
		if isKept {
			err = reader.(zlib.Resetter).Reset(compressed, nil)
		} else {
			reader, err = zlib.NewReader(compressed)
		}
		return reader, func() { zlibReaders.Put(reader) }, err
	}
	return nil, nil, fmt.Errorf("its compression has the unknown number %d", algorithm)
}
