package mysql_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:long These tests run hand-written connectors with real servers.

func TestSnapshotThatHangsCanBeStopped(t *testing.T) {
	for _, kind := range []string{"blocking", "incremental"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
			f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)")
			f.run("snapshot.mode", "no_data", "errors.max.retries", "0")
			f.signal("execute-snapshot", `{"type":"`+kind+`","data-collections":["$db.t"],"additional-condition":"SLEEP(99)"}`)
			const findQuery = "SELECT id FROM information_schema.processlist WHERE state = 'User sleep' AND info LIKE '%`$db`%'"
			testenv.Eventually(t, time.Minute, "the query hangs", func() bool { return len(f.session.Query(f.expand(findQuery))) > 0 })

			f.signal("stop-snapshot", "{}")
			f.awaitLog(1, "type=stop-snapshot")
			f.session.Exec("INSERT INTO t VALUES (2)")
			f.MustCatchUp()

			f.wantEvents("c id=2")
		})
	}
}

func TestSignalThatWouldOverfillTheOffsetIsRefused(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)")
	f.run()

	f.signal("execute-snapshot", `{"data-collections":["$db.t"],"additional-condition":"1 #`+strings.Repeat("<", 5<<20)+`"}`)

	f.awaitLog(1, "conditions are too long")
}

func TestSignalFileIsEmptiedOnlyIfItHasSignals(t *testing.T) {
	t.Parallel()
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)")
	path := filepath.Join(t.TempDir(), "signals.txt")
	wantContent := func(want string) {
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("the file has %q, %v; want %q", got, err, want)
		}
	}

	const other = `{"type":"service_account"}`
	f.must(os.WriteFile(path, []byte(other), 0o600))
	f.run("snapshot.mode", "no_data", "signal.enabled.channels", "file", "signal.file", path)
	f.awaitLog(1, "line 1 is not a signal")
	wantContent(other)

	signal := f.expand(`{"id":"1","type":"execute-snapshot","data":{"data-collections":["$db.t"]}}`)
	f.must(os.WriteFile(path, []byte(signal+"\n"), 0o600))
	f.awaitLog(1, "incremental snapshot of a table is done")
	f.wantEvents("r id=1")
	wantContent("")
}

func TestHugeResultOfAUsersStatementIsRefused(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.Config["database.initial.statements"] = f.expand("SELECT REPEAT('x', 1000000) FROM $db.seq_1_to_100")

	findings, err := f.Validate()

	if got := fmt.Sprint(findings, err); !strings.Contains(got, "more than 32 MiB") {
		t.Errorf("got %s", got)
	}
}
