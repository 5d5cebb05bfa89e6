package pipelines

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const answersPage = "can-penstock.md"

// newGuideWithShop returns a reader who runs no Penstock server, and a PostgreSQL server with the database shop.
func newGuideWithShop(t *testing.T, target string) (*guide, *testenv.Postgres, *database) {
	g, server := newGuide(t, postgres, target), testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	g.exports = "unset PENSTOCK_URL\n"
	return g, server, newShopInPostgres(t, server)
}

func expectNumberInDuckDB(t *testing.T, statement, want string) {
	t.Helper()
	if got := inDuckDB(t, "SELECT ("+strings.TrimRight(statement, ";\n")+")::INT"); got[0] != want {
		t.Errorf("%s returns %s, want %s", statement, got, want)
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAnswerExportsThreeTablesFromAReplicaEveryNight(t *testing.T) {
	tier.In(t, tier.Full)
	g, server, db := newGuideWithShop(t, "lake")
	db.exec(`CREATE TABLE customers AS SELECT 1 AS id; CREATE TABLE products AS SELECT 1 AS id; CREATE TABLE visits (id INT);
		GRANT SELECT ON customers, products, visits TO app; ALTER ROLE app LOGIN PASSWORD 'app-secret'`)
	replica, bucket := server.StartStandby(t, "hot_standby_feedback=on"), t.TempDir()
	g.replace("@replica", "@"+replica.Addr(), "s3://bucket", bucket)
	g.exports += "export PGPASSWORD=app-secret\n"
	nightly := g.blocks(answersPage, "Export three tables from a replica into Parquet on S3, every night?")[0]

	g.mustRun(nightly)
	db.exec("INSERT INTO orders VALUES (3, 5)")
	g.await(replica.Program("psql")+" postgres://app@"+replica.Addr()+"/shop -Atc 'SELECT count(*) FROM orders'\n", "3")
	g.mustRun(nightly)

	expectNumberInDuckDB(t, "SELECT count(*) FROM glob('"+bucket+"/nightly/*.parquet')", "3")
	expectNumberInDuckDB(t, "SELECT sum(total) FROM read_parquet('"+bucket+"/nightly/orders.parquet')", "35")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAnswerUpgradesPostgreSQLAndGoesBack(t *testing.T) {
	tier.In(t, tier.Full)
	g, oldServer, old := newGuideWithShop(t, "jdbc")
	old.exec("CREATE VIEW revenue AS SELECT sum(total) AS total FROM orders")
	newServer := testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	upgraded := newDatabaseAt(t, postgres, newServer.Port, "shop")
	upgraded.exec("CREATE ROLE app")
	g.replace("@old", "@"+oldServer.Addr(), "@new", "@"+newServer.Addr())
	steps := g.blocks(answersPage, "Upgrade PostgreSQL to a new major version, with a way back?")

	// The reader leaves each sync running in a shell of its own. Here it ends when it has caught up.
	g.mustRun(strings.ReplaceAll(strings.Join(steps[:3], ""), "penstock sync", "penstock sync --once"))
	upgraded.exec("INSERT INTO orders VALUES (3, 5)")
	g.mustRun(steps[3])

	expectRows(t, upgraded.DB, "SELECT total FROM revenue", "35")
	expectRows(t, old.DB, "SELECT total FROM revenue", "35")
}

func TestAnswerFillsALakeForDuckDBFromAScheduler(t *testing.T) {
	tier.In(t, tier.Full)
	g, server, db := newGuideWithShop(t, iceberg)
	setUpUser(db)
	g.replace("@db", "@"+server.Addr(), "/var/lake", t.TempDir(), "/var/lib/penstock", "state")
	g.exports += "export PGPASSWORD=cdc-secret\n"
	job := g.blocks(answersPage, "Run from cron or Airflow, and tell whether it has succeeded?")[0]

	g.mustRun(job)
	db.exec("UPDATE orders SET total = 15 WHERE id = 1")
	g.mustRun(job)

	expectNumberInDuckDB(t, g.blocks(answersPage, "Write a lake that DuckDB can query?")[0], "35")

	// A table without a replica identity is paused, which the scheduler has to learn.
	db.exec("CREATE TABLE visits (id INT); ALTER TABLE visits OWNER TO app")
	if printed, err := g.run(job); err == nil || !strings.Contains(printed, "visits") {
		t.Errorf("the job has ended with %v, want a failure that names the table visits:\n%s", err, printed)
	}
}
