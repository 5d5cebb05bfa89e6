package mysql_test

import (
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

//tier:long These tests run hand-written connectors with real servers.

func TestEachValueThatBecomesAnotherHasACondition(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.session.Exec("SET sql_mode = ''", "CREATE TABLE t (id INT PRIMARY KEY, required DATE NOT NULL, optional DATE, "+
			"u BIGINT UNSIGNED, late DATETIME NOT NULL)")
		f.run("time.precision.mode", "nanoseconds", "event.converting.failure.handling.mode", "warn")

		f.session.Exec("INSERT INTO t VALUES (1, '0000-00-00', '2024-00-10', 18446744073709551615, '9999-01-01')")

		for column, want := range map[string]connectapi.Condition{
			"required": {Code: "invalid-date", Severity: connectapi.SeverityDataLoss},
			"optional": {Code: "invalid-date", Severity: connectapi.SeverityInfo},
			"late":     {Code: "value-replaced", Severity: connectapi.SeverityDataLoss},
			"u": {
				Code:     "unsigned-overflow",
				Severity: connectapi.SeverityDataLoss,
				Remedy:   connectapi.Remedy{Action: connectapi.ActionConfigure},
			},
		} {
			got := f.AwaitCondition(want.Code, connectapi.Subject{Table: f.expand("$db.t"), Column: column})
			if got.Severity != want.Severity || got.Remedy.Action != want.Remedy.Action {
				t.Errorf("%s: got %+v", column, got)
			}
		}
	})
}

func TestConditionsOfATableNameTheirRemedy(t *testing.T) {
	t.Parallel()
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)")
	f.run("reload.after.schema.change", "false", "skipped.operations", "t")
	table := connectapi.Subject{Table: f.expand("$db.t")}

	f.session.Exec("TRUNCATE t", "ALTER TABLE t ADD m INT DEFAULT 5")

	if got := f.AwaitCondition("table-truncated", table); got.Remedy.Action != connectapi.ActionRebuildFromSnapshot {
		t.Errorf("got %+v", got)
	}
	if got := f.AwaitCondition("snapshot-needed", table); got.Remedy.Action != connectapi.ActionResync {
		t.Errorf("got %+v", got)
	}

	f.signal("execute-snapshot", `{"data-collections": ["$db.t"]}`)

	isDue := func(c connectapi.Condition) bool { return c.Code == "snapshot-needed" }
	f.must(f.Await(func() bool { return !slices.ContainsFunc(f.Conditions(), isDue) }))
}

func TestATableThatIsRenamedBackNeedsNoSnapshotOfItsOtherName(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)")
	f.run("reload.after.schema.change", "true")
	f.Stop()

	f.session.Exec("RENAME TABLE t TO t2", "RENAME TABLE t2 TO t")
	f.Start()
	f.must(f.Await(func() bool { return len(f.events()) == 2 }))

	f.wantEvents("r id=1", "r id=1")
	for _, c := range f.Conditions() {
		if c.Subject.Table == f.expand("$db.t2") && c.Remedy.Action != "" || c.Code == cdc.CodeSnapshotIncomplete {
			t.Errorf("the status has the condition %s: %s", c.Code, c.Message)
		}
	}
}
