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

// pace keeps tasks from getting far ahead of the targets, since later changes would wait behind their documents in the topic. The
// documents of tasks are sent in windows. Each ends with a barrier, and the worker says when the targets have committed that.
type pace struct {
	size int // of a window; 0: minWindow
	sent int // in the present one

	open []window // that are not committed yet
}

type window struct {
	barrier int64 // 0 if it has none
	endedAt time.Time
}

const (
	minWindow, maxWindow = 2000, 200_000
	maxOpenWindows       = 2

	// Windows grow while they are committed sooner than in fastCommit, and shrink if that takes more than slowCommit.
	fastCommit, slowCommit = time.Second, 2 * time.Second

	windowPatience = 10 * time.Second // for a worker that says nothing
)

func (p *pace) hasRoom(now time.Time) bool {
	p.open = slices.DeleteFunc(p.open, func(w window) bool {
		return now.Sub(w.endedAt) > windowPatience || w.barrier == 0 && now.Sub(w.endedAt) > slowCommit
	})
	return len(p.open) < maxOpenWindows
}

// commit notes that the targets have committed a barrier.
func (p *pace) commit(barrier int64, now time.Time) {
	p.open = slices.DeleteFunc(p.open, func(w window) bool {
		isCommitted := w.barrier != 0 && w.barrier <= barrier
		switch took := now.Sub(w.endedAt); {
		case isCommitted && took < fastCommit:
			p.size = min(max(p.size, minWindow)*5/4, maxWindow)
		case isCommitted && took > slowCommit:
			p.size = p.size * 2 / 3
		}
		return isCommitted
	})
}

// endWindowIfFull sends the barrier of a window. Its number stays below those that the stream has yet to satisfy. They count
// milliseconds, so there are enough in between.
func (r *Replicator) endWindowIfFull(d *document) {
	p, s := &d.pace, d.stream
	if p.sent < max(p.size, minWindow) {
		return
	}

	w := window{barrier: max(s.ownBarrier, d.stored.Barrier) + 1, endedAt: time.Now()}
	isAwaited := func(barrier int64) bool {
		return d.stored.Barrier < barrier && s.ownBarrier < barrier && barrier <= w.barrier
	}
	if isAwaited(r.state.AskedBarrier) || slices.ContainsFunc(d.holds, func(h hold) bool { return isAwaited(h.barrier) }) {
		w.barrier = 0
	} else {
		s.ownBarrier = w.barrier
		r.out.send(s, tablestream.Header{Kind: tablestream.Describe, Position: r.out.position(describeSlot), Barrier: w.barrier}, nil)
	}
	p.sent, p.open = 0, append(p.open, w)
}

// noteCommitted records the last barrier that all targets have committed in each topic. That sets the pace of large fan-outs.
func (s *scanSession) noteCommitted(ctx context.Context, barriers map[string]int64) error {
	r := s.replicator
	return r.errands.do(ctx, errand{run: func(context.Context, Stream) error {
		for _, d := range r.documents.all {
			d.pace.commit(barriers[d.stream.route.Topic], time.Now())
		}
		return nil
	}})
}
