package pipelines

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// loglessServer is a server without a change log. For PostgreSQL it is a primary with a standby.
type loglessServer struct {
	kind             string
	port, readerPort int
}

func startLogless(t *testing.T, kind string) loglessServer {
	t.Helper()
	switch kind {
	case postgres:
		primary := testenv.StartPostgresWith(t, testenv.PostgresOptions{Settings: []string{"wal_level=replica"}})
		return loglessServer{kind, primary.Port, primary.StartStandby(t, "max_standby_streaming_delay=500ms").Port}
	case mySQL:
		port := startMySQLOfKind(t, kind, "--skip-log-bin", "--skip-log-slave-updates")
		return loglessServer{kind, port, port}
	}
	port := startMySQLOfKind(t, kind, "--skip-log-bin")
	return loglessServer{kind, port, port}
}

// startMySQLOfKind starts MySQL or MariaDB for one test.
func startMySQLOfKind(t *testing.T, kind string, args ...string) (port int) {
	t.Helper()
	if kind == mySQL {
		s, err := testenv.StartMySQL(args...)
		must(t, err)
		t.Cleanup(s.Stop)
		return s.Port
	}
	s, err := testenv.StartMariaDB(args...)
	must(t, err)
	t.Cleanup(s.Stop)
	return s.Port
}

// newDatabase returns a database whose URL is that of a user with only SELECT.
func (s loglessServer) newDatabase(t *testing.T) *database {
	db := newDatabaseAt(t, s.kind, s.port, newName())
	db.exec(strings.ReplaceAll(db.either("CREATE USER NAME@'127.0.0.1' IDENTIFIED BY 'secret'; GRANT SELECT ON NAME.* TO NAME@'127.0.0.1'",
		"CREATE USER NAME PASSWORD 'secret'; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO NAME"), "NAME", db.name))
	db.url = fmt.Sprintf("%s://%s:secret@127.0.0.1:%d/%[2]s", db.either(mySQL, postgres), db.name, s.readerPort)
	return db
}

// write runs statements, and waits until a standby has them.
func (db *database) write(statements ...string) {
	db.t.Helper()
	if db.exec(statements...); db.kind != postgres {
		return
	}

	var end string
	db.exec("BEGIN; SET LOCAL synchronous_commit = on; SELECT pg_logical_emit_message(true, 'flush', ''); COMMIT")
	must(db.t, db.QueryRow("SELECT pg_current_wal_flush_lsn()::text").Scan(&end))
	testenv.Eventually(db.t, patience, "the standby has caught up", func() bool {
		_, rows := query(db.t, db.DB, "SELECT 1 FROM pg_stat_replication WHERE replay_lsn >= '"+end+"'")
		return len(rows) > 0
	})
}

func TestSourcesWithoutALog(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) { testWithoutLog(t, startLogless(t, kind)) })
	}
}

func TestMySQLWithoutABinlog(t *testing.T) {
	tier.In(t, tier.Oracle)
	testWithoutLog(t, startLogless(t, mySQL))
}

func testWithoutLog(t *testing.T, s loglessServer) {
	t.Run("cursor", func(t *testing.T) { testCursor(s.newDatabase(t)) })
	t.Run("views", func(t *testing.T) { testViewsAndQueries(s.newDatabase(t)) })
	t.Run("types", func(t *testing.T) { testTypesOfViewsAndQueries(s.newDatabase(t)) })
	t.Run("copy", func(t *testing.T) { testCopyWithFullSchema(s.newDatabase(t)) })
	t.Run("snapshot", func(t *testing.T) { testCopyHasOneSnapshot(s.newDatabase(t)) })
	if s.kind == postgres {
		t.Run("cancel", func(t *testing.T) { testCanceledSnapshot(s.newDatabase(t)) })
		t.Run("model", func(t *testing.T) { runPollingModel(s.newDatabase(t), testenv.Seed(t)) })
		t.Run("balancer", func(t *testing.T) { testCopyThroughALoadBalancer(s, s.newDatabase(t)) })
		t.Run("primary", func(t *testing.T) {
			db := s.newDatabase(t)
			db.write("CREATE TABLE t AS SELECT 1 AS n", "ALTER TABLE t OWNER TO "+db.name, "GRANT CREATE ON SCHEMA public TO "+db.name)
			primary := strings.Replace(db.url, fmt.Sprintf(":%d/", s.readerPort), fmt.Sprintf(":%d/", s.port), 1)
			newCopies(t, postgres).copy(1, "the primary of the replica", db.url, primary, "--replace")
		})
		t.Run("unlogged", func(t *testing.T) {
			db := s.newDatabase(t)
			db.write("CREATE UNLOGGED TABLE cache (n INT); CREATE TABLE t AS SELECT 1 AS n")
			p := newPipeline(db, sqlite)
			p.copy(1, "a standby lacks the rows of unlogged tables")
			p.copy(0, "1 table", "--exclude-tables", "cache")
		})
		t.Run("unpopulated", func(t *testing.T) {
			db := s.newDatabase(t)
			db.write("CREATE MATERIALIZED VIEW later AS SELECT 1 AS n WITH NO DATA")
			newPipeline(db, sqlite).copy(1, "has not been populated")
		})
	} else {
		t.Run("case", func(t *testing.T) { testKeysThatChangeTheirCase(s.newDatabase(t)) })
		t.Run("collation", func(t *testing.T) { testKeysThatAPreparedTableEquates(s.newDatabase(t)) })
	}
}

