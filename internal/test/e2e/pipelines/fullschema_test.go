package pipelines

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// libraryInPostgres has what Pagila has, and more: domains, enums, sequences that no column owns, and partitions with indexes and
// foreign keys of their own.
const libraryInPostgres = `
CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE EXTENSION btree_gist;
CREATE TYPE audience AS ENUM ('child', 'teen', 'adult');
CREATE TYPE size AS (width int, height int);
CREATE DOMAIN year AS int CONSTRAINT year_check CHECK (VALUE BETWEEN 1450 AND 2200);
CREATE SEQUENCE loan_numbers START 100 INCREMENT 5;

CREATE TABLE branch (id serial PRIMARY KEY, name varchar(40) NOT NULL UNIQUE, code char(4), manager int, is_open boolean NOT NULL DEFAULT true);
CREATE TABLE member (
	id bigint GENERATED ALWAYS AS IDENTITY CONSTRAINT member_key PRIMARY KEY,
	branch int NOT NULL REFERENCES branch ON UPDATE CASCADE ON DELETE CASCADE,
	email text NOT NULL, nick citext, token uuid NOT NULL DEFAULT gen_random_uuid(), joined date NOT NULL DEFAULT CURRENT_DATE,
	seen timestamptz(3) DEFAULT now(), state text NOT NULL DEFAULT 'new' CHECK (state IN ('new', 'it''s old')), notes text COLLATE "C");
ALTER TABLE branch ADD FOREIGN KEY (manager) REFERENCES member DEFERRABLE INITIALLY DEFERRED;
CREATE UNIQUE INDEX member_email ON member (email);
CREATE INDEX member_lower ON member (lower(email)) WHERE state <> 'new';
CREATE TABLE book (
	id serial PRIMARY KEY, title text NOT NULL, published year, audience audience DEFAULT 'adult', others audience[], size size,
	price numeric(5,2) NOT NULL DEFAULT 4.99 CONSTRAINT is_priced CHECK (price >= 0), tags text[] DEFAULT '{}', words tsvector,
	cents int GENERATED ALWAYS AS (price * 100) STORED, facts jsonb DEFAULT '{}', extra hstore, fee money, flag bit(1), bits varbit(9),
	host inet, span interval, during int4range, cover bytea, place point, EXCLUDE USING gist (title WITH =, during WITH &&));
CREATE INDEX book_words ON book USING gist (words);
CREATE INDEX book_title ON book (title DESC, price) INCLUDE (published);
CREATE TABLE loan (id int DEFAULT nextval('loan_numbers'), at timestamptz, member bigint NOT NULL, book int REFERENCES book, PRIMARY KEY (at, id))
	PARTITION BY RANGE (at);
CREATE TABLE loan_2024 PARTITION OF loan FOR VALUES FROM ('2024-01-01Z') TO ('2025-01-01Z');
CREATE TABLE loan_2025 PARTITION OF loan FOR VALUES FROM ('2025-01-01Z') TO ('2026-01-01Z') PARTITION BY HASH (id);
CREATE TABLE loan_2025_0 PARTITION OF loan_2025 FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE INDEX loan_book ON loan (book);
CREATE INDEX loan_2024_member ON loan_2024 (member);
ALTER TABLE loan_2024 ADD FOREIGN KEY (member) REFERENCES member;
COMMENT ON TABLE book IS 'All that can be lent'; COMMENT ON COLUMN book.price IS 'It''s in \ euros'; COMMENT ON INDEX book_title IS 'for lists';
COMMENT ON CONSTRAINT is_priced ON book IS 'no refunds';

INSERT INTO branch (name, code) VALUES ('North', 'N'), ('north', 'n'), ('South', NULL);
INSERT INTO member (branch, email, nick) VALUES (1, 'a.example', 'Al'), (1, 'A.example', NULL), (3, 'c.example', 'Cy');
UPDATE branch SET manager = 3 WHERE id = 3;
INSERT INTO book (title, published, others, size, tags, words, facts, extra, fee, flag, bits, host, span, during, cover, place) VALUES
	('One', 1999, '{child,teen}', '(1,2)', '{a,"b c"}', 'one:1 two:2', '{"a": 1.50}', 'a=>1, "b\"c"=>NULL', 12.5, B'1', B'0101', '10.0.0.1',
		'1 mon 2 days 3 s', '[1,5)', '\x00ff', '(1.5,2)');
INSERT INTO book (title) VALUES ('Two');
INSERT INTO loan (at, member, book) VALUES ('2024-05-01Z', 1, 1), ('2025-05-01Z', 3, 2)`

