package documents

import (
	"slices"
	"time"
)

// Pace keeps tasks from getting far ahead of the targets, since later changes would wait behind their documents in the topic. The
// documents of tasks are sent in windows. Each ends with a barrier, and the worker says when the targets have committed that.
type Pace struct {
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

// HasRoom reports whether more documents may be sent.
func (p *Pace) HasRoom(now time.Time) bool {
	p.open = slices.DeleteFunc(p.open, func(w window) bool {
		return now.Sub(w.endedAt) > windowPatience || w.barrier == 0 && now.Sub(w.endedAt) > slowCommit
	})
	return len(p.open) < maxOpenWindows
}

// Commit notes that the targets have committed a barrier.
func (p *Pace) Commit(barrier int64, now time.Time) {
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

// Count is called for each document of a task that is sent.
func (p *Pace) Count() { p.sent++ }

// IsFull reports whether the present window should end.
func (p *Pace) IsFull() bool { return p.sent >= max(p.size, minWindow) }

// EndWindow ends the present window with a barrier, which is 0 if none could be sent.
func (p *Pace) EndWindow(barrier int64, now time.Time) {
	p.sent, p.open = 0, append(p.open, window{barrier, now})
}
