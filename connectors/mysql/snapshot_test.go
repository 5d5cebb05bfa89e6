package mysql_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

//tier:long These tests run hand-written connectors with real servers.

// createTablesWithOddKeys creates tables whose keys are not ordered as their bytes or their texts are.
func createTablesWithOddKeys(session *mysqltest.Session) {
	session.Exec("SET sql_mode = 'ALLOW_INVALID_DATES'")
	for i, key := range [][2]string{
		{"VARCHAR(9)", `('a'), ('B'), ('ä2'), ('😀'), (''''), ('\\'), (''), ('z ')`},
		{"VARCHAR(9) COLLATE latin1_german2_ci", "('ad'), ('ä'), ('af'), ('B')"},
		{"CHAR(9) CHARSET utf16", "('a'), ('B'), ('c')"},
		{"VARBINARY(9)", "(0x00), (0x0000), (0xff), (''), (0x80)"},
		{"BIGINT UNSIGNED", "(0), (18446744073709551615), (18446744073709551614), (9223372036854775808)"},
		{"DECIMAL(40, 20)", "(-1), (1.00000000000000000001), (1.00000000000000000002)"},
		{"ENUM('z', '1', 'a')", "('z'), ('1'), ('a')"},
		{"SET('z', 'a')", "('z'), ('a'), ('z,a'), ('')"},
		{"BIT(64)", "(1), (256), (18446744073709551615)"},
		{"FLOAT", "(0.1), (0.2), (16777216), (16777218)"},
		{"DOUBLE", "(0.1), (1e300), (-1e-300)"},
		{"DATETIME(6)", "('0000-00-00'), ('2023-02-31'), ('2024-00-10'), ('2024-01-01 00:00:00.000001')"},
		{"TIMESTAMP", "(0), ('2024-01-01'), ('2024-10-27 01:30')"},
		{"TIME(2)", "('-838:00:00'), ('-00:00:00.01'), ('100:00:00')"},
		{"YEAR", "(0), (1999), (2000)"},
	} {
		table := fmt.Sprintf("t%02d", i)
		session.Exec(
			"CREATE TABLE "+table+" (k "+key[0]+" NOT NULL, n INT AUTO_INCREMENT UNIQUE, PRIMARY KEY (k, n))",
			"INSERT INTO "+table+" (k) VALUES "+key[1]+", "+key[1])
	}
}

func TestChunksContainEachRowOnce(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		createTablesWithOddKeys(f.session)

		f.run("snapshot.chunk.size", "1", "snapshot.max.threads", "3", cdc.UnfitValuesKey, "warn")

		f.wantEqualReplica(&cdctest.Replica{})
	})
}

func TestParallelSnapshotIsConsistentUnderLoad(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		load := &workload{server: f.Server, database: f.database, rows: 500, pause: 2 * time.Millisecond}
		load.createTables(t)
		stop := load.start(t, 3)

		f.run("snapshot.chunk.size", "20", "snapshot.max.threads", "4")
		stop()

		f.wantEqualReplica(&cdctest.Replica{})
	})
}

func TestSnapshotResumesAfterItsLastChunk(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.session.Exec("CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE b LIKE a",
			"INSERT INTO a VALUES (1), (2), (3), (4)", "INSERT INTO b VALUES (9)")
		f.run("snapshot.chunk.size", "2")
		f.crashAfter(2)

		f.session.Exec("DELETE FROM a WHERE id = 1", "ALTER TABLE a ADD v INT FIRST", "UPDATE a SET v = 7 WHERE id = 4",
			"RENAME TABLE b TO renamed")
		f.run()
		f.awaitLog(2, "snapshot is done")

		f.wantEvents("r id=1", "r id=2", "d null", "u v=7 id=4", "r v=null id=3", "r v=7 id=4", "r id=9")
	})
}

func TestTableIsReadAgainIfItsOrderHasChanged(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.session.Exec("CREATE TABLE t (id CHAR(1) COLLATE utf8mb4_bin PRIMARY KEY)", "INSERT INTO t VALUES ('B'), ('a')")
		f.run("snapshot.chunk.size", "1")
		f.crashAfter(1)

		f.session.Exec("ALTER TABLE t MODIFY id CHAR(1) COLLATE utf8mb4_general_ci")
		f.run()
		f.awaitLog(2, "snapshot is done")

		f.wantEvents("r id='B'", "r id='a'", "r id='B'")
	})
}

func TestColumnsThatAreSwappedDuringASnapshot(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.session.Exec("CREATE TABLE a (id INT PRIMARY KEY)", "INSERT INTO a VALUES (0)",
			"CREATE TABLE b (x INT, y INT)", "INSERT INTO b VALUES (1, 2)", "DO GET_LOCK('go on', 0)")
		f.Config["snapshot.select.statement.overrides"] = f.database + ".a"
		f.Config[f.expand("snapshot.select.statement.overrides.$db.a")] = f.expand("SELECT * FROM $db.a WHERE GET_LOCK('go on', 60)")
		f.Start()
		if err := f.Await(func() bool { return len(f.Positions()) > 0 }); err != nil {
			t.Fatal(err)
		}

		f.session.Exec("ALTER TABLE b RENAME COLUMN x TO y, RENAME COLUMN y TO x", "DO RELEASE_LOCK('go on')")
		f.awaitLog(1, "snapshot is done")

		f.wantEvents("r id=0", "r y=1 x=2")
	})
}

func TestFirstAndLastRowsAreMarked(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.session.Exec("CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE b LIKE a", "CREATE TABLE c LIKE a",
			"INSERT INTO a VALUES (1), (2), (3)", "INSERT INTO b VALUES (1), (2)")

		f.run("snapshot.chunk.size", "1", "snapshot.max.threads", "2", "snapshot.include.collection.list", "$db.*")

		var got []any
		for _, record := range f.Records() {
			got = append(got, cdctest.Field(record.Value, "source", "snapshot"))
		}
		if want := []any{"first", "true", "last_in_data_collection", "first_in_data_collection", "last"}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestBlockingSnapshotSurvivesABadCondition(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.session.Exec("CREATE TABLE t (id INT)", "INSERT INTO t VALUES (1), (2)")
		f.run("snapshot.mode", "no_data")

		for _, condition := range []string{"nothing = 1", "SELECT * FROM $db.t WHERE id = 2"} {
			f.signal("execute-snapshot", `{"type":"blocking","data-collections":["$db.t"],"additional-condition":"`+condition+`"}`)
		}
		f.awaitLog(1, "a signal has failed")
		f.awaitLog(1, "snapshot of a table is done")

		f.wantEvents("r id=2")
	})
}

func TestJSONIsTheSameInASnapshotAndInAChange(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MySQL))
	const insert = "INSERT INTO t VALUES (JSON_ARRAY(1e0, 10, 0.5e0, CHAR(31 USING utf8mb4)))"
	f.session.Exec("CREATE TABLE t (j json)", insert)
	f.run()

	f.session.Exec(insert)
	f.MustCatchUp()

	if events := f.events(); len(events) != 2 || events[0][1:] != events[1][1:] {
		t.Errorf("got %q", events)
	}
}
