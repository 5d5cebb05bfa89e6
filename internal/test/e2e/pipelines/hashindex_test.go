package pipelines

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// expectHashIndexes fails the test unless the table log has so many usable indexes on its hashes.
func (g *sqlTarget) expectHashIndexes(want string) {
	g.t.Helper()
	query := `SELECT count(*) FROM information_schema.statistics
		WHERE table_schema = DATABASE() AND table_name = 'log' AND column_name = '_row_hash'`
	if g.kind == postgres {
		query = `SELECT count(*) FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0]
			WHERE indrelid = '@log'::regclass AND attname = '_row_hash' AND indisvalid`
	}
	g.expectRows(query, want)
}

// newDatabaseWithLog returns a source with a table log, which has no key and each of its rows twice, and with a table other.
func newDatabaseWithLog(t *testing.T) *database {
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE log (n INT); INSERT INTO log SELECT seq % 6000 FROM seq_1_to_12000; ANALYZE TABLE log")
	db.fill("other", 1)
	return db
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestATableWithoutAKeyGetsItsIndexAtItsFirstDelete(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabaseWithLog(t)
	p, targets := newSQLPipeline(db, postgres, mariaDB, postgres, mariaDB)
	p = withOptions(db, p, "mode: mirror", "mode: soft_delete", "consistency: transactional", "consistency: transactional")
	p.once()
	db.exec("INSERT INTO log VALUES (-1)")
	p.once()
	for i, want := range []string{"0", "0", "1", "1"} {
		targets[i].expectHashIndexes(want)
	}

	// The last two targets are as if they had been loaded without whole transactions. The first has an index that is invalid.
	targets[0].expectRefusal("CREATE UNIQUE INDEX CONCURRENTLY ON @log (_row_hash)")
	targets[2].run("DO $$ BEGIN EXECUTE (SELECT 'DROP INDEX ' || indexrelid::regclass FROM pg_index " +
		"WHERE indrelid = '@log'::regclass AND NOT indisprimary); END $$")
	targets[3].run("DROP INDEX _penstock_hash ON log")
	db.exec("BEGIN; UPDATE other SET n = 1; DELETE FROM log WHERE n = 7 LIMIT 1; UPDATE log SET n = -8 WHERE n = 8; COMMIT")
	p.once()

	for _, g := range targets {
		g.expectHashIndexes("1")
	}
	targets[0].expectRows("SELECT n FROM @log WHERE abs(n) IN (7, 8) ORDER BY n", "-8 -8 7")
	p.expectVerified()
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestATableThatIsCreatedAgainGetsANewHashIndex(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabaseWithLog(t)
	p, targets := newSQLPipeline(db, postgres)
	g := targets[0]
	p.once()
	db.exec("DELETE FROM log WHERE n = 7")
	p.once()

	p.start()
	db.exec("DELETE FROM log WHERE n = 8")
	g.awaitCount("SELECT count(*) FROM @log", 11996)
	g.run("DROP TABLE @log")
	db.exec("INSERT INTO log VALUES (-1)")
	g.awaitCount("SELECT count(*) FROM @log", 11997)

	db.exec("DELETE FROM log WHERE n = 9")
	g.awaitCount("SELECT count(*) FROM @log", 11995)
	g.expectHashIndexes("1")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestTheBuildOfAHashIndexHoldsUpNobodyAndOutlastsAKill(t *testing.T) {
	tier.In(t, tier.Full)
	const builds = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'"
	db := newDatabaseWithLog(t)
	p, targets := newSQLPipeline(db, postgres)
	g := targets[0]
	p.once()

	// The build stops just before its end, with all its locks.
	g.run(`CREATE FUNCTION stall() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(3600); END';
		CREATE EVENT TRIGGER stalling ON ddl_command_end WHEN TAG IN ('CREATE INDEX') EXECUTE FUNCTION stall()`)
	p.start()
	db.exec("DELETE FROM log WHERE n = 7 LIMIT 1")
	g.await(builds)

	db.exec("INSERT INTO log VALUES (-1); UPDATE other SET n = 1")
	g.await("SELECT n FROM @other")
	g.expectRows("SELECT count(*) FROM @log", "12000")

	p.kill()
	if !g.isMet("SELECT count(*) FROM pg_settings WHERE name = 'client_connection_check_interval'") { // before PostgreSQL 14
		g.run(strings.Replace(builds, "count(*)", "pg_terminate_backend(pid)", 1))
	}
	g.await("SELECT 1 - (" + builds + ")")
	g.run("DROP EVENT TRIGGER stalling")
	p.once()

	g.expectHashIndexes("1")
	g.expectRows("SELECT count(*) FROM pg_index WHERE NOT indisvalid", "0")
	expectEqual(db, p.targets...)
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestATableThatAReaderKeepsFromGettingItsIndexIsScanned(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabaseWithLog(t)
	p, targets := newSQLPipeline(db, mariaDB)
	g := targets[0]
	p.once()
	reader, err := g.Begin()
	must(t, err)
	defer reader.Rollback()
	must(t, reader.QueryRow("SELECT count(*) FROM log").Scan(new(int)))

	db.exec("DELETE FROM log WHERE n = 7")
	p.expectExit(0, "a table is scanned until its index", append(p.onceArgs(), "--log-level", "warn")...)
	g.expectRows("SELECT count(*) FROM log", "11998")
	g.expectHashIndexes("0")

	must(t, reader.Rollback())
	db.exec("DELETE FROM log WHERE n = 8")
	p.once()
	g.expectRows("SELECT count(*) FROM log", "11996")
	g.expectHashIndexes("1")
}
