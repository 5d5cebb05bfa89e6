package load

import (
	"log/slog"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Loads has the loads of all tables, from their request to their end. Its methods belong to the goroutine of the stream.
type Loads struct {
	log     *slog.Logger
	mu      *monitor
	leases  *leaseTable // a load that ends or loses a target gives its leases up
	journal *journal

	// These tell the comparisons of each request for all rows, and of each load that ends.
	onQueued, onEnded func(*load)

	tables      map[string]*table // by topic
	queued      loadQueue
	begun       []*load   // the oldest first
	undescribed []*load   // that have begun, and whose description is outdated
	reviewAt    time.Time // when the scheduler next looks at all loads; the zero time makes it do so in its next step
	clock       int64     // see nextTime
}

// table is a table that has loads. No two of them have the same target.
type table struct {
	topic string
	name  tablestream.Name
	loads []*load

	revoked int // leases that their copiers may still write (I4)
}

// reading is what a source has said about the rows of a load.
type reading struct {
	expectedRows  int64
	expectedBytes int64
	description   *Description // nil while it is outdated
	specID        int64

	members []string // those of the last description
	mayGoOn bool     // with the next description, even if that has another digest; see [Loads.GoOn]
}

// load is the load of a table into some targets.
type load struct {
	progress
	table *table
	id    int64 // changes when its open commits can't go on
	reading

	isEnded    bool
	isSized    bool // expectedRows is set
	isTried    bool // a copier has had a range of it
	isForGroup bool // see formGroup
	leases     int
	splitter   *lease // that is finding the end of the next range
	version    int64  // of the journal, which must be stored before a range is written (I2)

	rangeRows, hint int   // for the next range; see ReadRequest
	isWide          bool  // see wideranges.go
	largeRows       int64 // see LargeRanges.MaxRows
	stretched       map[copierID]stretchedRange
	snapshot        *sourcedb.Place
	avoidsSharing   bool               // its shared snapshot has failed
	seconds         map[string]float64 // that each target has taken

	// A load that an earlier task has begun gets a StepResume before its next range, with the number task.
	isRestored bool
	task       int64

	problem  problem
	restarts int // in a row
	losses   int // restarts in a row that a target has caused with the same error, even if ranges were written in between
	lossText string
}

// nextTime returns the time in microseconds, and never the same twice.
func (ls *Loads) nextTime() int64 {
	ls.clock = max(ls.clock+1, time.Now().UnixMicro())
	return ls.clock
}

// IsBusy reports whether Step should be called every few milliseconds.
func (ls *Loads) IsBusy() bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return len(ls.tables) > 0
}

// Queue has a table loaded from its start. Without targets it is loaded into all. A target leaves the load that it is in,
// unless the request has a scope.
func (ls *Loads) Queue(topic string, name tablestream.Name, r Request) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.queue(ls.tableFor(topic, name), r)
}

func (ls *Loads) tableFor(topic string, name tablestream.Name) *table {
	if ls.tables[topic] == nil {
		ls.tables[topic] = &table{topic: topic, name: name}
	}
	return ls.tables[topic]
}

func (ls *Loads) queue(t *table, r Request) {
	if r.Scope != nil {
		ls.queueScope(t, r)
		return
	}

	var queued *load
	for _, l := range slices.Clone(t.loads) {
		if l.Generation == 0 && l.Comparison == nil && l.problem.Kind == "" && l.Scope == nil {
			queued = l
		} else {
			ls.removeTargets(l, r.Targets)
		}
	}

	if queued == nil {
		queued = &load{progress: progress{Topic: t.topic, Request: r}, table: t}
		ls.queued.add(queued)
	}
	queued.Request = queued.join(r)
	ls.onQueued(queued)
	ls.tables[t.topic] = t
	ls.journal.noteQueue(t.topic)
}

// Restart makes the loads of a table begin again, if it has any.
func (ls *Loads) Restart(topic string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()

	if t := ls.tables[topic]; t != nil && len(t.loads) > 0 {
		ls.restart(slices.Clone(t.loads)...)
	}
}

func (ls *Loads) restart(loads ...*load) {
	for _, l := range loads {
		ls.end(l)
	}
	for _, l := range loads {
		ls.queue(l.table, l.Request)
	}
}

// Refresh has a table described again before another of its ranges is handed out or written.
func (ls *Loads) Refresh(topic string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()

	if t := ls.tables[topic]; t != nil {
		ls.refresh(t)
	}
}

// RefreshAll is like Refresh for all tables.
func (ls *Loads) RefreshAll() {
	ls.mu.Lock()
	defer ls.mu.Unlock()

	for _, t := range ls.tables {
		ls.refresh(t)
	}
}

func (ls *Loads) refresh(t *table) {
	for _, l := range t.loads {
		if l.description != nil {
			l.description, ls.undescribed = nil, append(ls.undescribed, l)
		}
	}
}

// RequestOf returns for whom a table is loaded, and whether it has a load.
func (ls *Loads) RequestOf(topic string) (Request, bool) {
	ls.mu.Lock()
	defer ls.mu.Unlock()

	if t := ls.tables[topic]; t != nil && len(t.loads) > 0 {
		return t.request(), true
	}
	return Request{}, false
}

// Cancel ends the loads of a table.
func (ls *Loads) Cancel(topic string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()

	if t := ls.tables[topic]; t != nil {
		for _, l := range slices.Clone(t.loads) {
			ls.end(l)
		}
	}
}

// NoteChanges counts the bytes of changes that the stream has sent for a table.
func (ls *Loads) NoteChanges(topic string, bytes int) {
	ls.mu.Lock()
	defer ls.mu.Unlock()

	if t := ls.tables[topic]; t != nil {
		for _, l := range t.loads {
			l.ChangeBytes += int64(bytes)
		}
	}
}

// removeTargets takes some targets out of a load, or all if there are none. The load ends if it has no others.
func (ls *Loads) removeTargets(l *load, names []string) {
	left := slices.DeleteFunc(slices.Clone(l.Targets), func(name string) bool { return slices.Contains(names, name) })
	switch {
	case len(names) == 0 || len(left) == 0:
		ls.end(l)
	case len(left) < len(l.Targets):
		l.Targets = left
		ls.leases.revoke(l)
		ls.journal.noteQueue(l.Topic)
		ls.journal.noteProgress(l)
	}
}

// end forgets a load.
func (ls *Loads) end(l *load) {
	isSame := func(other *load) bool { return other == l }
	l.isEnded, l.table.loads, ls.begun = true, slices.DeleteFunc(l.table.loads, isSame), slices.DeleteFunc(ls.begun, isSame)
	ls.leases.revoke(l)
	l.releaseSnapshot()
	ls.onEnded(l)
	ls.journal.noteQueue(l.Topic)
	ls.journal.noteProgress(l)
	ls.forgetIfIdle(l.table)
	ls.reviewAt = time.Time{}
}

func (ls *Loads) forgetIfIdle(t *table) {
	if len(t.loads) == 0 && t.revoked == 0 && ls.tables[t.topic] == t {
		delete(ls.tables, t.topic)
	}
}
