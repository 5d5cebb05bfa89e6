package store

import (
	"context"
	"math"
	"sync"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// uploadGate keeps records from readers until the object store has them. It is for a store whose disk is lost with its
// process: what was not uploaded is gone then, and its offsets are given again, so nobody must have acted on it.
//
// The ends of all queues are noted before each upload takes its cut, and become the readers' limits when that cut is
// uploaded. The position of a batch would not do, since a batch of a transaction may be uploaded without its commit.
type uploadGate struct {
	mu       sync.Mutex
	ends     map[queue.ID]queueEnds
	isExempt func(queue.ID) bool
	moved    chan struct{} // is closed and replaced after each upload
}

type queueEnds struct{ highWatermark, lastStable int64 }

func newUploadGate() *uploadGate {
	return &uploadGate{isExempt: func(queue.ID) bool { return false }, moved: make(chan struct{})}
}

// ExemptFromUploadGate names the queues whose records may be read before they are uploaded. That only matters with a lease.
func (s *Store) ExemptFromUploadGate(isExempt func(queue.ID) bool) {
	if s.gate != nil {
		s.gate.mu.Lock()
		defer s.gate.mu.Unlock()
		s.gate.isExempt = isExempt
	}
}

// noteEnds returns a function that lets readers have all that they could read now.
func (s *Store) noteEnds() (open func()) {
	ends := make(map[queue.ID]queueEnds, s.queues.Len())
	for _, q := range s.queues.IDs() {
		if state, lastStable, ok := s.queues.GetWithLastStable(q); ok {
			ends[q] = queueEnds{state.HighWatermark, lastStable}
		}
	}

	return func() {
		g := s.gate
		g.mu.Lock()
		defer g.mu.Unlock()
		close(g.moved)
		g.ends, g.moved = ends, make(chan struct{})
	}
}

// limit returns the offset up to which a cursor may read.
func (g *uploadGate) limit(c Cursor) int64 {
	g.mu.Lock()
	ends, isExempt := g.ends[c.Queue], g.isExempt
	g.mu.Unlock()

	switch {
	case isExempt(c.Queue):
		return math.MaxInt64
	case c.ReadCommitted:
		return ends.lastStable
	}
	return ends.highWatermark
}

// nextMove returns a channel that is closed after the next upload. It is nil without a gate.
func (g *uploadGate) nextMove() <-chan struct{} {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.moved
}

// readableEnd returns how far a cursor may read in a queue that ends at an offset. It asks for an upload if that is less.
func (s *Store) readableEnd(c Cursor, end int64) int64 {
	if s.gate == nil || c.Offset >= end {
		return end
	}

	limit := s.gate.limit(c)
	if limit < end {
		s.tier.Hurry()
	}
	return min(limit, end)
}

// HasLease reports whether records only last once the object store has them.
func (s *Store) HasLease() bool { return s.gate != nil }

// AwaitUpload returns when the object store has all that is durable now. Without a lease it returns at once.
func (s *Store) AwaitUpload(ctx context.Context) error {
	if s.gate == nil {
		return nil
	}

	for durable := s.dir.Log.Durable(); ; {
		moved := s.gate.nextMove()
		if s.tier.UploadedEnd(commitlog.StoreMain) >= durable {
			return nil
		}

		s.tier.Hurry()
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
