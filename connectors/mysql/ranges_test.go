package mysql_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// numbers is a derived table with the column n, from 0 to 99.
const numbers = "(WITH RECURSIVE s(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 99) SELECT n FROM s) numbers"

// beginStalledLoad starts the connector, and returns when the target is holding up the first range. end lets it go on.
func (f *fixture) beginStalledLoad(rules string) (_ replicas, end func()) {
	f.configureReplicas(rules)
	begun, end := f.StallRanges()
	f.Start()
	<-begun
	return replicas{cdctest.NewTables(f.Connector.Connector), f}, end
}

func TestRangesHaveEachRowOnceWhateverTheKey(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.Config["snapshot.chunk.size"] = "7"
		f.session.Exec(
			"CREATE TABLE pairs (a int, b varchar(9), v int, PRIMARY KEY (b, a))",
			"INSERT INTO pairs SELECT n DIV 3, ELT(n % 3 + 1, 'x', 'Y', 'é'), n FROM "+numbers,
			"CREATE TABLE texts (id varchar(40) COLLATE utf8mb4_general_ci PRIMARY KEY, v int) CHARSET utf8mb4",
			"INSERT INTO texts SELECT CONCAT(ELT(n % 4 + 1, 'a', 'B', '''', 'ö'), n * 37 % 101), n FROM "+numbers)
		r, end := f.beginStalledLoad("")

		f.session.Exec("UPDATE pairs SET a = -a - 1 WHERE v % 5 = 0", "DELETE FROM pairs WHERE v % 7 = 0",
			"UPDATE texts SET id = CONCAT('z', id) WHERE v % 5 = 0", "UPDATE texts SET v = -v")
		end()

		r.Sync()
		r.wantEqual("pairs", "texts")
		r.WantLoads("pairs", 1)
		if count := f.RangeCount(); count < 20 {
			t.Errorf("the tables were read in %d ranges", count)
		}
	})
}

func TestALoadBeginsAgainIfTheCollationOfItsKeyChanges(t *testing.T) {
	onBothServers(t, func(_ *testing.T, f *fixture) {
		f.Config["snapshot.chunk.size"] = "1"
		f.session.Exec("CREATE TABLE t (id varchar(9) COLLATE utf8mb4_general_ci PRIMARY KEY) CHARSET utf8mb4",
			"INSERT INTO t SELECT CONCAT(ELT(n % 4 + 1, 'a', 'B', 'c', 'D'), n) FROM "+numbers)
		r, end := f.beginStalledLoad("")

		f.session.Exec("ALTER TABLE t MODIFY id varchar(9) COLLATE utf8mb4_bin NOT NULL")
		end()

		r.Sync()
		r.wantEqual("t")
	})
}

// After the statement the table looks as before, so only the binlog tells that the masked values have another name.
func TestColumnsThatSwapTheirNamesDuringALoadStayMasked(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.Config["snapshot.chunk.size"] = "1"
		f.session.Exec("CREATE TABLE t (id int PRIMARY KEY, a varchar(20), b varchar(20))",
			"INSERT INTO t SELECT n, 'top secret', 'open' FROM "+numbers)
		r, endRanges := f.beginStalledLoad(`[{"match": "t", "mask": {"a": "hash"}}]`)
		streamStalled, endStream := f.StallAfter(0)
		<-streamStalled

		f.session.Exec("ALTER TABLE t CHANGE b a varchar(20) AFTER id, CHANGE a b varchar(20)")
		endRanges()
		endStream()

		r.Sync()
		r.WantNowhere("top secret")
		if rows := len(r.Table("t").Rows()); rows != 100 {
			t.Errorf("the replica has %d rows", rows)
		}
	})
}

// With semi-synchronous replication and no replica, a transaction is in the binlog long before queries see it.
func TestARangeWaitsForACommitThatIsOnlyLogged(t *testing.T) {
	tier.In(t, tier.Full)
	for name, c := range map[string]struct {
		flavor mysqltest.Flavor
		args   []string
	}{
		"with GTIDs":    {mysqltest.MySQL, nil},
		"without GTIDs": {mysqltest.MySQL, withoutGTIDs},
		"mariadb":       {mysqltest.MariaDB, []string{"--rpl-semi-sync-master-wait-point=AFTER_SYNC"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, prefix := newFixture(t, mysqltest.StartServer(t, c.flavor, c.args...)), "rpl_semi_sync_master"
			if c.flavor == mysqltest.MySQL {
				f.Server.NeedMySQL(t, "8.4", "the names of its plugins")
				f.session.Exec("INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'")
				prefix = "rpl_semi_sync_source"
			}
			r := f.replicate("", "CREATE TABLE t (id int PRIMARY KEY)")
			f.session.Exec(fmt.Sprintf("SET GLOBAL %s_timeout = 600000, GLOBAL %[1]s_enabled = ON", prefix))

			var writing sync.WaitGroup
			defer writing.Wait()
			release := sync.OnceFunc(func() { f.session.Exec("SET GLOBAL " + prefix + "_enabled = OFF") })
			defer release()
			writer := f.Server.Session(t)
			writing.Go(func() {
				if err := writer.Try("INSERT INTO " + f.database + ".t VALUES (1)"); err != nil {
					t.Error(err)
				}
			})
			testenv.Eventually(t, time.Minute, "the commit waits", func() bool { return f.counter(prefix+"_wait_sessions") != "0" })
			r.AwaitRows("t", "1") // a load that begins before this change replays it, and need not wait

			r.Tables.Signal(streamformat.Signal{Action: streamformat.ActionLoad})
			r.AwaitLoadWaiting("t", "not yet visible")
			release()

			r.Sync()
			r.Want("t", "id", "1")
			r.WantLoads("t", 2)
		})
	}
}

func TestAStalledRangeGivesWayToAlterTable(t *testing.T) {
	tier.In(t, tier.Full)
	onBothServers(t, func(_ *testing.T, f *fixture) {
		f.createBigTable()
		f.Config["snapshot.chunk.size"] = "5000"
		r, end := f.beginStalledLoad("")

		f.session.Exec("ALTER TABLE big ADD y int", "UPDATE big SET y = 1 WHERE id = 1000")

		end()
		r.Sync()
		r.wantEqual("big")
	})
}

func TestALockedTableHoldsUpOnlyItsOwnLoad(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		r := f.replicate("", "CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)")
		locker := f.Server.Session(t)
		locker.Exec("LOCK TABLES " + f.database + ".t WRITE")

		r.Tables.Signal(streamformat.Signal{Action: streamformat.ActionLoad})
		r.AwaitLoadWaiting("t", "another session has locked")
		f.session.Exec("CREATE TABLE later (id int PRIMARY KEY)", "INSERT INTO later VALUES (2)")
		r.AwaitRows("later", "2")

		locker.Exec("UNLOCK TABLES")
		r.Sync()
		r.WantState("t", connectapi.TableStreaming, "")
		r.wantEqual("t")
	})
}