// libraryInMySQL has what Sakila has, and more.
const libraryInMySQL = `
CREATE TABLE branch (
	id TINYINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY, name VARCHAR(40) NOT NULL, code CHAR(4) CHARACTER SET latin1, manager BIGINT UNSIGNED,
	is_open BOOLEAN NOT NULL DEFAULT TRUE, UNIQUE KEY name (name), KEY manager (manager));
CREATE TABLE member (
	id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY, branch TINYINT UNSIGNED NOT NULL, email VARCHAR(80) COLLATE utf8mb4_bin NOT NULL,
	joined DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP, seen TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3),
	state VARCHAR(9) NOT NULL DEFAULT 'new', notes TEXT, UNIQUE KEY email (email), KEY name (notes(20), state DESC), KEY fk_member_branch (branch),
	CONSTRAINT fk_member_branch FOREIGN KEY (branch) REFERENCES branch (id) ON UPDATE CASCADE ON DELETE CASCADE);
ALTER TABLE branch ADD CONSTRAINT fk_branch_manager FOREIGN KEY (manager) REFERENCES member (id) ON DELETE SET NULL;
CREATE TABLE book (
	id MEDIUMINT NOT NULL AUTO_INCREMENT PRIMARY KEY, title VARCHAR(200) NOT NULL COMMENT 'It''s \\ printed', published YEAR,
	audience ENUM('child', 'teen', 'adult') DEFAULT 'adult', tags SET('a', 'b') DEFAULT 'a,b', price DECIMAL(5,2) NOT NULL DEFAULT 4.99,
	cents INT AS (price * 100) STORED, facts JSON, flag BIT(1) DEFAULT b'1', bits BIT(9) DEFAULT b'101', cover VARBINARY(8) DEFAULT 'ab',
	span TIME DEFAULT '30:00:00', weight FLOAT DEFAULT -1.5, place POINT, stock INT(4) UNSIGNED ZEROFILL,
	FULLTEXT KEY words (title), CONSTRAINT is_priced CHECK (price >= 0 AND price BETWEEN 0 AND 500)) COMMENT 'All that can be lent';
CREATE TABLE loan (id INT NOT NULL, at DATE NOT NULL, book MEDIUMINT, PRIMARY KEY (at, id), KEY book (book))
	PARTITION BY RANGE (YEAR(at)) (PARTITION old VALUES LESS THAN (2025), PARTITION new VALUES LESS THAN (2026));

INSERT INTO branch (name, code) VALUES ('North', 'é'), ('East', 'e'), ('South', NULL);
INSERT INTO member (branch, email) VALUES (1, 'a.example'), (1, 'A.example'), (3, 'c.example');
UPDATE branch SET manager = 3 WHERE id = 3;
INSERT INTO book (title, published, facts, place, stock) VALUES ('One', 1999, '{"a": 1.5}', POINT(1.5, 2), 7), ('Two', 0, NULL, NULL, NULL);
INSERT INTO loan VALUES (1, '2024-05-01', 1), (2, '2025-05-01', 2)`

// newFullPipeline returns a pipeline with the full schema into new targets of some kinds.
func newFullPipeline(db *database, kinds ...string) (*pipeline, []*sqlTarget) {
	p, targets := newSQLPipeline(db, kinds...)
	p.args = append(p.args, "--schema", "full")
	return p, targets
}

var notOfSchema = regexp.MustCompile(`(?m)^(--|\\(un)?restrict|SET ).*\n|\n\n+`)

