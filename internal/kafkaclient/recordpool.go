package kafkaclient

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/twmb/franz-go/pkg/kgo"
)

// RecordPool keeps the memory into which consumers decompress and decode batches. kgo.Record.Recycle puts it back.
// Without it the garbage collector's work on records is a third of what a sink costs.
//
// Clients that share a decompressor all take its buffers from here. Records that are not recycled may be kept.
type RecordPool struct {
	records slicePool[kgo.Record]
	bytes   slicePool[byte]
}

// Very small and very large slices are not kept.
const (
	minPooledRecords = 9
	maxPooledRecords = 1 << 15
	maxPooledBytes   = 32 << 20
)

var (
	_ kgo.PoolRecords         = (*RecordPool)(nil)
	_ kgo.PoolDecompressBytes = (*RecordPool)(nil)
)

// GetRecords returns a slice with room for n records, or nil if such slices are not kept.
func (p *RecordPool) GetRecords(n int) []kgo.Record {
	if n < minPooledRecords || n > maxPooledRecords {
		return nil
	}
	return p.records.get(n)
}

// PutRecords takes a slice back whose records are cleared.
func (p *RecordPool) PutRecords(records []kgo.Record) {
	if cap(records) >= minPooledRecords && cap(records) <= maxPooledRecords {
		p.records.put(records)
	}
}

// GetDecompressBytes returns a buffer for the records of a batch. The client replaces it if it is too small.
func (p *RecordPool) GetDecompressBytes(compressed []byte, codec kgo.CompressionCodecType) []byte {
	const usualRatio, maxRatio = 4, 255 // LZ4 can't compress better, whatever its frame claims

	size := uint64(usualRatio * len(compressed))
	switch {
	case codec == kgo.CodecSnappy && !bytes.HasPrefix(compressed, javaSnappyMagic):
		exact, _ := s2.DecodedLen(compressed) // the client reports the error
		size = uint64(exact)
	case codec == kgo.CodecLz4 && LZ4ContentSize(compressed) > 0:
		size = LZ4ContentSize(compressed) + bytes.MinRead // a bytes.Buffer with less room would grow
	}
	return p.bytes.get(int(min(size, uint64(maxRatio*len(compressed)), maxPooledBytes)))
}

// javaSnappyMagic begins the Snappy of Java's producers, which does not name its whole size.
var javaSnappyMagic = []byte("\x82SNAPPY\x00")

// PutDecompressBytes returns a buffer to the pool, unless it is too large to keep.
func (p *RecordPool) PutDecompressBytes(buffer []byte) {
	if cap(buffer) > 0 && cap(buffer) <= maxPooledBytes {
		p.bytes.put(buffer)
	}
}

// slicePool keeps slices by their capacity, in classes of powers of two.
type slicePool[T any] struct {
	classes [32]sync.Pool
}

// get returns a slice with a capacity of n or more.
func (p *slicePool[T]) get(n int) []T {
	class := bits.Len(uint(max(n, 1) - 1))
	if kept, ok := p.classes[class].Get().(*[]T); ok {
		return *kept
	}
	return make([]T, 1<<class)
}

func (p *slicePool[T]) put(slice []T) {
	class := bits.Len(uint(cap(slice))) - 1 // the largest one for which the capacity is enough
	p.classes[class].Put(&slice)
}

// LZ4ContentSize returns the size that an LZ4 frame claims for its content, or 0 if it names none.
func LZ4ContentSize(frame []byte) uint64 {
	const flagsOffset, hasSizeFlag, sizeOffset = 4, 0x08, 6
	if len(frame) < sizeOffset+8 || frame[flagsOffset]&hasSizeFlag == 0 {
		return 0
	}
	return binary.LittleEndian.Uint64(frame[sizeOffset:])
}
