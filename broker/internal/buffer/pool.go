package buffer

import (
	"math/bits"
	"sync"
)

// The sizes of the buffers are powers of two. These are the exponents of the smallest and the largest one.
const (
	smallest = 12 // 4 KiB
	largest  = 22 // 4 MiB; larger buffers are left to the garbage collector
)

// Pool keeps unused buffers. It is safe for concurrent use.
type Pool struct {
	limit int // the most bytes that it keeps

	mu    sync.Mutex
	free  [largest - smallest + 1][][]byte // unused buffers, in a list for each size
	bytes int                              // the size of all unused buffers together
}

// NewPool returns a pool that keeps at most limit bytes.
func NewPool(limit int) *Pool { return &Pool{limit: limit} }

// listFor returns the index of the list with the smallest buffers that hold size bytes.
func listFor(size int) int { return max(bits.Len(uint(max(size, 1)-1)), smallest) - smallest }

// Take returns an empty buffer with room for size bytes. Its memory may hold old data.
func (p *Pool) Take(size int) []byte {
	i := listFor(size)
	if i >= len(p.free) {
		return make([]byte, 0, size)
	}
	if b := p.takeFree(i); b != nil {
		return b
	}
	return make([]byte, 0, 1<<(i+smallest))
}

// takeFree takes a buffer from a list of unused ones. It returns nil if the list is empty.
func (p *Pool) takeFree(i int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.removeLast(i)
}

// removeLast is takeFree for a caller that holds the lock.
func (p *Pool) removeLast(i int) []byte {
	list := p.free[i]
	if len(list) == 0 {
		return nil
	}
	b := list[len(list)-1]
	list[len(list)-1] = nil
	p.free[i] = list[:len(list)-1]
	p.bytes -= cap(b)
	return b
}

// Give returns a buffer to the pool. The caller must not use it any more. The pool leaves the buffer to the garbage
// collector if Take makes no buffers of this size. A full pool drops buffers of the size that takes the most room, so that
// a burst of one size does not keep the others out for ever.
func (p *Pool) Give(b []byte) {
	i := listFor(cap(b))
	if i >= len(p.free) || cap(b) != 1<<(i+smallest) {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.free[i] = append(p.free[i], b[:0])
	p.bytes += cap(b)
	for p.bytes > p.limit {
		p.removeLast(p.fullestList())
	}
}

// fullestList returns the index of the list whose buffers have the most bytes together.
func (p *Pool) fullestList() (fullest int) {
	for i, list := range p.free {
		if len(list)<<i > len(p.free[fullest])<<fullest {
			fullest = i
		}
	}
	return fullest
}

// Grow copies b to a new buffer with room for size bytes, and gives b back to the pool.
func (p *Pool) Grow(b []byte, size int) []byte {
	larger := append(p.Take(size), b...)
	p.Give(b)
	return larger
}
