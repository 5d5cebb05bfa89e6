package connectpb

import (
	"math/bits"
	"sync"

	"google.golang.org/grpc/mem"
)

// Buffers is the pool of the memory for rows. All streams of the process share it.
var Buffers mem.BufferPool = &bufferPool{}

// bufferPool keeps buffers by their capacity, which is rounded down to a power of two. Unlike gRPC's pool it does not
// clear buffers, and it accepts buffers that have grown since they were taken.
type bufferPool struct {
	bySize [maxSizeBits - minSizeBits + 1]sync.Pool // of *[]byte, from 1<<minSizeBits bytes on
}

const (
	minSizeBits = 10 // 1 KiB
	maxSizeBits = 23 // 8 MiB; larger buffers are left to the garbage collector
)

// Get returns a buffer of the given length. Its content is arbitrary.
func (p *bufferPool) Get(length int) *[]byte {
	sizeBits := max(bits.Len(uint(max(length, 1)-1)), minSizeBits) // rounded up
	if sizeBits > maxSizeBits {
		b := make([]byte, length)
		return &b
	}

	if b, ok := p.bySize[sizeBits-minSizeBits].Get().(*[]byte); ok {
		*b = (*b)[:length]
		return b
	}
	b := make([]byte, length, 1<<sizeBits)
	return &b
}

// Put returns a buffer to the pool.
func (p *bufferPool) Put(b *[]byte) {
	sizeBits := bits.Len(uint(cap(*b))) - 1 // rounded down
	if sizeBits < minSizeBits || sizeBits > maxSizeBits {
		return
	}
	p.bySize[sizeBits-minSizeBits].Put(b)
}
