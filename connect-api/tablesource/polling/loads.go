package polling

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/internal/engine/source"
	"github.com/penstockio/penstock/connect-api/internal/engine/source/tableread"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/wait"
)

// snapshot is the [cdc.Snapshot]. It reads over the task's session, which the task does not use meanwhile.
type snapshot struct{ task *task }

// FirstSnapshot is not called, since a task always has a position.
func (t *task) FirstSnapshot(ctx context.Context) (cdc.Snapshot, error) { return t.NextSnapshot(ctx) }

func (t *task) NextSnapshot(context.Context) (cdc.Snapshot, error) { return snapshot{t}, nil }

func (snapshot) Close() {}

func (s snapshot) DefineTables() (err error) {
	if s.task.rounds.isCatalogOutdated {
		_, err = s.task.readCatalog()
	}
	s.task.rounds.isCatalogOutdated = true // a further load in this round may be due to a schema change
	return err
}

func (s snapshot) Plan(ctx context.Context) (plan cdc.Plan, _ error) {
	t := s.task
	for _, job := range t.replicator.Jobs() {
		l := &tableLoad{task: t, table: t.tables[job.Table], feed: t.engine.FeedOf(nameOf(job.Table))}
		if l.isForAll = len(job.Load.Targets) == 0; l.feed != nil {
			l.feed.Detach()
		}
		plan.Tables = append(plan.Tables, cdc.TablePlan{Scan: l, ChunkRows: 1})
	}
	return plan, t.storeJobs(ctx)
}

// storeJobs waits until an offset with the present jobs is stored (I3).
func (t *task) storeJobs(ctx context.Context) error {
	if t.store == nil {
		return nil
	}
	if err := t.store.Advance(); err != nil {
		return ofStore(err)
	}

	t.position = t.store.Position()
	if err := t.driver.Writer().Flush(ctx); err != nil {
		return err
	}
	for !t.store.IsAcknowledged() {
		if !wait.Sleep(ctx, 5*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}

// tableLoad is the [cdc.Scan] of a load that passes through the task. The driver sees a single chunk, so it never resumes one (I3).
type tableLoad struct {
	task     *task
	table    *polledTable
	feed     *source.Feed
	isForAll bool // all targets get the rows
}

func (*tableLoad) NextBound(cdc.Chunk, int) (cdc.Bound, error) { return nil, nil }

func (l *tableLoad) Read(ctx context.Context, _ cdc.Chunk, emit emitFunc) error {
	t := l.task
	if l.table == nil || l.feed == nil || t.session == nil {
		return cdc.ErrTableGone
	}

	cause := l.read(ctx, emit)
	if cause == nil {
		l.table.failures = 0
		return nil
	}
	if err := t.reconnect(); err != nil || ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}

	// The driver begins again after ErrChanged. All other tables wait meanwhile, so a table that stays locked has to fail (I4).
	if errors.Is(cause, tableread.ErrBusy) {
		l.table.failures++
	}
	if t.mayPass(l.table, cause) && l.table.failures <= maxFailures {
		return tablescan.ErrChanged
	}
	return finalError{withRemedy(cause)}
}

func (l *tableLoad) read(ctx context.Context, emit emitFunc) error {
	t, id := l.task, l.table.ID
	opened, err := t.open(l.table)
	if err != nil {
		return err
	}

	r := newReader(t.session, opened, t.spec.RowsPerSecond)
	switch {
	case t.store == nil:
		return r.readAll(ctx, emit)
	case l.isForAll:
		return l.readForAll(ctx, r, emit)
	case t.progressOf(id).Version != l.feed.Version(): // the next round resyncs all targets
		return r.readAll(ctx, emit)
	}
	return l.readForSome(ctx, r, emit)
}

// readForAll replaces the table's hashes by those of the rows that it sends.
func (l *tableLoad) readForAll(ctx context.Context, r *reader, emit emitFunc) (err error) {
	t, id, h := l.task, l.table.ID, newHasher(l.feed)
	if err := t.store.Drop(storeName(id)); err != nil {
		return ofStore(err)
	}
	pass := t.store.Begin(storeName(id))
	defer pass.Close()

	next := progress{Version: l.feed.Version(), ComparedAt: time.Now()}
	if next.Mark, err = r.mark(ctx, r.table.cursorColumn(t.cursorOf(id))); err != nil {
		return err
	}
	err = r.readAll(ctx, h.before(emit, func() error { return pass.Fill(h.storedKey, h.hash) }))
	if err != nil {
		return err
	}

	next.Content = h.content
	return cmp.Or(next.saveIn(pass), ofStore(pass.Commit()))
}

// readForSome doubts the rows in which the targets of the load will differ from the others. The next round sends those to all.
func (l *tableLoad) readForSome(ctx context.Context, r *reader, emit emitFunc) error {
	t, id, h := l.task, l.table.ID, newHasher(l.feed)
	pass := t.store.Begin(storeName(id))
	defer pass.Close()
	pass.OnlyDoubts = true

	commitIfFull := func([]byte) error {
		if !pass.IsFull() {
			return nil
		}
		return pass.Commit()
	}
	err := r.readAll(ctx, h.before(emit, func() error {
		_, err := pass.Compare(h.storedKey, h.hash)
		return cmp.Or(err, commitIfFull(nil))
	}))
	if err != nil {
		return err
	}
	if err := pass.RemoveVanished(commitIfFull); err != nil {
		return ofStore(err)
	}

	next := t.progressOf(id)
	next.Content.IsInDoubt = next.Content != h.content
	return cmp.Or(next.saveIn(pass), ofStore(pass.Commit()))
}

// before returns a function that hashes a row, has its entry stored, and then emits it.
func (h *hasher) before(emit emitFunc, store func() error) emitFunc {
	return func(t *cdc.Table, row *cdc.Row) error {
		hasEntry, err := h.take(row)
		if hasEntry {
			err = ofStore(store())
		}
		if err != nil {
			return err
		}
		return emit(t, row)
	}
}
