package replicas

import (
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
)

// upsertManyInMySQL is writeRows for a backlog, which the server's one thread limits. The next rows are encoded while the server
// writes the last ones.
func (r *Target) upsertManyInMySQL(
	ctx context.Context, tx *batches.Transaction, t *replica.Table, l *batches.Layout, b *replica.Batch,
) error {
	known, err := r.layoutsOf(ctx, tx, t)
	if err != nil {
		return err
	}

	// A range writes its new rows last, which a unique index may not allow. A user's table may have triggers for inserts.
	tx.UpdatesRanges = !known.HasUniqueIndex && !t.IsPrepared && !r.DB.IsOceanBase()
	defer func() { tx.UpdatesRanges = false }()

	encoded := [...]*batches.Batch{r.takeBatch(), r.takeBatch()}
	defer r.batches.Put(encoded[0])
	defer r.batches.Put(encoded[1])

	const rowsAtOnce = 20 * batches.MaxMySQLRows
	var writing errgroup.Group
	for rows, turn := rowsOf(b), 0; rows.hasMore(); turn++ {
		next := encoded[turn%len(encoded)]
		next.Reset()
		encodeErr := encodeUpTo(ctx, next, l, rows, rowsAtOnce)
		if err := cmp.Or(writing.Wait(), encodeErr); err != nil {
			return err
		}
		writing.Go(func() error { return runBatch(ctx, tx, next) })
	}
	return writing.Wait()
}
