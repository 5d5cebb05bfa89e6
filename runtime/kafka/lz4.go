package kafka

import (
	"bytes"
	"sync"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
)

// lz4Compressor replaces the LZ4 of the client library, with options that cost less:
//
//   - There is no checksum of the content, as with Java's producers. The batch has one of its own.
//   - Blocks have 256 KiB and not 4 MiB, so that they stay in the CPU's cache.
//   - The frame says how large its content is, so that a sink can decompress it into a buffer that fits.
type lz4Compressor struct{}

var lz4Writers = sync.Pool{New: func() any { return lz4.NewWriter(nil) }}

// Compress returns the records of a batch as an LZ4 frame. After an error the client sends them uncompressed.
func (lz4Compressor) Compress(dst *bytes.Buffer, src []byte, _ ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	w := lz4Writers.Get().(*lz4.Writer)
	defer lz4Writers.Put(w)

	w.Reset(dst)
	err := w.Apply(lz4.ChecksumOption(false), lz4.BlockSizeOption(lz4.Block256Kb), lz4.SizeOption(uint64(len(src))))
	if err == nil {
		_, err = w.Write(src)
	}
	if err != nil || w.Close() != nil {
		return nil, kgo.CodecError
	}
	return dst.Bytes(), kgo.CodecLz4
}