// dumpOf returns the statements with which pg_dump creates the schema of a database, in sorted order.
func dumpOf(t *testing.T, url string) []string {
	t.Helper()
	program := testenv.SharedPostgres(t).Program("pg_dump")
	text, err := exec.CommandContext(t.Context(), program, "--schema-only", "--no-owner", "--no-publications", "-T", "_penstock_tables", url).Output()
	must(t, err)
	return slices.Sorted(strings.SplitSeq(notOfSchema.ReplaceAllString(string(text), ""), ";"))
}

// notOfDefinition matches the state of a counter, and the default collation, which MySQL prints if a statement has named it.
var notOfDefinition = regexp.MustCompile(` AUTO_INCREMENT=\d+| CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_ai_ci`)

// definitionsOf returns the lines of SHOW CREATE TABLE for some tables, each after the name of its table.
func definitionsOf(g *sqlTarget, tables []sourceTable) (lines []string) {
	for _, table := range tables {
		_, rows := query(g.t, g.DB, "SHOW CREATE TABLE "+table.name)
		for line := range strings.Lines(notOfDefinition.ReplaceAllString(rows[0]["Create Table"], "")) {
			lines = append(lines, table.name+": "+strings.TrimRight(line, ",\n"))
		}
	}
	return lines
}

// expectSameSchema compares the schema of a target with that of a source of the same kind.
func expectSameSchema(db *database, g *sqlTarget) {
	db.t.Helper()
	var want, got []string
	if db.kind == postgres {
		want, got = dumpOf(db.t, db.url), dumpOf(db.t, g.url)
	} else {
		want, got = definitionsOf(&sqlTarget{DB: db.DB, t: db.t}, db.tables()), definitionsOf(g, db.tables())
	}

	report := func(what string, all, others []string) {
		db.t.Helper()
		for _, statement := range all {
			if !slices.ContainsFunc(others, func(other string) bool { return strings.TrimSpace(other) == strings.TrimSpace(statement) }) {
				db.t.Errorf("the target %s %s", what, strings.TrimSpace(statement))
			}
		}
	}
	report("lacks", want, got)
	report("also has", got, want)
}

// expectUsable checks that an application can insert into the library without ids, and is held to its constraints.
func expectUsable(g *sqlTarget) {
	g.t.Helper()
	if g.kind == sqlite {
		g.SetMaxOpenConns(1)
		g.run("PRAGMA foreign_keys = ON")
	}

	g.run("INSERT INTO @book (title) VALUES ('New'); INSERT INTO @member (branch, email) VALUES (2, 'new.example')")
	g.expectRows("SELECT id, audience, price FROM @book WHERE title = 'New'", "3,adult,4.99")
	g.expectRows("SELECT id, state FROM @member WHERE branch = 2 AND joined IS NOT NULL", "4,new")
	g.expectRows("SELECT count(*) FROM @branch WHERE is_open", "3")
	for _, statement := range []string{
		"INSERT INTO @member (branch, email) VALUES (9, 'orphan.example')",
		"INSERT INTO @member (branch, email) VALUES (1, 'a.example')",
		"INSERT INTO @member (branch) VALUES (1)",
		"INSERT INTO @book (title, price) VALUES ('Cheap', -1)",
		"INSERT INTO @book (title, audience) VALUES ('Odd', 'cats')",
	} {
		g.expectRefusal(statement)
	}
	g.run("DELETE FROM @book WHERE title = 'New'; DELETE FROM @member WHERE branch = 2")
}

func TestFullSchemaMakesCopiesThatAnApplicationCanUse(t *testing.T) {
	tier.In(t, tier.Full)
	for _, source := range []string{postgres, mySQL} {
		t.Run(source, func(t *testing.T) { copyLibrary(t, source, []string{postgres, mySQL, sqlite}) })
	}
}

func TestFullSchemaGoesBetweenAllDatabasesWithWholeTransactions(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, source := range []string{postgres, mySQL, mariaDB} {
		t.Run(source, func(t *testing.T) {
			copyLibrary(t, source, []string{postgres, mySQL, mariaDB, sqlite}, "--consistency", "transactional")
		})
	}
}

