package pipelines

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// copy runs penstock copy, and fails the test unless that exits with a code, prints a text, and leaves no files.
func (p *pipeline) copy(wantedCode int, wantedText string, flags ...string) {
	p.t.Helper()
	p.expectPrinted(slices.Concat([]string{"copy"}, p.args, flags), wantedCode, wantedText)
	if left, _ := filepath.Glob(filepath.Join(p.folder, "state", "penstock-copy-*")); len(left) > 0 {
		p.t.Errorf("the copy has left %q", left)
	}
	if p.t.Failed() {
		p.t.FailNow()
	}
}

// startCopy starts penstock copy, and waits until it has printed a text.
func (p *pipeline) startCopy(awaited string, flags ...string) {
	p.t.Helper()
	earlier := len(p.output.String())
	p.running = p.command(p.t.Context(), slices.Concat([]string{"copy"}, p.args, flags)...)
	p.running.Stdout, p.running.Stderr = p.output, p.output
	must(p.t, p.running.Start())
	testenv.Eventually(p.t, patience, "the copy prints "+awaited, func() bool { return strings.Contains(p.output.String()[earlier:], awaited) })
}

func TestCopyReplacesTablesOnlyWhenAllAreLoaded(t *testing.T) {
	testReplace(t, sqlite, iceberg)
}

func TestCopyReplacesTablesInOtherTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{postgres, mariaDB, clickHouse, elasticsearch, mongoDB, delta, hudi} {
		t.Run(kind, func(t *testing.T) { testReplace(t, kind) })
	}
}

func testReplace(t *testing.T, kinds ...string) {
	var targets []*target
	for _, kind := range kinds {
		targets = append(targets, newTarget(t, kind))
	}
	db, p := newSQLiteSource(t, targets...)
	expect := func(name string, rows ...row) {
		t.Helper()
		for _, g := range targets {
			g.expect(t, sourceTable{"main", name, []column{{"id", "int", true}, {"v", "text", false}}}, rows)
		}
	}
	db.exec("CREATE TABLE a (id INTEGER PRIMARY KEY); INSERT INTO a VALUES (1)")
	p.copy(0, "Copied 1 table with 1 row")
	p.copy(1, "add --replace")

	t.Log("A copy is killed while its second table is being loaded.")
	db.exec(`UPDATE a SET id = 2; ALTER TABLE a ADD v TEXT DEFAULT 'new';
		CREATE TABLE z (id INTEGER PRIMARY KEY, v TEXT); INSERT INTO z SELECT n, printf('%.30000c', 'x') FROM ` + sqliteSeries + ` LIMIT 200;
		INSERT INTO z SELECT n + 200, '' FROM ` + sqliteSeries)
	urls, file := p.args, `{name: shop, source: {url: "SOURCE"}, loads: {rows_per_second: 20}, targets: {`
	for i := range targets {
		file += fmt.Sprintf(`t%d: {url: "TARGET%[1]d"}, `, i)
	}
	p.useFile(db, file+"}}")
	p.startCopy("main.a in t0: loaded", "--replace")
	p.kill()
	expect("a", row{"id": "1"})

	db.exec("DELETE FROM z WHERE id <> 700")
	p.useFile(db, file+"}, tables: [{match: z}]}")
	p.copy(0, "Copied 1 table")
	p.args = urls
	p.copy(0, "Copied 2 tables", "--replace")
	expect("a", row{"id": "2", "v": "new"})
	expect("z", row{"id": "700", "v": ""})
	if kinds[0] == sqlite {
		expectRows(t, openTarget(t, targets[0]), "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY 1", "a z")
	}
}

func TestCopyIntoSQLiteLeavesNoRowNumbers(t *testing.T) {
	target := newTarget(t, sqlite)
	db, p := newSQLiteSource(t, target)
	db.exec(`CREATE TABLE a (n INT); INSERT INTO a SELECT 7 FROM ` + sqliteSeries + ` LIMIT 50;
		CREATE VIEW v AS SELECT n AS rowid FROM a; CREATE VIEW w AS SELECT n AS _ROWID_ FROM a`)
	p.useFile(db, `{name: shop, source: {url: "SOURCE"}, targets: {t: {url: "TARGET0"}}, tables: [{match: v}, {match: w}]}`)

	for _, flags := range [][]string{nil, {"--replace"}} {
		p.copy(0, "Copied 2 tables", flags...)

		expectRows(t, openTarget(t, target), "SELECT * FROM v UNION SELECT * FROM w", "7")
		expectRows(t, openTarget(t, target), "SELECT count(*) FROM v, w", "2500")
	}
}

