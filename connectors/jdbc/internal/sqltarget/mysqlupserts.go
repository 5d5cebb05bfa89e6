package sqltarget

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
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

	// A range writes its new rows last, which a unique index may not allow.
	if !known.HasUniqueIndex && !t.IsPrepared && !r.DB.IsOceanBase() {
		tx.AllowsRanges = sync.OnceValues(func() (bool, error) { return r.lacksInsertTriggers(ctx, tx, r.NameOf(t)) })
		defer func() { tx.AllowsRanges = nil }()
	}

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

const insertTriggersQuery = `SELECT trigger_name FROM information_schema.triggers
WHERE event_object_schema = ? AND event_object_table = ? AND event_manipulation = 'INSERT' AND action_timing = 'BEFORE'`

// lacksInsertTriggers reports whether a table is known to have no trigger that an upsert fires, and an update does not.
func (r *Target) lacksInsertTriggers(ctx context.Context, tx *batches.Transaction, name sqldb.TableName) (bool, error) {
	database := cmp.Or(name.Catalog, r.DB.Database())
	grants, err := sqldb.Texts(ctx, tx, "SHOW GRANTS")
	if err != nil || slices.Contains(lackedPrivileges(slices.Concat(grants...), database), "TRIGGER") {
		return false, err // the server hides triggers from such a user
	}

	triggers, err := sqldb.Texts(ctx, tx, insertTriggersQuery, database, name.Table)
	return len(triggers) == 0, err
}
