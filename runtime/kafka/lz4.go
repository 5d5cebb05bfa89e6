package kafka

import (
	"bytes"
	"encoding/binary"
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

// lz4ContentSize returns the size that an LZ4 frame claims for its content, or 0 if it names none.
func lz4ContentSize(frame []byte) uint64 {
	const flagsOffset, hasSizeFlag, sizeOffset = 4, 0x08, 6
	if len(frame) < sizeOffset+8 || frame[flagsOffset]&hasSizeFlag == 0 {
		return 0
	}
	return binary.LittleEndian.Uint64(frame[sizeOffset:])
}