func copyLibrary(t *testing.T, source string, kinds []string, flags ...string) {
	db := newDatabase(t, source)
	db.exec(db.either(libraryInMySQL, libraryInPostgres))
	p, targets := newFullPipeline(db, kinds...)
	same := targets[slices.Index(kinds, source)]
	p.args = append(p.args, flags...)

	p.once()

	expectSameSchema(db, same)
	for _, g := range targets {
		expectUsable(g)
	}

	migrateLibrary(db)
	p.once()

	expectSameSchema(db, same)
	p.expectVerified()
	for _, g := range targets {
		g.expectRows("SELECT id, branch FROM @member ORDER BY id", "1,7 2,7 3,3")
		g.expectRefusal("UPDATE @book SET title = 'Same'")
		g.expectRefusal("UPDATE @member SET state = 'x'")
		g.run("INSERT INTO @book (title, price) VALUES ('Cheap', -1)")
		g.expectRows("SELECT audience FROM @book WHERE title = 'Cheap'", "teen")
	}
}

// migrateLibrary changes constraints between rows that only fit the schema of their moment.
func migrateLibrary(db *database) {
	db.exec(
		"UPDATE branch SET id = 7 WHERE id = 1",
		"UPDATE book SET title = 'Same'",
		"UPDATE book SET title = CONCAT('Book ', id)",
		"CREATE UNIQUE INDEX one_title ON book (title)",
		"ALTER TABLE book DROP CONSTRAINT is_priced",
		"UPDATE book SET price = -2 WHERE id = 1",
		"ALTER TABLE book ALTER audience SET DEFAULT 'teen'",
		db.either("DROP INDEX email ON member", "DROP INDEX member_email"),
		"UPDATE member SET email = 'same.example'",
		db.either("ALTER TABLE member DROP COLUMN notes", "ALTER TABLE member DROP CONSTRAINT member_state_check"),
		"ALTER TABLE member ADD CONSTRAINT has_state CHECK (char_length(state) > 1)",
		db.either("ALTER TABLE branch MODIFY name VARCHAR(60)", "ALTER TABLE branch ALTER name TYPE varchar(60), ALTER name DROP NOT NULL"),
		"UPDATE branch SET name = NULL WHERE id = 2",
		"UPDATE branch SET name = REPEAT('n', 50) WHERE id = 3",
		"ALTER TABLE branch RENAME COLUMN manager TO head",
		"ALTER TABLE branch ADD city VARCHAR(20) NOT NULL DEFAULT 'Rome'",
		db.either("ALTER TABLE book COMMENT 'Other'", "COMMENT ON TABLE book IS 'Other'"),
		db.either("ALTER TABLE book MODIFY audience ENUM('child', 'teen', 'adult', 'baby') DEFAULT 'teen'",
			"ALTER TYPE audience ADD VALUE 'baby' BEFORE 'child'"),
		"UPDATE book SET audience = 'baby' WHERE id = 2",
		db.either("ALTER TABLE loan ADD PARTITION (PARTITION newer VALUES LESS THAN (2027))",
			"CREATE TABLE loan_2026 PARTITION OF loan FOR VALUES FROM ('2026-01-01Z') TO ('2027-01-01Z')"),
		db.either("INSERT INTO loan VALUES (3, '2026-05-01', 2)", "INSERT INTO loan (at, member, book) VALUES ('2026-05-01Z', 2, 2)"),
		"CREATE TABLE shelf (id INT PRIMARY KEY, book "+db.either("MEDIUMINT", "INT")+", CONSTRAINT on_shelf FOREIGN KEY (book) REFERENCES book (id))",
		"INSERT INTO shelf VALUES (1, 2)",
	)
}

