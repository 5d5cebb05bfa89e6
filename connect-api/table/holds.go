package table

import (
	"maps"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Hold stands for changes that a [Writer] has taken, and that are not durable yet, such as those in one buffer, file or request.
// No offset passes them until the hold is released (I1).
type Hold struct {
	ledger *ledger
	table  string
	since  time.Time
	first  connectapi.Offsets // protected by the ledger's lock

	// Only Write and Revoked use these, which are never called at the same time.
	last    connectapi.TopicPartition
	hasLast bool
}

// NewHold returns an empty hold for the changes of a table. The name may be empty if they are for several.
func (t *Task) NewHold(table string) *Hold {
	h := &Hold{ledger: &t.ledger, table: table, since: time.Now(), first: connectapi.Offsets{}}

	t.ledger.mu.Lock()
	defer t.ledger.mu.Unlock()
	t.ledger.holds[h] = true
	return h
}

// Add adds the record of a change. It may only be called from [Writer.Write].
func (h *Hold) Add(origin connectapi.Origin) {
	tp := origin.TopicPartition()
	if h.hasLast && tp == h.last {
		return
	}
	h.last, h.hasLast = tp, true

	h.ledger.mu.Lock()
	defer h.ledger.mu.Unlock()
	if _, isHeld := h.first[tp]; !isHeld {
		h.first[tp] = origin.Offset
	}
}

// Release says that the changes are durable or have failed, or that their partitions are gone. It may be called from any goroutine.
func (h *Hold) Release() {
	l := h.ledger
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.holds[h] {
		delete(l.holds, h)
		close(l.released)
		l.released = make(chan struct{})
	}
}

// Holds returns how many holds are not released, and a channel that is closed when the next one is.
func (t *Task) Holds() (count int, released <-chan struct{}) {
	t.ledger.mu.Lock()
	defer t.ledger.mu.Unlock()
	return len(t.ledger.holds), t.ledger.released
}

// Lags returns for each table with a hold how many seconds the oldest has lasted. See [Meter.SetByTable].
func (t *Task) Lags() map[string]float64 {
	t.ledger.mu.Lock()
	defer t.ledger.mu.Unlock()

	lags := map[string]float64{}
	for h := range t.ledger.holds {
		lags[h.table] = max(lags[h.table], time.Since(h.since).Seconds())
	}
	return lags
}

// ledger knows below which offsets all records are durable.
type ledger struct {
	next connectapi.Offsets // after the last record that was taken; only the task's methods use it

	mu       sync.Mutex
	holds    map[*Hold]bool
	released chan struct{}
}

func (l *ledger) init() {
	l.next, l.holds, l.released = connectapi.Offsets{}, map[*Hold]bool{}, make(chan struct{})
}

func (l *ledger) durable() connectapi.Offsets {
	l.mu.Lock()
	defer l.mu.Unlock()

	durable := maps.Clone(l.next)
	for h := range l.holds {
		for tp, first := range h.first {
			if offset, isKnown := durable[tp]; isKnown {
				durable[tp] = min(offset, first)
			}
		}
	}
	return durable
}

// forget forgets partitions, whose records another task or a later assignment reads again.
func (l *ledger) forget(partitions []connectapi.TopicPartition) {
	l.mu.Lock()
	defer l.mu.Unlock()

	isForgotten := map[connectapi.TopicPartition]bool{}
	for _, tp := range partitions {
		isForgotten[tp] = true
		delete(l.next, tp)
	}
	for h := range l.holds {
		maps.DeleteFunc(h.first, func(tp connectapi.TopicPartition, _ int64) bool { return isForgotten[tp] })
		h.hasLast = false
	}
}

// firstOffsets returns the offset of the hold's first record in each partition.
func (h *Hold) firstOffsets() connectapi.Offsets {
	h.ledger.mu.Lock()
	defer h.ledger.mu.Unlock()
	return maps.Clone(h.first)
}
