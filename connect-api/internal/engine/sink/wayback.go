package sink

import (
	"cmp"
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/internal/engine/sink/contract"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/follow"
)

// After a cutover, a pipeline can keep the old database current, so that the application can return to it. The two are equal
// at that moment, so the sink attaches the old tables: it stores a state for each, and loads nothing. It does that only while
// the cutover tells it to, since nothing else could know that the tables are equal.
//
// A table of the way back may be the only good copy of its rows. So it never asks for a load, but shows as paused until a user
// does. It is a prepared table that gets no further columns, not even those with a [contract.Role]. If it has no key, its rows
// are deleted with [contract.DeleteEqual].

// attacher returns the target if it is attaching tables, and otherwise nil.
func (c *catalog) attacher() contract.Attacher {
	if a, isAttacher := c.target.(contract.Attacher); isAttacher && a.IsAttaching() && c.cfg.Mode == contract.Mirror {
		return a
	}
	return nil
}

// mayAttach reports whether the table is to be attached.
func (t *storedTable) mayAttach() bool {
	return t.exists && t.state.Version == 0 && t.catalog.attacher() != nil
}

// beginWayBack initializes the state of a table that is about to be attached.
func (t *storedTable) beginWayBack(topic string, source contract.Name) {
	t.begin(topic, source)
	t.state.IsPrepared, t.state.IsWayBack = true, true
	t.stored = t.state
}

// attach lets a table of the way back follow the changes after a description. It does so again if the source has begun anew.
func (sc *schemaChanger) attach(ctx context.Context, r *tablestream.Record) error {
	attacher := sc.catalog.attacher()
	if attacher == nil || !sc.table.state.IsWayBack || sc.table.state.Phase() != follow.AwaitingLoad || !r.IsSettled {
		return nil
	}

	next := sc.table.state
	next.SkipLoad(r)
	next.Live = sc.designer.Evolve(nil, r.Definition).Next
	return sc.table.change(ctx, next, nil, func(ctx context.Context, s *contract.Step) error {
		if err := attacher.CheckFallback(ctx, s.Table); err != nil {
			return err
		}
		return attacher.Attach(ctx, s)
	})
}

// withholdLoad turns the status of a table of the way back that needs a load into a pause.
func (t *replica) withholdLoad(status *connectapi.TableStatus) {
	if !t.table.state.IsWayBack || !status.NeedsLoad {
		return
	}

	status.NeedsLoad = false
	if t.catalog.attacher() == nil {
		status.State = connectapi.TablePaused
		status.Cause = adviseResync(status.Cause)
	}
}

func adviseResync(cause string) string {
	return fmt.Sprintf("it needs a resync, since %.600s. The way back replaces no table by itself. "+
		"If the new database has the right rows, run penstock pipeline resync for this table", cmp.Or(cause, "it lacks changes"))
}

// holdsOthersForLoad reports whether a table of the way back has to stop before a record that makes it need a load. The other
// tables would otherwise go on without it until a user asks for the load, and show halves of transactions. A gap in the
// source's stream is left out, since it usually stops all tables, which would then wait for each other.
func (t *replica) holdsOthersForLoad(r *tablestream.Record) bool {
	s := &t.table.state
	if !s.IsWayBack || s.Phase() != follow.AwaitingLoad || t.transactions == nil || t.catalog.attacher() != nil {
		return false
	}
	isGap := r.FollowsGap || r.Kind == tablestream.Invalid && !r.IsRewrite
	return !isGap && r.Ranges == nil && !t.transactions.hasLaterLoad(t.table)
}

// retriesOnWayBack reports whether a table repeats a step that seems to call for a load, while the other tables wait. The
// cause may pass: a table can look damaged while its user alters it.
func (t *storedTable) retriesOnWayBack() bool {
	isStreaming := t.state.IsWayBack && t.state.IsCurrent() && t.state.Phase() == follow.Streaming
	return isStreaming && t.transactions != nil && !t.transactions.hasLaterLoad(t)
}