func TestFullSchemaOutlastsAResyncAndASwitchToRows(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, source := range []string{postgres, mySQL} {
		t.Run(source, func(t *testing.T) {
			db := newDatabase(t, source)
			db.exec(db.either(libraryInMySQL, libraryInPostgres))
			kinds := []string{postgres, mySQL, sqlite}
			p, targets := newSQLPipeline(db, kinds...)
			same, rows := targets[slices.Index(kinds, source)], p.args
			full := append(slices.Clone(rows), "--schema", "full")
			p.once()

			p.args = full
			p.once()
			expectSameSchema(db, same)

			for _, g := range targets {
				expectUsable(g)
				g.run("CREATE INDEX of_user ON @book (published); UPDATE @member SET email = 'wrong' WHERE id = 1")
			}
			if code, _ := p.run("pipeline", "resync", db.name, "branch", "member", "book", "loan"); code != 0 {
				t.Fatalf("the resync has exited with %d", code)
			}
			p.expectVerified()
			for _, g := range targets {
				g.run("DROP INDEX " + map[string]string{postgres: "@of_user", mySQL: "of_user ON book", sqlite: "of_user"}[g.kind])
				g.expectRefusal("UPDATE @member SET branch = 9")
			}
			expectSameSchema(db, same)

			p.args = append(slices.Clone(rows), "--schema", "rows")
			db.exec("UPDATE branch SET id = 7 WHERE id = 1")
			p.once()
			p.expectVerified()
			for _, g := range targets {
				g.run("INSERT INTO @member (id, branch) VALUES (9, 9); INSERT INTO @book (id, price, audience, published) VALUES (9, -1, 'cats', 1)")
			}
		})
	}
}

