package slots

import (
	"sync"

	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
)

// Acks passes the offsets that the worker has made durable on to the slot. It is safe for concurrent use.
type Acks struct {
	mu      sync.Mutex
	durable offsets.Offset
	stream  *pgoutput.Stream // nil while there is none

	log offsets.History // An offset is confirmed only if it refers to the same log as the stream does.
}

// Note confirms an offset that the worker has made durable, as soon as a stream may.
func (a *Acks) Note(durable offsets.Offset) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.durable = durable
	a.confirm()
}

// Attach sets the stream. It may be nil.
func (a *Acks) Attach(stream *pgoutput.Stream) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.stream, a.log = stream, offsets.History{}
}

// Allow lets the stream confirm the offsets that refer to a log.
func (a *Acks) Allow(log offsets.History) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.log = log
	a.confirm()
}

// The caller holds mu.
func (a *Acks) confirm() {
	isSameLog := a.durable.System == a.log.System && a.durable.Timeline == a.log.Timeline && a.durable.Start == a.log.Start
	if a.stream != nil && a.log.System != "" && isSameLog {
		a.stream.Confirm(a.durable.Position)
	}
}

// DurableTables returns the tables that a task would know after a crash.
func (a *Acks) DurableTables() offsets.StreamedTables {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.durable.Tables
}

// abortStream closes the stream, if there is one.
func (a *Acks) abortStream() {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.stream != nil {
		a.stream.Abort()
	}
}
