package pipelines

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// cutOver runs penstock cutover with the arguments of the pipeline, and fails the test unless it ends as wanted.
func (p *pipeline) cutOver(wantedCode int, wantedText string, flags ...string) string {
	p.t.Helper()
	if p.running != nil {
		testenv.Eventually(p.t, patience, "the server listens", p.isListening)
	}

	code, printed := p.run(slices.Concat([]string{"cutover"}, p.args, flags)...)
	if code != wantedCode || !strings.Contains(printed, wantedText) {
		p.t.Fatalf("cutover has exited with %d, want %d and %q", code, wantedCode, wantedText)
	}
	return printed
}

func pgbench(db *database, args ...string) *exec.Cmd {
	return exec.CommandContext(db.t.Context(), testenv.SharedPostgres(db.t).Program("pgbench"), append(args, db.url)...)
}

func runPgbench(db *database, args ...string) {
	db.t.Helper()
	if printed, err := pgbench(db, args...).CombinedOutput(); err != nil {
		db.t.Fatalf("pgbench %v: %v\n%s", args, err, printed)
	}
}

func TestPgbenchRunsOnItsCopyAfterACutover(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	runPgbench(db, "--initialize", "--foreign-keys")
	db.exec("ALTER TABLE pgbench_history REPLICA IDENTITY FULL",
		"CREATE TABLE notes (id BIGSERIAL PRIMARY KEY, bid INT REFERENCES pgbench_branches)",
		"INSERT INTO notes (bid) VALUES (1), (1), (1)", "DELETE FROM notes WHERE id = 3")
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))
	p.args = append(p.args, "--schema", "full", "--consistency", "transactional")
	p.once()
	p.start()
	p.letWork(patience)

	application := pgbench(db, "--no-vacuum", "--time=600", "--rate=200")
	must(t, application.Start())
	p.cutOver(1, "the source is still being written: table public.pgbench_")
	must(t, application.Process.Kill())
	_ = application.Wait()

	open, err := db.Begin()
	must(t, err)
	_, err = open.Exec("UPDATE notes SET bid = NULL WHERE id = 1")
	must(t, err)
	p.cutOver(1, "a transaction that has written table public.notes is open")
	must(t, open.Commit())

	printed := p.cutOver(0, "postgres lacks the storage parameters of table public.pgbench_accounts", "--verify", "--allow-missing")
	if !strings.Contains(printed, "The last verify found all tables equal") {
		t.Error("the cutover has not said that the tables are equal")
	}
	if err := p.running.Wait(); err != nil {
		t.Errorf("penstock sync should end by itself after a cutover, but it has ended with %v", err)
	}
	p.running = nil

	expectEqual(db, targetIn(copied))
	expectRows(t, db.DB, "SELECT count(*) FROM pg_replication_slots WHERE database = current_database()", "0")
	expectRows(t, db.DB, "SELECT count(*) FROM pg_publication", "0")
	expectRows(t, copied.DB, `SELECT DISTINCT table_name FROM information_schema.columns
		WHERE table_schema = 'public' AND (table_name LIKE '\_%' OR column_name LIKE '\_%')`, "_penstock_cutover")
	expectRows(t, copied.DB, "SELECT count(*) FROM pg_constraint WHERE contype = 'f' AND convalidated", "6")
	expectRows(t, copied.DB, "INSERT INTO notes (bid) VALUES (1) RETURNING id", "4")
	runPgbench(copied, "--no-vacuum", "--transactions=50")

	// The pipeline stays ended.
	p.cutOver(0, "is cut over", "--allow-missing")
	p.args = append(p.args, "--adopt")
	if code, printed := p.tryOnce(); code != 1 || !strings.Contains(printed, "was cut over, so it never writes again") {
		t.Errorf("sync --adopt has exited with %d after the cutover", code)
	}
	expectRows(t, copied.DB, "SELECT count(*) FROM notes", "3")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestCutoverFromMariaDBSetsCountersAndRemovesOurColumns(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE users (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(9) NOT NULL)",
		"CREATE TABLE visits (user_id INT, page VARCHAR(9), FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE CASCADE)",
		"INSERT INTO users (name) VALUES ('a'), ('b'), ('c')", "INSERT INTO visits VALUES (1, 'x'), (1, 'x'), (3, 'y')")
	inSQLite, sqliteDB := newConnectedTarget(t, sqlite)
	inMariaDB, mariaDBCopy := newConnectedTarget(t, mariaDB)
	p := newPipelineOf(t, db.url, mySQL, inSQLite, inMariaDB)
	p.args = append(p.args, "--schema", "full")
	p.once()

	db.exec("DELETE FROM users WHERE id = 3") // the binlog lacks its cascade
	p.cutOver(0, "The tables were never verified", "--allow-missing")

	expectEqual(db, inSQLite, inMariaDB)
	expectRows(t, sqliteDB, "INSERT INTO users (name) VALUES ('d') RETURNING id", "4")
	expectRows(t, mariaDBCopy, "INSERT INTO users (name) VALUES ('d') RETURNING id", "4")
	expectRows(t, sqliteDB, "SELECT * FROM visits", "1,x 1,x")
	expectRows(t, mariaDBCopy, "SELECT * FROM visits", "1,x 1,x")
	expectRows(t, sqliteDB, "SELECT DISTINCT tbl_name FROM sqlite_schema WHERE name LIKE '%penstock%'", "_penstock_cutover")
	expectRows(t, mariaDBCopy, "SHOW TABLES", "_penstock_cutover users visits")
}

