package replicas

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
)

// maxSQLiteBytes bounds the rows that a writer collects for one transaction. Their cells take some times as much.
const maxSQLiteBytes = 2 << 20

// sqliteRanges writes ranges into SQLite. A transaction locks the whole database, so it begins only when the rows have
// arrived and are encoded. A range that is too large for that takes several, of which the last has its record. So all rows are upserts.
type sqliteRanges struct {
	target *Target
	load   *replica.Load
	layout *batches.Layout // nil before the first row

	encoded []*batches.Batch
	bytes   int
}

func (w *sqliteRanges) Add(ctx context.Context, number int64, b *replica.Batch) error {
	upserts := *b
	upserts.Op = replica.Upsert
	if w.layout == nil {
		err := w.fenced(ctx, func(tx *batches.Transaction) (err error) {
			w.layout, err = w.target.layoutOf(ctx, tx, w.load.Table, &upserts)
			return err
		})
		if err != nil {
			return err
		}
	}

	for rows := rowsOf(&upserts); rows.hasMore(); {
		w.encoded = append(w.encoded, w.target.takeBatch())
		if err := encodeSome(ctx, w.encoded[len(w.encoded)-1], w.layout, rows); err != nil {
			return w.target.Explain(err)
		}
	}
	for _, row := range b.Rows {
		w.bytes += len(row)
	}

	if w.bytes < maxSQLiteBytes {
		return nil
	}
	return w.write(ctx, number, func(*batches.Transaction) error { return nil })
}

func (w *sqliteRanges) EndRange(ctx context.Context, number int64) (wantsMore bool, err error) {
	return false, w.write(ctx, number, func(tx *batches.Transaction) error { return w.target.recordRange(ctx, tx, w.load, number) })
}

// fenced runs a transaction, if the load still takes ranges.
func (w *sqliteRanges) fenced(ctx context.Context, work func(*batches.Transaction) error) error {
	return w.target.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := w.target.fence(ctx, tx, w.load); err != nil {
			return err
		}
		return work(tx)
	})
}

// write stores the rows so far, and calls finish in their transaction.
func (w *sqliteRanges) write(ctx context.Context, number int64, finish func(*batches.Transaction) error) error {
	defer w.Close()

	err := w.fenced(ctx, func(tx *batches.Transaction) error {
		if err := w.target.checkRangeIsNew(ctx, tx, w.load, number); err != nil {
			return err
		}
		for _, b := range w.encoded {
			if err := runBatch(ctx, tx, b); err != nil {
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

func (w *sqliteRanges) Close() {
	for _, b := range w.encoded {
		w.target.batches.Put(b)
	}
	w.encoded, w.bytes = nil, 0
}
