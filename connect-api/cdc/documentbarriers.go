package cdc

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// hold is a barrier that waits for the changes up to a mark of the queue.
type hold struct {
	barrier, mark int64
}

// holdBarrier is called when the other tables get a barrier. Of the holds in between the first and the last, none is needed.
func (r *Replicator) holdBarrier(d *document) {
	d.holds = append(d.holds[:min(len(d.holds), 1)], hold{r.state.Barrier, d.queue.Mark()})
	r.releaseBarriers(d)
}

func (r *Replicator) releaseBarriers(d *document) {
	for len(d.holds) > 0 && d.queue.HasPassed(d.holds[0].mark) && !d.stream.load.isQueued {
		d.stored.Barrier, d.holds = d.holds[0].barrier, d.holds[1:]
		r.describeLater(d.stream)
		r.board.isOutdated = true
	}
}

// barrierOf returns the last barrier that all records of a stream so far satisfy.
func (r *Replicator) barrierOf(s *tableStream) int64 {
	if s.document == nil {
		return r.state.Barrier
	}
	return min(max(s.document.stored.Barrier, 1), r.state.Barrier) // 0 would say that the source tells nothing
}

// endWindowIfFull sends the barrier of a window. Its number stays below those that the stream has yet to satisfy. They count
// milliseconds, so there are enough in between.
func (r *Replicator) endWindowIfFull(d *document) {
	p, s := &d.pace, d.stream
	if !p.IsFull() {
		return
	}

	next := max(s.ownBarrier, d.stored.Barrier) + 1
	isAwaited := func(barrier int64) bool {
		return d.stored.Barrier < barrier && s.ownBarrier < barrier && barrier <= next
	}
	if isAwaited(r.state.AskedBarrier) || slices.ContainsFunc(d.holds, func(h hold) bool { return isAwaited(h.barrier) }) {
		p.EndWindow(0, time.Now())
		return
	}

	s.ownBarrier = next
	r.out.send(s, tablestream.Header{Kind: tablestream.Describe, Position: r.out.position(describeSlot), Barrier: next}, nil)
	p.EndWindow(next, time.Now())
}

// noteCommitted records the last barrier that all targets have committed in each topic. That sets the pace of large fan-outs.
func (s *scanSession) noteCommitted(ctx context.Context, barriers map[string]int64) error {
	r := s.replicator
	return r.errands.do(ctx, errand{run: func(context.Context, Stream) error {
		for _, d := range r.documents.all {
			d.pace.Commit(barriers[d.stream.route.Topic], time.Now())
		}
		return nil
	}})
}
