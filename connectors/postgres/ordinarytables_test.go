package postgres_test

import (
	"maps"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// replicateIn is like replicate for a database that the test has made.
func replicateIn(t *testing.T, db *pgtest.Database, config settings, statements ...string) replicas {
	t.Helper()
	db.Exec(statements...)
	c := pgtest.NewConnector(t, postgres.Source, db, inRanges)
	maps.Copy(c.Config, config)
	c.Start()

	r := replicas{cdctest.NewTables(c.Connector), c, t}
	r.Sync()
	return r
}

func (r replicas) wantOmission(subject connectapi.Subject, words string) {
	r.t.Helper()
	if c := r.c.AwaitCondition(streamformat.CodeNotReplicated, subject); !strings.Contains(c.Message, words) {
		r.t.Errorf("the condition says %q, want %q", c.Message, words)
	}
}

var autoIdentity = settings{"replica.identity": "auto"}

const createEvents = `CREATE TABLE ev (id int, day int, v text) PARTITION BY LIST (day);
	CREATE TABLE ev1 PARTITION OF ev FOR VALUES IN (1); INSERT INTO ev VALUES (1, 1, 'a'), (1, 1, 'a')`

func TestNewPartitionsOfATableWithoutAKeyTakeUpdates(t *testing.T) {
	r := replicate(t, autoIdentity, createEvents)

	r.applyWhileDown("CREATE TABLE ev2 PARTITION OF ev FOR VALUES IN (2)", "INSERT INTO ev VALUES (2, 2, 'b')",
		"UPDATE ev SET v = 'c' WHERE id = 2")
	r.wantEqual("ev")
	r.WantLoads("ev", 2)

	// A partition that is made ahead of its rows costs no resync, whatever the order of its columns is.
	r.apply("CREATE TABLE ev3 PARTITION OF ev FOR VALUES IN (3)", "CREATE SCHEMA old",
		"CREATE TABLE old.ev4 (v text, day int, id int); ALTER TABLE ev ATTACH PARTITION old.ev4 FOR VALUES IN (4)")
	r.apply("INSERT INTO ev VALUES (3, 3, 'x'), (4, 4, 'y'), (5, 4, 'z')", "UPDATE ev SET day = 4 WHERE id = 1",
		"DELETE FROM ev WHERE id = 5", "ALTER TABLE ev ADD w int", "UPDATE ev SET w = id")
	r.wantEqual("ev")
	r.WantLoads("ev", 2)

	for _, sql := range []string{
		"UPDATE ev SET w = 0; ALTER TABLE ev RENAME id TO x; ALTER TABLE ev RENAME w TO id; ALTER TABLE ev RENAME x TO w",
		"TRUNCATE ev3", "DROP TABLE ev2", "ALTER TABLE ev DETACH PARTITION ev1", "TRUNCATE ev",
	} {
		t.Log(sql)
		r.apply(sql, "INSERT INTO ev (day, v) VALUES (4, 'more')")
		r.wantEqual("ev")
	}
}

func TestAPublishedRootWithoutAKeyIsReplacedByItsPartitions(t *testing.T) {
	r := replicate(t, autoIdentity, createEvents)
	publication := r.c.Database.Value("SELECT pubname FROM pg_publication")
	r.c.Config["publication.autocreate.mode"] = "disabled"
	r.applyWhileDown("ALTER PUBLICATION " + publication + " SET TABLE ev")
	if c := r.c.AwaitCondition(conditions.UpdatesRefused, connectapi.Subject{}); !strings.Contains(c.Message, "new partition of public.ev") {
		t.Errorf("the warning is %q", c.Message)
	}
	loads := r.Table("ev").Loads

	delete(r.c.Config, "publication.autocreate.mode")
	r.applyWhileDown("INSERT INTO ev VALUES (2, 1, 'b')")
	r.apply("UPDATE ev SET v = 'c' WHERE id = 2")

	r.wantEqual("ev")
	r.WantLoads("ev", loads)
	if members := r.c.Database.Value("SELECT string_agg(prrelid::regclass::text, ' ') FROM pg_publication_rel"); members != "ev1" {
		t.Errorf("the publication has %s", members)
	}
}

func TestGeneratedColumnsAreReplicated(t *testing.T) {
	const large = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 300) n)"
	r := replicate(t, nil, `CREATE TABLE lines (id int PRIMARY KEY, qty int,
			total numeric(8,1) GENERATED ALWAYS AS (CASE WHEN qty = 0 THEN 0 ELSE price / qty END) STORED, price numeric, body text,
			size int GENERATED ALWAYS AS (length(body)) STORED, weight int GENERATED ALWAYS AS (length(body) * qty) STORED)`,
		"INSERT INTO lines (id, qty, price, body) VALUES (1, 2, 3, "+large+")")

	r.apply("INSERT INTO lines (id, qty, price) VALUES (2, 0, 5), (3, 3, 10), (4, NULL, 1)", "UPDATE lines SET qty = 10 WHERE id = 1",
		"DELETE FROM lines WHERE id = 4")
	r.wantEqual("lines")
	r.applyWhileDown("UPDATE lines SET price = 7", "ALTER TABLE lines ADD note text", "UPDATE lines SET qty = 9, note = 'x'")
	r.wantEqual("lines")
	r.WantLoads("lines", 1)

	for _, sql := range []string{
		"UPDATE lines SET qty = 4; ALTER TABLE lines RENAME qty TO count", "ALTER TABLE lines DROP weight",
		"ALTER TABLE lines ADD loud text GENERATED ALWAYS AS (upper(note)) STORED", "ALTER TABLE lines ALTER size DROP EXPRESSION",
	} {
		t.Log(sql)
		r.apply(sql, "UPDATE lines SET count = count + 1, note = note || 'y'")
		r.wantEqual("lines")
	}
}

