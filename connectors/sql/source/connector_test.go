package source

import (
	"context"
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys/idlekeystest"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/tier"
)

// findings returns the errors and warnings of a configuration, each on a line as "key: error: text".
func (db *database) findings(settings ...string) string {
	db.t.Helper()
	found, err := connectapi.FindingsOf(validate(db.t.Context(), db.config(settings...)))
	if err != nil {
		db.t.Fatalf("%v: %v", settings, err)
	}

	var lines []string
	for _, f := range found {
		for _, text := range f.Errors {
			lines = append(lines, f.Key+": error: "+text)
		}
		for _, text := range f.Warnings {
			lines = append(lines, f.Key+": warning: "+text)
		}
	}
	return strings.Join(lines, "\n")
}

//tier:long It runs a hand-written connector with real servers.
func TestValidateNamesEachProblemAtItsKey(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		db.createEvents()
		db.exec("CREATE TABLE loose (id int, changed timestamp NULL)", "CREATE VIEW recent AS SELECT * FROM events")
		delete(db.settings, "timestamp.column.name")
		const loose, events = "table.whitelist=loose;", "table.whitelist=events;"

		for settings, want := range map[string]string{
			events + "mode=incrementing":                                     "",
			events + "mode=timestamp":                                        "timestamp.column.name: error",
			events + "mode=timestamp;timestamp.column.name=chnged":           "the most similar is changed",
			events + "mode=incrementing;incrementing.column.name=note":       "name one with integers",
			events + "mode=incrementing;incrementing.column.mapping=id":      "incrementing.column.mapping: error",
			events + "mode=incrementing;timestamp.initial=-1":                "timestamp.initial has no effect",
			events + "mode=timestamp;query.suffix=limit 10":                  "query.suffix: error",
			events + "mode=incrementing;query.suffix=limit 10 offset 1":      "query.suffix: error",
			events + "mode=incrementing;query.suffix=desc limit 10":          "query.suffix: error: with DESC",
			events + "mode=incrementing;query.suffix=for share skip locked":  "query.suffix: error: rows that SKIP",
			"mode=incrementing;query=SELECT 1 FOR UPDATE SKIP LOCKED":        "query: error: rows that SKIP",
			"query=SELECT * FROM events LIMIT 5":                             "",
			"mode=incrementing;query=SELECT * FROM events LIMIT 5 -- a":      "move it to query.suffix",
			"mode=incrementing;query=SELECT * FROM (SELECT 1 LIMIT 5) a":     "query: warning: a subquery",
			events + "key.columns=nothing":                                   "key.columns: error",
			events + "query=SELECT 1":                                        "query: error: set either",
			events + "table.exclude.list=a":                                  "table.include.list: error",
			loose + "mode=incrementing":                                      "no auto-increment column",
			loose + "mode=incrementing;incrementing.column.name=id":          "id may be null",
			loose + "mode=timestamp;timestamp.column.name=changed":           "changed may be null",
			loose + "key.columns=primary":                                    "there is no primary key",
			"table.whitelist=events,evnts":                                   "warning: there is no table evnts",
			"table.whitelist=recent":                                         "it is a VIEW",
			"table.whitelist=recent;table.types=view":                        "",
			"table.include.list=nothing":                                     "no table is selected yet",
			"table.include.list=(":                                           "table.include.list: error",
			"query.masked=SELECT * FROM events":                              "",
			"query=SELECT 1;topic.prefix=":                                   "topic.prefix: error",
			"mode=incrementing;query=SELECT * FROM events limit 5 offset 0":  "move it to query.suffix",
			"mode=incrementing;query=SELECT * FROM events LIMIT 5":           "move it to query.suffix",
			"mode=incrementing;query=SELECT * FROM hunter2":                  "query: error: checking the query",
			"mode=incrementing;query.masked=SELECT * FROM hunter2":           "query.masked: error",
			"connection.url=jdbc:sqlite:/nowhere/a.db":                       "connection.url: error",
			"connection.url=jdbc:postgresql://127.0.0.1:1/?password=hunter2": "connection.url: error",
		} {
			got := db.findings(strings.Split(settings, ";")...)

			isSecret := strings.Contains(settings, "masked") || strings.Contains(settings, "password")
			if !strings.Contains(got, want) || want == "" && got != "" || isSecret && strings.Contains(got, "hunter2") {
				t.Errorf("%s: got %q, want %q", settings, got, want)
			}
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestValidateNamesLateCommitsOnlyIfTheyLoseRows(t *testing.T) {
	onEach(t, servers, func(t *testing.T, db *database) {
		db.createEvents()
		db.insert(1, 1, "2020-01-01 00:00:00")
		user, advice := db.name+"_reader", "grant PROCESS"
		if db.Dialect == sqldb.PostgreSQL {
			db.exec("CREATE USER "+user+" PASSWORD 'x'", "GRANT SELECT ON events TO "+user)
			advice = "grant pg_read_all_stats"
		} else {
			account := user + "@'127.0.0.1'"
			db.exec("CREATE USER "+account+" IDENTIFIED BY 'x'", "GRANT SELECT ON events TO "+account)
		}
		asUser := []string{"mode=timestamp", "connection.user=" + user, "connection.password=x"}

		checkContains(t, db.findings("mode=timestamp", noWait), "mode: warning", "timestamp.xmin.wait=true")
		checkContains(t, db.findings(asUser...), "mode: warning", advice)
		withDelay := append(asUser, "timestamp.delay.interval.ms=1")
		if got := db.findings("mode=timestamp") + db.findings(withDelay...); got != "" {
			t.Errorf("false alarm: %s", got)
		}
		db.start(nil, asUser...).expect(1)
		db.start(nil, append(asUser, "mode=incrementing")...).expect(1)
	})
}

func TestValidateWarnsOfIDsThatSQLiteUsesAgain(t *testing.T) {
	db := newDatabase(t, sqldb.SQLite)
	db.exec("CREATE TABLE a (id integer PRIMARY KEY)", "CREATE TABLE b (id integer PRIMARY KEY autoincrement)")
	db.settings = db.values("mode=incrementing", "incrementing.column.name=id")

	checkContains(t, db.findings("table.whitelist=a"), "mode: warning", "AUTOINCREMENT")
	if got := db.findings("table.whitelist=b"); got != "" {
		t.Errorf("false alarm: %s", got)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestValidateWarnsOfASequenceWithACache(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL}, func(t *testing.T, db *database) {
		db.exec(`CREATE TABLE "A" ("Id" int GENERATED ALWAYS AS IDENTITY (CACHE 20), changed timestamp NOT NULL)`,
			"CREATE SEQUENCE shared CACHE 5", "CREATE TABLE b (id int NOT NULL DEFAULT nextval('shared'))",
			"CREATE TABLE c (id serial, other int DEFAULT nextval('shared'))", "CREATE VIEW d AS SELECT * FROM c")
		db.settings = db.values("mode=incrementing", "incrementing.column.name=id", "table.types=TABLE,VIEW")

		checkContains(t, db.findings(), "mode: warning", `ALTER SEQUENCE "A_Id_seq" CACHE 1`, "5 ids of table public.b")
		got := db.findings("table.whitelist=c,d") +
			db.findings("table.whitelist=A", "mode=timestamp+incrementing", "timestamp.column.name=changed")
		if got != "" {
			t.Errorf("false alarm: %s", got)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestValidateWarnsOfRowLevelSecurity(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL}, func(t *testing.T, db *database) {
		db.createEvents()
		user := db.name + "_limited"
		db.exec("CREATE USER "+user+" PASSWORD 'x'", "GRANT SELECT ON events TO "+user, "ALTER TABLE events ENABLE ROW LEVEL SECURITY")
		asUser := []string{"mode=bulk", "connection.user=" + user, "connection.password=x"}

		checkContains(t, db.findings(asUser...), "connection.user: warning", "row-level security")

		db.exec("ALTER ROLE " + user + " BYPASSRLS")
		if got := db.findings(asUser...); strings.Contains(got, "row-level") {
			t.Errorf("false alarm: %s", got)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestValidateWarnsOfTablesWhoseWritersAreUnknown(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL}, func(t *testing.T, db *database) {
		db.createEvents()
		db.exec("CREATE MATERIALIZED VIEW copy AS SELECT * FROM events",
			"CREATE TABLE split (id int NOT NULL) PARTITION BY RANGE (id)",
			"CREATE EXTENSION file_fdw", "CREATE SERVER files FOREIGN DATA WRAPPER file_fdw",
			"CREATE FOREIGN TABLE part PARTITION OF split DEFAULT SERVER files OPTIONS (filename '/dev/null')")
		db.settings = db.values("mode=incrementing", "incrementing.column.name=id", "validate.non.null=false",
			"table.types=TABLE,MATERIALIZED VIEW,PARTITIONED TABLE")

		checkContains(t, db.findings("table.whitelist=copy,split"), "mode: warning", "a materialized view", "a foreign table")
		got := db.findings("table.whitelist=events") + db.findings("table.whitelist=copy", "incrementing.gap.wait.ms=1000")
		if strings.Contains(got, "can't be waited for") {
			t.Errorf("false alarm: %s", got)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestValidateWarnsOfKeysThatLoseDigits(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL, sqldb.MariaDB}, func(t *testing.T, db *database) {
		db.exec("CREATE TABLE events (fine timestamp(6) NULL, coarse timestamp(3) NULL, clock time(6))")

		for settings, want := range map[string]bool{
			"key.columns=fine":   true,
			"key.columns=clock":  true,
			"key.columns=coarse": false,
			"key.columns=fine;timestamp.granularity=micros_long": false,
		} {
			got := db.findings(append(strings.Split(settings, ";"), "mode=bulk")...)
			if strings.Contains(got, "get the same key") != want {
				t.Errorf("%s: got %q", settings, got)
			}
		}
	})
}

func TestListsSelectTables(t *testing.T) {
	for _, c := range []struct{ url, tables, settings, want string }{
		{"postgresql", "public.a public.b x.c", "", "public.a public.b x.c"},
		{"postgresql", "public.a public.b x.c", `table.whitelist=a,"x"."c"`, "public.a x.c"},
		{"postgresql", "public.a public.b x.c", "table.blacklist=shop.public.a,c", "public.b"},
		{"postgresql", "s.a s.ab x.a", `table.include.list=.*\.a.*;table.exclude.list=x.*`, "s.a s.ab"},
		{"postgresql", "a_b.a axb.b", `schema.pattern=a\_%`, "a_b.a"},
		{"postgresql", "public.a x.a", "", "would both go to the topic p.a"},
		{"mysql", "shop.a other.a other.b", "", "shop.a"},
		{"mysql", "shop.a other.a other.b", "table.whitelist=a,other.b", "shop.a other.b"},
		{"mysql", "shop.a other.a other.b", "catalog.pattern=oth%", "other.a other.b"},
	} {
		db := connect(t, "shop", "jdbc:"+c.url+"://127.0.0.1:1/shop", "", "")
		var all []listedTable
		for text := range strings.FieldsSeq(c.tables) {
			name, _ := db.Dialect.ParseTableName(text)
			all = append(all, listedTable{name, "TABLE"})
		}

		selected, err := selectTables(db.config(strings.Split(c.settings, ";")...), db.DB, all)

		if err != nil {
			checkContains(t, err, c.want)
		} else if fmt.Sprint(selected) != "["+c.want+"]" {
			t.Errorf("%v: got %v", c, selected)
		}
	}
}

func TestNewTablesAreDealtToTheTasks(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.SQLite}, func(t *testing.T, db *database) {
		db.exec("CREATE VIEW v AS SELECT 1")
		cfg := db.config("table.poll.interval.ms=1")
		before, err := tasks(t.Context(), cfg, 2)
		if err != nil || len(before) != 1 {
			t.Fatalf("without tables there are %d tasks (%v)", len(before), err)
		}

		db.exec("CREATE TABLE a (x)", "CREATE TABLE `b,c` (x)", "CREATE TABLE d (x)")
		ctx, changed := context.WithCancel(t.Context())
		watch(ctx, cfg, changed)
		after, err := tasks(t.Context(), cfg, 2)

		if err != nil || len(after) != 2 {
			t.Fatalf("there are %d tasks (%v)", len(after), err)
		}
		checkContains(t, after[0].TaskTables, `"a"`, `"d"`)
		checkContains(t, after[1].TaskTables, `"b,c"`)
	})
}

func TestOffsetsThatNoTaskCouldUseAreRefused(t *testing.T) {
	table := partitionOf("public.a")
	for _, c := range []struct {
		mode      string
		partition connectapi.Partition
		offset    connectapi.Offset
		want      string
	}{
		{"incrementing", table, `{"incrementing":1}`, "<nil>"},
		{"bulk", table, "", "<nil>"},
		{"bulk", table, `{"incrementing":1}`, "has no offsets"},
		{"timestamp", table, `{"incrementing":1}`, "has nothing"},
		{"timestamp", table, `{"timestamp":"now"}`, "reading the offset"},
		{"timestamp", queryPartition, `{"timestamp":1}`, "must be like"},
	} {
		to := []connectapi.Position{{Partition: c.partition, Offset: c.offset}}

		_, err := checkOffsets(t.Context(), Config{Mode: c.mode}, to, true)

		checkContains(t, err, c.want)
	}
}

func TestEachKeyHasAConditionOrIsAlwaysInEffect(t *testing.T) {
	const always = `
		auth ssh.host
		connection.url connection.user connection.password dialect.name db.timezone topic.prefix mode
		table.whitelist table.blacklist table.include.list table.exclude.list table.poll.interval.ms
		query query.masked query.suffix poll.interval.ms batch.max.rows query.timeout.ms query.retry.attempts
		key.columns numeric.unconstrained timestamp.granularity date.calendar.system task.tables
		event.converting.failure.handling.mode`

	undecided, err := idlekeystest.Undecided[Config](idleKeys(Config{}, sqldb.PostgreSQL), always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}
