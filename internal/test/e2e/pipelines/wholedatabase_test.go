package pipelines

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const isComplete, isIncomplete = "is cut over. The application can use", "is cut over, but the copy lacks what is listed above"

// newMove returns a pipeline between two databases of the same kind.
func newMove(db, copied *database, schema string) *pipeline {
	p := newPipelineOf(db.t, db.url, db.either(mySQL, postgres), targetIn(copied))
	p.args = append(p.args, "--schema", schema, "--consistency", "transactional")
	if db.kind == postgres {
		p.findPgDump()
	}
	return p
}

// findPgDump lets the pipeline use the programs of the shared server, which may be newer than those of the system.
func (p *pipeline) findPgDump() {
	folder := filepath.Dir(testenv.SharedPostgres(p.t).Program("pg_dump"))
	p.variables = append(p.variables, "PATH="+folder+":"+os.Getenv("PATH"))
}

// expectSameDump compares all that pg_dump writes of two databases, apart from the order of its lines.
func expectSameDump(db, copied *database) {
	db.t.Helper()
	counts := map[string]int{}
	for sign, side := range map[int]*database{1: db, -1: copied} {
		program := testenv.SharedPostgres(db.t).Program("pg_dump")
		text, err := exec.CommandContext(db.t.Context(), program, "--create", "-T", "*._penstock_cutover", "-N", "_penstock_dropped_*", side.url).Output()
		must(db.t, err)
		for line := range strings.Lines(strings.ReplaceAll(string(text), copied.name, db.name)) {
			if !strings.HasPrefix(line, `\restrict`) && !strings.HasPrefix(line, `\unrestrict`) {
				counts[line] += sign
			}
		}
	}

	for line, count := range counts {
		if count != 0 {
			db.t.Errorf("the source has this line %d times more than its copy: %.200q", count, line)
		}
	}
}

func expectAll(t *testing.T, printed string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(printed, text) {
			t.Errorf("the output lacks %q", text)
		}
	}
}

