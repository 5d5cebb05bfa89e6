package sqlite

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/rowwriter"
)

func (d *Dialect) NewRangeWriter(l *replica.Load) replica.RangeWriter {
	w := &rangeWriter{target: d, load: l, rows: d.writer.TakeBatch()}
	w.rows.Reset()
	return w
}

// AllowsDirectLoad reports true, since all tables have transactions and show their triggers.
func (*Dialect) AllowsDirectLoad(context.Context, sqldb.TableName) (bool, error) { return true, nil }

// A spool would keep all other writers out, and a group would save no round trips.

func (*Dialect) OpenSpool(context.Context, *replica.Table) (replica.Spool, error) { return nil, nil }
func (*Dialect) RunCalls(context.Context, []*replica.Call, replica.Target) error  { return nil }

// Each table is created with its key, which can have any length.

func (*Dialect) EnsureKey(context.Context, *replica.Table) error { return nil }
func (*Dialect) IsKeyTooLong(*replica.Table, error) bool         { return false }
func (*Dialect) WidenKey(context.Context, *replica.Table) error  { return errors.ErrUnsupported }

// IndexesInBackground reports false, since the build locks the whole file for other writers.
func (*Dialect) IndexesInBackground() bool { return false }

func (d *Dialect) IndexHashes(ctx context.Context, t *replica.Table) error {
	const query = "SELECT c.name FROM pragma_index_list(?) i, pragma_index_info(i.name) c WHERE c.seqno = 0 AND c.name = ?"
	return d.InTransaction(ctx, func(tx *batches.Transaction) error {
		if exists, err := sqldb.FindsRow(ctx, tx, query, d.NameOf(t).Table, t.ColumnWith(replica.RoleHash).Name); exists || err != nil {
			return err
		}
		return tx.ExecAll(ctx, d.IndexOn(t, replica.RoleHash)...)
	})
}

func (d *Dialect) WriteRows(ctx context.Context, tx *batches.Transaction, _ *replica.Table, l *batches.Layout, b *replica.Batch) error {
	return d.writer.EncodeAndRun(ctx, tx, l, b)
}

func (*Dialect) InsertAll(quoted, columns string) string {
	return "INSERT INTO " + quoted + " (" + columns + ")"
}
func (*Dialect) DropTemporary(quoted string) string { return "DROP TABLE IF EXISTS " + quoted }

// largeCache gives a connection 16 MB, so that a transaction writes each page of its indexes once.
const largeCache = "PRAGMA cache_size = -16000"

// rangeWriter writes ranges into SQLite. A transaction locks the whole database, so it begins only when a batch of rows is
// encoded, and other writers encode theirs meanwhile. A range can take several transactions, of which the last has its
// record. So all rows are upserts.
type rangeWriter struct {
	target *Dialect
	load   *replica.Load
	rows   *batches.Batch
}

// loadLayout is the layout of the rows in a load.
type loadLayout struct {
	name       replica.Name
	generation int64
	*batches.Layout
}

func (w *rangeWriter) Add(ctx context.Context, number int64, b *replica.Batch) error {
	return w.add(ctx, number, rowwriter.RowsOf(new(*b)))
}

// AddColumns implements [replica.ColumnWriter].
func (w *rangeWriter) AddColumns(ctx context.Context, number int64, b *columns.Batch) error {
	return w.add(ctx, number, rowwriter.RowsIn(w.load, b))
}

func (w *rangeWriter) add(ctx context.Context, number int64, rows *rowwriter.Rows) error {
	rows.Op = replica.Upsert
	layout, err := w.layoutFor(ctx, rows.Batch)

	for rows.HasMore() && err == nil {
		if err = w.target.Explain(rowwriter.EncodeMore(ctx, w.rows, layout, rows)); err == nil && w.rows.IsFull() {
			err = w.write(ctx, number, func(*batches.Transaction) error { return nil })
		}
	}
	return w.outcomeOf(ctx, err)
}

// outcomeOf returns the error of a write, which may be nil, or [replica.ErrNeedsLoad] if the prepared table has been altered.
// After an error it forgets the layout, since the user may alter the table next.
func (w *rangeWriter) outcomeOf(ctx context.Context, err error) error {
	if err != nil {
		w.target.lastLoad = loadLayout{}
	}
	return w.target.writer.UnlessStagingIsOutdated(ctx, w.load.Table, err)
}

// layoutFor describes the table only for the first range that a session has of a load, since the transaction for
// that has to wait for all other writers.
func (w *rangeWriter) layoutFor(ctx context.Context, b *replica.Batch) (*batches.Layout, error) {
	r, l := w.target, w.load
	if last := r.lastLoad; last.Layout != nil && last.name == l.Table.Name && last.generation == l.Generation {
		return last.Layout, nil
	}

	r.lastLoad = loadLayout{name: l.Table.Name, generation: l.Generation}
	err := r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := r.writer.CheckLoad(ctx, tx, l); err != nil {
			return err
		}
		target, err := r.writer.DescribeRows(ctx, tx, l.Table)
		if err != nil {
			return err
		}

		target.AllowsBulk = true
		r.lastLoad.Layout, err = r.writer.NewLayout(target, b)
		return err
	})
	return r.lastLoad.Layout, err
}

func (w *rangeWriter) EndRange(ctx context.Context, number int64) (wantsMore bool, err error) {
	err = w.write(ctx, number, func(tx *batches.Transaction) error { return w.target.writer.RecordRange(ctx, tx, w.load, number) })
	return false, w.outcomeOf(ctx, err)
}

// write stores the rows so far, and calls finish in their transaction.
func (w *rangeWriter) write(ctx context.Context, number int64, finish func(*batches.Transaction) error) error {
	defer w.rows.Reset()

	r := w.target
	err := r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := r.writer.CheckLoad(ctx, tx, w.load); err != nil {
			return err
		}
		if err := r.writer.CheckRangeIsNew(ctx, tx, w.load, number); err != nil {
			return err
		}
		if err := tx.ExecAll(ctx, largeCache); err != nil {
			return err
		}
		if err := rowwriter.RunBatch(ctx, tx, w.rows); err != nil {
			return err
		}
		if err := finish(tx); err != nil {
			return err
		}
		return r.postponeCheckpoint(ctx, tx)
	})
	if err == nil && (number > 0 || w.rows.IsFull()) { // a checkpoint for each small table would cost more than it saves
		r.checkpointBesideWriters(ctx)
	}
	if errors.Is(err, rowwriter.ErrHasRange) {
		return nil
	}
	return err
}

func (*rangeWriter) Commit(context.Context) ([]byte, error) { return nil, nil }

func (w *rangeWriter) Close() { w.target.writer.PutBatch(w.rows) }
