package sink

import (
	"context"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// writeBatch writes the batch in one transaction.
func (t *task) writeBatch(ctx context.Context) error {
	if len(t.batch.Changes) == 0 && !t.offsets.HasMoved() {
		return nil
	}

	if err := t.awaitFailures(); err != nil { // those that the toolkit has failed
		return err
	}

	// What an engine without transactions has written can't be taken back, so it must get one row at a time.
	changes := t.batch.WritableFrom(0)
	isWhole := len(changes) == len(t.batch.Changes)
	if failed := t.batch.StoppingChange(); failed != nil {
		changes = changes[:failed.Place] // it is the first that has failed
	}
	if t.batch.IsStreaming() {
		if err := t.batch.FinishStream(); !table.IsRejection(err) {
			return err
		}
	} else if isWhole && batches.CanRollBack(changes) {
		if err := t.write(ctx, changes, batches.AllAtOnce); !table.IsRejection(err) {
			return err
		}
	}

	if err := t.batch.CheckUnchanged(ctx, t.db); err != nil {
		return err
	}
	err := t.write(ctx, changes, batches.InHalves)
	if table.IsRejection(err) && t.db.Dialect == sqldb.PostgreSQL {
		for _, c := range changes {
			c.Err = nil // it may have been refused because of the row that breaks the deferred constraint
		}
		err = t.write(ctx, changes, batches.InHalvesUndeferred)
	}
	if table.IsRejection(err) {
		return connectapi.DataError(errors.New(err.Error() + "; to find the record, make the constraint immediate"))
	}
	return err
}

// write makes one attempt.
func (t *task) write(ctx context.Context, changes []*batches.Change, how batches.Attempt) error {
	err := t.batch.Transact(ctx, func(tx *batches.Transaction) error {
		tx.Attempt = how
		if how == batches.AllAtOnce {
			if err := t.offsets.Write(ctx, tx, nil); err != nil {
				return err
			}
			return t.batch.ApplyAndCheck(ctx, tx, changes)
		}

		if how == batches.InHalvesUndeferred {
			if err := t.batch.CheckConstraints(ctx, tx); err != nil {
				return err
			}
		}
		if err := t.batch.Bisect(ctx, tx, changes); err != nil {
			return err
		}
		if err := t.batch.CheckConstraints(ctx, tx); err != nil {
			return err
		}
		if batches.CanRollBack(changes) {
			if err := t.batch.CheckUnchanged(ctx, tx); err != nil { // I7
				return err
			}
		}
		if failed := t.batch.StoppingChange(); failed != nil {
			return t.offsets.Write(ctx, tx, t.batch.RecordOf(failed))
		}
		if err := t.offsets.Write(ctx, tx, nil); err != nil {
			return err
		}
		return t.reportFailures()
	})
	if err != nil {
		return err
	}

	t.offsets.Confirm()
	if failed := t.batch.StoppingChange(); failed != nil {
		t.Fail(t.batch.RecordOf(failed), failed.Err)
		t.batch.Changes, t.hasStopped = t.batch.Changes[:failed.Place], true
	}
	return nil
}

// reportFailures fails the records that can't be written, and waits for the worker (I2).
func (t *task) reportFailures() error {
	for i := range t.batch.Changes {
		if c := &t.batch.Changes[i]; c.Err != nil {
			t.Fail(t.batch.RecordOf(c), c.Err)
		}
	}
	return t.awaitFailures()
}

// awaitFailures waits until the worker has dealt with the records that have failed, unless it would end the task for them.
func (t *task) awaitFailures() error {
	if t.endsAtFailure {
		return nil
	}
	if err := t.Host.AwaitFailures(); err != nil {
		return connectapi.DataError(fmt.Errorf("waiting for the worker to deal with failed records: %w", err))
	}
	return nil
}
