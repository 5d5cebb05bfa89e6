package polling

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// Pool has a fixed number of sessions that read one snapshot. The task of a copy opens it, and lends them to the readers of ranges.
// Those run in the task's process, since a copy has only one worker.
type Pool interface {
	Size() int

	// Borrow waits for a session, which returns to the pool when it is closed. It may be called concurrently.
	Borrow(ctx context.Context, status *cdc.Status) (Session, error)

	Close()
}

// pools has the open pools of this process, by the names of their snapshots.
var pools sync.Map

func (s *System) usesPool() bool { return s.OpenPool != nil && s.spec.Copy == copies.InParallel }

// openPool takes the snapshot of a copy, unless there is one.
func (t *task) openPool(ctx context.Context) error {
	if t.conn.snapshot != "" {
		return nil
	}

	wanted := load.MostReaders(min(t.spec.Readers, load.MaxReaders))
	pool, err := t.OpenPool(ctx, wanted)
	if err != nil {
		return err
	}
	if pool.Size() < wanted {
		t.engine.LimitReaders(pool.Size())
	}

	t.conn.snapshot = rand.Text()
	pools.Store(t.conn.snapshot, pool)
	return nil
}

func closePool(snapshot string) {
	if pool, isOpen := pools.LoadAndDelete(snapshot); isOpen {
		pool.(Pool).Close()
	}
}

// connectReader opens the session of a reader of ranges.
func (s *System) connectReader(ctx context.Context, status *cdc.Status, snapshot string) (Session, error) {
	if !s.usesPool() {
		return s.connectIn(ctx, status, snapshot)
	}

	pool, isOpen := pools.Load(snapshot)
	if !isOpen {
		return nil, &sourcedb.RangeError{Err: errors.New("the copy has lost its snapshot. Run the copy again")}
	}
	return pool.(Pool).Borrow(ctx, status)
}
