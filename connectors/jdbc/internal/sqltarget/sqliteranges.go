package sqltarget

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
)

// largeCache gives a connection 16 MB, so that a transaction writes each page of its indexes once.
const largeCache = "PRAGMA cache_size = -16000"

// sqliteRanges writes ranges into SQLite. A transaction locks the whole database, so it begins only when a batch of rows is
// encoded, and other writers encode theirs meanwhile. A range can take several transactions, of which the last has its
// record. So all rows are upserts.
type sqliteRanges struct {
	target *Target
	load   *replica.Load
	rows   *batches.Batch
}

// loadLayout is the layout of the rows in a load.
type loadLayout struct {
	name       replica.Name
	generation int64
	*batches.Layout
}

func (r *Target) openSQLiteRanges(l *replica.Load) *sqliteRanges {
	w := &sqliteRanges{target: r, load: l, rows: r.takeBatch()}
	w.rows.Reset()
	return w
}

func (w *sqliteRanges) Add(ctx context.Context, number int64, b *replica.Batch) error {
	return w.add(ctx, number, rowsOf(new(*b)))
}

// AddColumns implements [replica.ColumnWriter].
func (w *sqliteRanges) AddColumns(ctx context.Context, number int64, b *columns.Batch) error {
	return w.add(ctx, number, rowsIn(w.load, b))
}

func (w *sqliteRanges) add(ctx context.Context, number int64, rows *rowSource) error {
	rows.Op = replica.Upsert
	layout, err := w.layoutFor(ctx, rows.Batch)

	for rows.hasMore() && err == nil {
		if err = w.target.Explain(encodeMore(ctx, w.rows, layout, rows)); err == nil && w.rows.IsFull() {
			err = w.write(ctx, number, func(*batches.Transaction) error { return nil })
		}
	}
	return err
}

// layoutFor describes the table only for the first range that a session has of a load, since that has to wait for its turn.
func (w *sqliteRanges) layoutFor(ctx context.Context, b *replica.Batch) (*batches.Layout, error) {
	r, l := w.target, w.load
	if last := r.lastLoad; last.Layout != nil && last.name == l.Table.Name && last.generation == l.Generation {
		return last.Layout, nil
	}

	r.lastLoad = loadLayout{name: l.Table.Name, generation: l.Generation}
	err := r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := r.fence(ctx, tx, l); err != nil {
			return err
		}
		target, err := r.describeForRows(ctx, tx, l.Table)
		if err != nil {
			return err
		}

		target.AllowsBulk = true
		r.lastLoad.Layout, err = r.newLayout(target, b)
		return err
	})
	return r.lastLoad.Layout, err
}

func (w *sqliteRanges) EndRange(ctx context.Context, number int64) (wantsMore bool, err error) {
	return false, w.write(ctx, number, func(tx *batches.Transaction) error { return w.target.recordRange(ctx, tx, w.load, number) })
}

// write stores the rows so far, and calls finish in their transaction.
func (w *sqliteRanges) write(ctx context.Context, number int64, finish func(*batches.Transaction) error) error {
	defer w.rows.Reset()

	r := w.target
	err := r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := r.fence(ctx, tx, w.load); err != nil {
			return err
		}
		if err := r.checkRangeIsNew(ctx, tx, w.load, number); err != nil {
			return err
		}
		if err := tx.ExecAll(ctx, largeCache); err != nil {
			return err
		}
		if err := runBatch(ctx, tx, w.rows); err != nil {
			return err
		}
		if err := finish(tx); err != nil {
			return err
		}
		return r.PostponeCheckpoint(ctx, tx)
	})
	if err == nil && (number > 0 || w.rows.IsFull()) { // a small table is not worth it
		r.CheckpointBesideWriters(ctx)
	}
	if err == nil || errors.Is(err, errHasRange) {
		return nil
	}

	r.lastLoad = loadLayout{} // somebody may have altered the table
	return err
}

func (*sqliteRanges) Commit(context.Context) ([]byte, error) { return nil, nil }

func (w *sqliteRanges) Close() { w.target.batches.Put(w.rows) }
