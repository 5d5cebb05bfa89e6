package polling

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/wait"
)

// A snapshot usually only defines the tables. Its rows pass through the task and the topics if a plugin of the pipeline
// can't load ranges, and in a copy with --consistent.

// snapshot is the [cdc.Snapshot]. It reads over the task's session, which the task does not use meanwhile.
type snapshot struct{ task *task }

// FirstSnapshot is not called, since a task always has a position.
func (t *task) FirstSnapshot(ctx context.Context) (cdc.Snapshot, error) { return t.NextSnapshot(ctx) }

func (t *task) NextSnapshot(context.Context) (cdc.Snapshot, error) { return snapshot{t}, nil }

func (snapshot) Close() {}

func (s snapshot) DefineTables() (err error) {
	if s.task.catalog.isOutdated {
		_, err = s.task.catalog.read()
	}
	s.task.catalog.isOutdated = true // a further load in this round may be due to a schema change
	return err
}

func (s snapshot) Plan(ctx context.Context) (plan cdc.Plan, _ error) {
	t := s.task
	for _, job := range t.replicator.Jobs() {
		l := &tableLoad{task: t, table: t.catalog.tables[job.Table], feed: t.engine.FeedOf(nameOf(job.Table))}
		if l.isForAll = len(job.Load.Targets) == 0; l.feed != nil {
			l.feed.Detach()
		}
		plan.Tables = append(plan.Tables, cdc.TablePlan{Scan: l, ChunkRows: 1})
	}
	return plan, t.storeJobs(ctx)
}

// storeJobs waits until an offset with the present jobs is stored (I3).
func (t *task) storeJobs(ctx context.Context) error {
	if t.hashes.store == nil {
		return nil
	}
	if err := t.hashes.advance(); err != nil {
		return err
	}

	if err := t.driver.Writer().Flush(ctx); err != nil {
		return err
	}
	for !t.hashes.store.IsAcknowledged() {
		if !wait.Sleep(ctx, 5*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}

// tableLoad is the [sourcedb.Scan] of a load that passes through the task. The driver sees a single chunk, so it never resumes one.
type tableLoad struct {
	task     *task
	table    *polledTable
	feed     *source.Feed
	isForAll bool // all targets get the rows
}

func (*tableLoad) NextBound(sourcedb.Chunk, int) (sourcedb.Bound, error) { return nil, nil }

func (l *tableLoad) Read(ctx context.Context, _ sourcedb.Chunk, emit emitFunc) error {
	t := l.task
	if l.table == nil || l.feed == nil || t.conn.session == nil {
		return cdc.ErrTableGone
	}

	cause := l.read(ctx, emit)
	if cause == nil {
		l.table.failures = 0
		return nil
	}
	if err := t.conn.reconnect(); err != nil || ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}

	// The driver begins again after ErrChanged. All other tables wait meanwhile, so a table that stays locked has to fail (I4).
	if errors.Is(cause, sourcedb.ErrBusy) {
		l.table.failures++
	}
	if t.mayPass(l.table, cause) && l.table.failures <= maxFailures {
		return tablescan.ErrChanged
	}
	return finalError{withRemedy(cause)}
}

func (l *tableLoad) read(ctx context.Context, emit emitFunc) error {
	t := l.task
	if err := t.markBeforeLoad(l.table); err != nil {
		return err
	}
	opened, err := t.conn.open(l.table)
	if err != nil {
		return err
	}

	r := newReader(t.conn.session, opened, t.spec.RowsPerSecond)
	if t.hashes.store == nil {
		return r.readAll(ctx, emit)
	}

	whole := source.PolledLoad{
		Table:      nameOf(l.table.ID),
		Version:    l.feed.Version(),
		Generation: t.hashes.position.Sequence,
		Targets:    []string{"topic"}, // all get the same read
		IsForAll:   l.isForAll,
		HasKey:     len(l.feed.Definition.Key) > 0,
	}
	if err := t.hashes.beginLoad(whole, l.table.loadMark, t.hashes.position.Sequence); err != nil {
		return err
	}
	if err := l.readHashed(ctx, r, whole, emit); err != nil {
		return err
	}
	return cmp.Or(t.hashes.endLoad(whole, t.hashes.position.Sequence), ofStore(t.hashes.store.Advance()))
}

// readHashed reads the table as a single range. The hashes may follow their rows, since the load is never resumed.
func (l *tableLoad) readHashed(ctx context.Context, r *reader, whole source.PolledLoad, emit emitFunc) error {
	h, batch := newHasher(l.feed), load.Hashes{Table: whole.Table, Generation: whole.Generation, Targets: whole.Targets}
	err := r.readAll(ctx, func(t *sourcedb.Table, row *sourcedb.Row) error {
		hasEntry, err := h.take(row)
		if hasEntry {
			batch.Entries = tableread.AppendEntry(batch.Entries, h.storedKey, h.hash)
		}
		if len(batch.Entries) >= load.PieceBytes {
			err = l.task.StoreHashes(ctx, batch)
			batch.Entries = batch.Entries[:0]
		}
		if err != nil {
			return err
		}
		return emit(t, row)
	})
	if err != nil {
		return err
	}

	batch.IsLast = true
	batch.Summary, _ = json.Marshal(h.Content) // numbers always can be
	return l.task.StoreHashes(ctx, batch)
}
