package replicas

import (
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
)

// maxSQLiteRangeBytes bounds the rows that a writer collects for one transaction.
const maxSQLiteRangeBytes = 16 << 20

// largeCache gives a connection 32 MB. With the usual 2 MB, most rows with a random key or a hash would write a page of its index.
const largeCache = "PRAGMA cache_size = -32000"

// sqliteRanges writes ranges into SQLite. A transaction locks the whole database, so it begins only when the rows have
// arrived. A range that is too large for that takes several, of which the last has its record. So all rows are upserts.
type sqliteRanges struct {
	target *Target
	load   *replica.Load

	rows  replica.Batch
	bytes int
}

func (w *sqliteRanges) Add(ctx context.Context, number int64, b *replica.Batch) error {
	w.rows.Op, w.rows.Columns, w.rows.Schema = replica.Upsert, b.Columns, b.Schema
	data := slices.Concat(b.Rows...)
	w.bytes += len(data)
	for _, row := range b.Rows {
		w.rows.Rows, data = append(w.rows.Rows, data[:len(row)]), data[len(row):]
	}

	if w.bytes < maxSQLiteRangeBytes {
		return nil
	}
	return w.write(ctx, number, func(*batches.Transaction) error { return nil })
}

func (w *sqliteRanges) EndRange(ctx context.Context, number int64) (wantsMore bool, err error) {
	return false, w.write(ctx, number, func(tx *batches.Transaction) error { return w.target.recordRange(ctx, tx, w.load, number) })
}

// write stores the rows so far, and calls finish in their transaction.
func (w *sqliteRanges) write(ctx context.Context, number int64, finish func(*batches.Transaction) error) error {
	defer w.Close()

	r := w.target
	err := r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := r.fence(ctx, tx, w.load); err != nil {
			return err
		}
		if err := r.checkRangeIsNew(ctx, tx, w.load, number); err != nil {
			return err
		}
		if len(w.rows.Rows) > 0 {
			if err := tx.ExecAll(ctx, largeCache); err != nil {
				return err
			}
			if err := r.writeBatch(ctx, tx, w.load.Table, &w.rows); err != nil {
				return err
			}
		}
		return finish(tx)
	})
	if errors.Is(err, errHasRange) {
		return nil
	}
	return err
}

func (*sqliteRanges) Commit(context.Context) ([]byte, error) { return nil, nil }

func (w *sqliteRanges) Close() { w.rows.Rows, w.bytes = nil, 0 }