func testKeysThatChangeTheirCase(db *database) {
	t, p, into := db.t, newPipeline(db, sqlite), newDatabase(db.t, db.kind)
	db.write("CREATE TABLE tags (id VARCHAR(9) PRIMARY KEY, n INT); INSERT INTO tags VALUES ('a', 1), ('b', 1)")
	file := `{name: shop, source: {url: "SOURCE", changes: poll}, tables: [{match: tags, cursor: n}],
		targets: {copy: {url: "` + into.url + `", schema: full}}}`
	p.useFile(db, file)
	p.once()

	for _, change := range []string{"id = upper(id), n = 2", "id = 'a', n = 3 WHERE id = 'A'"} {
		db.write("UPDATE tags SET " + change)
		p.once()
	}
	p.useFile(db, strings.Replace(file, ", cursor: n", "", 1))
	p.once()

	expectRows(t, into.DB, "SELECT id, n FROM tags ORDER BY id", "a,3 B,2")
}

func testKeysThatAPreparedTableEquates(db *database) {
	t, p, into := db.t, newPipeline(db, sqlite), newDatabase(db.t, db.kind)
	const create = "CREATE TABLE tags (id VARCHAR(9) COLLATE utf8mb4_general_ci PRIMARY KEY, n INT)"
	db.write(create, "INSERT INTO tags VALUES ('ß', 1)")
	into.exec(create)
	file := `{name: shop, source: {url: "SOURCE", changes: poll}, tables: [{match: tags, cursor: n}],
		targets: {copy: {url: "` + into.url + `", adopt: true}}}`
	p.useFile(db, file)
	p.once()

	db.write("UPDATE tags SET id = 's', n = 2")
	p.once()
	p.useFile(db, strings.Replace(file, ", cursor: n", "", 1))
	p.once()

	expectRows(t, into.DB, "SELECT id, n FROM tags", "s,2")
}

func testCursor(db *database) {
	t, p := db.t, newPipeline(db, sqlite)
	db.write(`CREATE TABLE orders (id INT PRIMARY KEY, n INT, at TIMESTAMP NULL);
		INSERT INTO orders VALUES (1, 0, '2020-01-01 09:00:00'), (2, 0, '2020-01-01 09:00:00'), (3, 0, '2020-01-01 12:00:00'),
			(4, 0, '2037-12-01 00:00:00')`)
	p.expectFailure("penstock copy", "--changes poll")

	const file = `{name: shop, source: {url: "SOURCE", changes: poll},
		tables: [{match: orders, cursor: at, overlap: 10m}], targets: {copy: {url: "TARGET0", mode: history}}}`
	p.useFile(db, file)
	p.expectPrinted(append([]string{"plan"}, p.args...), 0, "the cursor at of table", "has no index")
	p.once()

	t.Log("The cursor finds rows that share its value or come late, and reads no others.")
	db.write(`INSERT INTO orders VALUES (5, 0, '2020-01-01 12:00:00'), (6, 0, '2020-01-01 11:51:00'), (7, 0, '2020-01-01 10:49:00');
		UPDATE orders SET n = 1, at = '2020-01-01 13:00:00' WHERE id = 3; UPDATE orders SET n = 1 WHERE id = 1;
		DELETE FROM orders WHERE id = 2`)
	p.once()
	history, changes := openTarget(t, p.targets[0]), "SELECT _op, id FROM orders WHERE _op <> 'r' ORDER BY id"
	expectRows(t, history, changes, "u,3 c,5 c,6")

	t.Log("A comparison finds the rest, and writes nothing twice.")
	p.useFile(db, strings.Replace(file, ", cursor: at, overlap: 10m", "", 1))
	p.once()
	expectRows(t, history, changes, "u,1 d,2 u,3 c,5 c,6 c,7")
}

