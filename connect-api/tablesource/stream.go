package tablesource

import (
	"context"
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/wait"
)

// catalogInterval is the time between two reads of the catalog.
const catalogInterval = 5 * time.Second

var errReplaced = errors.New("it has another log, or its log ends before the pipeline's position")

func (t *task) Follow(_ context.Context, run func(cdc.Stream) error) error {
	if err := t.checkCatalog(); err != nil {
		return err
	}
	return run(t)
}

// checkCatalog reads the catalog in a snapshot, and passes it to await.
func (t *task) checkCatalog() error {
	c, err := t.session.beginWithCatalog()
	if err != nil {
		return err
	}
	if err := t.session.log.EndSnapshot(t.session.ctx); err != nil {
		return fmt.Errorf("ending a snapshot: %w", err)
	}
	return t.await(c)
}

// await keeps a catalog until the stream reaches its position. It returns errReplaced if the stream never can.
func (t *task) await(c *catalog) error {
	if !c.position.place().Covers(t.Place()) {
		return errReplaced
	}
	t.ahead, t.checkAt = c, time.Now().Add(catalogInterval)
	return nil
}

// FindEnd implements [sourcedb.EndFinder]. The end is reached when a catalog is applied that was read after the call.
func (t *task) FindEnd() (func() (bool, error), error) {
	wanted := t.appliedCatalogs + 1
	if t.ahead != nil {
		wanted++
	}
	t.checkAt = time.Time{}
	return func() (bool, error) { return t.appliedCatalogs >= wanted, nil }, nil
}

func (t *task) Lag(map[string]float64) (lag cdc.Lag, _ error) {
	if !t.committed.IsZero() {
		lag.Seconds = max(int64(time.Since(t.committed).Seconds()), 0)
	}
	return lag, nil
}

// ReadNext implements [cdc.Stream]. It applies a catalog, or sends one transaction.
func (t *task) ReadNext(ctx context.Context, patience time.Duration) (err error) {
	if t.ahead == nil && !time.Now().Before(t.checkAt) {
		return t.checkCatalog()
	}
	if t.ahead != nil && t.ahead.position == t.position {
		t.define(t.ahead)
		return nil
	}

	if len(t.unsent) == 0 {
		if t.unsent, err = t.session.log.Changes(ctx, t.position); err != nil {
			return fmt.Errorf("reading the changes after %s: %w", t.Position(), err)
		}
	}
	if len(t.unsent) > 0 {
		next := t.unsent[0]
		if t.ahead != nil && next.End.Log == t.position.Log && next.End.Offset > t.ahead.position.Offset {
			t.position = t.ahead.position // no transaction ends there
			return nil
		}
		t.unsent = t.unsent[1:]
		return t.send(ctx, next)
	}

	if t.ahead != nil && time.Since(t.ahead.readAt) > time.Minute {
		return connectapi.Retry(fmt.Errorf("the log ends at %s, before the position of a snapshot", t.Position()), 0)
	}
	t.committed = time.Time{}
	wait.Sleep(ctx, patience)
	return ctx.Err()
}

func (t *task) send(ctx context.Context, tx Transaction) error {
	switch {
	case tx.End.Log != t.position.Log:
		return errReplaced
	case tx.End.Offset <= t.position.Offset:
		return fmt.Errorf("the source has returned a transaction that ends at offset %d, which is not after %s",
			tx.End.Offset, t.Position())
	}

	place, out := Position{tx.End.Log, tx.End.Offset - 1}.place(), t.driver.Writer()
	t.committed = tx.Time
	if tx.Time.IsZero() {
		tx.Time = time.Now()
	}

	for i := range tx.Changes {
		c := &tx.Changes[i]
		t.replicator.At(place, uint64(i), tx.Time)
		if err := t.add(c); err != nil {
			t.replicator.Fail(idOf(c.Table.Name), 0, err, "")
		}
		if err := out.FlushIfFull(ctx); err != nil {
			return err
		}
	}

	out.EndTransaction()
	t.position = tx.End
	return nil
}

// add passes a change to the engine. It returns an error if the change is malformed.
func (t *task) add(c *Change) error {
	id := idOf(c.Table.Name)
	if !t.replicator.Wants(id, 0) {
		return nil
	}

	d := t.tables[id]
	if d == nil || !d.Equal(c.Table) {
		var err error
		if d, err = newDefinition(t.system.settings, c.Table); err != nil {
			return err
		}
		if known, _ := t.replicator.Known(id, 0); known.Note != d.note {
			t.replicator.Resync(id, changedReason)
			return nil
		}
		t.tables[id] = d
	}
	if c.Before == nil && c.After == nil || c.IsBeforePartial && len(d.Key) == 0 {
		return errors.New("a change has no row, or only a part of the old row although its table has no key")
	}

	change := sourcedb.Change{Table: d.encoding, IsBeforePartial: c.IsBeforePartial}
	if c.Before != nil {
		var only []string
		if c.IsBeforePartial {
			only = d.Key
		}
		if err := d.encode(&t.before, c.Before, only); err != nil {
			return err
		}
		change.Before = &t.before
	}
	if c.After != nil {
		if err := d.encode(&t.after, c.After, nil); err != nil {
			return err
		}
		change.After = &t.after
	}

	change.Operation = cdc.OperationOf(change.Before, change.After)
	t.driver.Writer().AddChange(&change)
	return nil
}

// Recover implements [cdc.Recoverer]. It resyncs all tables if the position is lost. If the system looks replaced, a user has to
// accept that first.
func (t *task) Recover(ctx context.Context, cause error) error {
	if !errors.Is(cause, ErrPositionLost) && !errors.Is(cause, errReplaced) {
		return cause
	}

	for mayResync := false; !mayResync; {
		switch err := t.checkCatalog(); {
		case errors.Is(err, errReplaced):
			cause = err
			if mayResync, err = t.replicator.AwaitAcceptance(ctx, cause.Error()); err != nil {
				return err
			}
		case err != nil:
			return err
		case errors.Is(cause, errReplaced): // the right system is back
			return connectapi.Retry(cause, 0)
		default:
			mayResync = true
		}
	}

	t.replicator.LoseLog(cause.Error())
	t.position, t.state, t.unsent, t.ahead = Position{}, t.state.Cleared(), nil, nil
	return nil
}
