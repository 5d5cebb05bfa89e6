package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestRenamedHistoriesGoOnWithSeveralTasksAfterTheirListHasChanged(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	forEachTable := func(do func(...string), statement string) {
		for _, number := range []string{"1", "2", "3", "4"} {
			do(strings.ReplaceAll(statement, "#", number))
		}
	}
	db.exec("CREATE TABLE other (id INT PRIMARY KEY, v INT)")
	forEachTable(db.exec, "CREATE TABLE old# (id INT PRIMARY KEY, v INT); INSERT INTO old# VALUES (1, 1)")
	s := startServer(db)
	list := func(tables ...string) {
		s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url, Mode: "history", Tasks: 4, Tables: append(tables, "other")}
		s.apply()
	}
	list("old*")
	s.awaitBarrier()
	list("new*")
	s.awaitBarrier()

	report, err := copied.Begin()
	must(t, err)
	_, err = report.Exec("SELECT FROM old1, old2, old3, old4")
	must(t, err)
	forEachTable(db.exec, "ALTER TABLE old# RENAME TO new#; INSERT INTO new# VALUES (2, 2)")
	s.await("a rename has met the report's lock", func(status api.PipelineStatus) bool {
		return strings.Contains(fmt.Sprint(status.Targets), "renaming")
	})
	list("old*", "new*")
	must(t, report.Rollback())

	s.awaitValue(copied.DB, "SELECT count(*) FROM (TABLE new1 UNION ALL TABLE new2 UNION ALL TABLE new3 UNION ALL TABLE new4) t "+
		"WHERE _op = 'r' AND v = 2", 4)
	s.awaitBarrier()
	forEachTable(func(name ...string) { expectRows(t, copied.DB, historyOf(name[0]), "r1 c2 t* r1 r2") }, "new#")
}

func TestAHistoryFollowsRenamesThatWaitTogether(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, mariaDB), newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t VALUES (1, 0); CREATE TABLE z LIKE t; INSERT INTO z VALUES (1, 0)")
	p := newPipelineOf(t, db.url, mySQL, targetIn(copied))
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {a: {url: 'TARGET0', mode: history, tasks: 3}}}`)
	p.once()

	db.exec("RENAME TABLE t TO t2", "UPDATE t2 SET v = 1", "RENAME TABLE t2 TO t", "UPDATE t SET v = 2",
		"RENAME TABLE z TO y", "UPDATE y SET v = 1", "RENAME TABLE y TO x", "UPDATE x SET v = 2")
	p.once()

	expectRows(t, copied.DB, "SELECT tablename FROM pg_tables WHERE schemaname = '"+db.name+"' AND tablename !~ '^_' ORDER BY 1", "t x")
	expectRows(t, copied.DB, historyOf(db.name+".t"), "r0 u1 u2")
	expectRows(t, copied.DB, historyOf(db.name+".x"), "r0 u1 u2")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestTheChangesThatWaitUnderAFormerNameCanBeGivenUp(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE old (id INT PRIMARY KEY, v INT); INSERT INTO old VALUES (1, 0)")
	s, copied := startHistory(db)
	copied.exec("ALTER TABLE old ADD CHECK (v <> 1)")
	db.exec("UPDATE old SET v = 1", "ALTER TABLE old RENAME TO new", "UPDATE new SET v = 2")
	s.awaitState("old", api.TableFailed)
	status := s.await("the source has the new name", func(status api.PipelineStatus) bool { return len(status.Tables) == 2 })

	_, remedy, _ := strings.Cut(stateOf(status, "old", "copy").Cause, "run penstock ")
	s.command(strings.Fields(remedy)...)

	s.awaitValue(copied.DB, "SELECT count(*) FROM new WHERE _op = 'r'", 2)
	expectRows(t, copied.DB, historyOf("new"), "r0 u2 t* r2")
}
