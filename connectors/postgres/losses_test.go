package postgres_test

import (
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:long These tests run hand-written connectors with real servers.

// wantFailure waits until the task fails with an error that has some words, and stops it.
func wantFailure(t *testing.T, c *pgtest.Connector, words string) {
	t.Helper()
	if err := c.Await(func() bool { return false }); err == nil || !cdctest.ContainsWords(err.Error(), words) {
		t.Fatalf("the task has sent %q, and ended with %v; want the words %q", c.Events(), err, words)
	}
	c.Stop()
}

func TestWhatEventsWouldLoseFailsTheTaskUntilASettingDecides(t *testing.T) {
	const asText = "text.columns=public.t.v"
	for name, test := range map[string]struct {
		column, value string
		isForeseen    bool   // by the validation
		setting, want string // the error names that setting
	}{
		"kept months":    {"interval", "'1 year 2 days'", true, "interval.handling.mode=string", " v='P1Y0M2DT0H0M0S'"},
		"counted months": {"interval", "'1 mon'", true, "interval.handling.mode=numeric", " v=2629800000000"},
		"infinity":       {"date", "'infinity'", true, asText, " v='infinity'"},
		"offset":         {"timetz", "'10:00+02'", true, asText, " v='10:00:00+02'"},
		"leading zeros":  {"varbit DEFAULT '0'", "'001'", true, asText, " v='001'"},
		"bounds":         {"int[]", "'[0:1]={1,2}'", false, asText, " v='[0:1]={1,2}'"},
		"kept NaN":       {"numeric NOT NULL", "'NaN'", false, "decimal.handling.mode=string", " v='NAN'"},
		"dropped NaN":    {"numeric NOT NULL", "'NaN'", false, "event.converting.failure.handling.mode=warn", " v=null"},
		"kept composite": {"pair", "(1, 2)", true, asText, " v='(1,2)'"},
		"dropped box":    {"box", "'(1,1),(0,0)'", true, "include.unknown.datatypes=false", ""},
		"generated":      {"int GENERATED ALWAYS AS (id) STORED", "DEFAULT", true, "column.exclude.list=public.t.v", ""},
	} {
		for _, op := range []string{"r", "c"} {
			t.Run(name+"/"+op, func(t *testing.T) {
				const create = "CREATE TABLE t (id int PRIMARY KEY, v "
				c := connectorFor(t, nil, "CREATE TYPE pair AS (a int, b int)", create+test.column+")")
				key, value, _ := strings.Cut(test.setting, "=")
				if name == "generated" && c.Database.Session().Value("SELECT current_setting('server_version_num')::int >= 180000") == "t" {
					testenv.SkipForVersion(t, "the WAL of this version has stored columns")
				}
				if _, warnings := findings(t, c); test.isForeseen {
					wantFinding(t, warnings, "the task will fail public.t.v "+key)
				}
				if op == "c" {
					c.Config["snapshot.mode"] = "no_data"
					c.Start()
					c.MustCatchUp()
					c.Stop()
				}

				c.Database.Exec("INSERT INTO t VALUES (1, " + test.value + ")")
				c.Start()
				wantFailure(t, c, "public.t.v "+key)

				c.Config[key] = value
				c.Start()
				c.WantEvents(op + " t id=1" + test.want)
			})
		}
	}
}

func TestATableWithoutAReplicaIdentityFailsTheTaskAndStaysWritable(t *testing.T) {
	const words = `public.t REPLICA IDENTITY FULL table.insert.only.list`
	c := connectorFor(t, nil, "CREATE TABLE t (n int)", "INSERT INTO t VALUES (1)")
	_, warnings := findings(t, c)
	wantFinding(t, warnings, "the task will fail "+words)

	c.Start()
	wantFailure(t, c, words)

	c.Database.Await("SELECT count(*) = 0 FROM pg_replication_slots WHERE slot_name = '" + c.Slot() + "'")
	c.Config["table.insert.only.list"] = "public.t"
	c.Start()
	c.MustCatchUp()
	c.Database.Exec("UPDATE t SET n = 2", "INSERT INTO t VALUES (3)")
	c.WantEvents("r t n=1", "c t n=3")
}

func TestATableThatLosesItsKeyFailsTheTaskAndStaysWritable(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)")

	c.Database.Exec("ALTER TABLE t DROP CONSTRAINT t_pkey")

	wantFailure(t, c, "public.t REPLICA IDENTITY FULL table.insert.only.list")
	c.Database.Exec("UPDATE t SET id = 2")

	c.Config["table.insert.only.list"] = "public.t"
	c.Start()
	c.Database.Await("SELECT count(*) = 1 FROM pg_publication_rel")
	c.Database.Exec("INSERT INTO t VALUES (3)")
	awaitEvent(t, c, " t id=3")
}