func (p *pipeline) printPlan() string {
	_, printed := p.run(slices.Concat([]string{"plan"}, p.args)...)
	return printed
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAWholeDatabaseHasTheSameDumpAfterItsCutover(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec(libraryInPostgres, fmt.Sprintf("CREATE ROLE %s_owner; CREATE ROLE %[1]s_reader", db.name),
		strings.ReplaceAll(readFile(t, "internal/test/e2e/pipelines/testdata/everything.sql"), "THIS_DB", db.name))
	p := newMove(db, copied, "database")
	if plan := p.plan(); len(plan.LeftOut)+len(plan.Problems) > 0 {
		t.Fatalf("the plan leaves out %v, and has the problems %v", plan.LeftOut, plan.Problems)
	}

	p.once()
	expectRows(t, copied.DB, "SELECT attgenerated FROM pg_attribute WHERE attname = 'slug'", "s")
	expectRows(t, copied.DB, "SELECT count(*) FROM pg_trigger WHERE NOT tgisinternal", "0")
	p.start()
	(&sqlTarget{DB: copied.DB, t: t}).awaitCount("SELECT count(*) FROM pg_largeobject_metadata", 603)

	db.exec(`INSERT INTO page (title) VALUES ('Two'); SELECT setval('invoice_no', 5000);
		SELECT lo_put(9001, 4, 'CONTRACT'), lo_unlink(10600), lo_from_bytea(9004, 'new');
		CREATE OR REPLACE FUNCTION is_short(text) RETURNS boolean IMMUTABLE LANGUAGE sql AS 'SELECT length($1) < 99';
		ALTER FUNCTION slug RENAME TO slug_of; ALTER DOMAIN short SET DEFAULT 'y'; ALTER TYPE unused ADD VALUE 'b';
		ALTER TEXT SEARCH CONFIGURATION plain ALTER MAPPING FOR word WITH english_stem;
		DROP FUNCTION first_rank CASCADE; DROP TABLE votes; DROP TYPE mood; CREATE VIEW votes AS SELECT 1 AS id`,
		`CREATE FUNCTION twice(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 2 * $1';
		CREATE TABLE late (id int PRIMARY KEY, double int GENERATED ALWAYS AS (twice(id)) STORED); INSERT INTO late VALUES (1)`)
	p.cutOver(0, isComplete)

	expectSameDump(db, copied)
	expectRows(t, copied.DB, "SELECT pages FROM doubled", "4")
}

func TestRulesAndMissingRolesLeaveObjectsOutByName(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	copied := newDatabaseAt(t, postgres, testenv.StartPostgres(t), newName())
	db.exec(strings.ReplaceAll(`CREATE ROLE CLERK LOGIN PASSWORD 'hunter2'; CREATE EXTENSION postgres_fdw;
		CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw; CREATE USER MAPPING FOR CLERK SERVER other OPTIONS (password 'hunter2');
		CREATE TABLE people (id int PRIMARY KEY, pin text, photo oid, scan oid); CREATE TABLE secrets (id int PRIMARY KEY);
		INSERT INTO people VALUES (1, '1', lo_from_bytea(9001, 'photo'), lo_from_bytea(9002, 'scan'));
		CREATE VIEW ids AS SELECT id FROM people; CREATE VIEW pins AS SELECT pin FROM people; CREATE VIEW more AS TABLE pins;
		CREATE FUNCTION tell() RETURNS int LANGUAGE sql AS 'SELECT id FROM secrets';
		CREATE POLICY everybody ON people USING (true); CREATE POLICY with_pin ON people AS RESTRICTIVE USING (pin = '1');
		GRANT SELECT ON ids, pins, secrets TO CLERK; GRANT SELECT (scan) ON people TO CLERK`, "CLERK", db.name))
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {copy: {url: 'TARGET0', schema: database}},
		tables: [{match: people, mask: {pin: hash}, exclude: [scan]}]}`)
	p.findPgDump()
	createRole := "CREATE ROLE " + db.name + " LOGIN"
	expectAll(t, p.printPlan(), createRole, "view public.pins", "user mapping")
	p.once()

	p.cutOver(1, createRole)
	expectRows(t, copied.DB, "SELECT count(*) FROM pg_views WHERE schemaname = 'public'", "0")
	expectRows(t, copied.DB, "SELECT record LIKE '%hunter2%' FROM _penstock_database._penstock_objects", "false")
	copied.exec(createRole)
	printed := p.cutOver(0, isIncomplete, "--allow-missing")

	expectAll(t, printed, "view public.pins, because a rule hides the column pin", "view public.more, because it needs view public.pins",
		"function public.tell(), because it needs table public.secrets", "lacks table public.secrets", "lacks user mapping",
		"policy everybody on public.people, because it needs policy with_pin")
	expectRows(t, copied.DB, "SELECT viewname FROM pg_views WHERE schemaname = 'public'", "ids")
	expectRows(t, copied.DB, "SELECT oid FROM pg_largeobject_metadata", "9001")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestACutoverWithTheFullSchemaNamesWhatIsMissingAndHandsOverNames(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	const prepared = "CREATE TABLE adopted (id bigserial PRIMARY KEY); CREATE FUNCTION ported() RETURNS int LANGUAGE sql AS 'SELECT 1'"
	copied.exec(prepared)
	db.exec(prepared, `INSERT INTO adopted DEFAULT VALUES; ALTER TABLE adopted ENABLE ROW LEVEL SECURITY, REPLICA IDENTITY FULL;
		CREATE EXTENSION unaccent; CREATE SEQUENCE invoice_no; CREATE VIEW v AS SELECT 1; CREATE SCHEMA empty; SELECT lo_create(0);
		CREATE TABLE votes (id serial PRIMARY KEY, page int); CREATE INDEX by_page ON votes (page);
		CREATE TABLE k (id serial PRIMARY KEY); CREATE TABLE k2 (id serial PRIMARY KEY); CREATE TABLE a (id serial PRIMARY KEY, x int UNIQUE);
		CREATE TABLE logs (id int PRIMARY KEY, data_json text, at date); ALTER DATABASE `+db.name+` SET work_mem = '5MB'`)
	p := newMove(db, copied, "full")
	p.args = append(p.args, "--adopt")
	missing := []string{"extension unaccent", "public.invoice_no", "public.v", "schema empty", "setting work_mem", "large objects", "replica identity of"}
	expectAll(t, p.printPlan(), missing...)
	p.once()
	db.exec("DROP TABLE votes; CREATE TABLE likes (id serial PRIMARY KEY, page int); CREATE INDEX by_page ON likes (page)",
		"ALTER TABLE logs RENAME data_json TO data; ALTER TABLE logs ALTER data TYPE jsonb USING data::jsonb",
		"DROP TABLE k; ALTER TABLE k2 RENAME TO k", "ALTER TABLE a RENAME TO a_old; CREATE TABLE a (id serial PRIMARY KEY, x int UNIQUE)")

	p.cutOver(1, "lacks the large objects")
	printed := p.cutOver(0, isIncomplete, "--allow-missing")

	expectAll(t, printed, missing...)
	if count := strings.Count(printed, "Missing: "); count != len(missing) {
		t.Errorf("the cutover lists %d objects, want %d", count, len(missing))
	}
	expectRows(t, copied.DB, "SELECT count(*) FROM pg_stats WHERE tablename = 'adopted'", "1")
	db.exec(`DROP EXTENSION unaccent; DROP SEQUENCE invoice_no; DROP VIEW v; DROP SCHEMA empty; ALTER TABLE adopted REPLICA IDENTITY DEFAULT;
		SELECT lo_unlink(oid) FROM pg_largeobject_metadata; ALTER DATABASE ` + db.name + ` RESET ALL`)
	expectSameDump(db, copied)
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestViewsRoutinesTriggersAndEventsWorkInACopyOfMySQL(t *testing.T) {
	tier.In(t, tier.Full)
	moveMySQL(t, mySQL, mySQL)
}

func TestViewsRoutinesTriggersAndEventsWorkInACopyOfMariaDB(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, target := range []string{mariaDB, mySQL} {
		t.Run(target, func(t *testing.T) { moveMySQL(t, mariaDB, target) })
	}
}

func moveMySQL(t *testing.T, from, to string) {
	db, copied := newDatabase(t, from), newDatabase(t, to)
	db.exec("CREATE TABLE film (id INT PRIMARY KEY AUTO_INCREMENT, title VARCHAR(30)); CREATE TABLE audit (what VARCHAR(30))",
		"CREATE TABLE gone (id INT PRIMARY KEY)",
		"CREATE FUNCTION shout(t TEXT) RETURNS TEXT DETERMINISTIC RETURN CONCAT(t, '!')",
		"CREATE VIEW titles AS SELECT id, shout(title) AS title FROM film; CREATE VIEW all_titles AS SELECT title FROM titles",
		`SET @mode = @@sql_mode, sql_mode = 'ANSI'; CREATE PROCEDURE add_film(t TEXT) BEGIN INSERT INTO "film" (title) VALUES (t || '+'); END;
			SET sql_mode = @mode`,
		"CREATE TRIGGER a BEFORE INSERT ON film FOR EACH ROW INSERT INTO "+db.name+".audit VALUES (NEW.title)",
		"CREATE TRIGGER b BEFORE INSERT ON "+db.name+".film FOR EACH ROW PRECEDES a SET NEW.title = UPPER(NEW.title)",
		"CREATE EVENT tidy ON SCHEDULE EVERY 1 DAY STARTS CURRENT_TIMESTAMP + INTERVAL 1 DAY DO DELETE FROM audit", "CALL add_film('one')")
	p := newMove(db, copied, "database")
	p.once()

	db.exec("CALL add_film('two')", "DROP FUNCTION shout; DROP TABLE gone; CREATE VIEW gone AS SELECT 7 AS id",
		"CREATE FUNCTION shout(t TEXT) RETURNS TEXT DETERMINISTIC RETURN CONCAT(t, '?')")
	if from != to { // the two servers have other accounts
		const definer = "`root`@`127.0.0.1`"
		p.cutOver(1, "CREATE USER "+definer)
		copied.exec("CREATE USER "+definer, "GRANT ALL ON *.* TO "+definer+" WITH GRANT OPTION")
		defer copied.exec("DROP USER " + definer)
	}
	p.cutOver(0, map[string]string{mySQL: isComplete, mariaDB: "lacks a running event scheduler"}[to], "--allow-missing")

	copied.exec("CALL add_film('three')")
	expectRows(t, copied.DB, "SELECT * FROM all_titles ORDER BY 1", "ONE+? THREE+? TWO+?")
	expectRows(t, copied.DB, "SELECT * FROM audit ORDER BY 1", "ONE+ THREE+ TWO+")
	expectRows(t, db.DB, "SELECT count(*) FROM audit", "2")
	expectRows(t, copied.DB, "SELECT event_name, status FROM information_schema.events WHERE event_schema = DATABASE()", "tidy,ENABLED")
	expectRows(t, copied.DB, "SHOW TABLES", "_penstock_cutover _penstock_dropped_gone all_titles audit film gone titles")
}

func TestPgDumpWorksThroughABastionWithIAMTokens(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1); CREATE VIEW v AS TABLE t")
	source, target := startRDS(db), startRDS(copied)
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))
	keys := "auth: aws-iam, " + sshKeyOf(testenv.StartBastion(t, source.port, target.port))
	const file = "{name: shop, source: {url: '%s', %[3]s}, targets: {copy: {url: '%[2]s', schema: database, %[3]s}}}"
	p.useFile(&database{}, fmt.Sprintf(file, source.url(), target.url(), keys))
	p.variables = awsVariables(iamSecretKey)

	p.once()
	p.cutOver(0, isComplete)

	expectRows(t, copied.DB, "TABLE v", "1")
}

func TestACutoverRefusesACounterThatPostgresCannotContinue(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE high (id BIGINT UNSIGNED PRIMARY KEY AUTO_INCREMENT) AUTO_INCREMENT = 18446744073709551000")
	newMove(db, newDatabase(t, postgres), "database").expectFailure("only works between two PostgreSQL servers")
	p, _ := newFullPipeline(db, postgres)
	p.once()

	p.cutOver(1, "the table would take no new rows")
}

func TestAWholeDatabaseMovesWithoutASuperuserIntoANewerServer(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabase(t, postgres)
	copied := newDatabaseAt(t, postgres, testenv.SharedPostgresVersion(t, 18).Port, newName())
	role := db.name
	for _, side := range []*database{db, copied} {
		_, _ = side.Exec("CREATE ROLE " + role + " LOGIN REPLICATION PASSWORD 'secret'") // both may be on one server
		side.exec("ALTER DATABASE " + side.name + " OWNER TO " + role)
		side.url = strings.Replace(side.url, "//postgres:", "//"+role+":", 1)
	}
	db.exec("SET LOCAL ROLE " + role + ";" + libraryInPostgres + `; SELECT lo_from_bytea(9001, 'old');
		CREATE MATERIALIZED VIEW titles AS SELECT title FROM book;
		CREATE TABLE animal (id int PRIMARY KEY); CREATE TABLE cat (PRIMARY KEY (id)) INHERITS (animal); INSERT INTO cat VALUES (1)`)
	p := newMove(db, copied, "database")
	p.start()
	(&sqlTarget{DB: copied.DB, t: t}).awaitCount("SELECT count(*) FROM pg_largeobject_metadata", 1)

	db.exec("SELECT lo_put(9001, 0, 'new')")
	p.cutOverToNewerServer()

	expectRows(t, copied.DB, "SELECT encode(lo_get(9001), 'escape'), (SELECT count(*) FROM titles), (TABLE animal)", "new,2,1")
}

func TestTheNextLeaderCreatesTheObjectsWithoutTheSource(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec(`CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1);
		CREATE MATERIALIZED VIEW waits AS SELECT id, pg_advisory_xact_lock(7)::text FROM t`)
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url, Schema: "database"}
	s.apply()
	lock, err := copied.Begin()
	must(t, err)
	_, err = lock.Exec("SELECT pg_advisory_xact_lock(7)")
	must(t, err)

	_, err = s.Client().StartCutover(t.Context(), "shop", api.CutoverRequest{})
	must(t, err)
	(&sqlTarget{DB: copied.DB, t: t}).awaitCount("SELECT count(*) FROM pg_locks WHERE objid = 7 AND NOT granted", 1)
	s.Kill()
	must(t, lock.Rollback())
	db.exec("DROP TABLE t CASCADE")
	s.Start(t)

	report := s.awaitCutover("it is done", func(c api.Cutover) bool { return c.State == api.CutoverDone })
	if len(report.Missing) > 0 {
		t.Errorf("the copy lacks %v", report.Missing)
	}
	expectRows(t, copied.DB, "SELECT id, to_regnamespace('_penstock_database') FROM waits", "1,NULL")
}
