package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const groupedTables = 6

// forEachTable repeats a text for the tables from a number on. In it, # stands for the table's name.
func forEachTable(first int, text, separator string) string {
	var all []string
	for i := first; i < groupedTables; i++ {
		all = append(all, strings.ReplaceAll(text, "#", fmt.Sprint("t", i)))
	}
	return strings.Join(all, separator)
}

func newGroupedPipeline(t *testing.T, options string) (*database, *pipeline, *sqlTarget) {
	db := newDatabase(t, postgres)
	db.exec(forEachTable(0, "CREATE TABLE # (id int PRIMARY KEY, n int); INSERT INTO # VALUES (1, 0)", ";"))
	p, targets := newSQLPipeline(db, postgres)
	p = withOptions(db, p, options)
	p.once()
	return db, p, targets[0]
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAGroupGoesOnWithoutALockedTableAndARefusedRow(t *testing.T) {
	tier.In(t, tier.Full)
	db, p, target := newGroupedPipeline(t, "mode: mirror")
	target.run("ALTER TABLE t0 ADD CHECK (n = 0)")
	lock, err := target.Begin()
	must(t, err)
	defer lock.Rollback()
	_, err = lock.Exec("LOCK TABLE t1 IN EXCLUSIVE MODE")
	must(t, err)
	sumFrom := func(first int) string { return "SELECT " + forEachTable(first, "(SELECT n FROM #)", " + ") }

	db.exec(forEachTable(0, "UPDATE # SET n = 1", ";"))
	p.start()
	target.awaitCount(sumFrom(2), 4)
	db.exec(forEachTable(0, "UPDATE # SET n = 2", ";"))
	target.awaitCount(sumFrom(2), 8)

	must(t, lock.Rollback())
	target.awaitCount(sumFrom(1), 10)
	target.expectRows("SELECT n FROM t0", "0")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAGroupWhoseConnectionBreaksInItsCommitIsWrittenOnce(t *testing.T) {
	tier.In(t, tier.Full)
	for _, options := range []string{"mode: history", "mode: history, consistency: transactional"} {
		t.Run(options, func(t *testing.T) {
			db, p, target := newGroupedPipeline(t, options)
			target.run(`CREATE SEQUENCE commits;
				CREATE FUNCTION break_once() RETURNS trigger LANGUAGE plpgsql AS
					'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()) WHERE nextval(''commits'') = 1; RETURN NULL; END';
				CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON t3 INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION break_once()`)

			db.exec(forEachTable(0, "UPDATE # SET n = 1", ";"))
			p.once()

			target.expectRows("SELECT last_value FROM commits", "2")
			target.expectRows("SELECT "+forEachTable(0, "(SELECT count(*) FROM # WHERE n = 1) AS #", ", "), "1,1,1,1,1,1")
		})
	}
}

// The tables are too different for one way: some are loaded in the group, and some are left out of it by either side.
//
//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestTinyTablesOfAllKindsAreLoadedAndChangedInGroups(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(forEachTable(0, "CREATE TABLE # (id int PRIMARY KEY, n int UNIQUE); INSERT INTO # VALUES (1, 1), (2, 2), (3, NULL)", ";"))
	db.exec(`CREATE TABLE "No Rows" (id int PRIMARY KEY);
		CREATE TABLE twins (n int); ALTER TABLE twins REPLICA IDENTITY FULL; INSERT INTO twins VALUES (7), (7);
		CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parts DEFAULT;
		INSERT INTO parts VALUES (5);
		CREATE TABLE unanalyzed (id int PRIMARY KEY) WITH (autovacuum_enabled = off);
		INSERT INTO unanalyzed SELECT generate_series(1, 20000);
		CREATE TABLE packed (id int PRIMARY KEY, page text);
		INSERT INTO packed SELECT n, repeat('x', 500000) FROM generate_series(1, 20) n`)
	p, targets := newSQLPipeline(db, postgres, mariaDB)
	p = withOptions(db, p, "schema: full, consistency: transactional")
	sums := "SELECT " + forEachTable(0, "(SELECT sum(id * n) FROM @#) AS #", ", ")
	p.args = append(p.args, "--log-level", "info")

	p.once()
	p.expectOutput(`t3 format=rows reason="it is in a group of small tables"`)
	for _, target := range targets {
		target.expectRows(sums, "5,5,5,5,5,5")
		target.expectRows(`SELECT (SELECT sum(n) FROM @twins), (SELECT id FROM @parts), (SELECT count(*) FROM @unanalyzed),
			(SELECT sum(length(page)) FROM @packed) AS pages`, "14,5,20000,10000000")
	}

	db.exec(forEachTable(0, "UPDATE # SET n = -n; UPDATE # SET n = 3 + n; DELETE FROM # WHERE id = 3; INSERT INTO # VALUES (4, 4)", ";"))
	p.once()
	for _, target := range targets {
		target.expectRows(sums, "20,20,20,20,20,20")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestALockedTableInMySQLGetsItsChangesWhenItIsFree(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(forEachTable(4, "CREATE TABLE # (id int PRIMARY KEY, n int); INSERT INTO # VALUES (1, 0)", ";"))
	p, targets := newSQLPipeline(db, mariaDB)
	target := targets[0]
	p.start()
	target.awaitCount("SELECT count(*) FROM @t4, @t5", 1)
	lock, err := target.Begin()
	must(t, err)
	defer lock.Rollback()
	_, err = lock.Exec("UPDATE " + target.schema + "t4 SET n = -1")
	must(t, err)

	for n := 1; n <= 2; n++ {
		db.exec(forEachTable(4, "UPDATE # SET n = n + 1", ";"))
		target.awaitCount("SELECT n FROM @t5", n)
	}

	must(t, lock.Rollback())
	target.awaitCount("SELECT n FROM @t4", 2)
}

// MySQL shows triggers only to users with the privilege TRIGGER.
func TestAHiddenTriggerInMySQLSeesEachRowOfAGroupOnce(t *testing.T) {
	tier.In(t, tier.Full)
	db, into, user := newDatabase(t, postgres), newDatabase(t, mySQL), newName()
	db.exec(forEachTable(0, "CREATE TABLE # (id int PRIMARY KEY, n int); INSERT INTO # VALUES (1, 0)", ";"))
	into.exec("CREATE USER "+user, "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, DROP, INDEX ON "+into.name+".* TO "+user)
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: strings.Replace(into.url, "root", user, 1), Consistency: "transactional"}
	s.apply()
	s.awaitBarrier()
	into.exec("CREATE TABLE audit (n int)", "CREATE TRIGGER seen AFTER UPDATE ON t3 FOR EACH ROW INSERT INTO audit VALUES (NEW.n)")

	db.exec(forEachTable(0, "UPDATE # SET n = 1", ";"))
	s.awaitValue(into.DB, "SELECT n FROM t3", 1)

	expectRows(t, into.DB, "SELECT n FROM audit", "1")
}