func testViewsAndQueries(db *database) {
	t, p := db.t, newPipeline(db, sqlite)
	db.write(`CREATE TABLE orders (id INT PRIMARY KEY, day DATE, total DECIMAL(8,2), email VARCHAR(40));
		INSERT INTO orders VALUES (1, '2020-01-01', 1.5, 'a@b'), (2, '2020-01-01', 2, 'ü@d'), (3, '2020-01-02', 4, NULL);
		CREATE VIEW leak AS SELECT email AS contact FROM orders;
		CREATE ` + db.either("", "MATERIALIZED") + ` VIEW large AS SELECT id, total FROM orders WHERE total >= 2`)
	const file = `{name: shop, source: {url: "SOURCE", changes: poll}, targets: {copy: {url: "TARGET0"}},
		tables: [{match: orders, mask: {email: hash}}, {match: large}, {match: "*"}], queries: {revenue: {key: day, sql: "%s"}}}`
	p.useFile(db, fmt.Sprintf(file, "SELECT day, sum(total) AS total, count(*) AS n, concat('ü', min(id)) AS s FROM orders GROUP BY day; -- all days"))
	p.once()
	p.expectOutput("leak is not replicated", "the query revenue does not get the masks")

	db.write("DELETE FROM orders WHERE id = 3; UPDATE orders SET total = 3.25 WHERE id = 1", db.either("DO 0", "REFRESH MATERIALIZED VIEW large"))
	p.once()
	copied := openTarget(t, p.targets[0])
	expectRows(t, copied, "SELECT day || '', total + 0, n, s FROM revenue", "2020-01-01,5.25,2,ü1")
	expectRows(t, copied, "SELECT id FROM large ORDER BY id", "1 2")
	expectRows(t, copied, "SELECT name FROM sqlite_schema WHERE name = 'leak'", "")
	p.expectVerified()

	t.Log("A query can't write, even through a function that may.")
	db.write(db.either("CREATE FUNCTION wipe() RETURNS INT BEGIN DELETE FROM orders; RETURN 1; END",
		"CREATE FUNCTION wipe() RETURNS INT SECURITY DEFINER LANGUAGE sql AS 'DELETE FROM orders; SELECT 1'"),
		db.either("GRANT EXECUTE ON FUNCTION wipe TO "+db.name+"@'127.0.0.1'", "SELECT 1"))
	p = newPipeline(db, sqlite)
	p.useFile(db, fmt.Sprintf(file, "SELECT wipe() AS day"))
	p.copy(1, db.either("READ ONLY", "read-only"))
	expectRows(t, db.DB, "SELECT count(*) FROM orders", "2")
}

