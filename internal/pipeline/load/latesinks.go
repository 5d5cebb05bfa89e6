package load

import (
	"sync"
	"time"
)

// A sink prepares a table a while after its load has begun. That can take seconds, as when a search server creates an index. A
// copier that gave up meanwhile would discard the rows that it has read, and the scheduler would detach the target, so the source
// would be read three times. But a sink may also not run at all, and the other targets must not wait for it with each table.

const (
	// lateSinkPatience is how long the copiers of a worker wait for a sink that prepares none of their tables.
	lateSinkPatience = 15 * time.Second

	// minSinkPatience is how long a copier still waits for each table after that.
	minSinkPatience = time.Second

	// overdueTime is how long a sink stays overdue although it prepares some tables. It may never prepare the others.
	overdueTime = time.Minute
)

// lateSinks tracks the sinks for which a worker's copiers wait. It is safe for concurrent use.
type lateSinks struct {
	since     sync.Map // by target: the time since which it has not been ready for any table
	overdueAt sync.Map // by target: the last time at which it had used up lateSinkPatience
}

// mayAwait reports whether a copier should go on waiting for the sink of a target. It has waited since began.
func (l *lateSinks) mayAwait(target string, began time.Time) bool {
	since, _ := l.since.LoadOrStore(target, began)
	isOverdue := time.Since(since.(time.Time)) >= lateSinkPatience || time.Since(began) >= lateSinkPatience
	if isOverdue {
		l.overdueAt.Store(target, time.Now())
	}

	last, wasOverdue := l.overdueAt.Load(target)
	return !wasOverdue || time.Since(last.(time.Time)) >= overdueTime || time.Since(began) < minSinkPatience
}

// noteReady is called when some targets have taken a table.
func (l *lateSinks) noteReady(targets []string) {
	for _, target := range targets {
		l.since.Delete(target)
	}
}
