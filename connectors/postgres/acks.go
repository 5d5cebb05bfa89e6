package postgres

import (
	"context"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
)

// acks passes the offsets that the worker has made durable on to the slot. It is safe for concurrent use.
type acks struct {
	mu      sync.Mutex
	durable offset
	stream  *pgoutput.Stream // nil while there is none

	log history // An offset is confirmed only if it refers to the same log as the stream does.
}

// Ack implements [connectapi.Acker].
func (t *task) Ack(_ context.Context, positions []connectapi.Position) error {
	for _, position := range positions {
		durable, err := decodeOffset(position.Offset)
		if err != nil {
			return err
		}
		t.acks.note(durable)
	}
	return nil
}

func (a *acks) note(durable offset) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.durable = durable
	a.confirm()
}

// attach sets the stream. It may be nil.
func (a *acks) attach(stream *pgoutput.Stream) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.stream, a.log = stream, history{}
}

// allow lets the stream confirm the offsets that refer to a log.
func (a *acks) allow(log history) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.log = log
	a.confirm()
}

// The caller holds mu.
func (a *acks) confirm() {
	isSameLog := a.durable.System == a.log.System && a.durable.Timeline == a.log.Timeline && a.durable.Start == a.log.Start
	if a.stream != nil && a.log.System != "" && isSameLog {
		a.stream.Confirm(a.durable.position)
	}
}

// durableTables returns the tables that a task would know after a crash.
func (a *acks) durableTables() seenTables {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.durable.Tables
}

// abortStream closes the stream, if there is one.
func (a *acks) abortStream() {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.stream != nil {
		a.stream.Abort()
	}
}
