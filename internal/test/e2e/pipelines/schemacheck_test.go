package pipelines

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// loadedMove returns a pipeline that has copied the result of some statements into a database of the same kind.
func loadedMove(t *testing.T, kind, schema string, statements ...string) (p *pipeline, db, copied *database) {
	t.Helper()
	db, copied = newDatabase(t, kind), newDatabase(t, kind)
	db.exec(statements...)
	p = newMove(db, copied, schema)
	p.once()
	return p, db, copied
}

// expectNoDifference runs a cutover that has to compare the schemas, and to find them equal.
func (p *pipeline) expectNoDifference(flags ...string) {
	p.t.Helper()
	if printed := p.cutOver(0, isComplete, flags...); strings.Contains(printed, "not be compared") || strings.Contains(printed, "does not have") {
		p.t.Error("the cutover has warned of the schema")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestACutoverGivesTablesTheSourcesOwnKeysAndTypes(t *testing.T) {
	tier.In(t, tier.Full)
	p, db, copied := loadedMove(t, postgres, "database", `
		CREATE TABLE codes (code int NOT NULL UNIQUE); ALTER TABLE codes REPLICA IDENTITY USING INDEX codes_code_key;
		CREATE TYPE person AS (id int, name text); CREATE TABLE people OF person (PRIMARY KEY (id));
		CREATE TABLE uses (id int, code int REFERENCES codes (code), PRIMARY KEY (id) INCLUDE (code) WITH (fillfactor = 70));
		COMMENT ON CONSTRAINT uses_pkey ON uses IS 'covers'; INSERT INTO codes VALUES (1); INSERT INTO uses VALUES (1, 1)`)

	p.expectNoDifference()

	expectSameDump(db, copied)
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestViewsAndRulesMayUseTheWholeRowOfATableWithoutAKey(t *testing.T) {
	tier.In(t, tier.Full)
	p, db, copied := loadedMove(t, postgres, "database", `
		CREATE TABLE inbox (sender text, body text); CREATE TABLE archive (sender text, body text);
		ALTER TABLE inbox REPLICA IDENTITY FULL; ALTER TABLE archive REPLICA IDENTITY FULL;
		CREATE RULE keep AS ON INSERT TO inbox DO INSTEAD INSERT INTO archive VALUES (new.*) RETURNING archive.*;
		CREATE VIEW greetings AS SELECT sender FROM archive WHERE archive = '(ann,hello)'::archive;
		CREATE VIEW pairs AS SELECT upper(c) FROM (inbox CROSS JOIN archive) j (a, b, c, d)`)

	p.expectNoDifference()

	expectSameDump(db, copied)
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestATableThatDiffersIsRebuiltUnlessThatLosesSomething(t *testing.T) {
	tier.In(t, tier.Full)
	p, db, copied := loadedMove(t, postgres, "database", `
		CREATE TABLE events (id int PRIMARY KEY, kind text, note text) PARTITION BY RANGE (id);
		ALTER TABLE events ENABLE ROW LEVEL SECURITY;
		CREATE TABLE early (id int NOT NULL, note text, kind text NOT NULL);
		ALTER TABLE events ATTACH PARTITION early FOR VALUES FROM (0) TO (10); INSERT INTO events VALUES (1, 'kind', 'note');
		CREATE TABLE animal (id int PRIMARY KEY, event int REFERENCES events, CHECK (id > 0) NO INHERIT);
		CREATE TABLE cat (tag serial, PRIMARY KEY (id)) INHERITS (animal); INSERT INTO animal VALUES (1, 1); INSERT INTO cat VALUES (2, 1);
		CREATE INDEX ON ONLY events (kind); ALTER TABLE animal ADD CHECK (id > 5) NO INHERIT NOT VALID`)
	copied.exec("ALTER TABLE events ADD mine int")

	p.cutOver(1, "table public.early, because its columns are not in the order [id, note, kind], and only the target has [mine integer]. "+
		"The table can't be rebuilt, since that would discard")
	copied.exec("ALTER TABLE events DROP mine")
	p.expectNoDifference()

	expectSameDump(db, copied)
}

func TestNoRebuildMovesAColumnThatWasInheritedLater(t *testing.T) {
	tier.In(t, tier.Oracle)
	p, db, copied := loadedMove(t, postgres, "database", `CREATE TABLE animal (id int PRIMARY KEY);
		CREATE TABLE cat (lives int, PRIMARY KEY (id)) INHERITS (animal); ALTER TABLE animal ADD legs int; INSERT INTO cat VALUES (1, 9, 4)`)

	p.cutOver(0, "its columns would get another order", "--allow-missing")

	expectSameRows(db, copied, "cat")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAPartitionKeepsItsDefaultWithTheFullSchema(t *testing.T) {
	tier.In(t, tier.Full)
	p, db, copied := loadedMove(t, postgres, "full", `
		CREATE TABLE ord (id int, y int, region text, PRIMARY KEY (id, y)) PARTITION BY LIST (y);
		CREATE TABLE ord_a PARTITION OF ord FOR VALUES IN (1); ALTER TABLE ord_a ALTER region SET DEFAULT 'north';
		INSERT INTO ord_a (id, y) VALUES (1, 1)`)

	p.expectNoDifference()

	expectSameDump(db, copied)
}

// reprintedInPostgres has expressions that the server prints differently once it has parsed its own output.
const reprintedInPostgres = `CREATE DOMAIN state AS varchar(9) CHECK (VALUE IN ('a', 'b'));
	CREATE TABLE tasks (id serial PRIMARY KEY, status varchar(9) CHECK (status IN ('a', 'b', 'c')), s state, n int,
		is_open boolean GENERATED ALWAYS AS (status IN ('a', 'b')) STORED, CHECK (n BETWEEN 1 AND 5 AND id > 0));
	CREATE UNIQUE INDEX open_tasks ON tasks (n) WHERE status IN ('a', 'b')`

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestOnlyRealDifferencesOfTheSchemaAreNamed(t *testing.T) {
	tier.In(t, tier.Full)
	p, _, copied := loadedMove(t, postgres, "full", reprintedInPostgres,
		"CREATE TABLE odd (id int PRIMARY KEY, n int DEFAULT 1, CONSTRAINT own CHECK (n > 0) NO INHERIT)",
		"CREATE FUNCTION twice(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'select 2 * $1'; CREATE INDEX refused ON odd (twice(n))")
	copied.exec("ALTER TABLE odd ALTER n SET DEFAULT 2; CREATE INDEX mine ON tasks (s)")

	printed := p.cutOver(0, isIncomplete, "--allow-missing")

	expectAll(t, printed, "only the source has [n integer DEFAULT 1]", "lacks index refused", "the source does not have index public.mine")
	if count := strings.Count(printed, "Missing: "); count != 3 {
		t.Errorf("the cutover lists %d objects, want the table, the function and the index", count)
	}
}

func TestANewerPostgresRaisesNoFalseAlarmAndNamesAFunctionThatNeedsTheSearchPath(t *testing.T) {
	tier.In(t, tier.Oracle)
	newer := testenv.SharedPostgresVersion(t, 18)
	db, copied := newDatabase(t, postgres), newDatabaseAt(t, postgres, newer.Port, newName())
	db.exec(libraryInPostgres, reprintedInPostgres, `CREATE VIEW open AS SELECT id FROM tasks WHERE status IN ('a', 'b');
		GRANT ALL ON tasks TO PUBLIC; GRANT SELECT, INSERT ON open TO pg_monitor;
		CREATE FUNCTION total() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM book';
		CREATE MATERIALIZED VIEW totals AS SELECT total()`)
	p := newMove(db, copied, "database")
	p.variables = append(p.variables, "PATH="+os.Getenv("PATH")+":"+filepath.Dir(newer.Program("pg_dump")))
	p.once()

	p.cutOver(1, "ALTER FUNCTION name SET search_path")
	db.exec("ALTER FUNCTION total SET search_path = public")
	p.expectNoDifference()

	expectRows(t, copied.DB, "TABLE totals", "2")
}

func TestThePrintedStatementsForARoleAreEnoughWithoutASuperuser(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabase(t, postgres)
	copied := newDatabaseAt(t, postgres, testenv.SharedPostgresVersion(t, 18).Port, newName())
	owner, admin := db.name, copied.name
	db.exec("CREATE ROLE " + owner + "; CREATE SCHEMA app AUTHORIZATION " + owner + " CREATE TABLE t (id int PRIMARY KEY)")
	copied.exec("CREATE ROLE "+admin+" LOGIN CREATEROLE PASSWORD 'secret'", "ALTER DATABASE "+admin+" OWNER TO "+admin)
	copied.url = strings.Replace(copied.url, "//postgres:", "//"+admin+":", 1)
	p := newMove(db, copied, "database")
	p.once()

	statements := regexp.MustCompile(`Run (CREATE ROLE .*)`).FindStringSubmatch(p.cutOver(1, "Run CREATE ROLE"))[1]
	copied.exec("SET LOCAL ROLE " + admin + "; " + statements)
	p.cutOverToNewerServer()

	expectRows(t, copied.DB, "SELECT tableowner FROM pg_tables WHERE tablename = 't'", owner)
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestACutoverComparesTablesWithShowCreate(t *testing.T) {
	tier.In(t, tier.Full)
	p, _, copied := loadedMove(t, mySQL, "database",
		"CREATE TABLE packed (id int PRIMARY KEY, n int DEFAULT 1, CHECK (n > 0)) ROW_FORMAT=COMPACT",
		"CREATE TABLE codes (code int NOT NULL UNIQUE); CREATE TABLE notes (body text, size int AS (length(body)) NOT NULL COMMENT 'bytes')")
	copied.exec("ALTER TABLE packed ALTER n SET DEFAULT 2")

	p.cutOver(1, "only the source has [`n` int DEFAULT '1']")
	copied.exec("ALTER TABLE packed ALTER n SET DEFAULT 1")
	printed := p.cutOver(0, isIncomplete, "--allow-missing")

	expectAll(t, printed, "only the source has [ROW_FORMAT=COMPACT]", "only the target has [PRIMARY KEY (`code`)]")
	if count := strings.Count(printed, "Missing: "); count != 2 {
		t.Errorf("the cutover lists %d objects, want 2", count)
	}
	expectRows(t, copied.DB, "SHOW TABLES", "_penstock_cutover codes notes packed")
}

func TestMySQLAndMariaDBRaiseNoFalseAlarm(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, pair := range [][2]string{{mySQL, mySQL}, {mariaDB, mariaDB}, {mySQL, mariaDB}, {mariaDB, mySQL}} {
		t.Run(pair[0]+"-"+pair[1], func(t *testing.T) {
			db := newDatabase(t, pair[0])
			db.exec(libraryInMySQL)
			p := newMove(db, newDatabase(t, pair[1]), "database")
			p.once()

			p.expectNoDifference()
		})
	}
}

// MariaDB hangs if it alters such tables at once.
//
//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestTablesWhoseForeignKeysFormACycleAreMigratedAndCutOver(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, mariaDB), newDatabase(t, mariaDB)
	tables := []string{"a", "b", "`c``d`"}
	for _, table := range tables {
		db.exec("CREATE TABLE " + table + " (id INT AUTO_INCREMENT PRIMARY KEY, next INT); INSERT INTO " + table + " VALUES (1, 1)")
	}
	for i, table := range tables {
		db.exec("ALTER TABLE " + table + " ADD FOREIGN KEY (next) REFERENCES " + tables[(i+1)%len(tables)] + " (id)")
	}
	p := newMove(db, copied, "database")
	p.once()

	for _, column := range []string{"x", "y", "z"} {
		for _, table := range tables {
			db.exec("ALTER TABLE " + table + " ADD " + column + " INT DEFAULT 7, ADD INDEX (" + column + ")")
		}
	}
	p.once()

	p.expectNoDifference()
	expectRows(t, copied.DB, "SELECT x, y, z FROM `c``d`", "7,7,7")
}

// MariaDB may crash otherwise. Its slow log has the start and the duration of each statement.
//
//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAllTasksTakeTurnsToAlterTablesWithForeignKeys(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, mariaDB), newDatabaseAlone(t, mariaDB)
	copied.exec("SET GLOBAL log_output = 'TABLE', GLOBAL long_query_time = 0, GLOBAL slow_query_log = ON")
	forEachPair := func(statements string) {
		for _, number := range strings.Split("123456", "") {
			db.exec(strings.ReplaceAll(statements, "#", number))
		}
	}
	forEachPair(`SET foreign_key_checks = 0;
		CREATE TABLE a# (id int AUTO_INCREMENT PRIMARY KEY, other int, FOREIGN KEY (other) REFERENCES b# (id));
		CREATE TABLE b# (id int AUTO_INCREMENT PRIMARY KEY, other int, FOREIGN KEY (other) REFERENCES a# (id));
		INSERT INTO a# VALUES (1, 1); INSERT INTO b# VALUES (1, 1); SET foreign_key_checks = 1`)
	p := newPipelineOf(t, db.url, mySQL, targetIn(copied))
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {a: {url: 'TARGET0', schema: full, tasks: 4}}}`)

	p.once()
	forEachPair("ALTER TABLE a# ADD late int DEFAULT 7; ALTER TABLE b# ADD late int DEFAULT 7")
	p.once()
	forEachPair("SET foreign_key_checks = 0; TRUNCATE a#; INSERT INTO a# VALUES (1, 1, 8); RENAME TABLE b# TO c#; SET foreign_key_checks = 1")
	p.once()
	p.cutOver(0, isComplete)

	const statements = `WITH s AS (SELECT thread_id, start_time AS began, ADDTIME(start_time, query_time) AS ended FROM mysql.slow_log
		WHERE sql_text RLIKE '^ALTER TABLE .*( FOREIGN KEY |ADD COLUMN .late|AUTO_INCREMENT = )|^TRUNCATE|^RENAME TABLE [^_]*$') `
	expectRows(t, copied.DB, statements+"SELECT count(*) >= 36 FROM s", "1")
	const overlaps = "SELECT count(*) FROM s JOIN s o ON o.thread_id > s.thread_id AND o.began < s.ended AND s.began < o.ended"
	expectRows(t, copied.DB, statements+overlaps, "0")
	expectRows(t, copied.DB, "SELECT count(*) FROM information_schema.referential_constraints WHERE constraint_schema = DATABASE()", "12")
	expectRows(t, copied.DB, "SELECT * FROM a6 UNION ALL SELECT * FROM c1", "1,1,8 1,1,7")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAnIndexMayRelyOnTheSearchPathOfItsDatabase(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	const path = "SET search_path = public, extensions, util"
	db.exec("CREATE SCHEMA extensions; CREATE EXTENSION unaccent SCHEMA extensions; ALTER DATABASE "+db.name+" "+path, path+`;
		CREATE FUNCTION fold(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'select lower(unaccent($1))';
		CREATE TABLE people (id int PRIMARY KEY, name text); CREATE INDEX by_name ON people (fold(name));
		CREATE SCHEMA util; CREATE FUNCTION util.twice(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'select 2 * $1';
		CREATE FUNCTION quad(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'select twice(twice($1))';
		CREATE TABLE sizes (id int PRIMARY KEY CHECK (quad(id) > 0), q int GENERATED ALWAYS AS (quad(id)) STORED,
			unit varchar CHECK (unit IN ('m', 'ft')));
		INSERT INTO people VALUES (1, 'Zoë'); INSERT INTO sizes VALUES (1)`)
	p := newMove(db, copied, "database")
	p.once()

	p.expectNoDifference()

	expectRows(t, copied.DB, "SELECT to_regclass('by_name'), q FROM sizes", "by_name,4")
}

// cutOverToNewerServer expects that the copy lacks nothing. Only the schemas may not be compared, if pg_dump is too old.
func (p *pipeline) cutOverToNewerServer() {
	p.t.Helper()
	printed := p.cutOver(0, "is cut over", "--allow-missing")
	if strings.Count(printed, "Missing: ") != strings.Count(printed, "Missing: postgres lacks a check of the schema") {
		p.t.Error("the copy lacks objects")
	}
}
