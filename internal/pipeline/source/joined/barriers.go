package joined

import (
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/source/documents"
)

// hold is a barrier that waits for the changes up to a mark of the queue.
type hold struct {
	barrier, mark int64
}

// Barrier returns the last barrier that all records of the documents so far satisfy, or 0.
func (d *Document) Barrier() int64 { return d.stored.Barrier }

// HoldBarrier is called when the other tables get a barrier. Of the holds in between the first and the last, none is needed.
func (s *Set) HoldBarrier(barrier int64) {
	for _, d := range s.all {
		d.holds = append(d.holds[:min(len(d.holds), 1)], hold{barrier, d.Queue.Mark()})
		d.releaseBarriers()
	}
}

func (d *Document) releaseBarriers() {
	for len(d.holds) > 0 && d.Queue.HasPassed(d.holds[0].mark) && !d.stream.HasQueuedLoad() {
		d.stored.Barrier, d.holds = d.holds[0].barrier, d.holds[1:]
		d.stream.Describe()
	}
}

// pace keeps tasks from getting far ahead of the targets, since later changes would wait behind their documents in the topic. The
// documents of tasks are sent in windows. Each ends with a barrier, and the worker says when the targets have committed that.
type pace struct {
	size int               // of a window; 0: minWindow
	sent documents.Backlog // in the present one

	open []window // that are not committed yet
}

type window struct {
	barrier int64 // 0 if it has none
	endedAt time.Time
	sent    documents.Backlog
}

const (
	minWindow, maxWindow = 2000, 200_000
	maxOpenWindows       = 2

	// Windows grow while they are committed sooner than in fastCommit, and shrink if that takes more than slowCommit.
	fastCommit, slowCommit = time.Second, 2 * time.Second

	windowPatience = 10 * time.Second // for a worker that says nothing
)

func (p *pace) hasRoom(now time.Time) bool {
	p.expire(now)
	return len(p.open) < maxOpenWindows
}

// expire forgets the windows for whose commits nothing waits any longer.
func (p *pace) expire(now time.Time) {
	p.open = slices.DeleteFunc(p.open, func(w window) bool {
		return now.Sub(w.endedAt) > windowPatience || w.barrier == 0 && now.Sub(w.endedAt) > slowCommit
	})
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

// endWindowIfDue ends a window that is full. It also ends the last window of a large fan-out, so that the backlog lasts until the
// targets have its documents. A few documents are not worth a barrier, which costs a lake a commit.
func (s *Set) endWindowIfDue(d *Document) {
	switch p := &d.pace; {
	case p.sent.Documents >= max(p.size, minWindow):
		s.endWindow(d)
	case d.Queue.HasTasks():
	case p.sent.Documents >= minWindow, p.sent.Documents > 0 && len(p.open) > 0:
		s.endWindow(d)
	default:
		p.sent = documents.Backlog{}
	}
}

// endWindow sends the barrier of a window. Its number stays below those that the stream has yet to satisfy. They count
// milliseconds, so there are enough in between.
func (s *Set) endWindow(d *Document) {
	p := &d.pace
	last := max(d.stream.OwnBarrier(), d.stored.Barrier)
	w := window{barrier: last + 1, endedAt: time.Now(), sent: p.sent}
	if s.Host.AskedBarrier() == w.barrier || slices.ContainsFunc(d.holds, func(h hold) bool { return h.barrier == w.barrier }) {
		w.barrier = 0
	} else {
		d.stream.SendOwnBarrier(w.barrier)
	}
	p.sent, p.open = documents.Backlog{}, append(p.open, w)
}

// NoteCommitted gets the last barrier that all targets have committed in each topic. That sets the pace of large fan-outs.
func (s *Set) NoteCommitted(barriers map[string]int64) {
	for _, d := range s.all {
		d.pace.commit(barriers[d.Topic()], time.Now())
	}
}

// Backlog returns the documents that wait to be read, and those of large fan-outs that the targets have not committed yet.
func (d *Document) Backlog(now time.Time) documents.Backlog {
	backlog := d.Queue.Backlog()
	if d.Queue.HasTasks() {
		backlog.Add(d.pace.sent)
	}

	d.pace.expire(now)
	for _, w := range d.pace.open {
		backlog.Add(w.sent)
	}
	return backlog
}
