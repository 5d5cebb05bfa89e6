package parquetfile

import (
	"math/bits"
	"sync"
)

// Some programs write a whole column of a row group as one page, of many megabytes. The library copies each page into memory of
// its own. If the stored and the decompressed page were left to the garbage collector, they would double the heap.

// bufferPools has buffers by their capacities, which are the powers of two.
var bufferPools [bits.UintSize]sync.Pool

// takeBuffer returns a buffer with any content.
func takeBuffer(size int) []byte {
	power := bits.Len(uint(max(size, 1) - 1))
	if free, isFree := bufferPools[power].Get().(*[]byte); isFree {
		return (*free)[:size]
	}
	return make([]byte, size, 1<<power)
}

// freeBuffer returns a buffer from takeBuffer to its pool. It ignores nil.
func freeBuffer(b []byte) {
	if b != nil {
		bufferPools[bits.Len(uint(cap(b)-1))].Put(&b)
	}
}
