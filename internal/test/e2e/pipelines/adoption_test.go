package pipelines

import (
	"database/sql"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// sqlTarget is a target in a relational database, with a connection to it.
type sqlTarget struct {
	*target
	*sql.DB
	t      *testing.T
	schema string // of its tables, with a dot; or empty
}

// newSQLTarget returns a target for a source. In PostgreSQL it has the schema that the pipeline would create.
func newSQLTarget(source *database, kind string) *sqlTarget {
	t := source.t
	if kind == sqlite {
		g := newTarget(t, kind)
		opened := &sqlTarget{target: g, DB: openTarget(t, g), t: t}
		g.url += "?foreign_keys=on"
		return opened
	}

	db := newDatabase(t, kind)
	g := &sqlTarget{target: targetIn(db), DB: db.DB, t: t}
	if kind == postgres {
		g.schema = source.namespace + "."
		db.exec("CREATE SCHEMA IF NOT EXISTS " + source.namespace)
	}
	return g
}

// run runs statements, in which @ stands for the schema.
func (g *sqlTarget) run(statements string) {
	g.t.Helper()
	if _, err := g.Exec(strings.ReplaceAll(statements, "@", g.schema)); err != nil {
		g.t.Fatalf("%s in %s: %v", statements, g.kind, err)
	}
}

func (g *sqlTarget) expectRows(text, want string) {
	g.t.Helper()
	expectRows(g.t, g.DB, strings.ReplaceAll(text, "@", g.schema), want)
}

// expectRefusal fails the test if the database runs a statement.
func (g *sqlTarget) expectRefusal(statement string) {
	g.t.Helper()
	if _, err := g.Exec(strings.ReplaceAll(statement, "@", g.schema)); err == nil {
		g.t.Errorf("%s has lost the constraint that refuses %s", g.kind, statement)
	}
}

// newSQLPipeline returns a pipeline into new targets of some kinds.
func newSQLPipeline(db *database, kinds ...string) (*pipeline, []*sqlTarget) {
	var all []*sqlTarget
	var targets []*target
	for _, kind := range kinds {
		g := newSQLTarget(db, kind)
		all, targets = append(all, g), append(targets, g.target)
	}
	return newPipelineOf(db.t, db.url, db.either(mySQL, postgres), targets...), all
}

// withOptions returns a pipeline with a new data directory, and the targets of another. Those have the options in turn.
func withOptions(db *database, other *pipeline, inTurn ...string) *pipeline {
	p := newPipelineOf(db.t, db.url, db.either(mySQL, postgres), other.targets...)
	file := "name: shop\nsource: {url: SOURCE}\ntargets:\n"
	for i := range p.targets {
		file += fmt.Sprintf("  copy%d: {url: 'TARGET%[1]d', %s}\n", i, inTurn[i%len(inTurn)])
	}
	p.useFile(db, file)
	return p
}

// expectOutput fails the test unless the pipeline has printed some words.
func (p *pipeline) expectOutput(words ...string) {
	p.t.Helper()
	for _, word := range words {
		if !strings.Contains(p.output.String(), word) {
			p.t.Errorf("the output lacks %q", word)
		}
	}
}

func TestAdoptionKeepsPastRows(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v INT, w INT); INSERT INTO t VALUES (1, 1, 0), (2, 2, 0), (3, 3, 0)")
	p, targets := newSQLPipeline(db, postgres, mariaDB, sqlite, sqlite)
	history, marked, archived, stateless := targets[0], targets[1], targets[2], targets[3]
	p = withOptions(db, p, "mode: history", "mode: soft_delete")
	p.once()
	db.exec("UPDATE t SET v = 9 WHERE id = 1; DELETE FROM t WHERE id = 2")
	p.once()

	db.exec("DELETE FROM t WHERE id = 3; ALTER TABLE t DROP w, ADD x INT DEFAULT 7 FIRST")
	stateless.run("DROP TABLE _penstock_tables")
	p = withOptions(db, p, "adopt: true, mode: history", "adopt: true, mode: soft_delete", "adopt: true", "adopt: true")
	p.expectFailure("has the past rows of a pipeline")

	p.expectOutput("was adopted with its past rows", "past rows are now in t_archived_1")
	history.expectRows("SELECT _op, id, v FROM @t ORDER BY _row_number", "r,1,1 r,2,2 r,3,3 u,1,9 d,2,NULL t,NULL,NULL r,1,9")
	marked.expectRows("SELECT id, v, w, x, _is_deleted FROM t ORDER BY id", "1,9,NULL,7,0 2,2,0,NULL,1 3,3,0,NULL,1")
	archived.expectRows("SELECT count(*), (SELECT group_concat(id) FROM t) AS ids FROM t_archived_1", "5,1")
	stateless.expectRows("SELECT count(*) FROM t", "3")
}

