package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

func TestOneCallReloadsAMySQLTable(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE again; CREATE TABLE again.t (id INT PRIMARY KEY); INSERT INTO again.t VALUES (1), (2)")
	s := server(t, "file", "mysql")
	source := mysqlSource(db, "shop", "again", config{"database.server.name": "shop"}) // as in Debezium 1
	delete(source, "topic.prefix")
	s.Create(t, "shop", source)
	s.Create(t, "file", fileSink(filepath.Join(s.Dir, "out"), "lines"))

	testenv.Eventually(t, 30*time.Second, "the status shows the activity", func() bool {
		info, err := s.Client().Status(t.Context(), "shop")
		return err == nil && len(info.Tasks) == 1 && strings.HasPrefix(info.Tasks[0].Activity, "streaming")
	})
	if topics, err := kadm.NewClient(client(t, s)).ListTopics(t.Context()); err != nil || topics.Has("shop-signal") {
		t.Errorf("the signal topic exists before the first signal (%v)", err)
	}
	if log := s.Log(); strings.Contains(log, "shop-signal") || strings.Contains(log, "bytes behind") {
		t.Errorf("the missing topic or the activity is in the log:\n%s", log)
	}

	if id := newShell(t, s.REST, s.Broker).expect(0, "connector snapshot shop again.t --wait 0 -o name"); id == "-\n" {
		t.Fatal("the signal has no id")
	}

	for _, record := range newTap(t, s, "shop.again.t").count(t, 30*time.Second, 4)[2:] {
		if !strings.Contains(string(record.Value), `"snapshot":"incremental"`) {
			t.Errorf("not from an incremental snapshot: %s", record.Value)
		}
	}

	for name, want := range map[string]int{"file": 400, "none": 404} {
		if a := call(t, s, "POST", "/connectors/"+name+"/signals", `{"type":"log"}`); a.code != want {
			t.Errorf("a signal to %s: got %d %s, want %d", name, a.code, a.body, want)
		}
	}
}

func TestSnapshotCommandTellsWhetherTablesAreCaptured(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE asked; CREATE TABLE asked.t (id INT PRIMARY KEY)")
	s := server(t, "mysql")
	s.Create(t, "asked", mysqlSource(db, "asked", "asked", nil))
	sh := newShell(t, s.REST, s.Broker)

	sh.expect(4, "connector snapshot asked mysql.db", "matches no captured table")
	sh.expect(4, "connector snapshot asked asked.t asked.typo", `["asked.typo"] matches no`)
	sh.expect(0, "connector snapshot asked asked.t --blocking")

	sh.expect(0, "connector stop asked --wait 1m")
	sh.expect(6, "connector snapshot asked asked.t --wait 1ms", "is stored")
}
