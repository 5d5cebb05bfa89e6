package sqltarget

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAWriteIntoALockedTableNamesTheSessionAndTheRetry(t *testing.T) {
	tier.In(t, tier.Full)
	onEach(t, func(t *testing.T, db *database) {
		l := beginRangeLoad(t, db)
		l.end(t)
		holder, err := l.BeginTx(t.Context(), nil)
		must(t, err)
		defer holder.Rollback()

		identify, lock := "SELECT pg_backend_pid()", "LOCK TABLE t"
		if l.target.DB.Dialect.IsMySQL() {
			identify, lock = "SELECT CONNECTION_ID()", "INSERT INTO t VALUES (1)"
		}
		var session string
		must(t, holder.QueryRowContext(t.Context(), identify).Scan(&session))
		_, err = holder.ExecContext(t.Context(), lock)
		must(t, err)

		err = l.target.Write(t.Context(), l.step(false), l.batches(replica.Upsert, 1))

		if err == nil || !strings.Contains(err.Error(), "Penstock retries by itself") {
			t.Fatalf("the write returns %v", err)
		}
		listsLocks := true
		if l.target.DB.Dialect.IsMySQL() {
			must(t, holder.QueryRowContext(t.Context(), "SELECT count(*) > 0 FROM performance_schema.metadata_locks").Scan(&listsLocks))
		}
		if strings.Contains(err.Error(), "locked by session "+session+" (user ") != listsLocks {
			t.Errorf("session %s has the lock, and the write returns %v", session, err)
		}
	}, sqldb.PostgreSQL, sqldb.MySQL, sqldb.MariaDB)
}
