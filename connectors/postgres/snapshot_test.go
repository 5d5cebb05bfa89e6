package postgres_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// startWriter changes random rows of the table t, which has the columns id and n, until the result is called.
func startWriter(t *testing.T, db *pgtest.Database, rows int) (stop func()) {
	session, done := db.Session(), make(chan struct{})
	var running sync.WaitGroup

	running.Go(func() {
		for i := 0; ; i++ {
			id := i * 7919 % rows
			statement := []string{
				"UPDATE t SET n = n + 1 WHERE id = %d",
				"DELETE FROM t WHERE id = %d",
				"INSERT INTO t VALUES (%d / 2, 0) ON CONFLICT DO NOTHING",
				"UPDATE t SET id = -id WHERE id = %d AND NOT EXISTS (SELECT FROM t u WHERE u.id = -t.id)",
			}[i%4]
			if err := session.Try(fmt.Sprintf(statement, id) + "; SELECT pg_sleep(0.001)"); err != nil {
				t.Error(err)
				return
			}

			select {
			case <-done:
				return
			default:
			}
		}
	})
	return func() { close(done); running.Wait() }
}

const numberedRows = "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT i, 0 FROM generate_series(1, 2000) i"

func TestSnapshotUnderLoadFitsTheStream(t *testing.T) {
	for name, config := range map[string]settings{
		"one reader":   {},
		"four readers": {"snapshot.max.threads": "4", "snapshot.locking.mode": "shared"},
		"concurrent":   {"snapshot.concurrent": "true", "incremental.snapshot.chunk.size": "100"},
	} {
		t.Run(name, func(t *testing.T) {
			config["snapshot.chunk.size"] = "50"
			c := connectorFor(t, config, numberedRows)
			stop := startWriter(t, c.Database, 2000)

			c.Start()
			c.MustCatchUp()
			stop()

			if name == "concurrent" { // changes come before the rows that they belong to
				wantSameRows(t, c, "public.t")
			} else {
				c.WantTables("public.t")
			}
		})
	}
}

func TestSnapshotGoesOnAfterACrashAtEachChunk(t *testing.T) {
	for name, key := range map[string]string{"by key": "PRIMARY KEY", "by pages": ""} {
		t.Run(name, func(t *testing.T) {
			c := connectorFor(t, settings{"snapshot.chunk.size": "500", "snapshot.max.threads": "2", "lsn.flush.mode": "manual"},
				"CREATE TABLE t (id int "+key+"); INSERT INTO t SELECT generate_series(1, 2000); ANALYZE t")
			c.Config[insertOnlyKey] = "public.t"
			if key == "" && c.Database.Server.Version < 14 {
				testenv.SkipForVersion(t, "a table without a key is read in chunks only from PostgreSQL 14 on")
			}
			c.Start()
			c.MustCatchUp()

			resumed := 0
			for n := len(c.Positions()); n > 0; n-- {
				position := c.Positions()[n-1]
				if !strings.Contains(string(position.Offset), "after") {
					continue
				}
				resumed++
				c.Crash(n)
				c.Start()
				c.MustCatchUp()

				if got := len(c.Records()); got != 2000 {
					t.Fatalf("after a crash at row %d there are %d rows, want 2000", position.RecordsBefore, got)
				}
			}
			if resumed < 3 {
				t.Errorf("the snapshot has only %d offsets", resumed)
			}
		})
	}
}

func TestTableThatIsRotatedBeforeASnapshotReachesItIsRead(t *testing.T) {
	c := runningConnector(t, settings{"lsn.flush.mode": "manual"}, keyedTable, "INSERT INTO t VALUES (1)")
	c.Crash(1)
	if len(c.Records()) > 0 {
		t.Fatal("the first offset comes after a row")
	}

	c.Database.Exec("ALTER TABLE t RENAME TO old; CREATE TABLE t (id int PRIMARY KEY)")
	c.Start()

	c.WantEvents("r old id=1")
}

