package postgresql

import (
	"context"
	"sync"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

func (*Dialect) IndexesInBackground() bool { return true }

// watchClient lets the server end a statement whose client is gone, if it can. It would otherwise finish the index of a killed
// task only to roll it back, and the next task could not write the table until then.
const watchClient = `SELECT set_config(name, '1s', true) FROM pg_settings
WHERE name = 'client_connection_check_interval' AND version() LIKE '%linux%'`

// IndexHashes does not build its index CONCURRENTLY. A plain build only keeps out the table's writers, and the task waits for it
// anyway. A concurrent one would read the table twice, would wait for each long query in the database, and would leave an invalid
// index after a kill. An invalid index that a user has left does not count.
func (d *Dialect) IndexHashes(ctx context.Context, t *replica.Table) error {
	const query = `SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0]
		WHERE indrelid = $1::regclass AND attname = $2 AND indisvalid AND indpred IS NULL`
	hash := t.ColumnWith(replica.RoleHash).Name
	if d.hadHashIndex(ctx, t, hash) {
		return nil
	}

	return d.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
		if exists, err := sqldb.FindsRow(ctx, tx, query, d.Quoted(t), hash); exists || err != nil {
			return err
		}
		if lockstep.IsMember(ctx) {
			return errSlowStep
		}

		// Without statistics, each lookup of some hashes would scan the table. Their lock also waits for the build of another task.
		if err := tx.ExecAll(ctx, watchClient, sortMemory, "ANALYZE "+d.Quoted(t)+" ("+d.Quote(hash)+")"); err != nil {
			return err
		}
		if exists, err := sqldb.FindsRow(ctx, tx, query, d.Quoted(t), hash); exists || err != nil {
			return err
		}
		return tx.ExecAll(ctx, d.IndexOn(t, replica.RoleHash)...)
	})
}

// hashIndexes has the indexes on hashes that the database had when the first table needed one.
type hashIndexes struct {
	read  sync.Once
	found map[[3]string]bool // by schema, table and column
}

// hadHashIndex reports whether a table is known to have an index on a column. It asks the server only once for all tables,
// since each run would otherwise take some round trips for each table without a key. An error only makes fewer tables known.
func (d *Dialect) hadHashIndex(ctx context.Context, t *replica.Table, column string) bool {
	const query = `SELECT nspname, relname, attname FROM pg_index
		JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0]
		JOIN pg_class c ON c.oid = indrelid JOIN pg_namespace n ON n.oid = relnamespace
		WHERE attname = $1 AND indisvalid AND indpred IS NULL`
	if d.Cache.IsRedefined.Get(t.Name) {
		return false
	}

	d.hashIndexes.read.Do(func() {
		rows, _ := sqldb.Texts(lockstep.Aside(ctx), d.DB, query, column)
		d.hashIndexes.found = map[[3]string]bool{}
		for _, row := range rows {
			d.hashIndexes.found[[3]string(row)] = true
		}
	})

	name := d.NameOf(t)
	return d.hashIndexes.found[[3]string{name.Schema, name.Table, column}]
}
