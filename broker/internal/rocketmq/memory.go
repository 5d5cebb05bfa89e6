package rocketmq

import (
	"context"
	"sync"
	"sync/atomic"
)

// requestMemory limits the bytes of all requests that are being read or served. It has two pools of the same size.
//
// A request first takes what its client can send without being asked for more. gRPC buffers that much anyway, so waiting
// would save nothing, and a request that does not fit is refused. One connection gets a quarter of this pool. Large requests
// leave a quarter to small ones.
//
// The rest of a large request is taken from the second pool piece by piece, as it arrives, and waits for room. One request
// at a time may exceed the pool. Otherwise all could wait for each other, each with a part of its bytes.
type requestMemory struct {
	poolSize int64
	first    atomic.Int64

	mu          sync.Mutex
	rest        int64
	overdrawnBy *reservation
	freed       chan struct{} // is closed when rest shrinks; nil while nobody waits
}

func (m *requestMemory) used() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.first.Load() + m.rest
}

// reservation is the memory of one request.
type reservation struct {
	memory      *requestMemory
	conn        *connection
	first, rest int64
}

// takeFirst takes bytes from the first pool, and reports whether it had them. They count until release in either case.
func (r *reservation) takeFirst(n int64) bool {
	limit := r.memory.poolSize
	if n > streamWindow {
		limit -= limit / 4
	}

	r.first += n
	ofAll, ofConnection := r.memory.first.Add(n), r.conn.requestBytes.Add(n)
	return ofAll <= limit && ofConnection <= r.memory.poolSize/4
}

// takeMore waits for bytes of the second pool.
func (r *reservation) takeMore(ctx context.Context, n int64) error {
	m := r.memory
	for {
		m.mu.Lock()
		fits := m.rest+n <= m.poolSize
		if !fits && m.overdrawnBy == nil {
			m.overdrawnBy = r
		}
		if fits || m.overdrawnBy == r {
			m.rest += n
			r.rest += n
			m.mu.Unlock()
			return nil
		}

		if m.freed == nil {
			m.freed = make(chan struct{})
		}
		freed := m.freed
		m.mu.Unlock()

		select {
		case <-freed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// giveBack returns bytes to the second pool.
func (r *reservation) giveBack(n int64) {
	m := r.memory
	m.mu.Lock()
	defer m.mu.Unlock()

	m.rest -= n
	r.rest -= n
	if r.rest == 0 && m.overdrawnBy == r {
		m.overdrawnBy = nil
	}
	if m.freed != nil {
		close(m.freed)
		m.freed = nil
	}
}

// release returns all memory. The reservation can be used again.
func (r *reservation) release() {
	if r.first > 0 {
		r.memory.first.Add(-r.first)
		r.conn.requestBytes.Add(-r.first)
		r.first = 0
	}
	if r.rest > 0 {
		r.giveBack(r.rest)
	}
}