func testTypesOfViewsAndQueries(db *database) {
	t, p := db.t, newPipeline(db, sqlite)
	db.write(db.either(`CREATE TABLE base (a BIGINT UNSIGNED, b TINYINT(1), c DECIMAL(5,2), d FLOAT, e BIT(9), f ENUM('x', 'y'), g SET('x', 'y'),
			h VARCHAR(9) CHARSET latin1, i VARBINARY(9), j JSON, k TIME(3), l DATETIME(6), m TIMESTAMP NULL, n YEAR, o TEXT, p POINT);
		INSERT INTO base VALUES (18446744073709551615, 1, -999.99, 1.5, 257, 'y', 'x,y', 'é', x'00ff', '{"a": 1}', '-100:00:00.5',
			'2020-01-01 01:02:03.000004', '2020-01-01 01:02:03', 2020, '😀', POINT(1, 2))`,
		`CREATE TYPE mood AS ENUM ('x'); CREATE DOMAIN price AS NUMERIC(5,2); CREATE TABLE base (a mood, b price, c NUMERIC, d UUID,
			e INT[], f JSONB, g TIMESTAMPTZ, h INTERVAL, i BYTEA, j INT4RANGE) PARTITION BY LIST (a); CREATE TABLE part PARTITION OF base DEFAULT;
		INSERT INTO base VALUES ('x', 1.5, 1.25, gen_random_uuid(), '{{1},{2}}', '{"a": 1}', now(), '1 month', 'ab', '[1,3)')`),
		"CREATE VIEW viewed AS SELECT * FROM base")
	p.useFile(db, `{name: shop, source: {url: "SOURCE"}, tables: [{match: "*"}], queries: {queried: {sql: "SELECT * FROM base -- all"}},
		targets: {copy: {url: "TARGET0"}}}`)

	p.copy(0, "Copied 3 tables with 3 rows")

	_, want := p.targets[0].read(sourceTable{name: "base"})
	for _, name := range []string{"viewed", "queried"} {
		if _, got := p.targets[0].read(sourceTable{name: name}); !slices.EqualFunc(got, want, maps.Equal) {
			t.Errorf("%s has\n%q, want\n%q", name, got, want)
		}
	}
}

// A load hashes vectors, and a comparison hashes encoded rows. A history shows each row for which they disagree.
func TestAPollAfterALoadInColumnsFindsNoChanges(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db, types := newDatabaseWithTypes(t, kind)
			w, p := newThreeWays(db, testenv.Seed(t), types, 10), newPipeline(db, postgres)
			w.fill(fastWay)
			p.useFile(db, `{name: shop, source: {url: "SOURCE", changes: poll}, tables: [{match: "fast*"}],
				targets: {copy: {url: "TARGET0", mode: history}}}`)
			p.args = append(p.args, "--log-level", "info")

			p.once()
			p.once()

			history := openTarget(t, p.targets[0])
			for i := range w.rows {
				table := fmt.Sprintf("%s.%s%d", db.either(db.name, "public"), fastWay, i)
				p.expectOutput(table + " format=columns")
				expectRows(t, history, "SELECT n FROM "+table+" WHERE _op IN ('c', 'u', 'd')", "")
			}
		})
	}
}

// newSQLiteSource returns a file of SQLite, and a pipeline from there.
func newSQLiteSource(t *testing.T, targets ...*target) (*database, *pipeline) {
	path := filepath.Join(t.TempDir(), "shop.db")
	file, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(10000)&_pragma=journal_mode(wal)")
	must(t, err)
	t.Cleanup(func() { file.Close() })

	db := &database{DB: file, t: t, kind: sqlite, url: "sqlite://" + path}
	return db, newPipelineOf(t, db.url, "jdbc", targets...)
}

const sqliteSeries = "(WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 3000) SELECT n FROM s)"

func TestPollingSQLiteCommitsOnlyWhatDiffers(t *testing.T) {
	lake := newTarget(t, iceberg)
	db, p := newSQLiteSource(t, newTarget(t, sqlite), lake)
	db.exec(`CREATE TABLE quiet (id TEXT PRIMARY KEY); INSERT INTO quiet VALUES ('a'); CREATE VIEW total AS SELECT count(*) n FROM quiet;
		CREATE TABLE busy (id INTEGER PRIMARY KEY, n INT); INSERT INTO busy VALUES (1, 1), (2, 2);
		CREATE TABLE loose (id INTEGER PRIMARY KEY, n INT, at DATETIME); INSERT INTO loose VALUES (1, 1, '2020-01-01 10:00')`)
	p.args = append(p.args, "--changes", "poll")
	p.once()
	filesOfQuietTables := func() []string {
		files, _ := filepath.Glob(strings.TrimPrefix(lake.url, "iceberg://") + "/main/[qt]*/*/*")
		return files
	}
	before := filesOfQuietTables()

	db.exec("UPDATE busy SET id = 3 WHERE id = 1; UPDATE busy SET n = 5 WHERE id = 2; INSERT INTO loose VALUES (2, 1.5, NULL)")
	p.once()

	copied := openTarget(t, p.targets[0])
	expectRows(t, copied, "SELECT id, n FROM busy ORDER BY id", "2,5 3,1")
	expectRows(t, copied, "SELECT n, at FROM loose ORDER BY id", "1,2020-01-01 10:00 1.5,NULL")
	if after := filesOfQuietTables(); len(before) == 0 || !slices.Equal(before, after) {
		t.Errorf("the unchanged tables had the files %q, and now have %q", before, after)
	}
}

