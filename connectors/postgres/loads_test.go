package postgres_test

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// createBigTable creates a table with more bytes than all buffers between the server and a target hold.
const createBigTable = `CREATE TABLE big (id int PRIMARY KEY, v text);
	INSERT INTO big SELECT n, repeat('x', 30000) FROM generate_series(1, 1000) n`

func TestAStalledLoadGivesWayToAlterTable(t *testing.T) {
	tier.In(t, tier.Full)
	c := connectorFor(t, settings{"replica.enabled": "true", "snapshot.chunk.size": "5000"}, createBigTable)
	begun, end := c.StallAfter(3)
	c.Start()
	<-begun

	c.Database.Exec("SET lock_timeout = '30s'; ALTER TABLE big ADD y int", "UPDATE big SET y = 1 WHERE id = 1000")

	end()
	r := replicas{cdctest.NewTables(c.Connector), c, t}
	r.Sync()
	r.wantEqual("big")
}

func TestALoadSaysForWhichTransactionItWaits(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := pgtest.NewDatabase(t, testenv.StartPostgresWith(t, testenv.PostgresOptions{})) // the transaction would hold up other tests
	r := replicateIn(t, db, settings{"replica.loads": "blocks"}, "CREATE TABLE t (id int PRIMARY KEY)")
	open := db.Session()
	open.Exec("BEGIN", "INSERT INTO t VALUES (1)")

	r.Signal(streamformat.Signal{Action: streamformat.ActionLoad, Targets: []string{"lake"}})

	err := r.c.Await(func() bool {
		s := r.c.Statuses()["t"]
		return s.State == connectapi.TableResyncing && s.LoadsFor == "lake" && strings.Contains(s.Cause, "waits for the end of open transactions")
	})
	if err != nil {
		t.Fatalf("%v: the status is %+v", err, r.c.Statuses())
	}
	open.Exec("COMMIT")
	r.Sync()
	r.WantState("t", connectapi.TableStreaming, "")
}