func TestSnapshotHasAllRowsIfTheOrderOfTheKeyChangesMeanwhile(t *testing.T) {
	c := connectorFor(t, settings{"snapshot.chunk.size": "2", "snapshot.max.threads": "1", "lsn.flush.mode": "manual"},
		`CREATE TABLE t (id text COLLATE "und-x-icu" PRIMARY KEY); INSERT INTO t VALUES ('a'), ('b'), ('C'), ('D'), ('e'), ('F')`)
	c.Start()
	c.MustCatchUp()
	afterFirstChunk := slices.IndexFunc(c.Positions(), func(p cdctest.Position) bool { return strings.Contains(string(p.Offset), "after") })
	c.Crash(afterFirstChunk + 1)

	c.Database.Exec(`ALTER TABLE t ALTER id TYPE text COLLATE "C"`) // capitals now come first
	c.Start()

	wantSameRows(t, c, "public.t")
}

func TestSnapshotOfATableWithoutKeyThatIsCutInItsFirstChunkHasAWarning(t *testing.T) {
	c := connectorFor(t, settings{insertOnlyKey: "public.t"}, "CREATE TABLE t AS SELECT i, repeat('x', 100) FROM generate_series(1, 10000) i")
	proxy := cdctest.StartProxy(t, c.Database.Server.Addr())
	c.Config["database.port"] = strconv.Itoa(proxy.Port)

	proxy.CutAfter(500_000)
	c.Start()

	awaitActivity(t, c, "public.t was interrupted twice")
}

func TestSignalThatStopsTheSnapshotOfANewTableHasAWarning(t *testing.T) {
	c := connectorOnOwnServer(t, testenv.PostgresOptions{}, settings{insertOnlyKey: "public.older,public.log"}, keyedTable, "CREATE TABLE older (n int)")
	c.Start()
	c.MustCatchUp()
	c.Database.Session().Exec("BEGIN", "INSERT INTO t VALUES (1)") // it holds up the snapshot
	c.Database.Exec("CREATE TABLE log AS SELECT 1 AS n")
	must(t, c.Await(func() bool { return strings.Contains(string(c.Offset()), "new-table") }))

	c.Signal("stop-snapshot", "{}")

	awaitActivity(t, c, "stopped the snapshot of new tables public.log")
}

func TestRowsOfUnreadTableWithoutKeyComeOnce(t *testing.T) {
	c := connectorFor(t, settings{"lsn.flush.mode": "manual", insertOnlyKey: "public.log"}, "CREATE TABLE log AS SELECT 1 AS n")
	c.Start()
	c.MustCatchUp()
	c.Crash(1)

	c.Database.Exec("INSERT INTO log VALUES (2)")
	c.Start()

	c.WantEvents("r log n=1", "r log n=2")
}

func TestSnapshotOnlyNeedsNoSlot(t *testing.T) {
	c := connectorFor(t, settings{"snapshot.mode": "initial_only"}, "CREATE TABLE t AS SELECT 1 AS n")

	c.Start()
	awaitEvents(t, c, 1)

	left := c.Database.Value("SELECT (SELECT count(*) FROM pg_publication) + count(*) FROM pg_replication_slots WHERE database = current_database()")
	if left != "0" {
		t.Errorf("there are %s slots and publications", left)
	}
}

func TestModeAlwaysAlsoSendsWhatWasDeletedMeanwhile(t *testing.T) {
	c := runningConnector(t, settings{"snapshot.mode": "always"}, "CREATE TABLE t (id int); ALTER TABLE t REPLICA IDENTITY FULL",
		"INSERT INTO t VALUES (1), (2)")
	c.Stop()
	c.Database.Exec("DELETE FROM t WHERE id = 1")

	c.Start()

	awaitEvents(t, c, 4)
	c.WantEvents("r t id=1", "r t id=2", "d t id=1", "r t id=2")
}

