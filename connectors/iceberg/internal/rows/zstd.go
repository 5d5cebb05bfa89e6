package rows

import (
	"runtime"
	"sync"

	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/klauspost/compress/zstd"
)

// zstdLevel is the level of new files. Beyond the first one, zstd takes much longer and gains little on columns.
const zstdLevel = 1

// The library's encoders take 8 MB each for a window that no page fills, and it allocates them again after a garbage collection.
func init() {
	codec, _ := compress.GetCodec(compress.Codecs.Zstd) // the library has registered it
	if whole, isWhole := codec.(wholeCodec); isWhole {
		compress.RegisterCodec(compress.Codecs.Zstd, pageZstd{whole})
	}
}

type wholeCodec interface {
	compress.ErrorCodec
	compress.StreamingCodec
}

// pageZstd is the library's codec with smaller encoders for zstdLevel.
type pageZstd struct{ wholeCodec }

var pageEncoder = sync.OnceValues(func() (*zstd.Encoder, error) {
	const windowBytes, maxEncoders = 512 << 10, 16
	return zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(zstdLevel)),
		zstd.WithEncoderConcurrency(min(runtime.GOMAXPROCS(0), maxEncoders)),
		zstd.WithWindowSize(windowBytes),
		zstd.WithZeroFrames(true),
		zstd.WithAllLitEntropyCompression(true))
})

func (c pageZstd) EncodeLevel(dst, src []byte, level int) []byte {
	if encoder, err := pageEncoder(); level == zstdLevel && err == nil {
		return encoder.EncodeAll(src, dst[:0])
	}
	return c.wholeCodec.EncodeLevel(dst, src, level)
}
