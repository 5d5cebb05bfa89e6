package sink

import (
	"context"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

// A table may refuse the rows of its staging table, for example because of a constraint that a user has added. Another load would
// read the whole source again, and end at the same row. So the staging table stays and follows the changes, and only the swap is
// tried again. That succeeds when the user has removed the obstacle, or has corrected the row in the source.

const (
	firstSwapPause, maxSwapPause = time.Second, time.Minute

	// A swap may copy the whole table, so the backoff after a refusal is at least this multiple of the attempt's duration.
	swapPauseFactor = 10
)

// awaitSwap schedules another attempt after a refused swap. before is the state before the attempt, and took is its duration.
func (ld *loader) awaitSwap(before tablestate.State, cause error, took time.Duration) {
	ld.table.state, ld.writer.isDirty = before, true
	ld.table.state.RefuseSwap(cause)

	ld.swapPause = min(max(2*ld.swapPause, firstSwapPause), maxSwapPause)
	ld.swapAt = time.Now().Add(max(ld.swapPause, swapPauseFactor*took))
	ld.task.FlushAt(ld.swapAt)
}

// swapAgain tries a refused swap again. It never returns an error. A failed table is retried by reading its record again, but
// this attempt belongs to no record. So after an error the replica is only flagged as outdated, and retrySwaps forgets it.
func (ld *loader) swapAgain(ctx context.Context) error {
	before, began := ld.table.state, time.Now()
	err := ld.swap(ctx)
	if errclass.Is(err, errclass.Blocked) {
		ld.awaitSwap(before, err, time.Since(began))
	} else if err != nil {
		// The swap may have taken effect despite the error. Only the stored state can tell, so the replica has to be made
		// again.
		ld.isOutdated, ld.writer.isDirty = true, false
		return nil
	}

	hasFailed := ld.writer.isDirty && ld.writer.flush(ctx) != nil
	ld.isOutdated = hasFailed || ld.table.state.Phase() != follow.AwaitingSwap
	ld.writer.isDirty = ld.writer.isDirty && !ld.isOutdated
	return nil
}

// retrySwaps retries the swaps whose backoff has elapsed.
//
// It forgets a table that is swapped. The leader sends a barrier for a table that no task reports, and with that
// barrier the table gets its indexes, and joins the tables with whole transactions.
func (d *dispatcher) retrySwaps(ctx context.Context) {
	for _, t := range d.topicsInOrder() {
		if !t.hasOnlyStoredRows() {
			continue
		}

		switch r := t.replica; {
		case r.table.state.Phase() != follow.AwaitingSwap, r.table.state.IsHeld():
		case time.Now().Before(r.loader.swapAt):
			d.task.FlushAt(r.loader.swapAt)
		case !r.loader.isOutdated:
			_, _ = d.run(ctx, t, r.table.state.Offset, r.loader.swapAgain) // swapAgain returns no errors
		}
		if !t.isBusy() && t.replica.loader.isOutdated {
			d.remove(t.partition.Topic)
		}
	}
}