func TestStreamGoesOnWhileASnapshotWaitsForAnOpenTransaction(t *testing.T) {
	c := connectorOnOwnServer(t, testenv.PostgresOptions{}, nil, "CREATE TABLE t (id int PRIMARY KEY)")
	c.Start()
	c.MustCatchUp()
	open := c.Database.Session()
	open.Exec("BEGIN", "SELECT pg_current_xact_id()")

	c.Signal("execute-snapshot", `{"type": "blocking", "data-collections": ["public.t"]}`)
	awaitActivity(t, c, "waits open transactions process "+open.Value("SELECT pg_backend_pid()"))
	c.Database.Exec("INSERT INTO t VALUES (1)")
	awaitEvents(t, c, 1)
	open.Exec("COMMIT")

	awaitEvents(t, c, 2)
	c.WantEvents("c t id=1", "r t id=1")
}

// While a synchronous standby is away, a commit is in the stream, but queries still see the old row.
func TestChunkIsNeverOlderThanAStreamedChange(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run("restarts="+strconv.FormatBool(restarts), func(t *testing.T) {
			options := testenv.PostgresOptions{Settings: []string{"synchronous_standby_names=away", "synchronous_commit=local"}}
			c := connectorOnOwnServer(t, options, settings{"snapshot.mode": "no_data", "incremental.snapshot.chunk.size": "1"},
				"CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)")
			c.Start()
			c.MustCatchUp()

			writer := c.Database.Session()
			pid, ended := writer.Value("SELECT pg_backend_pid()"), make(chan error)
			go func() { ended <- writer.Try("SET synchronous_commit = on; UPDATE t SET n = 1 WHERE id = 2") }()
			awaitEvents(t, c, 1)
			if restarts {
				c.MustCatchUp()
				c.Restart()
			}
			if got := c.Database.Value("SELECT n FROM t WHERE id = 2"); got != "0" {
				t.Fatalf("queries see n=%s already", got)
			}

			c.Signal("execute-snapshot", `{"data-collections": ["public.t"]}`)
			awaitActivity(t, c, "incremental snapshot: waits transaction")
			c.Database.Exec("SELECT pg_cancel_backend(" + pid + ")") // the commit stays
			must(t, <-ended)

			awaitEvents(t, c, 3)
			c.WantEvents("u t id=2 n=1", "r t id=1 n=0", "r t id=2 n=1")
		})
	}
}

