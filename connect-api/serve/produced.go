package serve

import (
	"context"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
	"github.com/penstockio/penstock/internal/wait"
)

// maxAwaitedRows is how many rows a Tracker may have added without knowing where they were written. It usually keeps
// something for each of them, which the credit does not bound if rows are small.
const maxAwaitedRows = 20_000

// producedRows tracks the rows of a task that is a connectapi.Tracker.
type producedRows struct {
	isWanted atomic.Bool
	awaited  atomic.Int64 // rows that were added, and of which the task has not been told yet
	reported wait.Signal
}

// askForProduced asks the worker where rows were written, if the task wants to know.
func (t *sourceTask) askForProduced() {
	if _, isTracker := t.task.(connectapi.Tracker); isTracker {
		t.produced.isWanted.Store(true)
		_ = t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_WantsProduced{WantsProduced: &connectpb.Done{}}})
	}
}

// handleProduced tells the task where rows were written. The receive loop waits for it, so the acknowledgement of these rows
// comes later.
func (t *sourceTask) handleProduced(m *connectpb.Produced) {
	if !t.produced.isWanted.Load() {
		return
	}

	err := callConnector(func() error { return t.task.(connectapi.Tracker).Produced(t.ctx, wire.DecodeProduced(m)) })
	if err != nil && t.ctx.Err() == nil {
		t.log.Warn("telling the source where its records were written", "error", err.Error())
	}
	t.produced.awaited.Add(-int64(len(m.Topic)))
	t.produced.reported.Set()
}

// waitForProduced waits until the task may read more, and returns false if ctx ends. With transactions it never waits, since
// a transaction may need more rows before it ends.
func (t *sourceTask) waitForProduced(ctx context.Context) bool {
	isLimited := t.produced.isWanted.Load() && !t.options.GetExactlyOnce()
	for isLimited && t.produced.awaited.Load() >= maxAwaitedRows {
		select {
		case <-t.produced.reported:
		case <-ctx.Done():
			return false
		}
	}
	return ctx.Err() == nil
}
