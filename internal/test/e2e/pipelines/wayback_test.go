package pipelines

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// expect runs a command, and fails the test unless it exits with a code and prints some texts.
func (p *pipeline) expect(wantedCode int, command []string, texts ...string) {
	p.t.Helper()
	code, printed := p.run(command...)
	if code != wantedCode || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(printed, text) }) {
		p.t.Fatalf("%s has exited with %d, want %d and %q", command[0], code, wantedCode, texts)
	}
}

func (p *pipeline) expectWayBack(wantedCode int, texts ...string) {
	p.t.Helper()
	p.expect(wantedCode, slices.Concat([]string{"plan", "--reverse"}, p.args), texts...)
}

// expectSameRows compares tables of two PostgreSQL databases by the texts of their rows.
func expectSameRows(a, b *database, tables ...string) {
	a.t.Helper()
	for _, name := range tables {
		text := "SELECT count(*) || ':' || md5(COALESCE(string_agg(t::text, ' ' ORDER BY t::text), '')) AS digest FROM " + name + " t"
		_, rows := query(a.t, a.DB, text)
		expectRows(a.t, b.DB, text, rows[0]["digest"])
	}
}

func TestTheWayBackWritesTheOldTablesAsTheyAre(t *testing.T) {
	tier.In(t, tier.Full)
	old, moved := newDatabase(t, postgres), newDatabase(t, postgres)
	old.exec(`CREATE TABLE users (id SERIAL PRIMARY KEY, name TEXT UNIQUE, score NUMERIC, tags INT[], paid MONEY);
		CREATE TABLE visits (user_id INT REFERENCES users ON DELETE CASCADE, page JSON, at TIMESTAMPTZ);
		ALTER TABLE visits REPLICA IDENTITY FULL;
		CREATE TABLE notes (id INT PRIMARY KEY, v INT); INSERT INTO notes VALUES (1, 1);
		INSERT INTO users (name) VALUES ('a'), ('b'), ('c'), ('untouched');
		INSERT INTO visits VALUES (1, '{}', now()), (1, '{}', now()), (1, '{ }', now()), (3, NULL, NULL);
		CREATE FUNCTION greet() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO visits VALUES (NEW.id); RETURN NULL; END';
		CREATE TRIGGER greet AFTER INSERT ON users FOR EACH ROW EXECUTE FUNCTION greet();
		ALTER TABLE users ENABLE ALWAYS TRIGGER greet`)
	const untouched = "SELECT xmin::text FROM users WHERE id = 4"
	_, before := query(t, old.DB, untouched)
	p := newPipelineOf(t, old.url, postgres, targetIn(moved))
	p.args = append(p.args, "--schema", "full")
	back := old.name + "-back"
	runBack := []string{"sync", "--pipeline", back, "--once"}
	p.once()

	p.cutOver(1, "its trigger greet would fire a second time", "--reverse")
	old.exec("ALTER TABLE users ENABLE TRIGGER greet")
	p.expectWayBack(0, "without a load")
	p.cutOver(0, "penstock sync --pipeline "+back, "--reverse", "--allow-missing")

	moved.exec(`INSERT INTO users (name, score, tags, paid) VALUES ('d', 'NaN', '[0:1]={7,8}', 1.5); DELETE FROM users WHERE id = 3;
		UPDATE users SET name = NULL WHERE id = 1; UPDATE users SET name = 'a' WHERE id = 2; UPDATE users SET name = 'b' WHERE id = 1;
		DELETE FROM visits WHERE ctid = (SELECT min(ctid) FROM visits WHERE page::text = '{}');
		INSERT INTO visits VALUES (2), (5); DELETE FROM visits WHERE user_id = 5; UPDATE visits SET at = NULL WHERE page::text = '{ }'`,
		"CREATE TABLE later (id INT PRIMARY KEY); INSERT INTO later VALUES (1)")
	p.expect(0, runBack)
	expectSameRows(moved, old, "users", "visits", "later")
	expectRows(t, old.DB, untouched, before[0]["xmin"])
	p.expect(0, []string{"verify", moved.url, old.url})

	// A renamed column and a new file look like a rewrite, unless the file is that of a truncation.
	moved.exec("ALTER TABLE notes RENAME v TO w", "TRUNCATE notes", "INSERT INTO notes VALUES (3, 3)")
	p.expect(0, runBack)
	expectRows(t, old.DB, "SELECT id, w FROM notes", "3,3")

	// The slot is lost, and with it a change. The old tables wait for the user.
	moved.dropSlots()
	moved.exec("DELETE FROM visits WHERE user_id = 1")
	p.expect(1, runBack, "The way back replaces no table by itself")
	expectRows(t, old.DB, "SELECT count(*) FROM visits", "3")
	p.expect(0, []string{"pipeline", "resync", back})
	p.args = []string{moved.url, old.url}
	p.start()
	testenv.Eventually(t, patience, "the old tables are resynced", func() bool {
		_, rows := query(t, old.DB, `SELECT name FROM _penstock_tables WHERE state LIKE '%"needs_load"%' OR state LIKE '%"staged"%'
			OR state LIKE '%"comparing"%' OR state LIKE '%"stale"%'`)
		return len(rows) == 0
	})
	p.once()
	expectSameRows(moved, old, "users", "visits")

	p.cutOver(0, "penstock sync --pipeline "+back+"2", "--reverse", "--allow-missing")
	expectRows(t, old.DB, "INSERT INTO users (name) VALUES ('e') RETURNING id", "6")
	p.expect(0, []string{"sync", "--pipeline", back + "2", "--once"})
	expectSameRows(old, moved, "users", "visits")
	expectRows(t, moved.DB, "SELECT count(*) FROM _penstock_cutover", "0")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestMovingBackAdvancesAllSequencesAndNamesWhatIsOutdated(t *testing.T) {
	tier.In(t, tier.Full)
	old, moved := newDatabase(t, postgres), newDatabase(t, postgres)
	old.exec(`CREATE TABLE users (id INT PRIMARY KEY); CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM users;
		CREATE SEQUENCE ids INCREMENT 50; CREATE SEQUENCE down INCREMENT -1; CREATE SEQUENCE shared; SELECT lo_create(7);
		CREATE TABLE logs (day INT PRIMARY KEY) PARTITION BY LIST (day); CREATE TABLE logs1 PARTITION OF logs FOR VALUES IN (1)`)
	p := newPipelineOf(t, old.url, postgres, targetIn(moved))
	p.args = append(p.args, "--schema", "database")
	p.once()
	p.cutOver(0, "the way back does not copy large objects", "--reverse")

	moved.exec("INSERT INTO users VALUES (nextval('ids')), (nextval('down')), (nextval('down'))",
		"CREATE TABLE logs2 PARTITION OF logs FOR VALUES IN (2)")
	old.exec("SELECT nextval('shared')")
	p.expect(0, []string{"pipeline", "cutover", old.name + "-back", "--allow-missing"},
		"lacks table public.logs2", "REFRESH MATERIALIZED VIEW public.total", "lacks the large objects")

	expectRows(t, old.DB, "SELECT nextval('ids') AS a, nextval('down') AS b, nextval('shared') AS c", "51,-3,2")
}

// newRoundTrip returns a pipeline between two databases, with the plugins for both ways.
func newRoundTrip(from, to *database, rules, options string) *pipeline {
	p := newPipelineOf(from.t, from.url, postgres, targetIn(to), &target{plugin: mySQL})
	p.useFile(from, "name: shop\nsource: {url: SOURCE}\n"+rules+"\ntargets:\n  new: {url: TARGET0, schema: full, "+options+"}")
	return p
}

func TestTheWayBackIntoMySQLInvertsTypes(t *testing.T) {
	tier.In(t, tier.Full)
	old, moved := newDatabase(t, mySQL), newDatabase(t, postgres)
	createPages(old)
	newRoundTrip(old, moved, "", pageTypes("Europe/Berlin")).expectWayBack(1, "one hour occurs twice")
	newRoundTrip(old, moved, "tables: [{match: edits, mask: {note: hash}}]", "").expectWayBack(1, "has columns that a rule masks")
	p := newRoundTrip(old, moved, "", pageTypes("Asia/Tokyo"))
	p.once()

	old.exec("CREATE TRIGGER shout BEFORE INSERT ON edits FOR EACH ROW SET NEW.note = UPPER(NEW.note)")
	p.expectWayBack(1, "its trigger shout would fire a second time")
	old.exec("DROP TRIGGER shout")
	p.cutOver(0, "shop-back", "--reverse", "--allow-missing")

	moved.exec("SET search_path = " + old.name + `; INSERT INTO users (wakes) VALUES ('1 day 02:00'), (NULL); DELETE FROM users WHERE id = 3;
		UPDATE pages SET published = '2025-01-01 00:00:00+00', body = '[1]', takes = '2 days', is_live = false;
		DELETE FROM edits WHERE ctid = (SELECT min(ctid) FROM edits WHERE note = 'A')`)
	p.expect(0, []string{"pipeline", "cutover", "shop-back", "--verify"}, "all tables equal", "can use old now")

	expectRows(t, old.DB, "SELECT token, published, body, takes, LOWER(HEX(raw)), is_live FROM pages",
		plainToken+",2025-01-01 09:00:00.000000,[1],172800000000,"+plainToken+",0")
	expectRows(t, old.DB, "SELECT * FROM edits ORDER BY BINARY note", plainToken+",A "+plainToken+",a")
	old.exec("INSERT INTO users (wakes) VALUES (0)")
	expectRows(t, old.DB, "SELECT id, wakes FROM users ORDER BY id", "1,07:30:00 2,26:00:00 4,00:00:00")
}

func TestTheWayBackFromMariaDB(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{postgres, mySQL} {
		old, moved := newDatabase(t, kind), newDatabase(t, mariaDB)
		old.exec("CREATE TABLE users (id INT PRIMARY KEY, is_active BOOLEAN)", "INSERT INTO users VALUES (1, true), (2, true)",
			"CREATE TABLE posts (id INT PRIMARY KEY, author INT, FOREIGN KEY (author) REFERENCES users (id) ON DELETE CASCADE)",
			"INSERT INTO posts VALUES (1, 1), (2, 2)")
		p := newRoundTrip(old, moved, "tables: [{match: posts, to: articles}, {match: '*'}]", "")
		p.once()
		p.cutOver(0, "shop-back", "--reverse", "--allow-missing")

		moved.exec("DELETE FROM users WHERE id = 1", "UPDATE users SET is_active = false")
		p.expect(0, []string{"pipeline", "cutover", "shop-back", "--verify", "--allow-missing"}, "all tables equal")

		expectRows(t, old.DB, "SELECT id FROM users WHERE NOT is_active", "2")
		expectRows(t, old.DB, "SELECT * FROM posts", "2,2")
	}
}

// cutOverWithKills runs a cutover until it is done, and kills the server after each step. The steps that end the pipeline may be
// reported together, so it kills the server a little later in each attempt at those.
func (s *server) cutOverWithKills(name string, request api.CutoverRequest) {
	isLastCheck := func(step api.CutoverStep) bool { return step.Name == "check the source again" }
	delay := 20 * time.Millisecond
	for steps := range 40 {
		testenv.Eventually(s.t, patience, "the cutover starts", func() bool {
			_, err := s.Client().StartCutover(s.t.Context(), name, request)
			return err == nil
		})

		var report api.Cutover
		isEnding := false
		for checkedAt := time.Now(); !isEnding || time.Since(checkedAt) < delay; time.Sleep(2 * time.Millisecond) {
			var err error
			report, err = s.Client().Cutover(s.t.Context(), name)
			must(s.t, err)
			isEnding = slices.ContainsFunc(report.Steps, isLastCheck)
			if report.State != api.CutoverRunning || !isEnding && len(report.Steps) >= steps {
				break
			}
			if !isEnding {
				checkedAt = time.Now()
			}
		}
		if isEnding {
			delay += delay / 2
		}

		s.t.Logf("killed after %d steps, in the state %s %s", len(report.Steps), report.State, report.Problem)
		s.Kill()
		s.Start(s.t)
		if report.State == api.CutoverDone {
			return
		}
	}
	s.t.Fatal("the cutover does not end")
}

func TestPgbenchMovesAndComesBackWithAKillAtEachStep(t *testing.T) {
	tier.In(t, tier.Chaos)
	old, moved := newDatabase(t, postgres), newDatabase(t, postgres)
	runPgbench(old, "--initialize", "--foreign-keys")
	old.exec("ALTER TABLE pgbench_history REPLICA IDENTITY FULL")
	s := startServer(old)
	s.file.Targets["new"] = api.PipelineTarget{URL: moved.url, Schema: "full", Consistency: "transactional"}
	s.apply()
	workAndKill := func(db *database) {
		application := pgbench(db, "--no-vacuum", "--client=2", "--transactions=500", "--rate=200")
		must(t, application.Start())
		s.await("it streams", func(status api.PipelineStatus) bool { return status.State == api.TableStreaming })
		s.Kill()
		s.Start(t)
		must(t, application.Wait())
	}

	workAndKill(old)
	s.cutOverWithKills("shop", api.CutoverRequest{AllowsMissing: true, Reverses: true, SourceURL: old.url, TargetURL: moved.url})
	s.file.Name = "shop-back"
	workAndKill(moved)
	s.cutOverWithKills("shop-back", api.CutoverRequest{AllowsMissing: true})

	expectSameRows(moved, old, "pgbench_accounts", "pgbench_branches", "pgbench_tellers", "pgbench_history")
	runPgbench(old, "--no-vacuum", "--transactions=10")
	expectRows(t, old.DB, "SELECT count(*), sum(delta) = (SELECT sum(abalance) FROM pgbench_accounts) FROM pgbench_history", "2010,true")
}