func TestCopyRefusesToReplaceWhatIsNotItsOwn(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec("CREATE TABLE a (id INTEGER PRIMARY KEY); INSERT INTO a VALUES (1)")
	p.expectPrinted(append([]string{"sync", "--once", "--changes", "poll"}, p.args...), 0, "has caught up")
	p.copy(1, "belongs to a pipeline", "--replace")

	p.targets[0].exec(`DROP TABLE _penstock_tables; CREATE TABLE _penstock_cutover (name TEXT, cut_over_at TEXT);
		INSERT INTO _penstock_cutover VALUES ('a', '2020-01-01T00:00:00Z')`)
	p.copy(1, "a cutover has handed table a over", "--replace")

	for kind, refusal := range map[string]string{redis: "Redis can't swap", parquet: "only appends rows"} {
		p = newPipelineOf(t, db.url, "jdbc", newTarget(t, kind))
		p.copy(0, "Copied 1 table with 1 row")
		p.copy(1, refusal, "--replace")
	}
}

func testCopyWithFullSchema(db *database) {
	t, into := db.t, newDatabase(db.t, db.kind)
	db.write(`CREATE TABLE parent (id `+db.either("INT AUTO_INCREMENT", "SERIAL")+` PRIMARY KEY, name VARCHAR(9) DEFAULT 'x', gone INT);
		CREATE TABLE child (parent INT, FOREIGN KEY (parent) REFERENCES parent (id));
		INSERT INTO parent (name) VALUES ('a'), ('b'); INSERT INTO child VALUES (1), (1); CREATE VIEW names AS SELECT name FROM parent`,
		db.either("SET sql_mode = ''; CREATE TABLE odd (id INT PRIMARY KEY, v DATE); INSERT INTO odd VALUES (1, '2001-02-00')",
			`CREATE TABLE odd (id INT PRIMARY KEY, v NUMERIC(5,2), a INT[]); INSERT INTO odd VALUES (1, 'NaN', '{{1},{2}}');
			GRANT SELECT ON ALL SEQUENCES IN SCHEMA public TO PUBLIC`))
	p := newPipelineOf(t, db.url, db.either(mySQL, postgres), targetIn(into))

	p.copy(0, "Copied 4 tables", "--schema", "full")
	db.write("INSERT INTO parent (name) VALUES ('c'); UPDATE child SET parent = 3; DELETE FROM parent WHERE id = 1",
		"ALTER TABLE parent DROP COLUMN gone")
	p.copy(0, "Copied 4 tables", "--schema", "full", "--replace")

	expectEqual(db, p.targets...)
	expectRows(t, into.DB, "SELECT table_name FROM information_schema.tables WHERE table_schema = "+
		db.either("DATABASE()", "'public'")+" ORDER BY 1", "child names odd parent")
	into.exec("INSERT INTO parent (name) VALUES (DEFAULT)")
	expectRows(t, into.DB, "SELECT name FROM parent WHERE id > 3", "x") // a standby has a sequence some values ahead
	if _, err := into.Exec("INSERT INTO child VALUES (9)"); err == nil || !strings.Contains(err.Error(), "foreign key") {
		t.Errorf("a row without a parent got %v", err)
	}
}

// newSlowCopy returns a pipeline for two tables with 300 rows each.
func newSlowCopy(db *database, rowsPerSecond int) *pipeline {
	for _, name := range []string{"a", "b"} {
		db.write("CREATE TABLE "+name+" (id INT PRIMARY KEY, n INT)", "INSERT INTO "+name+" SELECT seq, 0 FROM "+db.series(300))
	}
	p := newPipeline(db, sqlite)
	p.useFile(db, fmt.Sprintf(`{name: shop, source: {url: "SOURCE"}, loads: {rows_per_second: %d}, targets: {copy: {url: "TARGET0"}}}`,
		rowsPerSecond))
	return p
}

