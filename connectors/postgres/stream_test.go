package postgres_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// settings are the keys that a test adds to the configuration.
type settings = map[string]string

const (
	insertOnlyKey = "table.insert.only.list"
	onGapKey      = "event.processing.failure.handling.mode"
	onUnfitKey    = "event.converting.failure.handling.mode"
	resendsKey    = "reload.after.schema.change"
)

// connectorFor returns a stopped connector for a new database on the shared server, in which statements have run.
func connectorFor(t *testing.T, config settings, statements ...string) *pgtest.Connector {
	t.Helper()
	t.Parallel()

	db := pgtest.NewDatabase(t, testenv.SharedPostgres(t))
	db.Exec(statements...)
	return pgtest.NewConnector(t, postgres.Source, db, config)
}

// runningConnector is like connectorFor, but the connector has finished its first snapshot.
func runningConnector(t *testing.T, config settings, statements ...string) *pgtest.Connector {
	t.Helper()
	c := connectorFor(t, config, statements...)
	c.Start()
	c.MustCatchUp()
	return c
}

func TestSnapshotIsFollowedByChanges(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE t (id int PRIMARY KEY, name text)", "INSERT INTO t VALUES (1, 'Ann')")

	c.Database.Exec("INSERT INTO t VALUES (2, 'Bo')", "UPDATE t SET name = 'Al' WHERE id = 1", "UPDATE t SET id = 3 WHERE id = 2")
	c.Restart()
	c.Database.Exec("DELETE FROM t WHERE id = 1")

	c.WantEvents("r t id=1 name='Ann'", "c t id=2 name='Bo'", "u t id=1 name='Al'", "d t id=2 name=null", "c t id=3 name='Bo'",
		"d t id=1 name=null")
}

//tier:long It runs a hand-written connector with real servers.
func TestChangesKeepTheirColumnsAfterSchemaChangesWhileDown(t *testing.T) {
	c := runningConnector(t, settings{resendsKey: "false"}, "CREATE TABLE b (id int PRIMARY KEY, x int, y int)")
	c.Stop()

	c.Database.Exec("INSERT INTO b VALUES (2, 3, 4)", "ALTER TABLE b RENAME x TO z", "ALTER TABLE b DROP y",
		"ALTER TABLE b ADD y text", "INSERT INTO b VALUES (5, 6, 'seven')")
	c.Start()

	c.WantEvents("c b id=2 x=3 y=4", "c b id=5 z=6 y='seven'")
}

//tier:long It runs a hand-written connector with real servers.
func TestTableWithoutKeyCanStillBeUpdated(t *testing.T) {
	c := runningConnector(t, settings{insertOnlyKey: "public.log"}, "CREATE TABLE log (n int)", "INSERT INTO log VALUES (1)")

	c.Database.Exec("INSERT INTO log VALUES (2)", "UPDATE log SET n = 3", "DELETE FROM log")

	c.WantEvents("r log n=1", "c log n=2")
}