func TestAKeyMayHaveAGeneratedColumn(t *testing.T) {
	r := replicate(t, autoIdentity, "CREATE TABLE t (a int, b int, id int GENERATED ALWAYS AS (10 * a + b) STORED PRIMARY KEY)",
		"INSERT INTO t VALUES (1, 1), (1, 2), (1, 3)")

	r.apply("UPDATE t SET a = 2 WHERE b = 1", "DELETE FROM t WHERE b = 2", "INSERT INTO t VALUES (4, 4)")

	r.wantEqual("t")
	r.WantLoads("t", 1)
}

// A new partition inherits the primary key, but not the REPLICA IDENTITY FULL that its generated column needs.
func TestNewPartitionsMayHaveAGeneratedColumnInTheirKey(t *testing.T) {
	r := replicate(t, autoIdentity, `CREATE TABLE t (a int, day int, id int GENERATED ALWAYS AS (coalesce(10 * a, 0)) STORED,
		PRIMARY KEY (id, day)) PARTITION BY LIST (day)`, "CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1)")

	r.applyWhileDown("CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2)", "INSERT INTO t VALUES (1, 2), (2, 2), (3, 2)",
		"DELETE FROM t WHERE a = 2", "UPDATE t SET a = 7 WHERE a = 3")
	r.wantEqual("t")

	r.applyWhileDown("ALTER TABLE t2 REPLICA IDENTITY DEFAULT", "UPDATE t SET a = 8 WHERE a = 7")
	r.wantEqual("t")
}

func TestAGeneratedPrimaryKeyNeedsNoWholeRowsIfAnIndexIsTheReplicaIdentity(t *testing.T) {
	r := replicate(t, nil, "CREATE TABLE t (a int NOT NULL UNIQUE, id int GENERATED ALWAYS AS (10 * a) STORED PRIMARY KEY)",
		"ALTER TABLE t REPLICA IDENTITY USING INDEX t_a_key", "INSERT INTO t VALUES (1), (2)")

	r.apply("UPDATE t SET a = 3 WHERE a = 1", "DELETE FROM t WHERE a = 2")

	r.wantEqual("t")
	r.WantLoads("t", 1)
}

func TestTheFunctionOfAGeneratedColumnMayCallOthersWithoutTheirSchema(t *testing.T) {
	r := replicate(t, nil, "REVOKE CREATE ON SCHEMA public FROM PUBLIC",
		"CREATE FUNCTION twice(n int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 2 * n'",
		"CREATE FUNCTION f(n int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT twice(n)'",
		"CREATE TABLE t (id int PRIMARY KEY, g int GENERATED ALWAYS AS (f(id)) STORED)")

	r.apply("INSERT INTO t VALUES (1)")

	r.wantEqual("t")
	r.WantLoads("t", 1)
}

func TestATableGetsTheGeneratedColumnsThatItLacksOnlyOnRequest(t *testing.T) {
	if testenv.DefaultPostgresVersion(t) >= 18 {
		t.Skip("the server publishes stored generated columns")
	}
	r := replicate(t, settings{"replica.generated.columns": "omit"},
		"CREATE TABLE t (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id) STORED)", "INSERT INTO t VALUES (1)")

	delete(r.c.Config, "replica.generated.columns")
	r.applyWhileDown("INSERT INTO t VALUES (2)")
	r.Want("t", "id", "1", "2")
	r.WantLoads("t", 1)
	r.wantOmission(connectapi.Subject{Table: "public.t", Column: "twice"}, "replica.generated.columns=compute")

	r.apply("CREATE TABLE copy (LIKE t INCLUDING ALL); INSERT INTO copy VALUES (1); DROP TABLE t; ALTER TABLE copy RENAME TO t")
	r.Want("t", "id", "1")

	r.c.Config["replica.generated.columns"] = "compute"
	r.applyWhileDown("INSERT INTO t VALUES (3)")
	r.wantEqual("t")
}

