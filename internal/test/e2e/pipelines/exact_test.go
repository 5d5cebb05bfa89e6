package pipelines

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// expectExact fails the test unless verify finds all tables equal, without a star.
func (p *pipeline) expectExact() {
	p.t.Helper()
	for _, table := range p.verify().Tables {
		if table.Verdict != api.VerdictEqual && table.Verdict != api.VerdictSkipped || len(table.Exceptions) > 0 {
			p.t.Errorf("verify reports %+v", table)
		}
	}
}

func TestOnlyATargetThatLacksAValueKeepsItsOriginal(t *testing.T) {
	tier.In(t, tier.Full)
	for _, loads := range []string{"ranges", "blocks"} {
		t.Run(loads, func(t *testing.T) {
			db := newDatabase(t, postgres)
			db.exec(`CREATE TABLE t (id int PRIMARY KEY, visits int[], most numeric NOT NULL, steps numeric[], p point, pin int[], n numeric);
				INSERT INTO t VALUES (1, '{7}', 1, '{2.1,3.3}', '(NaN,NaN)', NULL, 1), (2, '[0:2]={7,8,9}', 'Infinity', NULL, NULL, '[0:0]={47114711}', 1)`)
			p, targets := newSQLPipeline(db, postgres, postgres, sqlite)
			p.useFile(db, `{name: shop, source: {url: 'SOURCE', config: {replica.loads: `+loads+`}}, tables: [{match: t, mask: {pin: hash}}],
				targets: {full: {url: 'TARGET0', schema: full}, rows: {url: 'TARGET1'}, file: {url: 'TARGET2'}}}`)

			p.once()
			db.exec("INSERT INTO t (id, most, pin) VALUES (3, 'NaN', '[5:5]={47114711}'); UPDATE t SET visits[0] = 7, visits[1] = 8 WHERE id = 3")
			p.once()

			for _, g := range targets[:2] {
				g.expectRows("SELECT visits::text, most::text FROM @t ORDER BY id", "{7},1 [0:2]={7,8,9},Infinity [0:1]={7,8},NaN")
			}
			targets[0].expectRefusal("INSERT INTO @t (id) VALUES (9)")
			for i, want := range []string{"[]", "[pin]", "[pin visits]"} {
				if got := fmt.Sprint(columnsInOriginals(db, p.targets[i], "t")); got != want {
					t.Errorf("target %d has the originals of %s, want %s", i, got, want)
				}
			}
			expectNowhere(t, filepath.Join(p.folder, "state"), "47114711")
		})
	}
}

// expectNowhere fails the test if a file in a folder has a text.
func expectNowhere(t *testing.T, folder, text string) {
	t.Helper()
	must(t, filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}

		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(text)) {
			t.Errorf("%s has the value of a masked column", path)
		}
		return err
	}))
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestVerifySeesWhatFieldsDoNotHold(t *testing.T) {
	tier.In(t, tier.Full)
	for kind, c := range map[string]struct{ table, damage string }{
		postgres: {
			`CREATE TABLE t (id int PRIMARY KEY, a int[], f float8, n numeric, j json, far timestamp);
				INSERT INTO t SELECT n, '[0:1]={1,2}', '-0', 1.50, '{"a":  1}', '294276-01-01' FROM generate_series(1, 6) n`,
			`UPDATE @t SET a = '{1,2}' WHERE id = 1; UPDATE @t SET f = 0 WHERE id = 2; UPDATE @t SET n = 1.5 WHERE id = 3;
				UPDATE @t SET j = '{"a": 1}' WHERE id = 4; UPDATE @t SET far = '294275-01-01' WHERE id = 5`,
		},
		mySQL: {
			`SET sql_mode = ''; CREATE TABLE t (id int PRIMARY KEY, d date, f double, s varchar(2) CHARACTER SET cp932, g point, z datetime);
				INSERT INTO t SELECT n, '2020-00-00', -0e0, x'8790', ST_SRID(POINT(1, 2), 3857), 0
				FROM (VALUES ROW(1), ROW(2), ROW(3), ROW(4), ROW(5), ROW(6)) numbers (n)`,
			`SET sql_mode = ''; UPDATE @t SET d = '2021-00-00' WHERE id = 1; UPDATE @t SET f = 0 WHERE id = 2; UPDATE @t SET s = x'81e0' WHERE id = 3;
				UPDATE @t SET g = POINT(1, 2) WHERE id = 4; UPDATE @t SET z = NULL WHERE id = 5`,
		},
	} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			db.exec(c.table)
			p, targets := newFullPipeline(db, kind)
			p.once()

			targets[0].run(c.damage)

			if table := p.verify("--repair").Tables[0]; table.Changed != 5 {
				t.Errorf("verify has found %d of the 5 changed rows: %+v", table.Changed, table)
			}
			p.expectExact()
		})
	}
}

