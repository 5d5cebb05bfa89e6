package mysql_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// withoutGTIDs are the arguments of a server that has MySQL's former defaults.
var withoutGTIDs = []string{"--gtid-mode=OFF", "--enforce-gtid-consistency=OFF"}

// counter returns one of the server's counters of statements.
func (f *fixture) counter(name string) string {
	return f.session.Query("SHOW GLOBAL STATUS LIKE '" + name + "'")[0][1]
}

// runLongStatement returns when a statement on a table of another database has run for two seconds. end ends it.
func (f *fixture) runLongStatement() (end func()) {
	f.session.Exec("CREATE DATABASE reports", "CREATE TABLE reports.r (id int PRIMARY KEY)", "INSERT INTO reports.r VALUES (1)")
	session := f.Server.Session(f.t)
	id := session.Query("SELECT CONNECTION_ID()")[0][0]

	var running sync.WaitGroup
	running.Go(func() { _ = session.Try("SELECT SLEEP(600) FROM reports.r") })
	testenv.Eventually(f.t, time.Minute, "the statement runs", func() bool {
		return len(f.session.Query("SELECT 1 FROM information_schema.processlist WHERE info LIKE '%SLEEP%' AND time >= 2 AND id = "+id)) > 0
	})

	end = sync.OnceFunc(func() {
		f.session.Exec("KILL QUERY " + id)
		running.Wait()
	})
	f.t.Cleanup(end)
	return end
}

// keepInserting inserts rows into a table over several sessions, until stop is called.
func (f *fixture) keepInserting(table string) (stop func()) {
	var writing sync.WaitGroup
	var isStopped atomic.Bool
	for writer := range 3 {
		session := f.Server.Session(f.t)
		writing.Go(func() {
			for n := 0; !isStopped.Load(); n++ {
				if err := session.Try(fmt.Sprintf("INSERT INTO %s.%s VALUES (%d, %d)", f.database, table, writer, n)); err != nil {
					f.t.Error(err)
					return
				}
			}
		})
	}

	stop = func() {
		isStopped.Store(true)
		writing.Wait()
	}
	f.t.Cleanup(stop)
	return stop
}

func TestNoLockIsAskedForWhileALongStatementRuns(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	f := newFixture(t, mysqltest.StartServer(t, mysqltest.MySQL))
	end := f.runLongStatement()
	flushes := f.counter("Com_flush")

	r := f.replicate("", "CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)")
	r.apply("CREATE TABLE later (n int)", "INSERT INTO later VALUES (1), (1)")
	r.wantEqual("t", "later")

	handWritten := f.newConnector(f.Server)
	handWritten.Config["snapshot.lock.timeout.ms"] = "600000"
	handWritten.Start()
	isWaiting := func(r cdctest.Report) bool { return strings.Contains(r.WaitingFor, "has run for") }
	if err := handWritten.Await(func() bool { return len(filter(handWritten.Reports(), isWaiting)) > 0 }); err != nil {
		t.Fatal(err)
	}
	if now := f.counter("Com_flush"); now != flushes {
		t.Errorf("the server has had %s FLUSH statements, and %s before", now, flushes)
	}

	end()
	handWritten.MustCatchUp()
	if f.counter("Com_flush") == flushes {
		t.Error("the hand-written connector has taken no lock")
	}
}

func TestAnIdleApplierDoesNotDelayTheSnapshotOfAReplica(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	primary := mysqltest.StartServer(t, mysqltest.MySQL)
	primary.Exec(t, "CREATE DATABASE other")
	f := newFixture(t, primary.StartReplica(t))
	f.Server.AwaitReplication(t, primary)
	f.session.Exec("CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)")
	testenv.Eventually(t, time.Minute, "the applier has been idle for two seconds", func() bool {
		return len(f.session.Query("SELECT 1 FROM information_schema.processlist WHERE state LIKE '%read all relay log%' AND time >= 2")) > 0
	})
	flushes := f.counter("Com_flush")

	f.run()

	if f.counter("Com_flush") == flushes {
		t.Error("the connector has taken no lock")
	}
}

func filter[T any](all []T, keeps func(T) bool) (kept []T) {
	for _, element := range all {
		if keeps(element) {
			kept = append(kept, element)
		}
	}
	return kept
}