func TestAdoptionKeepsDeletedRowsInOtherTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)")
	p := withOptions(db, newPipeline(db, iceberg, clickHouse, elasticsearch, redis), "mode: soft_delete")
	p.once()
	db.exec("DELETE FROM t WHERE id = 2")
	p.once()

	db.exec("DELETE FROM t WHERE id = 3")
	p = withOptions(db, p, "adopt: true, mode: soft_delete")
	p.onceWithGaps()

	p.expectVerified()
	for _, g := range p.targets {
		if _, rows := g.read(db.tables()[0]); len(rows) != 3 {
			t.Errorf("%s has the rows %v", g.kind, rows)
		}
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestPreparedTablesKeepTheirTypesAndConstraints(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE kid (id INT PRIMARY KEY, par INT NOT NULL); INSERT INTO kid VALUES (1, 1);
		CREATE TABLE log (line VARCHAR(9)); INSERT INTO log VALUES ('a'), ('a');
		CREATE TABLE par (id INT PRIMARY KEY, Email TEXT, ok BOOLEAN, code CHAR(3), at DATETIME, n INT, price DECIMAL(5,1), more INT);
		INSERT INTO par VALUES (1, 'a.x', 1, 'a', '2024-02-29 10:00:00', 1, 1.5, 1), (2, 'b.x', 0, NULL, NULL, NULL, NULL, 2)`)
	p, targets := newSQLPipeline(db, postgres, mySQL, sqlite)
	for _, g := range targets {
		g.run(`CREATE TABLE @par (id BIGINT PRIMARY KEY, email VARCHAR(20) NOT NULL UNIQUE, ok BOOLEAN NOT NULL DEFAULT true, code CHAR(3),
				at TIMESTAMP NULL, n NUMERIC(12,2), price NUMERIC(9,3), mine INT NOT NULL DEFAULT 4);
			CREATE TABLE @kid (id INT PRIMARY KEY, par BIGINT NOT NULL, FOREIGN KEY (par) REFERENCES @par (id) ON DELETE CASCADE);
			CREATE TABLE @log (line VARCHAR(9) NOT NULL);
			INSERT INTO @par (id, email) VALUES (9, 'gone')`)
	}
	p = withOptions(db, p, "adopt: true")

	p.once()
	db.exec(`ALTER TABLE par RENAME COLUMN more TO most; UPDATE par SET ok = 1 - ok; DELETE FROM log LIMIT 1;
		ALTER TABLE par ADD level INT DEFAULT 3, MODIFY n BIGINT; INSERT INTO par (id, Email, ok) VALUES (3, 'c.x', 1)`)
	p.once()

	p.expectVerified()
	for _, g := range targets {
		g.expectRows("SELECT id, email, most, level, mine FROM @par WHERE ok ORDER BY id", "2,b.x,2,3,4 3,c.x,NULL,3,4")
		g.expectRows("SELECT id, line FROM @kid, @log", "1,a")
		g.expectRefusal("INSERT INTO @par (id, email) VALUES (7, NULL)")
		g.expectRefusal("INSERT INTO @par (id, email) VALUES (7, 'a.x')")
		g.expectRefusal("INSERT INTO @log (line) VALUES (NULL)")
		if g.kind != sqlite {
			g.expectRefusal("INSERT INTO @par (id, email) VALUES (7, 'a text that is too long for it')")
			g.expectRefusal("INSERT INTO @kid VALUES (7, 7)")
		}
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAPreparedTableThatDoesNotFitPauses(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	cases := []struct{ name, column, value, prepared, why string }{
		{"typed", "DATE", "'2024-02-29'", "id INT PRIMARY KEY, v INT", "column v has the type int"},
		{"keyless", "INT", "1", "id INT, v INT", "no primary key or unique index on exactly (id)"},
		{"extra", "INT", "1", "id INT PRIMARY KEY, v INT, w INT NOT NULL", "column w is NOT NULL without a default"},
		{"required", "INT", "NULL", "id INT PRIMARY KEY, v INT NOT NULL", "a row does not fit"},
		{"short", "TEXT", "'long'", "id INT PRIMARY KEY, v VARCHAR(2)", "a row does not fit"},
		{"coarse", "NUMERIC", "1.25", "id INT PRIMARY KEY, v NUMERIC(9,1)", "would be rounded"},
		{"seconds", "TIMESTAMP", "'2024-02-29 10:00:00.5'", "id INT PRIMARY KEY, v TIMESTAMP(0)", "would be rounded"},
	}
	p, targets := newSQLPipeline(db, postgres, mariaDB)
	for _, c := range cases {
		db.exec(fmt.Sprintf("CREATE TABLE %s (id INT PRIMARY KEY, v %s); INSERT INTO %[1]s VALUES (1, %[3]s)", c.name, c.column, c.value))
		for _, g := range targets {
			g.run("CREATE TABLE @" + c.name + " (" + c.prepared + ")")
		}
	}
	p = withOptions(db, p, "adopt: true")

	p.expectPrinted([]string{"plan", "-f", p.args[1]}, 1, "would be paused", cases[0].why, cases[1].why, cases[2].why)
	_, printed := p.tryOnce()

	for _, c := range cases {
		count, isExplained := strings.Count(printed, "."+c.name+" is paused in target"), false
		for line := range strings.Lines(printed) { // a cause is printed once
			isExplained = isExplained || strings.Contains(line, "."+c.name+" ") && strings.Contains(line, c.why)
		}
		if count != len(targets) || !isExplained {
			t.Errorf("table %s is paused in %d targets, and should be because of %q", c.name, count, c.why)
		}
	}

	// Either side can be corrected.
	db.exec("ALTER TABLE typed ALTER v TYPE INT USING 1; UPDATE required SET v = 1; UPDATE short SET v = 'ok'; UPDATE seconds SET v = '2024-02-29 10:00:00'")
	for _, g := range targets {
		g.run(`ALTER TABLE @keyless ADD UNIQUE (id); ALTER TABLE @extra DROP w;
			ALTER TABLE @coarse DROP v; ALTER TABLE @coarse ADD v NUMERIC(9,2)`)
	}
	p.once()
	p.expectVerified()
}

func TestAPreparedDeltaTableKeepsItsTypes(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, folder := newDatabase(t, postgres), t.TempDir()
	db.exec("CREATE TABLE fits (id INT PRIMARY KEY, v INT); INSERT INTO fits VALUES (1, 1); CREATE TABLE typed (id INT PRIMARY KEY, v TEXT)")
	p := withOptions(db, newPipelineOf(t, db.url, postgres, lakeTarget(t, delta, folder)), "adopt: true")
	_, err := testenv.RunLakeScript(`
import deltalake, pyarrow
result = pyarrow.table({"id": pyarrow.array([9], "int32"), "v": pyarrow.array([9], "int32")})
for name in ("fits", "typed"):
    deltalake.write_deltalake(location + "/public/" + name, result)`, folder, nil)
	must(t, err)

	p.expectPrinted([]string{"plan", "-f", p.args[1]}, 1, "does not fit its source")
	p.expectFailure("typed is paused", "column v has the type int, and needs string")
	db.exec("ALTER TABLE typed ALTER v TYPE INT USING 1")
	p.once()
	expectEqual(db, p.targets...)

	db.exec("ALTER TABLE fits ALTER v TYPE BIGINT")
	p.expectFailure("fits is paused", "column v has the type int, and needs long")
}

func TestPreparedIndicesAndCollectionsKeepTheirDefinitions(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, mongo, search := newDatabase(t, mariaDB), mongotest.Start(t, mongotest.Options{}), newTarget(t, elasticsearch)
	db.exec("CREATE TABLE hosts (id INT PRIMARY KEY, address TEXT); INSERT INTO hosts VALUES (1, '10.0.0.1')")
	documents := mongoTarget(t, mongo)
	address, err := url.Parse(documents.url)
	must(t, err)
	validator := options.CreateCollection().SetValidator(bson.M{"address": bson.M{"$regex": "^10"}})
	must(t, mongo.Client.Database(address.Path[1:]).CreateCollection(t.Context(), "hosts", validator))
	_, _, err = search.server.Do("PUT", "/hosts", `{"mappings": {"properties": {"address": {"type": "ip"}}}}`)
	must(t, err)
	p := withOptions(db, newPipelineOf(t, db.url, mySQL, documents, search), "adopt: true")

	p.once()
	db.exec("ALTER TABLE hosts ADD port INT DEFAULT 22")
	p.once()
	db.exec("ALTER TABLE hosts ADD note TEXT; UPDATE hosts SET note = 'a'")
	p.once()
	p.expectVerified()

	db.exec("UPDATE hosts SET address = 'unknown'")
	p.expectFailure("in copy0: paused: a row does not fit", "lacks rows in target copy1 (1 in all)", "of type [ip]")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAPreparedColumnRefusesAValueThatItWouldRewrite(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE a (id INT PRIMARY KEY, span INTERVAL, year INT); INSERT INTO a VALUES (1, '1.5 s', 24);
		CREATE TABLE b (id INT PRIMARY KEY, name TEXT, tags TEXT); INSERT INTO b VALUES (1, repeat('x', 64), 'q,p')`)
	p, targets := newSQLPipeline(db, postgres, mariaDB)
	targets[0].run("CREATE TABLE @a (id INT PRIMARY KEY, span INTERVAL(0)); CREATE TABLE @b (id INT PRIMARY KEY, name NAME)")
	targets[1].run("CREATE TABLE a (id INT PRIMARY KEY, year YEAR); CREATE TABLE b (id INT PRIMARY KEY, tags SET('p', 'q'))")
	p = withOptions(db, p, "adopt: true")

	p.expectFailure("column span", "column name", "column year", "column tags")

	db.exec("UPDATE a SET span = '1 day 2 s', year = 2024; UPDATE b SET name = repeat('x', 63), tags = 'p,q'")
	p.once()
	p.expectVerified()
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAPreparedTableThatRefusesALoadKeepsItsRows(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE checked (id INT PRIMARY KEY, v INT, more INT); INSERT INTO checked VALUES (1, -1, 1);
		CREATE TABLE stamped (id INT PRIMARY KEY, at TIMESTAMP); INSERT INTO stamped VALUES (1, NULL)`)
	p, targets := newSQLPipeline(db, postgres, mariaDB)
	for _, g := range targets {
		g.run(`CREATE TABLE @checked (id INT PRIMARY KEY, v INT CHECK (v > 0)); INSERT INTO @checked VALUES (7, 7);
			CREATE TABLE @stamped (id INT PRIMARY KEY, at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP); INSERT INTO @stamped (id) VALUES (7)`)
	}
	p = withOptions(db, p, "adopt: true")

	p.expectFailure("a row does not fit")

	for _, g := range targets {
		g.expectRows("SELECT id, v FROM @checked", "7,7")
		g.expectRows("SELECT id FROM @stamped", "7")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestALoadKeepsTheValuesOfAUsersOwnColumns(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (code TEXT PRIMARY KEY, place INT, boss TEXT); INSERT INTO t VALUES ('a', 1, 'b'), ('b', 2, NULL)")
	p, targets := newSQLPipeline(db, postgres, mySQL, mariaDB, sqlite)
	for _, g := range targets {
		g.run(`CREATE TABLE @t (Code VARCHAR(9) PRIMARY KEY, place INT UNIQUE, boss VARCHAR(9), note VARCHAR(9) NOT NULL DEFAULT 'none',
				FOREIGN KEY (boss) REFERENCES @t (Code));
			INSERT INTO @t VALUES ('a', 2, NULL, 'first'), ('gone', 1, NULL, 'gone')`)
	}
	targets[1].run("ALTER TABLE t ADD seen DATETIME DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP; UPDATE t SET seen = '2001-01-01'")
	p = withOptions(db, p, "adopt: true")

	p.once()
	targets[1].expectRows("SELECT count(*) FROM t WHERE seen = '2001-01-01'", "0")
	for _, g := range targets {
		g.expectRows("SELECT code, place, note FROM @t ORDER BY code", "a,1,first b,2,none")
		g.run("UPDATE @t SET note = 'second' WHERE code = 'b'")
	}

	db.exec("ALTER TABLE t ALTER place TYPE BIGINT USING 3 - place")
	p.once()
	for _, g := range targets {
		g.expectRows("SELECT code, place, note FROM @t ORDER BY code", "a,2,first b,1,second")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAPreparedTableTakesSoftDeletes(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t VALUES (1, 1), (2, 2)")
	p, targets := newSQLPipeline(db, postgres, mariaDB, sqlite)
	for _, g := range targets {
		g.run("CREATE TABLE @t (id INT PRIMARY KEY, v INT NOT NULL, twice INT GENERATED ALWAYS AS (2 * v) STORED)")
	}
	p = withOptions(db, p, "adopt: true, mode: soft_delete")
	p.once()

	db.exec("DELETE FROM t WHERE id = 2")
	p.once()

	for _, g := range targets {
		g.expectRows("SELECT id, twice FROM @t WHERE _is_deleted", "2,4")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestForeignKeysInATargetRemoveNoRows(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE par (id INT PRIMARY KEY, v VARCHAR(9)); INSERT INTO par VALUES (1, 'a'), (2, 'b'), (3, 'c');
		CREATE TABLE kid (id INT PRIMARY KEY, par INT); INSERT INTO kid VALUES (1, 1), (2, 2)`)
	p, targets := newSQLPipeline(db, postgres, mySQL, mariaDB, sqlite)
	p.once()
	for _, g := range targets {
		g.run(`CREATE TABLE @notes (par INT, FOREIGN KEY (par) REFERENCES @par (id) ON DELETE CASCADE); INSERT INTO @notes VALUES (1)`)
		if g.kind != sqlite {
			g.run("ALTER TABLE @kid ADD CONSTRAINT to_par FOREIGN KEY (par) REFERENCES @par (id) ON DELETE CASCADE")
		}
	}
	expectAllRows := func() {
		t.Helper()
		p.once()
		expectEqual(db, p.targets...)
		for _, g := range targets {
			g.expectRows("SELECT par FROM @notes", "1")
		}
	}

	db.exec("ALTER TABLE par ADD n INT NOT NULL DEFAULT 5; DELETE FROM par WHERE id = 3; UPDATE par SET v = id; ALTER TABLE par MODIFY v INT")
	db.exec("ALTER TABLE kid ADD n INT DEFAULT (2 * 3)")
	expectAllRows()

	db.exec("TRUNCATE par; INSERT INTO par VALUES (1, 7, 7), (2, 8, 8)")
	expectAllRows()

	p = withOptions(db, p, "adopt: true")
	expectAllRows()
	for _, g := range targets[:3] {
		g.expectRefusal("INSERT INTO @kid (id, par) VALUES (7, 7)")
	}
}

func TestAResyncPausesWhileAForeignKeyNeedsRemovedRows(t *testing.T) {
	tier.In(t, tier.Oracle) // the table first waits for half a minute
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE par (id INT PRIMARY KEY); INSERT INTO par VALUES (1), (2)")
	p, targets := newSQLPipeline(db, postgres)
	p.once()
	targets[0].run("CREATE TABLE @notes (par INT CONSTRAINT to_par REFERENCES @par ON DELETE CASCADE); INSERT INTO @notes VALUES (1)")

	db.exec("TRUNCATE par")
	p.expectFailure("is paused", "to_par")
	targets[0].expectRows("SELECT par FROM @notes", "1")

	targets[0].run("DELETE FROM @notes")
	p.once()
	expectEqual(db, p.targets...)
}
