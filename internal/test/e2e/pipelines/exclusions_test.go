package pipelines

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestAnExcludedColumnGoesWithoutAResync(t *testing.T) {
	tier.In(t, tier.Full)
	excludeColumns(t, postgres, sqlite, iceberg)
}

func TestAnExcludedColumnGoesWithoutAResyncInTheOtherTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	excludeColumns(t, mariaDB, clickHouse, delta, hudi, mongoDB)
}

// excludeColumns edits the rule of a table. A resync would copy the row that the binlog lacks.
func excludeColumns(t *testing.T, kinds ...string) {
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v INT, pin TEXT, note TEXT); INSERT INTO t VALUES (1, 1, 'p', 'n'), (2, 2, 'p', 'n')")
	p, file := newPipeline(db, kinds...), "name: shop\nsource: {url: 'SOURCE'}\ntargets:\n"
	for i, kind := range kinds {
		file += fmt.Sprintf("  %s: {url: 'TARGET%d'}\n", kind, i)
	}
	p.useFile(db, file+"tables: [{match: t}]")
	p.once()
	db.exec("SET sql_log_bin = 0; INSERT INTO t (id) VALUES (99); SET sql_log_bin = 1")

	rule := "{match: t}"
	for _, next := range []string{"{match: t, exclude: [pin]}", "{match: t, columns: [id, v]}"} {
		p.editFile(rule, next)
		rule = next
		for name, planned := range p.plan().Tables[0].Targets {
			if planned.Action != api.PlanAlter {
				t.Errorf("with %s, the plan for %s is to %s", rule, name, planned.Action)
			}
		}
		db.exec("UPDATE t SET v = v + 1 WHERE id = 1")
		p.once()
	}

	for _, g := range p.targets {
		columns, rows := g.read(db.tables()[0])
		if text := fmt.Sprint(columns, rows); len(rows) != 2 || strings.Contains(text, "pin") || strings.Contains(text, "note") {
			t.Errorf("%s has %s, want two rows without pin and note", g.kind, text)
		}
		if g.kind == iceberg {
			expectColumnsInFiles(t, filepath.Join(g.folder(), db.namespace, "t"), "[id v]")
		}
	}

	t.Log("A column that comes back needs a resync.")
	p.editFile(rule, "{match: t}")
	p.once()
	expectEqual(db, p.targets...)
}

// expectColumnsInFiles checks which columns the data files of an Iceberg table's present snapshot have.
func expectColumnsInFiles(t *testing.T, folder, want string) {
	t.Helper()
	_, files := readDuckDB(t, sourceTable{}, "SELECT DISTINCT filename FROM iceberg_scan('"+folder+"')")
	if len(files) == 0 {
		t.Error("the table has no files")
	}
	for _, file := range files {
		if columns, _ := readDuckDB(t, sourceTable{}, "SELECT * FROM read_parquet('"+file["filename"]+"')"); fmt.Sprint(columns) != want {
			t.Errorf("file %s has the columns %s, want %s", file["filename"], columns, want)
		}
	}
}

func TestWaitingChangesWithAnExcludedColumnCauseNoResync(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v INT, pin TEXT); INSERT INTO t VALUES (1, 1, 'p')")
	s, copied := startServer(db), newDatabase(t, postgres)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url}
	s.apply()
	s.awaitBarrier()
	table := db.namespace + ".t"
	copied.exec("INSERT INTO " + table + " (id) VALUES (99)") // a resync would remove it

	lock, err := copied.Begin()
	must(t, err)
	_, err = lock.Exec("LOCK TABLE " + table)
	must(t, err)
	db.exec("INSERT INTO t VALUES (2, 2, 'p'); UPDATE t SET v = 3, pin = 'q' WHERE id = 1")
	s.awaitValue(copied.DB, "SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = '"+table+"'::regclass", 1)

	s.file.Tables = []api.TableRule{{Match: "t", Exclude: []string{"pin"}}}
	s.apply()
	must(t, s.Stop())
	must(t, lock.Rollback())
	s.Start(t)
	s.awaitBarrier()

	expectRows(t, copied.DB, "SELECT * FROM "+table+" ORDER BY id", "1,3 2,2 99,NULL")
}

func TestAnExcludedColumnTakesItsIndexesAndConstraintsAlong(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db, copied := newDatabase(t, kind), newDatabase(t, kind)
			db.exec(`CREATE TABLE t (id INT PRIMARY KEY, v INT, pin INT NOT NULL, UNIQUE (v, pin), CHECK (pin > v));
				INSERT INTO t VALUES (1, 1, 2), (2, 1, 3)`)
			p := newPipelineOf(t, db.url, db.either(mySQL, postgres), targetIn(copied))
			p.useFile(db, "name: shop\nsource: {url: 'SOURCE'}\ntargets: {copy: {url: 'TARGET0', schema: full}}\ntables: [{match: t}]")
			p.once()

			p.editFile("{match: t}", "{match: t, exclude: [pin]}")
			db.exec("INSERT INTO t VALUES (3, 1, 4)")
			p.once()

			expectRows(t, copied.DB, "SELECT * FROM t ORDER BY id", "1,1 2,1 3,1")
		})
	}
}
