package postgres_test

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long It runs a hand-written connector with real servers.
func TestOperatorsOfOtherUsersAreNotCalled(t *testing.T) {
	c := connectorFor(t, settings{"snapshot.chunk.size": "1", "incremental.snapshot.chunk.size": "1"},
		"CREATE FUNCTION trap(varchar, varchar) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RAISE 'it was called'; END $$",
		"CREATE TABLE t (id varchar(9) PRIMARY KEY, body text); ALTER TABLE t ALTER body SET STORAGE EXTERNAL",
		"INSERT INTO t VALUES ('a', repeat('x', 3000)), ('b', '')")
	for _, operator := range []string{"=", ">", "<="} {
		c.Database.Exec("CREATE OPERATOR " + operator + " (leftarg = varchar, rightarg = varchar, function = trap)")
	}

	c.Start()
	c.MustCatchUp()
	c.Database.Exec("UPDATE t SET id = 'c' WHERE body <> ''")
	c.MustCatchUp()
	c.Signal("execute-snapshot", `{"data-collections": ["public.t"]}`)

	awaitEvents(t, c, 6)
	c.WantEvents("r t id='a'...", "r t id='b'...", "d t id='a'...", "c t id='c' body='xxx...", "r t id='b'...", "r t id='c'...")
}

//tier:long It runs a hand-written connector with real servers.
func TestTablesAreReadInChunksWhateverTheirKey(t *testing.T) {
	for name, test := range map[string]struct{ columns, key string }{
		"composite type":    {"k pair", "(i, i)::pair"},
		"array of a domain": {"k small[]", "ARRAY[i]"},
		"domain of an enum": {"k feeling, l int", "(enum_range(NULL::mood))[i % 2 + 1], i"},
		"fixed length":      {"k char(3), l bit(8)", "i % 3, i::bit(8)"},
		"extension":         {"k int, l other.citext, m varchar(5)", "i % 2, (ARRAY['a', 'B', 'c'])[i % 3 + 1], i"},
	} {
		for _, isConcurrent := range []string{"false", "true"} {
			t.Run(name+"/concurrent="+isConcurrent, func(t *testing.T) {
				key := []string{"k", "l", "m"}[:strings.Count(test.columns, ", ")+1]
				config := settings{"snapshot.chunk.size": "4", "incremental.snapshot.chunk.size": "4", "snapshot.concurrent": isConcurrent}
				config["include.unknown.datatypes"] = "false"
				c := runningConnector(t, config, `CREATE SCHEMA other; CREATE EXTENSION citext SCHEMA other;
					CREATE TYPE pair AS (a int, b int); CREATE DOMAIN small AS int CHECK (VALUE < 99);
					CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE DOMAIN feeling AS mood`,
					"CREATE TABLE t (n int, "+test.columns+", PRIMARY KEY ("+strings.Join(key, ", ")+"))",
					"INSERT INTO t SELECT i, "+test.key+" FROM generate_series(1, 30) i")

				seen := map[any]bool{}
				for _, record := range c.Records() {
					seen[record.After().Get("n")] = true
				}
				if len(seen) != 30 || len(c.Records()) != 30 {
					t.Errorf("got %d records of %d rows, want 30", len(c.Records()), len(seen))
				}
			})
		}
	}
}

func TestMigrationDoesNotUncoverAnExcludedColumn(t *testing.T) {
	for name, migration := range map[string]string{
		"replaced": "ALTER TABLE t ADD secret text; UPDATE t SET secret = old; ALTER TABLE t DROP old",
		"retyped":  "UPDATE t SET id = id; ALTER TABLE t ALTER old TYPE varchar(50)",
	} {
		t.Run(name, func(t *testing.T) {
			c := runningConnector(t, settings{"column.exclude.list": "public.t.secret", resendsKey: "false"},
				"CREATE TABLE t (id int PRIMARY KEY, secret text); INSERT INTO t VALUES (1, 'hush')")

			c.Database.Exec("ALTER TABLE t RENAME secret TO old; " + migration)

			c.WantEvents("r t id=1", "u t id=1")
		})
	}
}

func TestAnswerOfTheServerIsBounded(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := connectorFor(t, settings{
		"heartbeat.interval.ms":  "50",
		"heartbeat.action.query": "SELECT repeat('x', 1 << 20) FROM generate_series(1, 300)",
	}, keyedTable)

	c.Start()

	wantError(t, c.Await(func() bool { return false }), "has responded with more than 256 MiB")
}

//tier:long It runs a hand-written connector with real servers.
func TestHugeLogicalMessageIsOnlyLeftOutIfItsLimitIsWritten(t *testing.T) {
	c := runningConnector(t, nil, keyedTable)
	if c.Database.Server.Version < 14 {
		testenv.SkipForVersion(t, "logical messages are sent only from PostgreSQL 14 on")
	}

	c.Database.Exec("SELECT pg_logical_emit_message(false, 'x', repeat('a', 800000))", "INSERT INTO t VALUES (1)")
	wantFailure(t, c, "too large logical.message.max.bytes message.prefix.exclude.list")

	c.Config["logical.message.max.bytes"] = "500000"
	c.Start()
	c.WantEvents("c t id=1")
	awaitActivity(t, c, "left out logical.message.max.bytes")
}

//tier:long It runs a hand-written connector with real servers.
func TestTableOfAnotherUserDoesNotBlockChangesToARunningConnector(t *testing.T) {
	c := connectorFor(t, nil)
	user := "user_" + c.Database.Name
	c.Database.Exec("CREATE ROLE "+user+" LOGIN REPLICATION PASSWORD 'secret'", "GRANT CREATE ON DATABASE "+c.Database.Name+" TO "+user)
	c.Config["database.user"] = user
	c.Start()
	c.MustCatchUp()

	c.Database.Exec(keyedTable)

	awaitActivity(t, c, "not sent must be owner ADD TABLE")
	errs, warnings := findings(t, c)
	wantFinding(t, warnings, "does not own public.t")
	if len(errs) > 0 {
		t.Errorf("got the errors %q", errs)
	}
}