func TestACutoverFromMariaDBStopsWhileAnythingIsMissing(t *testing.T) {
	tier.In(t, tier.Full)
	db, other, copied := newDatabase(t, mariaDB), newDatabase(t, mariaDB), newDatabase(t, postgres)
	user := db.name + "@'127.0.0.1'"
	db.exec("CREATE TABLE users (email VARCHAR(60) PRIMARY KEY)",
		"CREATE TABLE orders (id INT PRIMARY KEY, email VARCHAR(60) REFERENCES users (email), at DATETIME ON UPDATE now())",
		"CREATE TRIGGER stamps BEFORE INSERT ON orders FOR EACH ROW SET NEW.at = now()",
		"CREATE USER "+user, "GRANT SELECT, LOCK TABLES, TRIGGER, EVENT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO "+user)
	other.exec("CREATE TABLE t (id INT PRIMARY KEY)")
	p := newPipelineOf(t, strings.Replace(db.url, "root@", db.name+"@", 1), mySQL, targetIn(copied))
	p.args = append(p.args, "--schema", "full")

	p.expectPrinted(append([]string{"plan"}, p.args...), 0, "a cutover would stop", "--allow-missing", "GRANT PROCESS")
	p.once()
	printed := p.cutOver(1, "is not cut over, and can go on")
	expectAll(t, printed, "stamps", "ON UPDATE", "--allow-missing", "GRANT PROCESS", "--allow-unseen-transactions")

	db.exec("GRANT PROCESS ON *.* TO " + user)
	open := db.beginWith("INSERT INTO orders (id) VALUES (2)")
	p.cutOver(1, "a transaction that has written rows is open", "--allow-missing", "--allow-unseen-transactions")
	must(t, open.Commit())

	other.beginWith("INSERT INTO t VALUES (1)")
	p.cutOver(0, isIncomplete, "--allow-missing")
	expectRows(t, copied.DB, "SELECT id FROM "+db.name+".orders", "2")
}

func TestACutoverStopsForReplacedValuesUnlessTheyAreAccepted(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, mariaDB), newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, born DATE)", "SET sql_mode = ''; INSERT INTO t VALUES (1, '1970-05-00')")
	p := newPipelineOf(t, db.url, mySQL, targetIn(copied))
	p.args = append(p.args, "--schema", "full")
	p.expectPrinted(append(p.onceArgs(), "--allow-replaced"), 0, "has caught up")

	expectAll(t, p.cutOver(1, "the copy has replaced values", "--verify", "--allow-missing"), "born", "--allow-replaced")

	p.cutOver(0, "is cut over", "--allow-replaced")
}

func TestACutoverStopsBeforeItDropsOriginals(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, mariaDB), newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, born DATE)", "SET sql_mode = ''; INSERT INTO t VALUES (1, '1970-05-00')")
	p := newPipelineOf(t, db.url, mySQL, targetIn(copied))
	p.once()

	expectAll(t, p.cutOver(1, "the copy has replaced values", "--allow-missing"), "born", "drops any column _originals")
	expectOriginals(db, p.targets[0], "t", "1 born=1970-05-00")

	p.cutOver(0, "is cut over", "--allow-missing", "--allow-replaced")
}

func TestACutoverFromMySQLSeesAnOpenTransaction(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabaseAt(t, mySQL, startMySQLOfKind(t, mySQL, "--performance-schema=ON"), "shop"), newDatabase(t, postgres)
	user := db.name + "@'127.0.0.1'"
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY)", "CREATE USER "+user,
		"GRANT PROCESS, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO "+user, "GRANT ALL ON "+db.name+".* TO "+user)
	p := newPipelineOf(t, strings.Replace(db.url, "root@", db.name+"@", 1), mySQL, targetIn(copied))
	p.args = append(p.args, "--schema", "full")
	p.once()
	open := db.beginWith("INSERT INTO orders VALUES (1)")

	p.cutOver(1, "a transaction that has written rows is open")
	db.exec("GRANT SELECT ON performance_schema.metadata_locks TO " + user)
	p.cutOver(1, "a transaction that has written table shop.orders is open")

	must(t, open.Commit())
	p.cutOver(0, isComplete)
}