func TestKeysThatATargetWouldMergePauseTheTable(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE loaded (month date PRIMARY KEY, total int); CREATE TABLE streamed LIKE loaded; CREATE TABLE hashed LIKE loaded;
		INSERT INTO loaded VALUES ('2001-01-00', 1), ('2001-02-00', 2)`)
	p, targets := newSQLPipeline(db, mySQL, postgres)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, tables: [{match: hashed, mask: {month: hash}}, {match: '*', allow: [month]}],
		targets: {same: {url: 'TARGET0'}, other: {url: 'TARGET1'}}}`)
	p.expectFailure("paused", "column month of its key has the value '2001-01-00'")

	db.exec("INSERT INTO streamed SELECT * FROM loaded; INSERT INTO hashed SELECT * FROM loaded; DELETE FROM loaded")
	db.exec("UPDATE streamed SET month = '2001-03-00' WHERE total = 2")
	p.expectFailure("streamed", "column month of its key has the value '2001-01-00'")
	targets[0].expectRows("SELECT month, total FROM @streamed ORDER BY total", "2001-01-00,1 2001-03-00,2")
	targets[1].expectRows("SELECT (SELECT count(*) FROM @streamed) AS merged, count(DISTINCT month) FROM @hashed", "0,0")
	p.expectFailure("hashed", "column month of its key has the value")

	db.exec("UPDATE streamed SET month = MAKEDATE(2001, total)", "UPDATE hashed SET month = MAKEDATE(2001, total)")
	p.once()
	p.expectVerified()
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestCharactersWithTwoCodesStayApart(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE keyed (k varchar(2) COLLATE cp932_bin PRIMARY KEY); INSERT INTO keyed VALUES (x'81e0');
		CREATE TABLE keyless (s varchar(2) CHARACTER SET cp932, unknown varchar(2) CHARACTER SET cp1250);
		INSERT INTO keyless VALUES (x'81e0', x'81'), (x'8790', x'81')`)
	p, targets := newSQLPipeline(db, mariaDB, postgres)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {same: {url: 'TARGET0', schema: full}, other: {url: 'TARGET1'}}}`)
	p.once()
	if got := fmt.Sprint(columnsInOriginals(db, p.targets[1], "keyless")); got != "[unknown]" {
		t.Errorf("PostgreSQL has the originals of %s", got)
	}
	p.expectExact()

	db.exec("INSERT INTO keyed VALUES (x'8790'); DELETE FROM keyless WHERE HEX(s) = '8790'")
	p.expectFailure("keyed", `column k of its key has the value '\x87\x90'`)

	targets[0].expectRows("SELECT HEX(k) FROM @keyed ORDER BY 1", "81E0 8790")
	targets[0].expectRows("SELECT HEX(s), HEX(unknown) FROM @keyless", "81E0,81")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAnInvalidEnumValueLetsNoOtherColumnBeCut(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`SET sql_mode = ''; CREATE TABLE t (id int PRIMARY KEY, e enum('a'), s varchar(9));
		INSERT INTO t SELECT seq, 'invalid', 'x' FROM seq_1_to_100`)
	p, targets := newFullPipeline(db, mariaDB, mySQL)
	p.once()
	for _, g := range targets {
		g.run("ALTER TABLE @t MODIFY s varchar(3)")
	}

	db.exec("SET sql_mode = ''; INSERT INTO t VALUES (0, 'invalid', 'too long')")
	p.once()

	for _, g := range targets {
		g.expectRows("SELECT s, count(*) FROM @t WHERE e = '' GROUP BY s ORDER BY s", "too long,1 x,100")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestFullSchemaKeepsZeroDatesWithTheirDefaults(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mySQL)
	db.exec(`SET sql_mode = ''; CREATE TABLE visit (id int PRIMARY KEY, born date NOT NULL DEFAULT '0000-00-00');
		INSERT INTO visit VALUES (1, '2000-01-01'), (2, '0000-00-00')`)
	p, targets := newSQLPipeline(db, mySQL, postgres)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {same: {url: 'TARGET0', schema: full}, other: {url: 'TARGET1'}}}`)

	p.once()
	db.exec("SET sql_mode = ''; INSERT INTO visit VALUES (3, '2020-00-00')")
	p.once()

	targets[0].expectRows("SELECT born FROM @visit ORDER BY id", "2000-01-01 0000-00-00 2020-00-00")
	expectSameSchema(db, targets[0])
	expectOriginals(db, p.targets[1], "visit", "2 born=0000-00-00", "3 born=2020-00-00")
	p.expectExact()
}

func TestAnUpgradeResyncsOnlyTablesThatAreSurelyWrong(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE wrong (id int PRIMARY KEY, n numeric NOT NULL); INSERT INTO wrong VALUES (1, 'NaN');
		CREATE TABLE unsure (id int PRIMARY KEY, n numeric); INSERT INTO unsure VALUES (1, 'NaN');
		CREATE TABLE fine (id int PRIMARY KEY, n numeric); INSERT INTO fine VALUES (1, 1)`)
	p, targets := newFullPipeline(db, postgres)
	p.once()
	copied := targets[0]
	copied.run(`ALTER TABLE @wrong ALTER n DROP NOT NULL; UPDATE @wrong SET n = NULL; UPDATE @unsure SET n = NULL;
		UPDATE @_penstock_tables SET state = regexp_replace(state, ',"fidelity":"[^"]*"', '')`) // as an earlier release has left them

	p.once()

	p.expectOutput("table public.wrong is resynced after an upgrade", "may have changed values of table public.unsure")
	if printed := p.output.String(); strings.Contains(printed, "public.fine is resynced") || strings.Contains(printed, "of table public.fine") {
		t.Error("the audit reports a table without traces")
	}
	copied.expectRows("SELECT wrong.n::text, unsure.n::text AS other FROM @wrong, @unsure", "NaN,NULL")

	p.verify("--repair")
	copied.expectRows("SELECT n::text FROM @unsure", "NaN")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestOrdinaryDDLOfPostgreSQLEndsWithEqualTables(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE sales (id int, year int, PRIMARY KEY (id, year)) PARTITION BY LIST (year);
		CREATE TABLE sales_2025 PARTITION OF sales FOR VALUES IN (2025); CREATE TABLE sales_2026 (LIKE sales INCLUDING ALL);
		INSERT INTO sales VALUES (1, 2025); INSERT INTO sales_2026 VALUES (2, 2026);
		CREATE TYPE place AS (street text, floor int, town text); CREATE TABLE shops (id int PRIMARY KEY, at place, others place[]);
		INSERT INTO shops VALUES (1, '(High,3,Leeds)', '{"(a,1,b)"}');
		CREATE TABLE part (a int); CREATE TABLE whole (p part); INSERT INTO whole VALUES ('(1)');
		ALTER TABLE part REPLICA IDENTITY FULL; ALTER TABLE whole REPLICA IDENTITY FULL;
		CREATE TABLE boards (id int PRIMARY KEY, cells int[]); INSERT INTO boards VALUES (1, '{1,2}')`)
	p, targets := newFullPipeline(db, postgres)
	p.once()

	db.exec(`ALTER TABLE sales ATTACH PARTITION sales_2026 FOR VALUES IN (2026); INSERT INTO sales VALUES (3, 2025), (4, 2026);
		ALTER TYPE place DROP ATTRIBUTE floor, ADD ATTRIBUTE zip int; INSERT INTO shops VALUES (2, '(Low,York,7)');
		ALTER TABLE part ADD b text; INSERT INTO whole VALUES ('(2,x)');
		INSERT INTO boards VALUES (2, '{{1,2},{3,4}}'); ALTER TABLE boards ADD steps numeric[]; UPDATE boards SET steps = '{1.50}'`)
	p.once()

	copied := targets[0]
	copied.expectRows("SELECT id, tableoid::regclass::text FROM @sales ORDER BY id", "1,sales_2025 2,sales_2026 3,sales_2025 4,sales_2026")
	copied.expectRows("SELECT at::text, (at).town, others::text FROM @shops ORDER BY id", `(High,Leeds,),Leeds,{"(a,b,)"} (Low,York,7),York,NULL`)
	copied.expectRows("SELECT p::text FROM @whole ORDER BY 1", "(1,) (2,x)")
	copied.expectRows("SELECT cells[2][1], steps[1] FROM @boards WHERE id = 2", "3,1.50")

	db.exec("ALTER TABLE sales DETACH PARTITION sales_2025; ALTER TABLE sales DETACH PARTITION sales_2026")
	p.once()

	expectEqual(db, p.targets...)
	p.expectExact()
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestOrdinaryDDLOfMariaDBEndsWithEqualTables(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE orders (n int, size varchar(9)); INSERT INTO orders VALUES (1, 'small'), (2, 'huge');
		CREATE TABLE stock (id int PRIMARY KEY); INSERT INTO stock VALUES (1)`)
	p, targets := newFullPipeline(db, mariaDB, postgres)
	p.once()

	db.exec(`SET sql_mode = ''; ALTER TABLE orders MODIFY size enum('small', 'large'); INSERT INTO orders VALUES (3, 'large');
		CREATE TEMPORARY TABLE stock (n int); RENAME TABLE stock TO scratch, stock TO goods`)
	p.once()

	expectEqual(db, p.targets...)
	targets[0].expectRows("SELECT size + 0 FROM @orders ORDER BY n", "1 0 2")
	for _, g := range targets {
		g.expectRefusal("SELECT * FROM @scratch")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestTextsInTheSchemaAreExact(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mySQL, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			db.exec(`CREATE TABLE votes (id int PRIMARY KEY, v varchar(20) COLLATE utf8mb4_bin, e enum('ok 👍', 'no 👎') DEFAULT 'no 👎',
				d varchar(20) DEFAULT '中😀', q varchar(20) DEFAULT 'why?', g varchar(40) AS (CONCAT(v, '😀')) STORED,
				CONSTRAINT c CHECK (v IN ('👍', '👎', 'it''s?'))) CHARACTER SET utf8mb4; INSERT INTO votes (id, v) VALUES (1, '👍')`)
			p, targets := newFullPipeline(db, kind, postgres)

			p.once()

			for _, g := range targets {
				g.run("INSERT INTO @votes (id, v) VALUES (2, '👎'), (3, 'it''s?')")
				g.expectRows("SELECT e, d, q FROM @votes WHERE id = 2", "no 👎,中😀,why?")
				g.expectRows("SELECT g FROM @votes WHERE id = 1", "👍😀")
			}
			targets[0].expectRefusal("INSERT INTO @votes (id, v) VALUES (4, '????')")
		})
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestWhatPostgreSQLHasAndMySQLLacksIsNamed(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TYPE vote AS ENUM ('ok 👍', 'trail ', 'trail');
		CREATE TABLE bill (id int PRIMARY KEY, amount numeric, e vote DEFAULT 'ok 👍', origin oid GENERATED ALWAYS AS (tableoid) STORED)`)
	p, targets := newFullPipeline(db, mySQL)

	var leftOut string
	for _, object := range p.plan().LeftOut {
		leftOut += object.Name + ": " + object.Reason + "\n"
	}
	p.once()

	for _, want := range []string{"the type of column amount", "system column tableoid"} {
		if !strings.Contains(leftOut, want) {
			t.Errorf("the plan lacks %q in:\n%s", want, leftOut)
		}
	}
	targets[0].run("INSERT INTO @bill (id) VALUES (1)")
	targets[0].expectRows("SELECT e FROM @bill", "ok 👍")
}