// The connector would run the function with its own privileges.
func TestAGeneratedColumnIsNotComputedWithTheCodeOfAnotherRole(t *testing.T) {
	if testenv.DefaultPostgresVersion(t) >= 18 {
		t.Skip("the server publishes stored generated columns")
	}
	r := replicate(t, nil, "CREATE FUNCTION f(n int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT n'",
		"ALTER FUNCTION f OWNER TO pg_monitor", "CREATE TABLE t (id int PRIMARY KEY, g int GENERATED ALWAYS AS (f(id)) STORED)",
		"CREATE MATERIALIZED VIEW m AS SELECT 1")

	r.apply("INSERT INTO t VALUES (1)")

	r.Want("t", "id", "1")
	r.wantOmission(connectapi.Subject{Table: "public.t", Column: "g"}, "a function of another role")
	r.wantOmission(connectapi.Subject{Table: "public.m"}, "materialized views")
}

func TestACharacterThatUnicodeLacksIsReplaced(t *testing.T) {
	for encoding, c := range map[string]struct{ bad, good string }{
		"WIN1252": {`\x9d`, "größe€"},
		"EUC_JP":  {`\xa9a1`, "日本ｱ"},
	} {
		t.Run(encoding, func(t *testing.T) {
			t.Parallel()
			db := pgtest.NewDatabase(t, testenv.SharedPostgres(t), "ENCODING '"+encoding+"' LOCALE 'C'")
			text := "convert_from('" + c.bad + "', '" + encoding + "') || '" + c.good + "'"
			r := replicateIn(t, db, nil, "SET client_encoding = UTF8", `CREATE TABLE t (id int PRIMARY KEY, "`+c.good+`" text)`,
				"CREATE TABLE other (id int PRIMARY KEY)", "INSERT INTO t VALUES (1, "+text+")")

			r.apply("SET client_encoding = UTF8", "INSERT INTO t VALUES (2, "+text+")", "INSERT INTO other VALUES (1)")

			r.Want("t", "id,"+c.good, "1,\uFFFD"+c.good, "2,\uFFFD"+c.good)
			r.Want("other", "id", "1")
			r.WantLoads("t", 1)
			r.c.AwaitCondition(relational.CodeValueReplaced, connectapi.Subject{Table: "public.t", Column: c.good})
		})
	}
}

func TestACharacterThatUnicodeLacksMayBeInTheCatalogOrInAnUnchangedTOASTValue(t *testing.T) {
	const large = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 300) n)"
	db := pgtest.NewDatabase(t, testenv.SharedPostgres(t), "ENCODING 'WIN1252' LOCALE 'C'")
	r := replicateIn(t, db, nil, "SET client_encoding = UTF8", `CREATE TYPE mark AS ENUM ('größe', E'a\x9d')`,
		`CREATE TABLE "bücher" (id int PRIMARY KEY, m mark, v text DEFAULT E'b\x9d')`, `COMMENT ON COLUMN "bücher".v IS E'c\x9d'`,
		"CREATE TABLE t (id int PRIMARY KEY, body text)", `INSERT INTO t VALUES (1, E'\x9d' || `+large+")")

	r.apply("SET client_encoding = UTF8", `INSERT INTO "bücher" VALUES (1, 'größe'), (2, E'a\x9d')`, "UPDATE t SET id = 2")

	r.Want("bücher", "id,m,v", "1,größe,b\uFFFD", "2,a\uFFFD,b\uFFFD")
	r.WantLoads("t", 1)
}

func TestHypertablesAreReplicatedAsOneTable(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	r := replicateIn(t, pgtest.NewDatabase(t, testenv.StartTimescaleDB(t)), autoIdentity, "CREATE EXTENSION timescaledb",
		"CREATE TABLE m (at int, gone int, id int, v int, PRIMARY KEY (id, at))", "CREATE TABLE log (at int NOT NULL, v text)",
		"SELECT create_hypertable('m', by_range('at', 10))", "SELECT create_hypertable('log', by_range('at', 10))",
		"INSERT INTO m VALUES (1, 1, 1, 1), (11, 2, 2, 2)", "INSERT INTO log VALUES (1, 'a'), (1, 'a')")

	r.apply("INSERT INTO m VALUES (2, 3, 3, 3)", "UPDATE m SET v = 9 WHERE id = 1", "DELETE FROM m WHERE id = 2", "UPDATE log SET v = 'b'")
	r.wantEqual("m", "log")
	r.WantLoads("m", 1)

	for _, sql := range []string{
		"ALTER TABLE m DROP gone",
		"INSERT INTO m VALUES (21, 4, 4); UPDATE m SET v = 5 WHERE id = 4; INSERT INTO log VALUES (21, 'c'); UPDATE log SET v = 'd'",
		"SELECT drop_chunks('m', older_than => 10)",
	} {
		t.Log(sql)
		r.apply(sql)
		r.apply("UPDATE m SET v = v + 1")
		r.wantEqual("m", "log")
	}
	if listed := r.c.Statuses(); len(listed) != 2 {
		t.Errorf("the source lists %v", listed)
	}

	_, warnings := findings(t, r.c)
	wantFinding(t, warnings, "create_hypertable")
}
