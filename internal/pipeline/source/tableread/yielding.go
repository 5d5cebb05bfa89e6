package tableread

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/wait"
)

// While a chunk is read, its table can't be altered. An ALTER TABLE then waits for the load, and all of the application's
// statements on that table wait behind the ALTER TABLE.
//
// A usual chunk takes a fraction of a second. But its reader also waits for the worker, which accepts no rows while a target
// is down or a disk is full. And a table without a key may be a single chunk. So during each slow chunk, a load watches for a
// statement that waits for the table, and cancels the chunk if it finds one. The load then resumes with a new snapshot.

// ErrYielded ends a chunk whose lock another session has asked for.
var ErrYielded = errors.New("another session has waited for the table")

// Yielding calls read, which reads a chunk. If watcher is not nil, it ends the context of that call when another session
// asks for the table's lock, and returns ErrYielded. read must call hasLock once it has its first row. Before that, it may
// itself be waiting for the lock of another session.
func Yielding(ctx context.Context, watcher sourcedb.LockWatcher, read func(ctx context.Context, hasLock func()) error) error {
	if watcher == nil {
		return read(ctx, func() {})
	}

	ctx, end := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer end(nil)

	err := read(ctx, func() { watching.Go(func() { watchLock(ctx, watcher, end) }) })
	if context.Cause(ctx) == ErrYielded {
		return ErrYielded
	}
	return err
}

// watchLock ends a read when its lock is asked for. After an error of its own connection, it tries again.
func watchLock(ctx context.Context, watcher sourcedb.LockWatcher, end context.CancelCauseFunc) {
	const usualChunkTime = 500 * time.Millisecond
	for wait.Sleep(ctx, usualChunkTime) {
		if watcher.AwaitLockRequest(ctx) == nil {
			end(ErrYielded)
		}
	}
}

// watcherOf returns a watcher for the tables that one transaction holds, or nil if they have none.
func watcherOf(scans []sourcedb.RangeScan) sourcedb.LockWatcher {
	var all lockWatchers
	for _, s := range scans {
		if watcher, canWatch := s.Scan.(sourcedb.LockWatcher); canWatch {
			all = append(all, watcher)
		}
	}

	switch len(all) {
	case 0:
		return nil
	case 1:
		return all[0]
	}
	return all
}

// lockWatchers watches the tables of a merged table. They take turns, since there may be more of them than free connections.
type lockWatchers []sourcedb.LockWatcher

func (w lockWatchers) AwaitLockRequest(ctx context.Context) error {
	const turn = 2 * time.Second // a watcher may need more than a second to notice a request
	for i := 0; ctx.Err() == nil; i = (i + 1) % len(w) {
		turnCtx, cancel := context.WithTimeout(ctx, turn)
		err := w[i].AwaitLockRequest(turnCtx)
		isOver := turnCtx.Err() != nil
		if cancel(); err == nil || !isOver {
			return err
		}
	}
	return ctx.Err()
}