func (s *server) awaitCutover(what string, isThere func(api.Cutover) bool) (report api.Cutover) {
	s.t.Helper()
	testenv.Eventually(s.t, patience, what, func() bool {
		var err error
		report, err = s.Client().Cutover(s.t.Context(), s.file.Name)
		return err == nil && isThere(report)
	})
	return report
}

func hasFailed(c api.Cutover) bool { return c.State == api.CutoverFailed }

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestCutoverStopsForANewTableAndForARefusedIndex(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec("CREATE TABLE parents (id INT PRIMARY KEY)", "CREATE TABLE children (id INT PRIMARY KEY, parent INT REFERENCES parents)",
		"CREATE FUNCTION twice(n INT) RETURNS INT IMMUTABLE RETURN 2 * n", "CREATE INDEX doubled ON parents (twice(id))")
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url, Schema: "full"}
	s.apply()
	s.await("the tables stream", func(status api.PipelineStatus) bool { return status.Counts[api.TableStreaming] == 2 })
	start := func(request api.CutoverRequest) {
		_, err := s.Client().StartCutover(t.Context(), "shop", request)
		must(t, err)
	}

	start(api.CutoverRequest{})
	if report := s.awaitCutover("the copy lacks a function", hasFailed); !strings.Contains(report.Problem, "lacks index doubled") {
		t.Fatalf("the cutover should name the index: %+v", report)
	}

	// The lock holds the cutover where it looks for orphans.
	lock, err := copied.Begin()
	must(t, err)
	_, err = lock.Exec("LOCK TABLE children")
	must(t, err)
	start(api.CutoverRequest{AllowsMissing: true})
	s.awaitCutover("it validates", func(c api.Cutover) bool { return c.Step == "validate constraints" })
	db.exec("CREATE TABLE late AS SELECT 1 AS id; ALTER TABLE late ADD PRIMARY KEY (id)")
	must(t, lock.Rollback())
	if report := s.awaitCutover("it sees the table", hasFailed); !strings.Contains(report.Problem, "still being written") {
		t.Fatalf("the cutover should have seen the new table: %+v", report)
	}

	start(api.CutoverRequest{AllowsMissing: true})
	report := s.awaitCutover("it ends", func(c api.Cutover) bool { return c.State != api.CutoverRunning })
	if report.State != api.CutoverDone || len(report.Missing) != 2 || !strings.Contains(report.Missing[0], "doubled") ||
		!strings.Contains(report.Missing[1], "lacks function public.twice") {
		t.Errorf("the cutover should be done, and should list the index and its function: %+v", report)
	}
	expectRows(t, copied.DB, "SELECT * FROM late", "1")
}

func TestAnInterruptedCutoverIsFinishedLater(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec("CREATE TABLE events (note TEXT); ALTER TABLE events REPLICA IDENTITY FULL; INSERT INTO events VALUES ('first')")
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url, Schema: "full"}
	s.apply()
	s.await("the table streams", func(status api.PipelineStatus) bool { return status.State == api.TableStreaming })

	// A view keeps the last step from dropping our columns.
	copied.exec("CREATE VIEW everything AS SELECT * FROM events")
	_, err := s.Client().StartCutover(t.Context(), "shop", api.CutoverRequest{AllowsMissing: true})
	must(t, err)
	report := s.awaitCutover("the cutover fails", hasFailed)
	if report.StoppedAt == 0 || !strings.Contains(report.Problem, "view everything") {
		t.Fatalf("the cutover should have stopped the pipeline, and should name the view: %+v", report)
	}

	s.Kill()
	db.exec("INSERT INTO events VALUES ('too late')")
	copied.exec("DROP VIEW everything")
	s.Start(t)
	s.await("the next leader has finished the cutover", func(status api.PipelineStatus) bool {
		return status.State == api.PipelineCutOver && len(status.Problems) == 0
	})

	expectRows(t, copied.DB, "SELECT * FROM events", "first")
	if _, err := s.Client().ResumePipeline(t.Context(), "shop", api.PipelineRequest{}); err == nil {
		t.Error("the pipeline was resumed after its cutover")
	}
	_, err = s.Client().DeletePipeline(t.Context(), "shop", api.PipelineRequest{})
	must(t, err)
}