func TestChunkComesAfterTheAsynchronousCommitsThatItHasSeen(t *testing.T) {
	options := testenv.PostgresOptions{Settings: []string{"wal_writer_delay=1s"}}
	c := connectorOnOwnServer(t, options, settings{"snapshot.mode": "no_data"}, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
	c.Start()
	c.MustCatchUp()

	c.Database.Exec("SET synchronous_commit = off", "UPDATE t SET n = 1", "UPDATE t SET n = 2", "UPDATE t SET n = 3")
	c.Signal("execute-snapshot", `{"data-collections": ["public.t"]}`)

	awaitEvents(t, c, 4)
	c.WantEvents("u t id=1 n=1", "u t id=1 n=2", "u t id=1 n=3", "r t id=1 n=3")
}

func TestNewTableIsReadAfterItsEarlierWriters(t *testing.T) {
	c := connectorOnOwnServer(t, testenv.PostgresOptions{}, settings{"table.include.list": "public.none"}, "CREATE TABLE t (id int PRIMARY KEY)")
	c.Start()
	c.MustCatchUp()
	c.Stop()
	writer := c.Database.Session()
	writer.Exec("BEGIN", "INSERT INTO t VALUES (1)") // before the table is published, so the stream never has it

	c.Config["table.include.list"] = "public.t"
	c.Start()
	awaitActivity(t, c, "waits end of transaction public.t")
	writer.Exec("COMMIT")

	awaitEvents(t, c, 1)
	c.WantEvents("r t id=1")
}

func TestIncrementalSnapshotOnAStandby(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := connectorOnOwnServer(t, testenv.PostgresOptions{Version: 17}, settings{"snapshot.mode": "no_data", "incremental.snapshot.chunk.size": "100"},
		numberedRows, "CREATE PUBLICATION dbz_publication FOR TABLE t")
	standby := c.Database.Server.StartStandby(t, "hot_standby_feedback=on")
	c.Config["database.port"] = strconv.Itoa(standby.Port)

	c.Start()
	testenv.Eventually(t, c.Timeout, "the slot exists", func() bool {
		c.Database.Exec("SELECT pg_log_standby_snapshot()")
		return c.Offset() != ""
	})
	stop := startWriter(t, c.Database, 2000)
	c.Signal("execute-snapshot", `{"data-collections": ["public.t"]}`)
	awaitActivity(t, c, "incremental snapshot: finished")
	stop()

	wantSameRows(t, c, "public.t")
}

func TestNewTableOnAStandbyIsReadAfterItsEarlierWriters(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := connectorOnOwnServer(t, testenv.PostgresOptions{Version: 17}, nil, keyedTable, "CREATE PUBLICATION dbz_publication FOR TABLE t")
	standby := c.Database.Server.StartStandby(t, "hot_standby_feedback=on")
	c.Config["database.port"] = strconv.Itoa(standby.Port)
	await := func(what string, condition func() bool) {
		testenv.Eventually(t, c.Timeout, what, func() bool {
			c.Database.Exec("SELECT pg_log_standby_snapshot()") // a new slot on a standby waits for that
			return condition()
		})
	}
	c.Start()
	await("the slot exists", func() bool { return c.Offset() != "" })
	c.MustCatchUp()

	c.Database.Exec("CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (1)")
	writer := c.Database.Session()
	writer.Exec("BEGIN", "INSERT INTO later VALUES (2)") // before the table is published, so the stream never has it
	c.Database.Exec("ALTER PUBLICATION dbz_publication ADD TABLE later")
	await("the table is found", func() bool { return strings.Contains(string(c.Offset()), "later") || len(c.Records()) > 0 })
	writer.Exec("COMMIT")

	await("both rows are read", func() bool { return len(c.Records()) >= 2 })
	c.WantEvents("r later id=1", "r later id=2")
}

func TestIncrementalSnapshotCanBePausedAndResumed(t *testing.T) {
	c := runningConnector(t, settings{"snapshot.mode": "no_data", "incremental.snapshot.chunk.size": "500"}, numberedRows)
	lock := c.Database.Session()
	lock.Exec("BEGIN", "LOCK t")

	c.Signal("execute-snapshot", `{"data-collections": ["public.t"]}`)
	c.Signal("pause-snapshot", `{}`)
	awaitActivity(t, c, "incremental snapshot: paused")
	lock.Exec("ROLLBACK")
	c.Restart()
	c.Signal("resume-snapshot", `{}`)

	awaitEvents(t, c, 2000)
	c.WantTables("public.t")
}

func TestIncrementalSnapshotHasTheRowsWithoutASurrogateKey(t *testing.T) {
	c := runningConnector(t, settings{"snapshot.mode": "no_data", "incremental.snapshot.chunk.size": "1"},
		"CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 5), (2, NULL), (3, 5), (4, 1)")

	c.Signal("execute-snapshot", `{"data-collections": ["public.t"], "surrogate-key": "n"}`)

	awaitEvents(t, c, 4)
	c.WantTables("public.t")
}

// wantSameRows is like WantTables, for events in which a change may come before its row.
func wantSameRows(t *testing.T, c *pgtest.Connector, table string) {
	t.Helper()
	c.MustCatchUp()

	replica := &cdctest.Replica{HasPartialImages: true, AllowRepeats: true}
	must(t, replica.Apply(c.Records()...))
	must(t, c.Database.Compare(replica, table))
}
