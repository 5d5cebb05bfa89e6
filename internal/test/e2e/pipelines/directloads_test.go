package pipelines

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// isMet reports whether a query gives a number above 0. An error counts as no.
func (g *sqlTarget) isMet(text string) bool {
	var count int
	return g.QueryRow(strings.ReplaceAll(text, "@", g.schema)).Scan(&count) == nil && count > 0
}

func (g *sqlTarget) await(text string) {
	g.t.Helper()
	testenv.Eventually(g.t, patience, text+" in "+g.kind, func() bool { return g.isMet(text) })
}

// recordStates has PostgreSQL or MariaDB keep the states of its tables for expectStaged, since a load may end before a test sees
// it. MariaDB only keeps the first state of each table.
func (g *sqlTarget) recordStates() {
	g.run("CREATE TABLE @states (name TEXT, state TEXT)")
	if g.kind == postgres {
		g.run(`CREATE TABLE @_penstock_tables (name TEXT PRIMARY KEY, revision BIGINT NOT NULL, state TEXT NOT NULL);
			CREATE FUNCTION @keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO @states VALUES (NEW.name, NEW.state); RETURN NEW; END';
			CREATE TRIGGER keeping AFTER INSERT OR UPDATE ON @_penstock_tables FOR EACH ROW EXECUTE FUNCTION @keep()`)
		return
	}
	g.run(`CREATE TABLE _penstock_tables (name VARBINARY(255) PRIMARY KEY, revision BIGINT NOT NULL, state LONGTEXT NOT NULL);
		CREATE TRIGGER keeping AFTER INSERT ON _penstock_tables FOR EACH ROW INSERT INTO states VALUES (NEW.name, NEW.state)`)
}

// expectStaged fails the test unless exactly some tables have had a staging table.
func (g *sqlTarget) expectStaged(tables ...string) {
	g.t.Helper()
	g.expectRows(`SELECT DISTINCT name FROM @states WHERE state LIKE '%"staged":%' ORDER BY name`, strings.Join(tables, " "))
}