func testCopyHasOneSnapshot(db *database) {
	p := newSlowCopy(db, 250)
	p.startCopy(": load")

	db.write("INSERT INTO a VALUES (1000, 1); INSERT INTO b VALUES (1000, 1)")
	must(db.t, p.running.Wait())

	expectRows(db.t, openTarget(db.t, p.targets[0]), "SELECT count(*) FROM a UNION ALL SELECT count(*) FROM b", "300 300")
}

func TestACopyOfABusyMySQLHasOneMoment(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mariaDB, mySQL} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			db.exec("CREATE TABLE accounts (id INT PRIMARY KEY, balance INT)", "CREATE TABLE orders (id INT PRIMARY KEY)",
				"CREATE TABLE items (id INT)", "INSERT INTO accounts SELECT a.seq * 300 + b.seq - 300, 0 FROM "+
					"(SELECT seq FROM "+db.series(200)+") a, (SELECT seq FROM "+db.series(300)+") b")
			for i := range 40 { // they would be read in a group
				db.exec(fmt.Sprintf("CREATE TABLE tiny%d (id INT PRIMARY KEY); INSERT INTO tiny%[1]d VALUES (1)", i))
			}
			p := newPipeline(db, sqlite)
			expectOneMoment := func(flags ...string) {
				t.Helper()
				p.copy(0, "Copied 43 tables", append(flags, "--replace")...)
				expectRows(t, openTarget(t, p.targets[0]), "SELECT count(*), sum(balance), max(balance) - (SELECT count(*) FROM orders), "+
					"max(balance) - (SELECT count(*) FROM items), (SELECT count(*) FROM tiny39) FROM accounts", "60000,0,0,0,1")
			}
			expectOneMoment()

			ctx, stop := context.WithCancel(t.Context())
			var writing sync.WaitGroup
			defer writing.Wait()
			defer stop()
			writing.Go(func() {
				for i := 0; ctx.Err() == nil; i++ {
					_, err := db.Exec(fmt.Sprintf("BEGIN; UPDATE accounts SET balance = balance - 1 WHERE id = 1; UPDATE accounts SET "+
						"balance = balance + 1 WHERE id = 60000; INSERT INTO orders VALUES (%d); INSERT INTO items VALUES (%[1]d); COMMIT", i))
					if err != nil {
						t.Error(err)
						return
					}
				}
			})

			expectOneMoment()
			expectOneMoment("--consistent")
			p.copy(0, "Copied 43 tables", "--replace", "--no-snapshot")
		})
	}
}

func TestACopyFromMySQLGivesWayToATruncateAndFails(t *testing.T) {
	tier.In(t, tier.Full)
	for _, c := range [][2]string{{mySQL, "SELECT"}, {mariaDB, "SELECT"}, {mariaDB, "ALL"}} {
		t.Run(c[0]+" with "+c[1], func(t *testing.T) {
			db := newDatabase(t, c[0])
			user := db.name + "@'127.0.0.1'"
			db.exec("CREATE USER "+user, "GRANT "+c[1]+" ON *.* TO "+user)
			db.url = strings.Replace(db.url, "root@", db.name+"@", 1)
			p := newSlowCopy(db, 50)
			p.startCopy(": load")
			time.Sleep(time.Second) // for the first ranges, of about 12 seconds in all

			db.exec("SET lock_wait_timeout = 5; TRUNCATE a; TRUNCATE b")

			if p.running.Wait() == nil {
				t.Error("the copy has succeeded without its snapshot")
			}
			p.expectOutput("Run the copy again")
		})
	}
}

func testCanceledSnapshot(db *database) {
	p := newSlowCopy(db, 5)
	p.startCopy(": load")

	db.write("UPDATE b SET n = 1", "VACUUM b")

	if p.running.Wait() == nil {
		db.t.Error("the copy has succeeded without its snapshot")
	}
	p.expectOutput("the copy has failed", "hot_standby_feedback=on")
}