func TestAStopInTheMiddleOfARoundLeavesInsertsInTheHistory(t *testing.T) {
	tier.In(t, tier.Oracle)
	const stops = 8
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec("CREATE TABLE orders (id INTEGER PRIMARY KEY, n INT); INSERT INTO orders VALUES (0, 0)")
	p.useFile(db, `{name: shop, source: {url: "SOURCE", changes: poll}, targets: {copy: {url: "TARGET0", mode: history}}}`)
	p.once()
	history := openTargetFile(t, p.targets[0])

	for i := range stops {
		db.exec("INSERT INTO orders (n) SELECT a.n FROM " + sqliteSeries + " a, " + sqliteSeries + " b WHERE b.n <= 100")
		p.start()
		testenv.Eventually(t, patience, "the first new rows arrive", func() bool {
			return hasRow(history, fmt.Sprint("SELECT 1 FROM orders WHERE rowid > ", 1+i*300_000))
		})
		p.stop()
		p.once()
	}

	expectRows(t, history, "SELECT count(*), count(*) FILTER (WHERE _op = 'u') FROM orders", fmt.Sprint(1+stops*300_000, ",0"))
}

func TestPollingPausesTablesUntilAUserResumesThem(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec(`CREATE TABLE large (id INTEGER PRIMARY KEY); INSERT INTO large SELECT n FROM ` + sqliteSeries + `;
		CREATE TABLE half (id INTEGER PRIMARY KEY); INSERT INTO half SELECT * FROM large; CREATE TABLE keyless AS SELECT * FROM large;
		CREATE TABLE users (id INTEGER PRIMARY KEY, pin TEXT); INSERT INTO users VALUES (1, 'hidden')`)
	p.useFile(db, `{name: shop, source: {url: "SOURCE", changes: poll}, tables: [{match: users, exclude: pin}, {match: "*"}],
		targets: {copy: {url: "TARGET0"}}}`)
	p.once()
	p.cutOver(4, "needs the source's binlog or WAL")

	db.exec(`DELETE FROM large WHERE id > 1499; DELETE FROM keyless; DELETE FROM half WHERE id > 1500;
		ALTER TABLE users RENAME pin TO code; ALTER TABLE users ADD pin TEXT`)
	for range 2 { // a restart is no approval
		p.expectFailure("1501 of the 3000 rows of table main.large", "table main.keyless are gone", "column code of table main.users waits")
	}
	copied := openTarget(t, p.targets[0])
	const counts = "SELECT (SELECT count(*) FROM large), (SELECT count(*) FROM keyless), (SELECT count(*) FROM half), * FROM users"
	expectRows(t, copied, counts, "3000,3000,1500,1")

	db.exec("UPDATE users SET code = 'open'")
	p.expectPrinted([]string{"pipeline", "resume", "shop"}, 1, "column code of table main.users waits")
	p.expectOf("approve shop users code", 0, "approved")
	p.once()
	expectRows(t, copied, counts, "1499,0,1500,1,open")

	t.Log("Without its hashes, the pipeline resyncs.")
	must(t, os.Rename(filepath.Join(p.folder, "state", "hashes"), filepath.Join(p.folder, "lost")))
	db.exec("DELETE FROM half WHERE id = 1")
	p.once()
	expectRows(t, copied, counts, "1499,0,1499,1,open")

	t.Log("The hashes go with their pipeline, and other files stay.")
	hashes := filepath.Join(p.folder, "state", "hashes")
	must(t, os.WriteFile(filepath.Join(hashes, "notes"), nil, 0o600))
	p.expectPrinted([]string{"pipeline", "delete", "shop", "--yes"}, 0, "deleted")
	if left, _ := os.ReadDir(hashes); len(left) != 1 || left[0].Name() != "notes" {
		t.Errorf("the folder of the hashes has %v", left)
	}
}

func TestRandomChangesAndKillsWithPolling(t *testing.T) {
	tier.In(t, tier.Chaos)
	for _, kind := range sources {
		t.Run(kind, func(t *testing.T) {
			s := startLogless(t, kind)
			for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
				if sources[seed%3] == kind {
					t.Run(fmt.Sprint(seed), func(t *testing.T) { runPollingModel(s.newDatabase(t), seed) })
				}
			}
		})
	}
}

