package kafka

import (
	"bytes"
	"math/bits"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/twmb/franz-go/pkg/kgo"
)

// recordPool keeps the memory into which consumers decompress and decode batches. kgo.Record.Recycle puts it back.
// Without it the garbage collector's work on records is a third of what a sink costs.
//
// All clients share one decompressor, so all take its buffers from here. Only sinks put memory back; the records of
// other clients may be kept.
type recordPool struct {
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
	_ kgo.PoolRecords         = (*recordPool)(nil)
	_ kgo.PoolDecompressBytes = (*recordPool)(nil)
)

// GetRecords returns a slice with room for n records, or nil if such slices are not kept.
func (p *recordPool) GetRecords(n int) []kgo.Record {
	if n < minPooledRecords || n > maxPooledRecords {
		return nil
	}
	return p.records.get(n)
}

// PutRecords takes a slice back whose records are cleared.
func (p *recordPool) PutRecords(records []kgo.Record) {
	if cap(records) >= minPooledRecords && cap(records) <= maxPooledRecords {
		p.records.put(records)
	}
}

// GetDecompressBytes returns a buffer for the records of a batch. The client replaces it if it is too small.
func (p *recordPool) GetDecompressBytes(compressed []byte, codec kgo.CompressionCodecType) []byte {
	const usualRatio, maxRatio = 4, 255 // LZ4 can't compress better, whatever its frame claims

	size := uint64(usualRatio * len(compressed))
	switch {
	case codec == kgo.CodecSnappy && !bytes.HasPrefix(compressed, javaSnappyMagic):
		exact, _ := s2.DecodedLen(compressed) // the client reports the error
		size = uint64(exact)
	case codec == kgo.CodecLz4 && lz4ContentSize(compressed) > 0:
		size = lz4ContentSize(compressed) + bytes.MinRead // a bytes.Buffer with less room would grow
	}
	return p.bytes.get(int(min(size, uint64(maxRatio*len(compressed)), maxPooledBytes)))
}

// javaSnappyMagic begins the Snappy of Java's producers, which does not name its whole size.
var javaSnappyMagic = []byte("\x82SNAPPY\x00")

// PutDecompressBytes returns a buffer to the pool, unless it is too large to keep.
func (p *recordPool) PutDecompressBytes(buffer []byte) {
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