// useAdoption makes a pipeline adopt the tables of its targets. With 0 rows a second, its loads are not throttled.
func (p *pipeline) useAdoption(db *database, rowsPerSecond int) {
	file := fmt.Sprintf("name: shop\nsource: {url: SOURCE}\nloads: {rows_per_second: %d}\ntargets:\n", rowsPerSecond)
	for i := range p.targets {
		file += fmt.Sprintf("  copy%d: {url: 'TARGET%[1]d', adopt: true}\n", i)
	}
	p.useFile(db, file)
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAnEmptyPreparedTableIsLoadedDirectlyDespiteAKill(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("t", 20_000)
	db.exec("CREATE TABLE log (line VARCHAR(9)); INSERT INTO log VALUES ('a'), ('a'), ('b'); ALTER TABLE t ADD more INT DEFAULT 5")
	p, targets := newSQLPipeline(db, postgres, mariaDB, sqlite)
	for _, g := range targets {
		g.run(`CREATE TABLE @t (ID BIGINT PRIMARY KEY, n INT NOT NULL, note VARCHAR(30), mine INT NOT NULL DEFAULT 4,
			twice INT GENERATED ALWAYS AS (2 * n) STORED); CREATE TABLE @log (line VARCHAR(9) NOT NULL)`)
	}
	targets[0].run("ALTER TABLE @t ALTER id ADD GENERATED ALWAYS AS IDENTITY")
	p.useAdoption(db, 200)

	p.start()
	for _, g := range targets {
		g.await("SELECT count(*) FROM @t")
		g.expectRows(`SELECT count(*) FROM @_penstock_tables WHERE state LIKE '%"staged":%'`, "0")
	}
	p.kill()

	// A swap, or a range that is written twice, would give the row another version.
	var version string
	const firstVersion = "SELECT xmin::text FROM @t WHERE id = (SELECT min(id) FROM @t WHERE id % 10 > 2)"
	must(t, targets[0].QueryRow(strings.ReplaceAll(firstVersion, "@", targets[0].schema)).Scan(&version))
	db.exec("UPDATE t SET n = id WHERE id % 10 = 1; DELETE FROM t WHERE id % 10 = 2; DELETE FROM log WHERE line = 'a' LIMIT 1")
	p.useAdoption(db, 0)
	p.once()

	targets[0].expectRows(firstVersion, version)
	for _, g := range targets {
		g.expectRows("SELECT count(*), sum(n) a, sum(twice) b, sum(mine) c, sum(more) d FROM @t", "18000,19992000,39984000,72000,90000")
		g.expectRows("SELECT line FROM @log ORDER BY line", "a b")
	}
	p.expectVerified()
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestSomeEmptyPreparedTablesGetAStagingTable(t *testing.T) {
	tier.In(t, tier.Full)
	const columns = "(id INT PRIMARY KEY, n INT, note VARCHAR(20)"
	tables := map[string]string{
		"plain":     columns + ")",
		"filled":    columns + "); INSERT INTO @filled (id) VALUES (-1)",
		"indexed":   columns + ", UNIQUE (n, id))",
		"linked":    columns + ", parent INT, FOREIGN KEY (parent) REFERENCES @linked (id))",
		"keyless":   columns + ")",
		"triggered": columns + ")",
		"unsafe":    columns + ")",
	}
	db := newDatabase(t, mariaDB)
	p, targets := newSQLPipeline(db, postgres, mariaDB)
	for name, definition := range tables {
		db.fill(name, 5000)
		for _, g := range targets {
			g.run("CREATE TABLE @" + name + " " + definition)
		}
	}
	db.exec("ALTER TABLE keyless DROP PRIMARY KEY")
	targets[0].run(`ALTER TABLE @unsafe SET UNLOGGED;
		CREATE TRIGGER same BEFORE UPDATE ON @triggered FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()`)
	targets[1].run("ALTER TABLE unsafe ENGINE = MyISAM; CREATE TRIGGER same BEFORE UPDATE ON triggered FOR EACH ROW SET NEW.n = NEW.n")
	for _, g := range targets {
		g.recordStates()
	}
	p = withOptions(db, p, "adopt: true, resyncs: load")

	p.once()

	delete(tables, "plain")
	for _, g := range targets {
		g.expectStaged(slices.Sorted(maps.Keys(tables))...)
	}
	p.expectVerified()
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestADirectLoadThatIsRefusedBeginsAgainWithAStagingTable(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("t", 20_000)
	db.exec("UPDATE t SET n = -1 WHERE id = 20000")
	p, targets := newSQLPipeline(db, postgres, mariaDB, sqlite)
	for _, g := range targets {
		g.run("CREATE TABLE @t (id INT PRIMARY KEY, n INT CHECK (n >= 0), note VARCHAR(20))")
	}
	p.useAdoption(db, 0)

	p.expectFailure("a row does not fit")

	// The ranges that the first attempt has written go with the table.
	for _, g := range targets {
		g.run("DROP TABLE @t; CREATE TABLE @t (id INT PRIMARY KEY, n INT, note VARCHAR(20))")
	}
	p.once()
	for _, g := range targets {
		g.expectRows("SELECT count(*), sum(n) FROM @t", "20000,-1")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestADirectLoadGetsPastARefusedChangeThatTheSourceHasUndone(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE t (id INT PRIMARY KEY, n INT, doc TEXT NOT NULL); ALTER TABLE t ALTER doc SET STORAGE EXTERNAL;
		INSERT INTO t SELECT i, 0, repeat('x', CASE i WHEN 20000 THEN 9000 ELSE 1 END) FROM generate_series(1, 20000) i; ANALYZE t`)
	p, targets := newSQLPipeline(db, postgres)
	g := targets[0]
	g.run("CREATE TABLE @t (id INT PRIMARY KEY, n INT, doc TEXT NOT NULL)")
	g.recordStates()
	p.useAdoption(db, 200)
	p.start()
	g.await("SELECT count(*) FROM @t")
	p.kill()

	// The replay has an update without its TOAST value, for a row that no range has. It is written before the delete, since the
	// changes between the two do not fit into one write.
	db.exec("UPDATE t SET n = 1 WHERE id = 20000", "UPDATE t SET doc = repeat('y', 1200) WHERE id < 20000", "DELETE FROM t WHERE id = 20000")
	p.useAdoption(db, 0)
	p.once()

	g.expectStaged("t")
	g.expectRows("SELECT count(*), sum(length(doc)) FROM @t", "19999,23998800")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestADirectLoadBeginsAgainIfItsTableWasEmptied(t *testing.T) {
	tier.In(t, tier.Full)
	t.Run("empty", func(t *testing.T) { testEmptiedDirectLoad(t, "TRUNCATE @t") })
	t.Run("with another row", func(t *testing.T) { testEmptiedDirectLoad(t, "TRUNCATE @t; INSERT INTO @t (id) VALUES (-1)") })
}

func testEmptiedDirectLoad(t *testing.T, statements string) {
	db := newDatabase(t, mariaDB)
	db.fill("t", 20_000)
	p, targets := newSQLPipeline(db, postgres, mariaDB)
	for _, g := range targets {
		g.run("CREATE TABLE @t (id INT PRIMARY KEY, n INT, note VARCHAR(20))")
	}
	p.useAdoption(db, 200)
	p.start()
	for _, g := range targets {
		g.await(`SELECT count(*) FROM @_penstock_tables WHERE state LIKE '%"done":%'`)
	}
	p.kill()

	for _, g := range targets {
		g.run(statements)
	}
	p.useAdoption(db, 0)
	p.once()

	for _, g := range targets {
		g.expectRows("SELECT count(*) FROM @t", "20000")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestADirectLoadBeginsAgainIfItsTableWasEmptiedAfterTheLastRange(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("t", 20_000)
	p, targets := newSQLPipeline(db, postgres)
	g := targets[0]
	g.run("CREATE TABLE @t (id INT PRIMARY KEY, n INT, note VARCHAR(20))")
	p.useAdoption(db, 200)
	p.start()
	g.await("SELECT count(*) FROM @t")
	p.kill()

	// The replay follows the last range, and waits for a row that the test has locked.
	lock, err := g.Begin()
	must(t, err)
	var id, holder int
	must(t, lock.QueryRow("SELECT id, pg_backend_pid() FROM "+g.schema+"t ORDER BY id LIMIT 1 FOR UPDATE").Scan(&id, &holder))
	db.exec(fmt.Sprintf("UPDATE t SET n = -1 WHERE id = %d", id))
	p.useAdoption(db, 0)
	p.start()
	waiters := fmt.Sprintf("FROM pg_stat_activity WHERE %d = ANY (pg_blocking_pids(pid))", holder)
	g.await("SELECT count(*) " + waiters + " AND (SELECT count(*) FROM @t) = 20000")
	p.kill()
	g.run("SELECT pg_terminate_backend(pid, 60000) " + waiters)
	must(t, lock.Rollback())

	g.run("TRUNCATE @t")
	p.once()

	g.expectRows("SELECT count(*), min(n) FROM @t", "20000,-1")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAPausedLoadGoesOnWhenItsPreparedTableIsAltered(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("t", 30_000)
	db.exec("UPDATE t SET note = IF(id = 29000, 'too long', 'ok')")
	p, targets := newSQLPipeline(db, postgres, mariaDB)
	for _, g := range targets {
		g.run("CREATE TABLE @t (id INT PRIMARY KEY, n INT, note VARCHAR(3))")
	}
	p.useAdoption(db, 30_000) // so that some ranges are stored before the one that is refused

	p.expectFailure("in copy0: paused: a row does not fit", "in copy1: paused: a row does not fit")

	targets[0].run("ALTER TABLE @t ALTER note TYPE TEXT")
	targets[1].run("ALTER TABLE t MODIFY note TEXT")
	p.once()
	for _, g := range targets {
		g.expectRows("SELECT count(*), max(note) FROM @t", "30000,too long")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAPausedLoadGoesOnWhenItsPreparedTableIsAlteredInSQLite(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("t", 30_000)
	db.exec("ALTER TABLE t MODIFY n DECIMAL(30, 2); UPDATE t SET n = 12345678901234567890.25 WHERE id = 29000")
	p, targets := newSQLPipeline(db, sqlite)
	g := targets[0]
	g.run("CREATE TABLE t (id INT PRIMARY KEY, n NUMERIC, note TEXT)")
	p.useAdoption(db, 30_000) // so that some ranges are stored before the one that is refused

	p.expectFailure("use a column of type TEXT")

	g.run("ALTER TABLE t DROP n; ALTER TABLE t ADD n TEXT")
	p.once()
	g.expectRows("SELECT count(*), max(n) FILTER (WHERE id = 29000) FROM t", "30000,12345678901234567890.25")
}