// newTargetsInAllModes returns a mirror, a target for the mode soft_delete, and a history. Each reads its current rows.
func newTargetsInAllModes(t *testing.T) []*target {
	softDelete, history := newTarget(t, sqlite), newTarget(t, sqlite)
	withDeleted, events := softDelete.read, history.read
	softDelete.read = func(table sourceTable) ([]string, []row) {
		_, rows := withDeleted(table)
		return nil, slices.DeleteFunc(rows, func(r row) bool { return r["_is_deleted"] == "1" || r["_is_deleted"] == "true" })
	}
	history.read = func(table sourceTable) ([]string, []row) {
		_, rows := events(table) // they come in the order of their numbers, which are the row ids
		return nil, fold(table, rows)
	}
	softDelete.kind, history.kind = "soft_delete", "history"
	return []*target{newTarget(t, sqlite), softDelete, history}
}

func runPollingModel(db *database, seed uint64) {
	const steps, stamped = 60, bankPrefix + "stamped" // the model's random statements leave that table alone
	t, m := db.t, &model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db}
	defer func() {
		if t.Failed() {
			t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	}()

	p := newPipelineOf(t, db.url, db.either(mySQL, postgres), newTargetsInAllModes(t)...)
	const file = `{name: shop, source: {url: "SOURCE", changes: poll, every: 1s, compare_every: 2s},
		tables: [{match: ` + stamped + `, cursor: step, overlap: 3}, {match: "*"}],
		targets: {a: {url: "TARGET0"}, b: {url: "TARGET1", mode: soft_delete}, c: {url: "TARGET2", mode: history}},
		loads: {readers: 3, rows_per_second: %d}}`
	m.rows = int(seed%2) * 60 // with a limit, these tables have several ranges, and most statements meet a load
	p.useFile(db, fmt.Sprintf(file, 3*m.rows))
	p.mayHaveGaps = true
	for i := range 3 {
		m.createTable(i)
	}
	db.write("CREATE TABLE " + stamped + " (id INT PRIMARY KEY, step INT)")
	p.start()
	p.letWork(patience)

	commitsAt := map[int][]*sql.Tx{}
	for step := range steps {
		m.step()
		m.try("UPDATE %s SET step = %d WHERE id = %d", stamped, step, 2*m.IntN(step+1))
		m.try("DELETE FROM %s WHERE id = %d", stamped, 2*m.IntN(steps))
		m.try("INSERT INTO %s VALUES (%d, %d)", stamped, 2*step, step)

		late, err := db.Begin()
		must(t, err)
		_, err = late.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, %d)", stamped, 2*step+1, step))
		must(t, err)
		at := min(step+m.IntN(12), steps-1)
		commitsAt[at] = append(commitsAt[at], late)
		for _, tx := range commitsAt[step] {
			must(t, tx.Commit())
		}

		if m.IntN(20) == 0 { // a load into only one target
			m.story = append(m.story, "-- a target is resynced")
			testenv.Eventually(t, patience, "the server listens", p.isListening)
			p.run("pipeline", "resync", "shop", "--target", pick(m, "a", "b", "c"))
		}
		time.Sleep(time.Duration(m.IntN(200)) * time.Millisecond)
		m.mayKill(p, steps)
	}

	db.write()
	time.Sleep(2 * time.Second) // until a comparison is due
	p.useFile(db, fmt.Sprintf(file, 0))
	p.once()
	expectEqual(db, p.targets...)
	p.expectVerified()
}

func TestLagCountsFromTheStartOfTheLastRound(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec("CREATE TABLE a (id INTEGER PRIMARY KEY)")
	p.args = append(p.args, "--changes", "poll", "--every", "1h")

	p.start()
	p.awaitStreaming()

	testenv.Eventually(t, patience, "the lag grows although nothing has changed", func() bool {
		var status api.PipelineStatus
		text, _ := p.command(t.Context(), "pipeline", "status", "-o", "json").Output()
		return json.Unmarshal(text, &status) == nil && status.LagMillis >= 2000 && status.PollMillis == time.Hour.Milliseconds()
	})
}
