package sqltarget

import (
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestTheServerEndsASilentTransactionButNotALoadThatWaitsForRows(t *testing.T) {
	tier.In(t, tier.Chaos) // on a busy machine, the load itself could be silent for too long
	onEach(t, func(t *testing.T, db *database) {
		l := beginRangeLoad(t, db)
		loader, frozen := l.newTask(t), l.newTask(t)
		loader.MaxIdle, frozen.MaxIdle = 5*time.Second, 8*time.Second
		spool, err := loader.OpenSpool(t.Context(), l.table)
		must(t, err)
		defer spool.Close()
		must(t, spool.Add(t.Context(), l.batches(replica.Append, 1)[0]))

		silent, err := frozen.BeginTransaction(t.Context())
		must(t, err)
		defer store.Release(silent)
		must(t, silent.ExecAll(t.Context(), "INSERT INTO t VALUES (2)", "UPDATE _penstock_tables SET revision = revision + 100"))

		next := l.stepTo(takesNoRanges, l.table)
		testenv.Eventually(t, time.Minute, "the locks of the silent transaction are gone", func() bool {
			_, err := db.Exec("UPDATE _penstock_tables SET state = state")
			return err == nil
		})
		must(t, spool.Commit(t.Context(), next))
		db.Expect("SELECT id FROM t", "1")
	}, sqldb.PostgreSQL, sqldb.MySQL, sqldb.MariaDB)
}
