package postgres_test

import (
	"fmt"
	"maps"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// beginStalledLoad starts a connector, and returns when the target is holding up the first range. end lets it go on.
func beginStalledLoad(t *testing.T, config settings, statements ...string) (_ replicas, end func()) {
	c := connectorFor(t, inRanges, statements...)
	maps.Copy(c.Config, config)
	begun, end := c.StallRanges()
	c.Start()
	<-begun
	return replicas{cdctest.NewTables(c.Connector), c, t}, end
}

// isolatedDatabase returns a database on a server of its own, for a test whose open transactions would hold up others.
func isolatedDatabase(t *testing.T, serverSettings ...string) *pgtest.Database {
	t.Parallel()
	return ownDatabase(t, serverSettings...)
}

func TestRangesHaveEachRowOnceWhateverTheKey(t *testing.T) {
	r, end := beginStalledLoad(t, settings{"snapshot.chunk.size": "7"},
		"CREATE TABLE pairs (a int, b text, v int, PRIMARY KEY (b, a))",
		"INSERT INTO pairs SELECT n / 3, (ARRAY['x', 'Y', 'é'])[n % 3 + 1], n FROM generate_series(0, 99) n",
		"CREATE TABLE texts (id text NOT NULL UNIQUE, v int PRIMARY KEY); ALTER TABLE texts REPLICA IDENTITY USING INDEX texts_id_key",
		"INSERT INTO texts SELECT (ARRAY['a', 'B', '''', '%'])[n % 4 + 1] || md5(n::text), n FROM generate_series(0, 99) n")

	r.c.Database.Exec("UPDATE pairs SET a = -a - 1 WHERE v % 5 = 0", "DELETE FROM pairs WHERE v % 7 = 0",
		"UPDATE texts SET id = 'z' || id WHERE v % 5 = 0", "UPDATE texts SET v = v + 1000")
	end()

	r.Sync()
	r.wantEqual("pairs", "texts")
	r.WantLoads("pairs", 1)
	if count := r.c.RangeCount(); count < 20 {
		t.Errorf("the tables were read in %d ranges", count)
	}
}

func TestColumnsThatSwapTheirNamesDuringALoadStayMasked(t *testing.T) {
	r, end := beginStalledLoad(t, settings{"snapshot.chunk.size": "1", "replica.rules": `[{"match": "t", "mask": {"a": "hash"}}]`},
		"CREATE TABLE t (id int PRIMARY KEY, a text, b text)",
		"INSERT INTO t SELECT n, 'top secret', 'open' FROM generate_series(1, 100) n")

	r.c.Database.Exec("ALTER TABLE t RENAME a TO c; ALTER TABLE t RENAME b TO a; ALTER TABLE t RENAME c TO b")
	end()

	r.Sync()
	r.WantNowhere("top secret")
	if rows := len(r.Table("t").Rows()); rows != 100 {
		t.Errorf("the replica has %d rows", rows)
	}
}

func TestALoadGoesOnWhenItsTableGetsOtherFiles(t *testing.T) {
	r, end := beginStalledLoad(t, settings{"snapshot.chunk.size": "1"},
		"CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t SELECT generate_series(1, 100)")

	r.c.Database.Exec("VACUUM FULL t")
	end()

	r.Sync()
	r.wantEqual("t")
	if count := r.c.RangeCount(); count != 101 {
		t.Errorf("the table was read in %d ranges, want one for each row and a last one", count)
	}
}

func TestALoadFindsAnArrayThatNeedsJSON(t *testing.T) {
	r := replicate(t, settings{"snapshot.chunk.size": "1"},
		"CREATE TABLE t (id int PRIMARY KEY, a int[])", "INSERT INTO t VALUES (1, '{1}'), (2, '{{1},{2}}'), (3, '{{3}}')")

	r.apply("INSERT INTO t VALUES (4, '{4}')")

	r.Want("t", "id,a", "1,[1]", "2,[[1],[2]]", "3,[[3]]", "4,[4]")
}

func TestALoadNamesTheStatementForRowLevelSecurity(t *testing.T) {
	c := connectorFor(t, settings{"replica.enabled": "true", "replica.loads": "ranges"})
	user := "owner_" + c.Database.Name
	c.Database.Exec("CREATE ROLE "+user+" LOGIN REPLICATION PASSWORD 'x'", "GRANT CREATE ON DATABASE "+c.Database.Name+" TO "+user,
		"CREATE TABLE t (id int PRIMARY KEY)", "ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY, OWNER TO "+user)
	c.Config["database.user"], c.Config["database.password"] = user, "x"
	c.Start()

	r := replicas{cdctest.NewTables(c.Connector), c, t}
	r.Sync()

	r.WantState("t", connectapi.TableFailed, "row-level security")
	r.WantState("t", connectapi.TableFailed, `Run ALTER ROLE "`+user+`" BYPASSRLS`)
}

func TestAStalledRangeGivesWayToAlterTable(t *testing.T) {
	tier.In(t, tier.Full)
	r, end := beginStalledLoad(t, settings{"snapshot.chunk.size": "5000"}, createBigTable)

	r.c.Database.Exec("SET lock_timeout = '30s'; ALTER TABLE big ADD y int", "UPDATE big SET y = 1 WHERE id = 1000")

	end()
	r.Sync()
	r.wantEqual("big")
}

// While a synchronous standby is away, a commit is in the stream, but queries still see the old row.
func TestARangeWaitsForACommitThatIsOnlyLogged(t *testing.T) {
	tier.In(t, tier.Full)
	for restarts, reason := range map[bool]string{false: "not yet visible", true: "the end of open transactions"} {
		t.Run("restarts="+strconv.FormatBool(restarts), func(t *testing.T) {
			db := isolatedDatabase(t, "synchronous_standby_names=away", "synchronous_commit=local")
			r := replicateIn(t, db, nil, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
			writer := db.Session()
			pid, ended := writer.Value("SELECT pg_backend_pid()"), make(chan error, 1)
			go func() { ended <- writer.Try("SET synchronous_commit = on; UPDATE t SET n = 1") }()
			r.AwaitRows("t", "1,1")
			if restarts {
				r.Sync()
				r.c.Restart()
			}

			r.Signal(streamformat.Signal{Action: streamformat.ActionLoad})
			r.AwaitLoadWaiting("t", reason)
			db.Exec("SELECT pg_cancel_backend(" + pid + ")") // the commit stays
			must(t, <-ended)

			r.Sync()
			r.Want("t", "id,n", "1,1")
			r.WantLoads("t", 2)
		})
	}
}

func TestAnOpenTransactionHoldsUpNoLoad(t *testing.T) {
	tier.In(t, tier.Full)
	db := isolatedDatabase(t)
	r := replicateIn(t, db, autoIdentity, "CREATE TABLE t (id int PRIMARY KEY)")
	open := db.Session()
	open.Exec("BEGIN", "INSERT INTO t VALUES (1)")

	r.apply("CREATE TABLE keyed (id int PRIMARY KEY); CREATE TABLE keyless (id int); INSERT INTO keyless VALUES (1), (1)")
	r.Signal(streamformat.Signal{Action: streamformat.ActionLoad, Topics: []string{r.c.Statuses()["t"].Topic}})
	r.Sync()
	open.Exec("COMMIT")

	r.Sync()
	r.wantEqual("t", "keyed", "keyless")
	r.WantLoads("t", 2)
}

func TestANewTableWaitsForRowsThatWereWrittenBeforeItWasPublished(t *testing.T) {
	tier.In(t, tier.Full)
	db := isolatedDatabase(t)
	r := replicateIn(t, db, nil, "CREATE TABLE t (id int PRIMARY KEY)")
	r.c.Stop()
	db.Exec("CREATE TABLE later (id int PRIMARY KEY)")
	open := db.Session()
	open.Exec("BEGIN", "INSERT INTO later VALUES (1)")

	r.c.Start()
	r.AwaitLoadWaiting("later", "the end of open transactions")
	db.Exec("INSERT INTO t VALUES (1)")
	r.AwaitRows("t", "1")
	open.Exec("INSERT INTO later VALUES (2)", "COMMIT")

	r.Sync()
	r.apply("INSERT INTO later VALUES (3)")
	r.wantEqual("later")
}

func TestABusyTableWithoutAKeyIsLoadedExactly(t *testing.T) {
	tier.In(t, tier.Full)
	db := isolatedDatabase(t)
	r := replicateIn(t, db, autoIdentity, "CREATE TABLE keyless (a int, b int)")

	for round := range 3 {
		var writing sync.WaitGroup
		var isStopped atomic.Bool
		stop := func() {
			isStopped.Store(true)
			writing.Wait()
		}
		t.Cleanup(stop)
		for writer := range round + 1 {
			session := db.Session()
			writing.Go(func() {
				for n := 0; !isStopped.Load(); n++ {
					if err := session.Try(fmt.Sprintf("INSERT INTO keyless VALUES (%d, %d)", writer, n)); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}

		r.Signal(streamformat.Signal{Action: streamformat.ActionLoad})
		testenv.Eventually(t, time.Minute, "the table is loaded again", func() bool {
			r.Fold()
			return r.Table("keyless").Loads >= round+2
		})
		stop()

		r.Sync()
		r.wantEqual("keyless")
		r.apply("TRUNCATE keyless")
	}
}

func TestALeafThatIsDetachedNoLongerWritesToItsRoot(t *testing.T) {
	r := replicate(t, autoIdentity, createEvents, "CREATE TABLE ev2 PARTITION OF ev FOR VALUES IN (2)")
	r.apply("INSERT INTO ev VALUES (2, 2, 'b')")

	r.apply("ALTER TABLE ev DETACH PARTITION ev2; INSERT INTO ev2 VALUES (3, 2, 'c')")
	r.apply("INSERT INTO ev2 VALUES (4, 2, 'd')", "INSERT INTO ev VALUES (5, 1, 'e')")

	r.wantEqual("ev", "ev2")
}
