package mysql_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

const (
	allTables   = `{"data-collections":["$db\\..*"]}`
	tableIsDone = "incremental snapshot of a table is done"
)

func TestIncrementalRowsAreNeverOlderThanTheLog(t *testing.T) {
	tier.In(t, tier.Full)
	onBothServers(t, testIncrementalUnderLoad)

	t.Run("without GTIDs", func(t *testing.T) {
		server := mysqltest.StartServer(t, mysqltest.MySQL, "--gtid-mode=OFF")
		testIncrementalUnderLoad(t, newFixture(t, server))

		withWatermarks := newFixture(t, server)
		withWatermarks.Config["signal.data.collection"] = withWatermarks.database + ".signals"
		testIncrementalUnderLoad(t, withWatermarks)
	})
}

// testIncrementalUnderLoad reads rows that were all sent before, so each must equal what the earlier events say.
func testIncrementalUnderLoad(t *testing.T, f *fixture) {
	load := &workload{server: f.Server, database: f.database, rows: 100, pause: time.Millisecond}
	load.createTables(t)
	f.run("incremental.snapshot.chunk.size", "5")
	stop := load.start(t, 3)

	f.signal("execute-snapshot", `{"data-collections":["$db.[abc]"]}`)
	f.awaitLog(len(workloadTables), tableIsDone)
	stop()

	rows := map[string]string{}
	for _, record := range f.Records() {
		key, row := record.Topic+cdctest.FormatRow(record.Key), cdctest.FormatRow(record.After())
		if cdctest.Field(record.Value, "source", "snapshot") == "incremental" && row != rows[key] {
			t.Fatalf("the snapshot has %s where the log has %s", row, rows[key])
		}
		rows[key] = row
	}
	f.wantEqualReplica(&cdctest.Replica{})
}

func TestIncrementalChunksContainEachRow(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		createTablesWithOddKeys(f.session)
		f.run("snapshot.mode", "no_data", "incremental.snapshot.chunk.size", "3", cdc.UnfitValuesKey, "warn")

		f.signal("execute-snapshot", allTables)
		f.awaitLog(len(f.session.Query("SHOW TABLES")), tableIsDone)

		f.wantEqualReplica(&cdctest.Replica{})
	})
}

func TestIncrementalSnapshotResumesAndObeysNoSignalTwice(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1), (2), (3)")
		f.run("snapshot.mode", "no_data", "incremental.snapshot.chunk.size", "1")
		f.signal("execute-snapshot", allTables)
		f.awaitLog(1, tableIsDone)
		f.crashAfter(1)

		f.session.Exec("ALTER TABLE t ADD v INT FIRST")
		f.run()
		f.awaitLog(2, tableIsDone)
		f.signal("log", `{"message":"the last signal"}`)
		f.awaitLog(1, "the last signal")

		f.wantEvents("r id=1", "r v=null id=2", "r v=null id=3")
	})
}

func TestIncrementalSnapshotIsPausedStoppedAndResumed(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.session.Exec("CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE b LIKE a", "INSERT INTO a VALUES (1)",
			"INSERT INTO b VALUES (2)", "CREATE TABLE signals (id INT, type TEXT, data TEXT)")
		f.run("snapshot.mode", "no_data", "signal.data.collection", "$db.signals", "table.exclude.list", "$db.signals",
			"notification.enabled.channels", "sink", "notification.sink.topic.name", "notes")

		f.session.Exec(f.expand(`INSERT INTO signals VALUES (1, 'execute-snapshot', '{"data-collections":["$db.[ab]"]}'), ` +
			`(2, 'pause-snapshot', NULL)`))
		f.MustCatchUp()
		f.Restart()
		f.MustCatchUp()
		f.wantEvents()

		f.signal("stop-snapshot", `{"data-collections":["$db.a"]}`)
		f.signal("resume-snapshot", "{}")
		f.awaitLog(1, tableIsDone)
		f.wantEvents("r id=2")

		var notes []any
		for _, record := range f.Records() {
			if cdctest.Field(record.Value, "aggregate_type") == "Incremental Snapshot" {
				notes = append(notes, cdctest.Field(record.Value, "type"))
			}
		}
		if got := fmt.Sprint(notes); got != "[STARTED PAUSED ABORTED RESUMED TABLE_SCAN_COMPLETED COMPLETED]" {
			t.Errorf("the notifications are %s", got)
		}
	})
}
