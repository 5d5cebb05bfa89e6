package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/tier"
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
			target.expectRows("SELECT "+forEachTable(0, "(SELECT count(*) FROM # WHERE n = 1)", ", "), "1,1,1,1,1,1")
		})
	}
}
