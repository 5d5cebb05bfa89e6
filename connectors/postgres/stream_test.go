package postgres_test

import (
	"testing"

	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/testenv"
)

// settings are the keys that a test adds to the configuration.
type settings = map[string]string

// connectorFor returns a stopped connector for a new database on the shared server, in which statements have run.
func connectorFor(t *testing.T, config settings, statements ...string) *pgtest.Connector {
	t.Helper()
	t.Parallel()

	db := pgtest.NewDatabase(t, testenv.SharedPostgres(t))
	db.Exec(statements...)
	return pgtest.NewConnector(t, postgres.Source, db, config)
}

// runningConnector is like connectorFor, but the connector has finished its first snapshot.
func runningConnector(t *testing.T, config settings, statements ...string) *pgtest.Connector {
	t.Helper()
	c := connectorFor(t, config, statements...)
	c.Start()
	c.MustCatchUp()
	return c
}

func TestSnapshotIsFollowedByChanges(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE t (id int PRIMARY KEY, name text)", "INSERT INTO t VALUES (1, 'Ann')")

	c.Database.Exec("INSERT INTO t VALUES (2, 'Bo')", "UPDATE t SET name = 'Al' WHERE id = 1", "UPDATE t SET id = 3 WHERE id = 2")
	c.Restart()
	c.Database.Exec("DELETE FROM t WHERE id = 1")

	c.WantEvents("r t id=1 name='Ann'", "c t id=2 name='Bo'", "u t id=1 name='Al'", "d t id=2 name=null", "c t id=3 name='Bo'",
		"d t id=1 name=null")
}

func TestChangesKeepTheirColumnsAfterSchemaChangesWhileDown(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE b (id int PRIMARY KEY, x int, y int)")
	c.Stop()

	c.Database.Exec("INSERT INTO b VALUES (2, 3, 4)", "ALTER TABLE b RENAME x TO z", "ALTER TABLE b DROP y",
		"ALTER TABLE b ADD y text", "INSERT INTO b VALUES (5, 6, 'seven')")
	c.Start()

	c.WantEvents("c b id=2 x=3 y=4", "c b id=5 z=6 y='seven'")
}

func TestTableWithoutKeyCanStillBeUpdated(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE log (n int)", "INSERT INTO log VALUES (1)")

	c.Database.Exec("INSERT INTO log VALUES (2)", "UPDATE log SET n = 3", "DELETE FROM log")

	c.WantEvents("r log n=1", "c log n=2")
}

func TestNewTablesArePublishedAndRead(t *testing.T) {
	c := runningConnector(t, nil)

	c.Database.Exec("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
	awaitEvents(t, c, 1)
	c.Database.Exec("CREATE TABLE log (n int); INSERT INTO log VALUES (2)")
	awaitEvents(t, c, 2)
	c.Database.Exec("INSERT INTO t VALUES (3)", "INSERT INTO log VALUES (4)")

	c.WantEvents("r t id=1", "r log n=2", "c t id=3", "c log n=4")
}

func awaitEvents(t *testing.T, c *pgtest.Connector, count int) {
	t.Helper()
	if err := c.Await(func() bool { return len(c.Events()) >= count }); err != nil {
		t.Fatalf("waiting for %d events: %v; there are %q", count, err, c.Events())
	}
}
