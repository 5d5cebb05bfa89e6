package sink

import (
	"context"
	"fmt"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
)

// A table without a key finds the row of an update or a delete by its hash. Most such tables only grow, so a target may leave the
// index of the hashes out until the first such change. That change then waits for the index, which is built in the background
// while the other tables stream. No state records the index, so a task that is killed meanwhile leaves nothing to undo.
//
// A busy table may never grant the lock that the build needs. Its changes must not wait for good, so it is scanned instead, and
// the build is tried again later.

const (
	minIndexPause = 10 * time.Second

	// A build may fail at its very end, so the pause is at least this multiple of the attempt's duration.
	indexPauseFactor = 20
)

// hashIndex is what a task knows about the index of a table's hashes.
type hashIndex struct {
	of      *replica.Table // the table that has it; a step that may replace the table also replaces this description
	retryAt time.Time      // zero unless the last attempt has failed
}

// indexHashes has the target build the index, if the buffer needs it. It is called after each record.
func (w *tableWriter) indexHashes(ctx context.Context) error {
	indexer := w.target.HashIndexer
	if indexer == nil || !w.buffer.WantsHashes() || w.index.of == w.buffer.Encoder.Table || time.Now().Before(w.index.retryAt) {
		return nil
	}

	// A target that keeps transactions whole builds the index with the load, since all tables would wait for this one. So it
	// only lacks the index if the user has changed that setting. The build must not meet the locks of the open transaction.
	build := func(ctx context.Context, s *replica.Step) error { return indexer.IndexHashes(ctx, s.Table) }
	if w.transactions == nil {
		build = w.table.asLongStep(build)
	} else if w.transactions.open != nil {
		return nil
	}

	began, step := time.Now(), &replica.Step{Table: w.buffer.Encoder.Table, From: w.buffer.Encoder.Table}
	defer w.table.showIfSlow(step)()

	// If somebody has dropped or altered the table, the write of the buffer finds that out too, and handles it.
	switch err := build(ctx, step); {
	case errclass.Is(err, errclass.Pending|errclass.Waiting|errclass.Refused):
		w.index.retryAt = time.Now().Add(max(minIndexPause, indexPauseFactor*time.Since(began)))
		w.task.Host.Log().Warn("a table is scanned until its index on the hashes is built",
			"table", w.table.name.String(), "error", err)
	case err != nil:
		return fmt.Errorf("building the index by which its rows are found: %w", err)
	default:
		w.index = hashIndex{of: step.Table}
	}
	return nil
}

// find calls [replica.Target.Find]. That may go on in the background if it has to scan the table.
func (w *tableWriter) find(ctx context.Context, wanted map[string]int) (found map[string][]int64, err error) {
	if w.index.retryAt.IsZero() {
		return w.calls.find(ctx, w.table.encoder.Table, wanted)
	}

	scan := w.table.asLongStep(func(ctx context.Context, s *replica.Step) (err error) {
		found, err = w.target.Find(ctx, s.Table, wanted)
		return err
	})
	err = scan(ctx, &replica.Step{Table: w.table.encoder.Table})
	return found, err
}