func TestADeferrableKeyFailsTheTask(t *testing.T) {
	c := connectorFor(t, nil, "CREATE TABLE t (id int PRIMARY KEY DEFERRABLE, code int UNIQUE NOT NULL)",
		"ALTER TABLE t REPLICA IDENTITY FULL", "INSERT INTO t VALUES (1, 10)")

	c.Start()
	wantFailure(t, c, "public.t DEFERRABLE message.key.columns")

	c.Config["message.key.columns"] = "public.t:code"
	c.Start()
	c.WantEvents("r t id=1 code=10")
}

func TestChangesThatWereNotStreamedForAMomentFailTheTask(t *testing.T) {
	const alter = "ALTER PUBLICATION dbz_publication "
	for name, test := range map[string]struct{ before, after string }{
		"removed":  {alter + "DROP TABLE t", alter + "ADD TABLE t"},
		"narrowed": {alter + "SET (publish = 'insert')", alter + "SET (publish = 'insert, update, delete, truncate')"},
		"renamed":  {"ALTER TABLE t RENAME TO away; DELETE FROM away WHERE id = 1", "ALTER TABLE away RENAME TO t"},
	} {
		t.Run(name, func(t *testing.T) {
			c := runningConnector(t, settings{"name": "shop", "table.include.list": "public.t"},
				"CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1), (2)")
			c.Stop()

			c.Database.Exec(test.before)
			if name != "renamed" {
				c.Database.Exec("DELETE FROM t WHERE id = 1")
			}
			c.Database.Exec(test.after)
			c.Start()
			wantFailure(t, c, "event.processing.failure.handling.mode=warn penstock connector snapshot shop --replace")

			c.Config["event.processing.failure.handling.mode"] = "warn"
			c.Start()
			c.MustCatchUp()
			sent := len(c.Events())
			c.Signal("execute-snapshot", `{"data-collections": ["public.t"], "type": "replace"}`)
			must(t, c.Await(func() bool { return slices.Contains(c.Events(), "t t") }))
			c.MustCatchUp()
			must(t, cdctest.CompareEvents(c.Events()[sent:], []string{"t t", "r t id=2"}))
		})
	}
}

func TestOlderRowsAreSentAgainWhenDDLHasChangedThem(t *testing.T) {
	const usual = "id=1 n=2 mood='sad' name='a'"
	for statement, want := range map[string]string{
		"ALTER TABLE t ADD m int DEFAULT 5":                         usual + " m=5",
		"ALTER TABLE t ADD m serial":                                usual + " m=1",
		"ALTER TABLE t ALTER n TYPE int USING n * 10":               "id=1 n=20 mood='sad' name='a'",
		"ALTER TABLE t RENAME n TO k":                               "id=1 k=2 mood='sad' name='a'",
		"ALTER TABLE t DROP n":                                      "id=1 mood='sad' name='a'",
		"ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'":              "id=1 n=2 mood='blue' name='a'",
		"ALTER TABLE t DROP n, ADD n int":                           "id=1 mood='sad' name='a' n=null",
		"ALTER TABLE t ADD m int":                                   "",
		"ALTER TABLE t ALTER n SET DEFAULT 7, ALTER n SET NOT NULL": "",
		"ALTER TABLE t ALTER name TYPE text":                        "",
		"ALTER TYPE mood ADD VALUE 'glad'":                          "",
		"VACUUM FULL t":                                             "",
	} {
		t.Run(statement, func(t *testing.T) {
			c := runningConnector(t, settings{"connector.class": "io.debezium.connector.postgresql.PostgresConnector"},
				"CREATE TYPE mood AS ENUM ('sad')", "CREATE TABLE t (id int PRIMARY KEY, n int, mood mood, name varchar(9))",
				"INSERT INTO t VALUES (1, 2, 'sad', 'a')")

			c.Stop() // so that the offset has to tell, and the next start surveys the tables
			c.Database.Exec(statement)
			c.Start()

			if want == "" {
				c.WantEvents("r t " + usual)
			} else {
				c.WantEvents("r t "+usual, "r t "+want)
			}
		})
	}
}

func TestANewTableIsSentAgainIfItWasAlteredBeforeItsFirstSurvey(t *testing.T) {
	c := runningConnector(t, settings{"publication.autocreate.mode": "all_tables"}, "CREATE TABLE other (id int PRIMARY KEY)")

	c.Stop()
	c.Database.Exec("CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)", "ALTER TABLE t ADD m int DEFAULT 5")
	c.Start()

	c.WantEvents("c t id=1", "r t id=1 m=5")
}

func TestATableWhoseOlderRowsAreNotWantedOnlyGetsAWarningAfterDDL(t *testing.T) {
	const override = "snapshot.select.statement.overrides"
	for name, config := range map[string]settings{
		"turned off":  {"reload.after.schema.change": "false"},
		"no snapshot": {"snapshot.mode": "no_data"},
		"override":    {override: "public.t", override + ".public.t": "SELECT * FROM t"},
	} {
		t.Run(name, func(t *testing.T) {
			c := runningConnector(t, config, "CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)")
			before := c.Events()

			c.Database.Exec("ALTER TABLE t ADD m int DEFAULT 5")

			c.AwaitCondition("table-rewritten", connectapi.Subject{Table: "public.t"})
			c.WantEvents(before...)
		})
	}
}