// The long text is a TOAST value, which the WAL leaves out of the updates.
//
//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestRowsSwapAUniqueValueWithoutARebuildOfItsIndex(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE seat (id int PRIMARY KEY, place int NOT NULL UNIQUE, note text NOT NULL); ALTER TABLE seat ALTER note SET STORAGE EXTERNAL;
		INSERT INTO seat VALUES (1, 1, repeat('a', 9000)), (2, 2, repeat('b', 9000)), (3, 3, 'c'), (4, 4, 'd'), (5, 5, 'e')`)
	p, targets := newFullPipeline(db, postgres, mySQL, mariaDB, sqlite)
	p.once()
	const indexQuery = "SELECT 'seat_place_key'::regclass::oid AS oid"
	_, before := query(t, targets[0].DB, indexQuery)
	_, err := targets[0].Exec("ALTER TABLE seat ADD mine int NOT NULL DEFAULT 7")
	must(t, err)

	db.exec(`BEGIN; UPDATE seat SET place = -place; UPDATE seat SET place = 1 + -place % 4 WHERE id < 5; DELETE FROM seat WHERE id = 5;
		INSERT INTO seat VALUES (6, 5, 'f'); COMMIT`)
	p.once()

	for _, g := range targets {
		g.expectRows("SELECT id, place, length(note) FROM @seat ORDER BY id", "1,2,9000 2,3,9000 3,4,1 4,1,1 6,5,1")
	}
	targets[0].expectRows(indexQuery, before[0]["oid"])
	targets[0].expectRows("SELECT mine FROM @seat WHERE id = 6", "7")
	if strings.Contains(p.output.String(), "has refused a row") {
		t.Error("a target has dropped the index")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestForeignKeysOfTheTargetStopNoTable(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE par (id int PRIMARY KEY); CREATE TABLE kid (id int PRIMARY KEY, p int REFERENCES par)")
	db.exec("INSERT INTO par VALUES (1); INSERT INTO kid VALUES (1, 1)")
	p, targets := newFullPipeline(db, postgres)
	p.once()
	targets[0].run("ALTER TABLE kid ADD CONSTRAINT of_user FOREIGN KEY (p) REFERENCES par")

	db.exec("BEGIN; INSERT INTO par VALUES (2); INSERT INTO kid VALUES (2, 2); DELETE FROM kid WHERE id = 1; DELETE FROM par WHERE id = 1; COMMIT")
	p.once()

	expectEqual(db, p.targets...)
	targets[0].expectRows("SELECT conname FROM pg_constraint WHERE contype = 'f' ORDER BY 1", "kid_p_fkey of_user")
}

func TestFullSchemaLeavesOutWhatWouldBeWrong(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`SET sql_mode = '';
		CREATE TABLE country (code VARCHAR(2) PRIMARY KEY, is_big BOOLEAN DEFAULT 0, founded DATE NOT NULL, kind ENUM('a', 'b'));
		CREATE TABLE team (id INT PRIMARY KEY, is_active INT);
		CREATE TABLE person (id INT PRIMARY KEY, country VARCHAR(2), team INT, email VARCHAR(50) NOT NULL UNIQUE, pin INT NOT NULL DEFAULT 4711,
			CONSTRAINT lives_in FOREIGN KEY (country) REFERENCES country (code), CONSTRAINT plays_in FOREIGN KEY (team) REFERENCES team (id),
			CONSTRAINT has_at CHECK (email LIKE '%@%'), CONSTRAINT is_near CHECK (country IN ('de', 'fr')));
		CREATE VIEW people AS SELECT id FROM person;
		CREATE TRIGGER stamp BEFORE INSERT ON team FOR EACH ROW SET NEW.is_active = NEW.is_active;
		CREATE PROCEDURE tidy() DELETE FROM team;
		INSERT INTO country VALUES ('de', 2, '0000-00-00', 'invalid'); INSERT INTO team VALUES (1, 0); INSERT INTO person VALUES (1, 'DE', 1, 'a@b', 1)`)
	p, targets := newSQLPipeline(db, postgres)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {copy: {url: 'TARGET0', schema: full, allow_replaced: true}},
		tables: [{match: team, where: row.is_active == 1}, {match: person, mask: {email: hash, pin: 'null'}}, {match: '*'}]}`)

	var leftOut string
	for _, object := range p.plan().LeftOut {
		leftOut += fmt.Sprintln(strings.ReplaceAll(object.Name, db.name+".", "")+":", object.Reason)
	}
	code, _ := p.tryOnce()

	for _, line := range []string{
		"people: it is a view", "stamp: only schema: database copies triggers", "tidy(): only schema: database copies functions",
		"foreign key plays_in of person: a rule filters the rows", "check has_at of person: a rule masks the column email",
		"foreign key lives_in of person: in copy, the source's collation", "check is_near of person: in copy, it compares texts",
	} {
		if !strings.Contains(leftOut, line) {
			t.Errorf("the plan lacks %q in:\n%s", line, leftOut)
		}
	}
	if code > 1 || strings.Contains(p.output.String(), "4711") {
		t.Errorf("sync has exited with %d, or the default of a masked column was printed", code)
	}
	p.expectOutput("the NOT NULL of column founded, because some rows have null", "the type of column is_big, because some values do not fit")
	targets[0].expectRows("SELECT code, is_big, founded, kind::text = '' FROM @country", "de,2,NULL,true")
	targets[0].expectRows("SELECT country, team, length(email), pin FROM @person", "DE,1,64,NULL")
	targets[0].expectRefusal("INSERT INTO @person (id, email) SELECT 2, email FROM @person")
}

func TestFullSchemaRespectsHiddenColumnsAndWhatTheUserHasAdded(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TYPE diagnosis AS ENUM ('flu'); CREATE TYPE ward AS ENUM ('east'); CREATE DOMAIN wards AS ward[];
		CREATE DOMAIN age AS int CONSTRAINT is_born CHECK (VALUE >= 0);
		CREATE TABLE patient (id int PRIMARY KEY, diagnosis diagnosis, visited wards, age age)`)
	p, targets := newSQLPipeline(db, postgres)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {copy: {url: 'TARGET0', schema: full}},
		tables: [{match: patient, mask: {diagnosis: hash}}]}`)
	p.once()
	copied := targets[0]
	copied.expectRows("SELECT enumlabel FROM pg_enum", "east")

	_, err := copied.Exec("ALTER DOMAIN age ADD CONSTRAINT mine CHECK (VALUE < 200)")
	must(t, err)
	db.exec("ALTER DOMAIN age DROP CONSTRAINT is_born; CREATE INDEX ON patient (age)")
	p.once()

	copied.expectRows("SELECT conname FROM pg_constraint WHERE contypid = 'age'::regtype", "mine")
}