//tier:long It runs a hand-written connector with real servers.
func TestNewTablesArePublishedAndRead(t *testing.T) {
	c := runningConnector(t, settings{insertOnlyKey: "public.log"})

	c.Database.Exec("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
	awaitEvents(t, c, 1)
	c.Database.Exec("CREATE TABLE log (n int); INSERT INTO log VALUES (2)")
	awaitEvents(t, c, 2)
	c.Database.Exec("INSERT INTO t VALUES (3)", "INSERT INTO log VALUES (4)")

	c.WantEvents("r t id=1", "r log n=2", "c t id=3", "c log n=4")
}

func awaitEvents(t *testing.T, c *pgtest.Connector, count int) {
	t.Helper()
	if err := c.Await(func() bool { return len(c.Events()) >= count }); err != nil {
		t.Fatalf("waiting for %d events: %v; there are %q", count, err, c.Events())
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantError fails the test unless there is an error that has each of the words.
func wantError(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !cdctest.ContainsWords(err.Error(), words) {
		t.Fatalf("got %v, want an error with the words %q", err, words)
	}
}

// awaitActivity waits until the task's status has each of the words.
func awaitActivity(t *testing.T, c *pgtest.Connector, words string) {
	t.Helper()
	if err := c.Await(func() bool { return cdctest.ContainsWords(c.Activity(), words) }); err != nil {
		t.Fatalf("waiting for a status with %q: %v; it is %q", words, err, c.Activity())
	}
}

// connectorOnOwnServer is like connectorFor, for a test that disturbs the whole server.
func connectorOnOwnServer(t *testing.T, options testenv.PostgresOptions, config settings, statements ...string) *pgtest.Connector {
	t.Helper()
	t.Parallel()

	db := pgtest.NewDatabase(t, testenv.StartPostgresWith(t, options))
	db.Exec(statements...)
	return pgtest.NewConnector(t, postgres.Source, db, config)
}

// moveTo points a stopped connector at another server.
func moveTo(c *pgtest.Connector, server *testenv.Postgres) {
	c.Database.Server, c.Config["database.port"] = server, strconv.Itoa(server.Port)
}

//tier:long It runs a hand-written connector with real servers.
func TestRestartAtEachOffsetRepeatsAndLosesNothing(t *testing.T) {
	tier.In(t, tier.Full)
	c := runningConnector(t, settings{"lsn.flush.mode": "manual", "provide.transaction.metadata": "true"},
		"CREATE TABLE t (id int PRIMARY KEY, pad text)", "ALTER TABLE t ALTER pad SET STORAGE PLAIN")
	first := len(c.Positions())

	// Each statement fills several buffers, and COPY gives many rows the same position.
	c.Database.Exec("INSERT INTO t SELECT i, repeat('x', 1000) FROM generate_series(1, 600) i",
		`COPY t FROM PROGRAM 'seq -f "%g,y" 1001 5000' (FORMAT csv)`,
		"UPDATE t SET id = -id WHERE id < 400; SELECT pg_logical_emit_message(true, 'p', 'm')")
	c.MustCatchUp()
	want, positions := describeRecords(c), slices.Clone(c.Positions())

	partial := 0
	for n := len(positions); n > first; n-- {
		if !strings.Contains(string(positions[n-1].Offset), "partial") {
			continue
		}
		partial++
		c.Crash(n)
		c.Start()
		c.MustCatchUp()
		if got := describeRecords(c); !slices.Equal(got, want) {
			t.Fatalf("after a restart at %s: got %d records, want %d, or other ones", positions[n-1].Offset, len(got), len(want))
		}
	}
	if partial < 3 {
		t.Errorf("only %d offsets were within a transaction", partial)
	}
}

// describeRecords returns what does not depend on the time of each record.
func describeRecords(c *pgtest.Connector) (lines []string) {
	for _, r := range c.Records() {
		lines = append(lines, fmt.Sprint(r.Topic, r.Op(), cdctest.FormatRow(r.Key), cdctest.Field(r.Value, "source", "sequence"),
			cdctest.FormatRow(cdctest.Field(r.Value, "transaction")), cdctest.Field(r.Value, "event_count")))
	}
	return lines
}

//tier:long It runs a hand-written connector with real servers.
func TestToastModes(t *testing.T) {
	large := strings.Repeat("x", 3000)
	for mode, want := range map[string]string{"placeholder": "'__debezium_unavailable_value'", "omit": "null", "fetch": "'" + large + "'"} {
		t.Run(mode, func(t *testing.T) {
			c := runningConnector(t, settings{"toast.mode": mode, "snapshot.mode": "no_data"},
				"CREATE TABLE t (id int PRIMARY KEY, body text)", "ALTER TABLE t ALTER body SET STORAGE EXTERNAL",
				"INSERT INTO t VALUES (1, '"+large+"')")

			c.Database.Exec("UPDATE t SET id = id")
			c.MustCatchUp()

			update := c.Records()[0]
			if got := cdctest.FormatRow(update.After()); got != "id=1 body="+want {
				t.Errorf("got %.100s, want the body %.100s", got, want)
			}
			if hasHeader := len(update.Headers) > 0; hasHeader != (mode != "fetch") {
				t.Errorf("got the headers %v", update.Headers)
			}
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestLargeValueFollowsItsRowToANewKey(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE t (id int PRIMARY KEY, body text)", "ALTER TABLE t ALTER body SET STORAGE EXTERNAL",
		"INSERT INTO t VALUES (1, repeat('x', 3000))")

	c.Database.Exec("UPDATE t SET id = 2")

	c.WantEvents("r t id=1 body='xxx...", "d t id=1 body=null", "c t id=2 body='xxx...")
}

func TestRenameDoesNotUncoverAMaskedColumn(t *testing.T) {
	for rename, newName := range map[string]string{"RENAME secret TO code": "public.t.code", "RENAME TO u": "public.u.secret"} {
		t.Run(rename, func(t *testing.T) {
			const key = "column.mask.with.3.chars"
			c := runningConnector(t, settings{key: "public.t.secret", resendsKey: "false"}, "CREATE TABLE t (id int PRIMARY KEY, secret text)")
			c.Stop()
			c.Database.Exec("ALTER TABLE t "+rename, "INSERT INTO "+strings.Split(newName, ".")[1]+" VALUES (1, 'hush')")

			c.Start()
			awaitActivity(t, c, "stay hidden "+newName+" "+key)
			c.MustCatchUp()

			if got := c.Events(); len(got) != 1 || !strings.HasSuffix(got[0], "='***'") {
				t.Errorf("got %q", got)
			}
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestSlotIsNamedAsInDebeziumUnderItsClassName(t *testing.T) {
	for class, want := range map[string]string{"io.debezium.connector.postgresql.PostgresConnector": "debezium", "postgres": "my_shop"} {
		t.Run(want, func(t *testing.T) {
			c := runningConnector(t, settings{"connector.class": class, "slot.name": "", "topic.prefix": "My-Shop"})

			if got := c.Database.Value("SELECT slot_name FROM pg_replication_slots WHERE database = current_database()"); got != want {
				t.Errorf("the slot is called %s", got)
			}
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTableThatWasFilledBeforeItWasStreamedIsRead(t *testing.T) {
	const filled = "CREATE %s (id int PRIMARY KEY); INSERT INTO %s VALUES (1); "
	for name, test := range map[string]struct{ publication, statements string }{
		"renamed":      {"ALL TABLES", fmt.Sprintf(filled, "TABLE staging", "staging") + "ALTER TABLE staging RENAME TO t"},
		"made logged":  {"ALL TABLES", fmt.Sprintf(filled, "UNLOGGED TABLE t", "t") + "COMMIT; ALTER TABLE t SET LOGGED"},
		"moved":        {"TABLES IN SCHEMA public", fmt.Sprintf(filled, "TABLE other.t", "other.t") + "ALTER TABLE other.t SET SCHEMA public"},
		"schema added": {"TABLE root", fmt.Sprintf(filled, "TABLE t", "t") + "COMMIT; ALTER PUBLICATION dbz_publication ADD TABLES IN SCHEMA public"},
		"filled in a subtransaction": {"TABLE root", `DO $$ BEGIN CREATE TABLE t (id int PRIMARY KEY);
			BEGIN INSERT INTO t VALUES (1); EXCEPTION WHEN others THEN END; ALTER TABLE root ATTACH PARTITION t DEFAULT; END $$`},
		"attached with its parent": {"TABLE root", `CREATE TABLE middle (id int PRIMARY KEY) PARTITION BY LIST (id);
			CREATE TABLE t PARTITION OF middle DEFAULT; COMMIT; INSERT INTO t VALUES (1); COMMIT; ALTER TABLE root ATTACH PARTITION middle DEFAULT`},
		"attached with its parent after a savepoint": {"TABLE root", `BEGIN; CREATE TABLE middle (id int PRIMARY KEY) PARTITION BY LIST (id);
			CREATE TABLE t PARTITION OF middle DEFAULT; SAVEPOINT s; INSERT INTO t VALUES (1); ALTER TABLE root ATTACH PARTITION middle DEFAULT; COMMIT`},
		"renamed after a savepoint": {"ALL TABLES", `BEGIN; CREATE TABLE staging (id int PRIMARY KEY);
			SAVEPOINT s; INSERT INTO staging VALUES (1); RELEASE s; ALTER TABLE staging RENAME TO t; COMMIT`},
		"schema renamed": {"ALL TABLES", `BEGIN; CREATE TABLE other.t (id int PRIMARY KEY); SAVEPOINT s; INSERT INTO other.t VALUES (1); RELEASE s;
			ALTER SCHEMA public RENAME TO old; ALTER SCHEMA other RENAME TO public; COMMIT`},
		"root added": {"TABLES IN SCHEMA other", `CREATE TABLE t PARTITION OF root DEFAULT; INSERT INTO t VALUES (1); COMMIT;
			ALTER PUBLICATION dbz_publication ADD TABLE root`},
		"attached": {"TABLE root", fmt.Sprintf(filled, "TABLE t", "t") + "ALTER TABLE root ATTACH PARTITION t DEFAULT"},
	} {
		t.Run(name, func(t *testing.T) {
			c := runningConnector(t, settings{"table.include.list": "public.t"},
				"CREATE SCHEMA other; CREATE TABLE root (id int PRIMARY KEY) PARTITION BY LIST (id)",
				"CREATE PUBLICATION dbz_publication FOR "+test.publication)
			c.Stop()

			c.Database.Exec(test.statements)
			c.Start()

			c.WantEvents("r t id=1")
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestChangesThatLeaveConsumersWithWrongRowsHaveAWarning(t *testing.T) {
	for statements, words := range map[string]string{
		"ALTER TABLE t RENAME TO old; ALTER TABLE u RENAME TO t":                                "public.t renamed earlier rows",
		"ALTER PUBLICATION dbz_publication DROP TABLE t":                                        "public.t out of its publication deleted",
		"ALTER PUBLICATION dbz_publication_insert DROP TABLE log; ALTER TABLE log SET UNLOGGED": "public.log out of its publication",
		"ALTER TABLE log REPLICA IDENTITY FULL":                                                 "public.log from now on earlier ones",
		"ALTER PUBLICATION dbz_publication SET (publish = 'insert, update')":                    "leaves out skipped.operations",

		"CREATE TABLE b (id varbit PRIMARY KEY)": "public.b leading zeros",
		"CREATE TABLE z (id timetz PRIMARY KEY)": "public.z offsets same key",
	} {
		t.Run(words, func(t *testing.T) {
			accepted := settings{insertOnlyKey: "public.log", onGapKey: "warn"}
			c := runningConnector(t, accepted, keyedTable, "CREATE TABLE u (LIKE t INCLUDING ALL); CREATE TABLE log AS SELECT 1 AS n")
			c.Stop()

			c.Database.Exec(statements)
			c.Start()

			awaitActivity(t, c, words)
			c.WantEvents("r log n=1")
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTableThatIsIncludedRightAfterItsCreationIsRead(t *testing.T) {
	c := runningConnector(t, settings{"table.include.list": "public.none"}, "CREATE PUBLICATION dbz_publication FOR ALL TABLES")
	c.Stop()
	c.Config["slot.check.interval.ms"] = "60000"
	c.Start()
	c.MustCatchUp()
	c.Database.Exec(keyedTable, "INSERT INTO t VALUES (1)")
	c.MustCatchUp()

	c.Config["table.include.list"] = "public.t"
	c.Restart()

	awaitEvents(t, c, 1)
	c.WantEvents("r t id=1")
}

//tier:long It runs a hand-written connector with real servers.
func TestTableThatIsStreamedAfterAGapHasAWarning(t *testing.T) {
	const words = "lasting public.t sent before deleted meanwhile"

	t.Run("it was not published", func(t *testing.T) {
		c := runningConnector(t, settings{onGapKey: "warn"}, keyedTable, "CREATE PUBLICATION dbz_publication")
		c.Database.Exec("ALTER PUBLICATION dbz_publication ADD TABLE t")
		awaitActivity(t, c, words)
	})

	t.Run("it was excluded", func(t *testing.T) {
		c := runningConnector(t, nil, keyedTable)
		for _, excluded := range []string{"public.t", ""} {
			c.Config["table.exclude.list"] = excluded
			c.Restart()
			c.MustCatchUp()
		}
		awaitActivity(t, c, words)
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestTablesThatAreCreatedWhileTheSlotWaitsAreReadOnce(t *testing.T) {
	tier.In(t, tier.Full)
	c := connectorOnOwnServer(t, testenv.PostgresOptions{}, settings{insertOnlyKey: "public.log"})
	open := c.Database.Session()
	open.Exec("BEGIN; SELECT txid_current()")
	c.Start()
	c.Database.Await("SELECT count(*) = 1 FROM pg_replication_slots")

	c.Database.Exec("CREATE TABLE log AS SELECT 1 AS n")
	open.Exec("COMMIT")

	c.Database.Await("SELECT count(*) = 1 FROM pg_publication_rel")
	awaitEvents(t, c, 1)
	c.Database.Exec("INSERT INTO log VALUES (2)")
	c.WantEvents("r log n=1", "c log n=2")
}

//tier:long It runs a hand-written connector with real servers.
func TestKeyKeepsItsOrderAfterALaterMigration(t *testing.T) {
	for _, migration := range []string{"ALTER id TYPE bigint", "REPLICA IDENTITY FULL"} {
		t.Run(migration, func(t *testing.T) {
			c := runningConnector(t, settings{resendsKey: "false"}, "CREATE TABLE t (id int, tenant int, PRIMARY KEY (tenant, id))")
			c.Stop()

			c.Database.Exec("INSERT INTO t VALUES (1, 2)", "ALTER TABLE t "+migration)
			c.Start()
			c.MustCatchUp()

			must(t, cdctest.CompareEvents(c.Events("key"), []string{"c t [tenant=2 id=1] id=1 tenant=2"}))
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestKeysThatAModeRoundsHaveAWarning(t *testing.T) {
	c := runningConnector(t, settings{"decimal.handling.mode": "double", "time.precision.mode": "connect"},
		"CREATE TABLE n (id numeric(20) PRIMARY KEY); CREATE TABLE at (id timestamp PRIMARY KEY)",
		"CREATE TABLE exact (a numeric(10, 2), b timestamp(3), PRIMARY KEY (a, b))")

	awaitActivity(t, c, "public.n decimal.handling.mode public.at time.precision.mode")
	if strings.Contains(c.Activity(), "public.exact") {
		t.Errorf("the status is %q", c.Activity())
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestKeyThatIsSentInAnotherFormHasAWarning(t *testing.T) {
	for _, test := range []struct {
		columns, migration, value string
		isSame                    bool
	}{
		{"id int PRIMARY KEY", "ALTER id TYPE bigint", "1", true},
		{"id varchar(5) PRIMARY KEY", "ALTER id TYPE text", "1", true},
		{"id numeric(10) PRIMARY KEY", "ALTER id TYPE numeric(12)", "1", true},
		{"id int PRIMARY KEY", "ALTER id TYPE text", "1", false},
		{"id int", "ADD PRIMARY KEY (id)", "1", false},
		{"id date PRIMARY KEY", "ALTER id TYPE timestamp", "now()", false},
		{"id timestamp(3) PRIMARY KEY", "ALTER id TYPE timestamp(6)", "now()", false},
		{"id numeric(10) PRIMARY KEY", "ALTER id TYPE numeric(12, 2)", "1", false},
		{"id char(5) PRIMARY KEY", "ALTER id TYPE varchar", "1", false},
		{"id int PRIMARY KEY, next int", "DROP id; ALTER TABLE t RENAME next TO id; ALTER TABLE t ADD PRIMARY KEY (id)", "1", false},
	} {
		t.Run(test.columns+" "+test.migration, func(t *testing.T) {
			c := runningConnector(t, settings{resendsKey: "false"}, "CREATE TABLE t ("+test.columns+"); ALTER TABLE t REPLICA IDENTITY FULL")

			c.Database.Exec("ALTER TABLE t "+test.migration, "INSERT INTO t VALUES ("+test.value+")")
			c.WantEvents("c t id=...")

			if hasWarning := strings.Contains(c.Activity(), "the key of a table has changed"); hasWarning == test.isSame {
				t.Errorf("the status is %q", c.Activity())
			}
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTableIsReadIfALongMigrationPublishesIt(t *testing.T) {
	tier.In(t, tier.Full)
	c := connectorOnOwnServer(t, testenv.PostgresOptions{}, settings{insertOnlyKey: "public.first", onGapKey: "warn"}, "CREATE TABLE first (n int)")
	c.Start()
	c.MustCatchUp()
	migration := c.Database.Session()
	migration.Exec("BEGIN", keyedTable, "INSERT INTO t VALUES (1)", "ALTER PUBLICATION dbz_publication ADD TABLE t")

	// This one is added later, and seen earlier.
	c.Database.Exec("ALTER PUBLICATION dbz_publication_insert DROP TABLE first")
	c.Database.Await("SELECT count(*) = 1 FROM pg_publication_rel")
	must(t, c.Await(func() bool { return strings.Contains(string(c.Offset()), "new-table") }))
	migration.Exec("COMMIT")

	awaitEvents(t, c, 1)
	c.WantEvents("r t id=1")
}

func TestColumnThatStillHasNullsIsNoKey(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := connectorOnOwnServer(t, testenv.PostgresOptions{Version: 18}, settings{insertOnlyKey: "public.t"},
		"CREATE TABLE t (k int UNIQUE); INSERT INTO t VALUES (NULL); ALTER TABLE t ADD NOT NULL k NOT VALID")

	c.Start()
	c.MustCatchUp()

	must(t, cdctest.CompareEvents(c.Events("key"), []string{"r t [null] k=null"}))
}

//tier:long It runs a hand-written connector with real servers.
func TestTableWithoutKeyThatIsCreatedWhileAViewOpensComesOnce(t *testing.T) {
	tier.In(t, tier.Full)
	c := connectorOnOwnServer(t, testenv.PostgresOptions{}, nil, keyedTable, "CREATE PUBLICATION dbz_publication FOR ALL TABLES")
	c.Config["slot.check.interval.ms"], c.Config[insertOnlyKey] = "60000", "public.log"
	c.Start()
	c.MustCatchUp()

	// A snapshot first waits for the transactions that are open, and its slot then for those that have begun since.
	first, second := c.Database.Session(), c.Database.Session()
	first.Exec("BEGIN; SELECT txid_current()")
	c.Signal("execute-snapshot", `{"type": "blocking", "data-collections": ["public.t"]}`)
	awaitActivity(t, c, "a snapshot waits")
	second.Exec("BEGIN; SELECT txid_current()")
	first.Exec("COMMIT")
	c.Database.Await("SELECT count(*) = 1 FROM pg_replication_slots WHERE temporary")
	c.Database.Exec("CREATE TABLE made (n int); ALTER TABLE made RENAME TO log; INSERT INTO log VALUES (1)")
	second.Exec("COMMIT")

	c.WantEvents("r log n=1")
}

//tier:long It runs a hand-written connector with real servers.
func TestLargeValueIsNotFetchedFromATableThatHasTakenTheName(t *testing.T) {
	c := runningConnector(t, settings{"slot.check.interval.ms": "60000"},
		"CREATE TABLE t (id int PRIMARY KEY, body text); ALTER TABLE t ALTER body SET STORAGE EXTERNAL; CREATE TABLE u (LIKE t INCLUDING ALL)",
		"INSERT INTO t VALUES (1, repeat('t', 3000)); INSERT INTO u VALUES (3, repeat('u', 3000))")
	awaitActivity(t, c, "streaming")

	c.Database.Exec("ALTER TABLE t RENAME TO old; ALTER TABLE u RENAME TO t", "UPDATE old SET id = 3")

	c.WantEvents("r t id=1...", "r u id=3...", "d old id=1...", "c old id=3 body='ttt...")
}

//tier:long It runs a hand-written connector with real servers.
func TestPartitionsThatAreNotFullySentUnderTheirRootHaveAWarning(t *testing.T) {
	const root = "CREATE TABLE root (id int PRIMARY KEY, u int NOT NULL) PARTITION BY LIST (id); "
	for words, statements := range map[string]string{
		"public.t unlogged": root + "CREATE UNLOGGED TABLE t PARTITION OF root DEFAULT",
		"incomplete public.root public.t": root + `CREATE TABLE t PARTITION OF root DEFAULT;
			CREATE UNIQUE INDEX other ON t (u); ALTER TABLE t REPLICA IDENTITY USING INDEX other`,
		"incomplete same key": "CREATE TABLE root (id int) PARTITION BY LIST (id); CREATE TABLE t PARTITION OF root (PRIMARY KEY (id)) DEFAULT",
	} {
		t.Run(words, func(t *testing.T) {
			awaitActivity(t, runningConnector(t, settings{"publish.via.partition.root": "true", onGapKey: "warn", insertOnlyKey: "public.root"}, statements), words)
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestWarningStaysAfterAPublicationHasLackedDeletes(t *testing.T) {
	c := runningConnector(t, settings{onGapKey: "warn"}, keyedTable)

	c.Database.Exec("ALTER PUBLICATION dbz_publication SET (publish = 'insert, update')")
	awaitActivity(t, c, "leaves out skipped.operations")
	c.Database.Exec("ALTER PUBLICATION dbz_publication SET (publish = 'insert, update, delete, truncate')")

	awaitActivity(t, c, "lasting left out for a while")
}

//tier:long It runs a hand-written connector with real servers.
func TestOldTableThatJoinsWithoutASnapshotHasAWarning(t *testing.T) {
	c := runningConnector(t, settings{"snapshot.mode": "no_data", "table.include.list": "public.u"}, keyedTable)

	c.Database.Exec("ALTER TABLE t RENAME TO u; INSERT INTO u VALUES (1)")

	awaitActivity(t, c, "only the changes from now on public.u")
}

//tier:long It runs a hand-written connector with real servers.
func TestRowsAreReadWhenASchemaLiftsTheirFilter(t *testing.T) {
	c := runningConnector(t, nil, keyedTable, "INSERT INTO t VALUES (20); CREATE PUBLICATION dbz_publication FOR TABLE t WHERE (id < 10)")

	c.Database.Exec("ALTER PUBLICATION dbz_publication ADD TABLES IN SCHEMA public")

	awaitEvents(t, c, 1)
	c.WantEvents("r t id=20")
}

// With REPLICA IDENTITY FULL, the stream does not say which columns are the key.
//
//tier:long It runs a hand-written connector with real servers.
func TestKeyIsNeverGuessedFromAnotherColumn(t *testing.T) {
	for name, test := range map[string]struct{ migration, key string }{
		"renamed":              {"RENAME id TO key", "[id=1]"},
		"renamed after a drop": {"DROP a; ALTER TABLE t RENAME id TO key", "[id=1]"},
		"all renamed":          {"RENAME a TO x; ALTER TABLE t RENAME id TO y; ALTER TABLE t RENAME b TO z", "[id=1]"},
		"in doubt":             {"DROP a; ALTER TABLE t RENAME id TO y; ALTER TABLE t RENAME b TO z", "[null]"},
	} {
		t.Run(name, func(t *testing.T) {
			c := runningConnector(t, settings{resendsKey: "false"}, "CREATE TABLE t (a int, id int PRIMARY KEY, b int); ALTER TABLE t REPLICA IDENTITY FULL")
			c.Stop()

			c.Database.Exec("INSERT INTO t VALUES (7, 1, 8)", "ALTER TABLE t "+test.migration)
			c.Start()
			c.MustCatchUp()

			must(t, cdctest.CompareEvents(c.Events("key"), []string{"c t " + test.key + " a=7 id=1 b=8"}))
			if test.key == "[null]" {
				awaitActivity(t, c, "public.t without a key")
			}
		})
	}
}

// Since version 18, the server refuses updates if a publication leaves out a generated column of the replica identity.
func TestGeneratedColumnsDoNotMakeUpdatesFail(t *testing.T) {
	tier.In(t, tier.Oracle)
	const table = `CREATE TABLE t (id int PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (2 * n) %s);
		ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1, 1); `
	const asAfterAnUpgrade = "CREATE PUBLICATION dbz_publication FOR TABLE t; COMMENT ON PUBLICATION dbz_publication IS 'Made by Penstock'"

	for name, test := range map[string]struct {
		statements string
		events     int
	}{
		"virtual":                        {fmt.Sprintf(table, "VIRTUAL"), 1},
		"stored":                         {fmt.Sprintf(table, "STORED"), 2},
		"stored, after an upgrade":       {fmt.Sprintf(table, "STORED") + asAfterAnUpgrade, 2},
		"stored, the user's publication": {fmt.Sprintf(table, "STORED") + "CREATE PUBLICATION dbz_publication", 1},
	} {
		t.Run(name, func(t *testing.T) {
			config := settings{"publication.autocreate.mode": "filtered"}
			if test.events == 1 {
				config[insertOnlyKey], config["column.exclude.list"] = "public.t", "public.t.twice"
			}
			c := connectorOnOwnServer(t, testenv.PostgresOptions{Version: 18}, config, test.statements)
			c.Start()
			c.MustCatchUp()

			c.Database.Exec("UPDATE t SET n = 2")

			c.WantEvents([]string{"r t id=1 n=1...", "u t id=1 n=2..."}[:test.events]...)
			if test.events == 1 {
				_, warnings := findings(t, c)
				wantFinding(t, warnings, "public.t only its inserts generated column twice")
			}
		})
	}
}

func TestAStalledTaskKeepsATableWithAGeneratedColumnInItsPublication(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := connectorOnOwnServer(t, testenv.PostgresOptions{Version: 18}, nil, createBigTable,
		"CREATE TABLE t (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id) STORED); ALTER TABLE t REPLICA IDENTITY FULL")
	begun, end := c.StallAfter(3)
	defer end()
	c.Start()
	<-begun
	const membership = "SELECT max(oid) FROM pg_publication_rel WHERE prrelid = 't'::regclass"
	before := c.Database.Value(membership)

	c.Database.Exec("ALTER PUBLICATION dbz_publication SET (publish_generated_columns = none)") // as after an upgrade

	c.Database.Await("SELECT pubgencols = 's' FROM pg_publication")
	if after := c.Database.Value(membership); after != before || before == "" {
		t.Errorf("the table's membership in the publication was %q, and is %q", before, after)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestLaterPartitionIsStreamedWhileItIsDetached(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE root (id int PRIMARY KEY) PARTITION BY LIST (id)")
	c.Database.Exec("CREATE TABLE t PARTITION OF root DEFAULT")
	c.Database.Await("SELECT count(*) = 1 FROM pg_publication_rel WHERE prrelid = 't'::regclass")

	c.Database.Exec("ALTER TABLE root DETACH PARTITION t; INSERT INTO t VALUES (1); ALTER TABLE root ATTACH PARTITION t DEFAULT")

	c.WantEvents("c t id=1")
}

//tier:long It runs a hand-written connector with real servers.
func TestSchemasThatAreSwappedByRenaming(t *testing.T) {
	c := runningConnector(t, settings{"schema.include.list": "live", "publication.autocreate.mode": "all_tables"},
		"CREATE SCHEMA live CREATE TABLE t (id int PRIMARY KEY); CREATE SCHEMA stage CREATE TABLE t (id int PRIMARY KEY)")
	c.Database.Exec("INSERT INTO live.t VALUES (1); INSERT INTO stage.t VALUES (2)")

	c.Database.Exec("ALTER SCHEMA live RENAME TO old; ALTER SCHEMA stage RENAME TO live")
	awaitEvents(t, c, 2)
	if c.Database.Server.Version < 17 { // only a new stream has the new names
		must(t, c.Await(func() bool { return strings.Count(strings.Join(c.LogLines(), "\n"), "reading the slot") >= 2 }))
	}
	c.Database.Exec("INSERT INTO old.t VALUES (3); INSERT INTO live.t VALUES (4)")

	awaitEvents(t, c, 3) // from version 17 on, the stream also names the table anew, so it is read once more
	must(t, cdctest.CompareEvents(c.Events()[:3], []string{"c live.t id=1", "r live.t id=2", "c live.t id=4"}))
	awaitActivity(t, c, "old.t renamed no delete events")
}

//tier:long It runs a hand-written connector with real servers.
func TestLargeValueIsFetchedForARowThatEntersARowFilter(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE t (id int PRIMARY KEY, body text); ALTER TABLE t ALTER body SET STORAGE EXTERNAL",
		"INSERT INTO t VALUES (1, repeat('x', 3000)); CREATE PUBLICATION dbz_publication FOR TABLE t WHERE (id > 10)")

	c.Database.Exec("UPDATE t SET id = 11")

	c.WantEvents("c t id=11 body='xxx...")
}

//tier:long It runs a hand-written connector with real servers.
func TestLargeValueIsNotFetchedFromAnotherColumn(t *testing.T) {
	c := runningConnector(t, settings{"snapshot.mode": "no_data", "column.exclude.list": "public.t.secret"},
		"CREATE TABLE t (id int PRIMARY KEY, body text, secret text); ALTER TABLE t ALTER body SET STORAGE EXTERNAL",
		"INSERT INTO t VALUES (1, repeat('x', 3000))")
	c.Database.Exec("ALTER TABLE t DROP secret") // a start would refuse a pattern without a column
	c.MustCatchUp()

	c.Database.Exec("UPDATE t SET id = 2; ALTER TABLE t DROP body, ADD secret text DEFAULT 'hush'")

	c.WantEvents("d t id=1...", "c t id=2 body='__debezium_unavailable_value'")
	awaitActivity(t, c, "could not be fetched")
}

//tier:long It runs a hand-written connector with real servers.
func TestTopicNamingStrategies(t *testing.T) {
	for strategy, want := range map[string]string{"Schema": "test.public.a_b", "SchemaUnicode": "test.public.a_u0024b", "Default": "test.a_b"} {
		t.Run(strategy, func(t *testing.T) {
			c := runningConnector(t, settings{"topic.naming.strategy": "io.debezium.schema." + strategy + "TopicNamingStrategy"},
				"CREATE TABLE a$b (n int PRIMARY KEY); INSERT INTO a$b VALUES (1)")

			if got := c.Records()[0].Topic; got != want {
				t.Errorf("got the topic %s, want %s", got, want)
			}
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestAnotherKeyHasAWarning(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL UNIQUE)")

	c.Database.Exec("ALTER TABLE t REPLICA IDENTITY USING INDEX t_n_key; INSERT INTO t VALUES (1, 1)")

	awaitActivity(t, c, `key has changed from [id] to [n]`)
}

//tier:long It runs a hand-written connector with real servers.
func TestFetchedValueIsNeverOlderThanItsTransaction(t *testing.T) {
	options := testenv.PostgresOptions{Settings: []string{"synchronous_standby_names=away", "synchronous_commit=local"}}
	c := connectorOnOwnServer(t, options, settings{"snapshot.mode": "no_data", "toast.mode": "fetch"},
		"CREATE TABLE t (id int PRIMARY KEY, body text); ALTER TABLE t ALTER body SET STORAGE EXTERNAL",
		"INSERT INTO t VALUES (1, repeat('old', 1000))")
	c.Start()
	c.MustCatchUp()

	writer := c.Database.Session()
	pid, ended := writer.Value("SELECT pg_backend_pid()"), make(chan error)
	go func() {
		ended <- writer.Try("SET synchronous_commit = on; UPDATE t SET body = repeat('new', 1000); UPDATE t SET id = id")
	}()
	must(t, c.Await(func() bool {
		return slices.ContainsFunc(c.Reports(), func(r cdctest.Report) bool { return strings.Contains(r.WaitingFor, "not yet visible") })
	}))
	c.Database.Exec("SELECT pg_cancel_backend(" + pid + ")")
	must(t, <-ended)

	c.WantEvents("u t id=1 body='newnew...", "u t id=1 body='newnew...")
}

//tier:long It runs a hand-written connector with real servers.
func TestTableInPublicationForAllTablesIsNotReadAgain(t *testing.T) {
	c := runningConnector(t, settings{"publication.autocreate.mode": "all_tables", insertOnlyKey: "public.copy"})

	c.Database.Exec("CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)", "CREATE TABLE copy AS TABLE t",
		"CREATE TABLE root (id serial PRIMARY KEY, body text) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF root DEFAULT; INSERT INTO root VALUES (1)")
	c.MustCatchUp()
	c.Restart()

	c.WantEvents("c t id=1", "c copy id=1", "c part id=1 body=null")
}

//tier:long It runs a hand-written connector with real servers.
func TestTableIsPublishedOnlyAfterTheOffsetKnowsThatItWasNot(t *testing.T) {
	c := runningConnector(t, settings{onGapKey: "warn"}, "CREATE TABLE t (id int PRIMARY KEY)")
	c.WithholdAcks(true)
	acknowledged := len(c.Positions())

	c.Database.Exec("ALTER PUBLICATION dbz_publication DROP TABLE t", "INSERT INTO t VALUES (1)")
	must(t, c.Await(func() bool { return !strings.Contains(string(c.Offset()), "streamed") }))
	c.Crash(acknowledged)
	c.WithholdAcks(false)
	c.Start()

	awaitEvents(t, c, 1)
	c.WantEvents("r t id=1")
}

//tier:long It runs a hand-written connector with real servers.
func TestAnotherPublicationIsUsedFromAViewOn(t *testing.T) {
	c := runningConnector(t, nil, "CREATE TABLE t (id int PRIMARY KEY)")
	c.Stop()
	c.Database.Exec("INSERT INTO t VALUES (1)")

	c.Config["publication.name"] = "other"
	c.Start()
	must(t, c.Await(func() bool { return strings.Contains(string(c.Offset()), "other") }))
	c.Database.Exec("DROP PUBLICATION dbz_publication", "INSERT INTO t VALUES (2)")

	c.WantEvents("c t id=1", "c t id=2")
}
