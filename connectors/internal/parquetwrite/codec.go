package parquetwrite

import (
	"runtime"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/compress/gzip"
	"github.com/parquet-go/parquet-go/format"
)

// Codec is a compression of pages.
type Codec format.CompressionCodec

// The codecs that can be written.
const (
	Uncompressed = Codec(format.Uncompressed)
	Snappy       = Codec(format.Snappy)
	Gzip         = Codec(format.Gzip)
	Zstd         = Codec(format.Zstd)
)

// zstdEncoder has the first level, since the others take much longer and gain little on columns. Its window is as large as a page.
var zstdEncoder = sync.OnceValues(func() (*zstd.Encoder, error) {
	const windowBytes, maxEncoders = 512 << 10, 16
	return zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithEncoderConcurrency(min(runtime.GOMAXPROCS(0), maxEncoders)),
		zstd.WithWindowSize(windowBytes),
		zstd.WithZeroFrames(true),
		zstd.WithAllLitEntropyCompression(true))
})

var gzipCodec = gzip.Codec{Level: gzip.DefaultCompression}

// compress returns a page in the memory of dst.
func (c Codec) compress(dst, page []byte) ([]byte, error) {
	switch c {
	case Snappy:
		return s2.EncodeSnappy(dst[:cap(dst)], page), nil
	case Gzip:
		return gzipCodec.Encode(dst[:0], page)
	case Zstd:
		encoder, err := zstdEncoder()
		if err != nil {
			return nil, err
		}
		return encoder.EncodeAll(page, dst[:0]), nil
	}
	return append(dst[:0], page...), nil
}
