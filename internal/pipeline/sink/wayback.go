package sink

import (
	"cmp"
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// After a cutover, a pipeline can keep the old database current, so that the application can return to it. The two are equal
// at that moment, so the sink attaches the old tables: it stores a state for each, and loads nothing. It does that only while
// the cutover tells it to, since nothing else could know that the tables are equal.
//
// A table of the way back may be the only good copy of its rows. So it never asks for a load, but shows as paused until a user
// does. It is a prepared table that gets no further columns, not even those with a [replica.Role]. If it has no key, its rows
// are deleted with [replica.DeleteEqual].

// attacher returns the target if it is attaching tables, and otherwise nil.
func (c *catalog) attacher() replica.FallbackTarget {
	if a := c.target.FallbackTarget; a != nil && a.IsAttaching() && c.cfg.Mode == replica.Mirror {
		return a
	}
	return nil
}

// mayAttach reports whether the table is to be attached.
func (t *storedTable) mayAttach() bool {
	return t.exists && t.state.Version == 0 && t.catalog.attacher() != nil
}

// beginWayBack initializes the state of a table that is about to be attached.
func (t *storedTable) beginWayBack(topic string, source replica.Name) {
	t.begin(topic, source)
	t.state.IsPrepared, t.state.IsWayBack = true, true
	t.stored = t.state
}

// attach lets a table of the way back follow the changes after a description, without a load. If the way back's source has
// started anew, the table waits for a load again, and is attached again.
func (sc *schemaChanger) attach(ctx context.Context, r *streamformat.Record) error {
	attacher := sc.catalog.attacher()
	if attacher == nil || !sc.table.state.IsWayBack || sc.table.state.Phase() != follow.AwaitingLoad || !r.IsSettled {
		return nil
	}

	next := sc.table.state
	next.SkipLoad(r)
	next.Live = sc.designer.Evolve(nil, r.Definition).Next
	return sc.table.change(ctx, next, nil, func(ctx context.Context, s *replica.Step) error {
		if err := attacher.CheckFallback(ctx, s.Table); err != nil {
			return err
		}
		return attacher.Attach(ctx, s)
	})
}

// withholdLoad turns the status of a table of the way back that needs a load into a pause.
func (t *tableReplica) withholdLoad(status *connectapi.TableStatus) {
	if !t.table.state.IsWayBack || !status.NeedsLoad {
		return
	}

	status.NeedsLoad = false
	if t.catalog.attacher() == nil {
		status.State, status.Remedy = connectapi.TablePaused, connectapi.RemedyResync
		status.Cause = needsResyncError{status.Cause}.Error()
	}
}

// needsResyncError pauses a table of the way back until a user asks for its resync.
type needsResyncError struct{ cause string }

func (e needsResyncError) Error() string {
	return fmt.Sprintf("it needs a resync, since %.600s. The way back replaces no table by itself. "+
		"If the new database has the right rows, run penstock pipeline resync for this table", cmp.Or(e.cause, "it lacks changes"))
}

// staysInStep reports whether the table is one of a running way back, which the other tables never go on without.
func (t *storedTable) staysInStep() bool {
	return t.exists && t.state.IsWayBack && t.transactions != nil && t.catalog.attacher() == nil
}

// stopsForLoad reports whether the table has to fail where another table would note that it needs a load. All tables then
// wait until the cause has passed, or until a user asks for a resync (waybackresyncs.go).
func (t *storedTable) stopsForLoad() bool {
	return t.staysInStep() && (t.state.IsCurrent() || t.state.IsHeld())
}

// checkInStep returns an error if a table lacks changes after a record.
//
// A restarted source may invalidate a table at a position that the table has passed, and leave out the changes that follow. So
// an Invalid counts even as a repeat, unless a resync has given the table a later epoch.
func (t *storedTable) checkInStep(r *streamformat.Record) error {
	switch s := &t.state; {
	case s.Phase() == follow.AwaitingLoad:
		return &replica.BlockedError{Err: needsResyncError{s.Cause}}
	case r.Kind == streamformat.Invalid && r.Definition.Epoch == s.Current().Epoch:
		return &replica.BlockedError{Err: needsResyncError{r.Reason}}
	}
	return nil
}

// postponeRenames lets the columns of a next state keep their names if renaming them would commit half a transaction, as it
// does in MySQL. Otherwise it adds the renames that were postponed before.
func (sc *schemaChanger) postponeRenames(next *tablestate.State) {
	old := sc.table.state.Live
	if next.HasOldNames {
		sc.designer.ResetNames(next.Live)
	}

	renames, reusesName := findRenames(&replica.Step{From: old.Table(), Table: next.Live.Table()})
	wouldCommit := !sc.traits.HasAtomicDDL && sc.transactions.hasWritten(sc.table)
	if next.HasOldNames = next.IsWayBack && wouldCommit && renames && !reusesName; next.HasOldNames {
		next.Live.KeepNamesOf(old)
	}
}

// finishRenames carries out the postponed renames before the first row of a later transaction. It can be repeated.
func (sc *schemaChanger) finishRenames(ctx context.Context) error {
	old, next := sc.table.state.Live, sc.table.state
	if !next.HasOldNames || !next.IsCurrent() || sc.writer.buffer != nil || sc.transactions.hasWritten(sc.table) {
		return nil
	}

	next.Live, next.HasOldNames = new(*old), false
	sc.designer.ResetNames(next.Live)
	return sc.table.change(ctx, next, old, sc.target.Alter)
}
