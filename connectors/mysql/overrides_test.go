package mysql_test

import (
	"testing"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

//tier:long These tests run hand-written connectors with real servers.

// runWithOverride starts a connector whose first snapshot sends one of the two rows of table t.
func runWithOverride(t *testing.T) *fixture {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1), (2)")
	f.run("reload.after.schema.change", "true",
		"snapshot.select.statement.overrides", "$db.t",
		"snapshot.select.statement.overrides.$db.t", "SELECT * FROM $db.t WHERE id = 1")
	return f
}

func TestSchemaChangeSendsNoRowsThatAnOverrideLeavesOut(t *testing.T) {
	for name, statement := range map[string]string{
		"new column":       "ALTER TABLE t ADD n INT DEFAULT 5",
		"new name":         "RENAME TABLE t TO u",
		"new name in hops": "RENAME TABLE t TO hop, hop TO u",
	} {
		t.Run(name, func(t *testing.T) {
			f := runWithOverride(t)

			f.session.Exec(statement)
			f.awaitLog(1, "is not sent again after its schema change, since snapshot.select.statement.overrides")

			f.wantEvents("r id=1")
		})
	}
}

func TestBlockingSnapshotUsesTheOverride(t *testing.T) {
	f := runWithOverride(t)

	f.signal("execute-snapshot", `{"type":"blocking","data-collections":["$db.t"]}`)
	f.awaitLog(2, "snapshot is done")

	f.wantEvents("r id=1", "r id=1")
}

func TestIncrementalSnapshotWarnsThatItIgnoresTheOverride(t *testing.T) {
	f := runWithOverride(t)

	f.signal("execute-snapshot", allTables)
	f.awaitLog(1, "does not use snapshot.select.statement.overrides")
	f.awaitLog(1, tableIsDone)

	f.wantEvents("r id=1", "r id=1", "r id=2")
}
