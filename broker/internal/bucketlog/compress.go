package bucketlog

import (
	"bytes"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// Each run of a pipeline repeats the definition of each table, and its topic keeps those records while the table is idle.
// Each record is a batch of its own, so only the compression of a whole pack removes the repetition. Only a store with a
// lease compresses its packs, since other stores read single blocks of packs.

// maxCompressedFrame is the average size of frames up to which a pack is compressed. The batches of a load or a backlog
// are larger and already compressed, so a second pass would only slow them down.
const maxCompressedFrame = 8 << 10

// The options are valid, so there is no error.
var (
	packEncoder = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false))
		return e
	})
	packDecoder = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true))
		return d
	})
)

// compress returns the content of a pack with some number of frames as it is to be stored, and notes that in the pack.
func (p *pack) compress(content [][]byte, frames int) [][]byte {
	if p.dataSize > int64(frames)*maxCompressedFrame {
		return content
	}

	compressed := packEncoder().EncodeAll(bytes.Join(content, nil), nil)
	if int64(len(compressed)) >= p.size() {
		return content
	}
	p.compressedSize = int64(len(compressed))
	return [][]byte{compressed}
}

// decompress returns the content of a pack from its stored bytes, or false if those are damaged.
func (p *pack) decompress(stored []byte) (content []byte, ok bool) {
	if p.compressedSize == 0 {
		return stored, true
	}
	content, err := packDecoder().DecodeAll(stored, make([]byte, 0, p.size()))
	return content, err == nil && int64(len(content)) == p.size()
}
