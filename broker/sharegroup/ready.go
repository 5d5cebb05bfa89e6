package sharegroup

import (
	"slices"
	"sync"
)

// readyList has the partitions of a group that may have something to deliver, in the order in which they get their turn.
// It is safe for concurrent use.
type readyList struct {
	mu         sync.Mutex
	partitions []*partition
	grown      chan struct{} // nil while nobody waits
}

// add adds a partition, unless it is there already, and wakes the fetches that wait.
func (l *readyList) add(p *partition) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.addLocked(p)
	l.wakeLocked()
}

// putBack is like add, for a partition about which nothing is new.
func (l *readyList) putBack(p *partition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addLocked(p)
}

func (l *readyList) addLocked(p *partition) {
	if !p.isReady {
		p.isReady = true
		l.partitions = append(l.partitions, p)
	}
}

// wake wakes the fetches that wait.
func (l *readyList) wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wakeLocked()
}

func (l *readyList) wakeLocked() {
	if l.grown != nil {
		close(l.grown)
		l.grown = nil
	}
}

// watch returns how many partitions there are, and a channel that is closed by the next call of add or wake.
func (l *readyList) watch() (count int, grown <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.grown == nil {
		l.grown = make(chan struct{})
	}
	return len(l.partitions), l.grown
}

// take removes the first partition and returns it. There must be one. Only the holder of the group's lock may call it.
func (l *readyList) take() *partition {
	l.mu.Lock()
	defer l.mu.Unlock()

	p := l.partitions[0]
	l.partitions[0], l.partitions = nil, l.partitions[1:]
	p.isReady = false
	return p
}

// removeGone removes the partitions that the group no longer has. Only the holder of the group's lock may call it.
func (l *readyList) removeGone() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.partitions = slices.DeleteFunc(l.partitions, func(p *partition) bool { return p.isGone })
}
