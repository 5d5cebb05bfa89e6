package sink

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/follow"
)

// A TRUNCATE in the target leaves a table's state as it is. Counting the rows of each table would cost too much, but asking for
// one row is cheap. So the state has a number of rows that the table has at least. If that is above 0 and the table is empty,
// somebody has emptied it.

const causeEmptied = "somebody has emptied the target's table"

// minRowsAfter returns how many rows a mirror has at least after some batches, if it had at least so many before.
func minRowsAfter(rows int64, batches []*replica.Batch) int64 {
	for _, b := range batches {
		if count := int64(len(b.Rows)); b.Op == replica.Delete || b.Op == replica.DeleteEqual {
			rows = max(rows-count, 0)
		} else {
			rows = max(rows, count)
		}
	}
	return rows
}

// isEmptied reports whether a streaming mirror is empty although it should have rows. It reports that only once for each task,
// since a user's TTL or row policy would empty the table again after each load.
func (t *storedTable) isEmptied(ctx context.Context) bool {
	s := &t.stored
	isStreaming := t.exists && s.Phase() == follow.Streaming && !s.IsDropped && t.state.IsCurrent()
	hasRows := s.Mode == replica.Mirror && s.MinRows > 0 && len(s.LeftOut.Live) == 0
	mayLoad := !t.state.IsOnlyCopy && !s.IsWayBack && !t.catalog.isCopy() && !t.catalog.wasEmptied[s.Topic]
	if t.target.RowChecker == nil || !isStreaming || !hasRows || !mayLoad || t.encoder == nil || t.transactions.hasWritten(t) {
		return false
	}

	return t.calls.isEmpty(ctx, t.encoder.Table)
}

// emptinessRequest asks whether a table is empty.
type emptinessRequest struct {
	table   *replica.Table
	isEmpty bool
}

// isEmpty reports whether a table is known to be empty. A check that fails is left to the next inspection, since the next write
// reports any error that lasts.
func (c *caller) isEmpty(ctx context.Context, t *replica.Table) bool {
	const timeout = 2 * time.Second // other tables wait meanwhile, also for one that somebody has locked

	check := func(requests []*emptinessRequest) error {
		return c.overlap(ctx, func() error {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			return c.findEmpty(ctx, requests)
		})
	}

	r := &emptinessRequest{table: t}
	if c.target.Grouper == nil {
		return check([]*emptinessRequest{r}) == nil && r.isEmpty
	}
	return c.emptiness.Join(c.waves, r, check) == nil && r.isEmpty
}

// findEmpty answers some requests. Without a Grouper, there must be only one.
func (c *caller) findEmpty(ctx context.Context, requests []*emptinessRequest) error {
	if c.target.Grouper == nil {
		hasRows, err := c.target.RowChecker.HasRows(ctx, requests[0].table, 1)
		requests[0].isEmpty = !hasRows
		return err
	}

	tables := make([]*replica.Table, len(requests))
	for i, r := range requests {
		tables[i] = r.table
	}
	areEmpty, err := c.target.Grouper.FindEmpty(ctx, tables)
	for i, isEmpty := range areEmpty {
		requests[i].isEmpty = isEmpty
	}
	return err
}

// checkEmptiness makes a table wait for a load if somebody has emptied it. The caller has to store the state.
func (t *storedTable) checkEmptiness(ctx context.Context) {
	if t.isEmptied(ctx) {
		t.catalog.wasEmptied[t.state.Topic] = true
		t.state.NeedLoad(causeEmptied)
	}
}

// lacksLoadedRows reports whether a prepared table that is loaded directly has fewer rows than its writers have stored. A user who
// has stopped the load may have emptied the table, and have put other rows into it. It must be called before the first replay.
func (t *storedTable) lacksLoadedRows(ctx context.Context) (lacks bool, _ error) {
	s := &t.state
	if t.target.RowChecker == nil || !t.isLoadedDirectly() || s.Load.Round > 0 || s.Rows == 0 || t.encoder == nil {
		return false, nil
	}

	err := t.asLongStep(func(ctx context.Context, step *replica.Step) error {
		hasAll, err := t.target.RowChecker.HasRows(ctx, step.Table, s.Rows)
		lacks = !hasAll
		return err
	})(ctx, &replica.Step{Table: t.encoder.Table})
	return lacks, err
}