func TestBusyTablesAreLoadedExactlyWithoutAGlobalLock(t *testing.T) {
	tier.In(t, tier.Full)
	for name, args := range map[string][]string{"with GTIDs": nil, "without GTIDs": withoutGTIDs} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, mysqltest.StartServer(t, mysqltest.MySQL, args...))
			flushes := f.counter("Com_flush")
			r := f.replicate("", "CREATE TABLE keyless (a int, b int)", "CREATE TABLE keyed (a int, b int, PRIMARY KEY (a, b))")

			for round := range 3 {
				stopKeyless, stopKeyed := f.keepInserting("keyless"), f.keepInserting("keyed")
				r.Signal(streamformat.Signal{Action: streamformat.ActionLoad})
				testenv.Eventually(t, time.Minute, "both tables are loaded again", func() bool {
					r.Fold()
					return r.Table("keyless").Loads >= round+2 && r.Table("keyed").Loads >= round+2
				})
				stopKeyless()
				stopKeyed()

				r.Sync()
				r.wantEqual("keyless", "keyed")
				r.apply("TRUNCATE keyless", "TRUNCATE keyed")
			}
			if now := f.counter("Com_flush"); now != flushes {
				t.Errorf("the server has had %s FLUSH statements, and %s before", now, flushes)
			}
		})
	}
}

// With semi-synchronous replication and no replica, a transaction is in the binlog long before queries see it.
func TestALoadWithoutGTIDsWaitsForCommitsThatAreOnlyLogged(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	f := newFixture(t, mysqltest.StartServer(t, mysqltest.MySQL, withoutGTIDs...))
	f.Server.NeedMySQL(t, "8.4", "the names of its plugins")
	f.session.Exec("CREATE TABLE t (id int PRIMARY KEY)", "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'",
		"SET GLOBAL rpl_semi_sync_source_timeout = 3000, GLOBAL rpl_semi_sync_source_enabled = ON")

	var writing sync.WaitGroup
	writer := f.Server.Session(t)
	writing.Go(func() { _ = writer.Try("INSERT INTO " + f.database + ".t VALUES (1)") })
	testenv.Eventually(t, time.Minute, "the commit waits for a replica", func() bool {
		return f.counter("Rpl_semi_sync_source_wait_sessions") != "0" || f.counter("Rpl_semi_sync_source_no_tx") != "0"
	})
	r := f.replicate("")
	writing.Wait()

	r.Sync()
	r.Want("t", "id", "1")
}

func TestViewsAreNamedAsNotReplicated(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.replicate("", "CREATE TABLE t (id int PRIMARY KEY)", "CREATE VIEW v AS SELECT * FROM t", "CREATE VIEW w AS SELECT 1")

		c := f.AwaitCondition(streamformat.CodeNotReplicated, connectapi.Subject{Table: f.database + ".v"})

		if want := f.expand("$db.v, $db.w are not replicated"); !strings.Contains(c.Message, want) {
			t.Errorf("the condition says %q, want %q", c.Message, want)
		}
	})
}

// createBigTable creates a table with more bytes than all buffers between the server and a target hold.
func (f *fixture) createBigTable() {
	f.session.Exec("CREATE TABLE big (id int PRIMARY KEY, v text)", "INSERT INTO big VALUES (0, REPEAT('x', 30000))")
	for count := 1; count < 1000; count *= 2 {
		f.session.Exec(fmt.Sprintf("INSERT INTO big SELECT id + %d, v FROM big", count))
	}
}

func TestAStalledLoadGivesWayToAlterTable(t *testing.T) {
	tier.In(t, tier.Full)
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.createBigTable()
		f.configureReplicas("")
		f.Config["snapshot.chunk.size"], f.Config[streamspec.LoadsKey] = "5000", "blocks"
		begun, end := f.StallAfter(3)
		f.Start()
		<-begun

		f.session.Exec("ALTER TABLE big ADD y int", "UPDATE big SET y = 1 WHERE id = 1000")

		end()
		r := replicas{cdctest.NewTables(f.Connector.Connector), f}
		r.Sync()
		r.wantEqual("big")
	})
}
