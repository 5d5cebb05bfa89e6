package mysql_test

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func TestAMigrationDoesNotCostAsMuchAsAllTables(t *testing.T) {
	const tables, migrations, maxDefinitionsPerMigration, maxBytesPerMigration = 300, 30, 30, 4000
	f := newFixture(t, mysqltest.StartServer(t, mysqltest.MariaDB)) // other tests must not add to its counters
	for i := range tables {
		f.session.Exec(fmt.Sprintf("CREATE TABLE t%d (id int PRIMARY KEY, v int)", i))
	}
	r := f.replicate("")

	count := func() (definitions, bytes int) {
		definitions, _ = strconv.Atoi(f.session.Query("SHOW GLOBAL STATUS LIKE 'Com_show_create_table'")[0][1])
		for _, suffix := range []string{streamformat.StateTopicSuffix, ".schema-history"} {
			for _, record := range f.Topic(f.Config["topic.prefix"] + suffix) {
				bytes += len(record.Value.Encoded())
			}
		}
		return definitions, bytes
	}
	f.Stop()
	definitionsBefore, bytesBefore := count()

	for i := 0; i < tables; i += tables / migrations {
		f.session.Exec(fmt.Sprintf("ALTER TABLE t%d ADD w int DEFAULT 7", i), fmt.Sprintf("INSERT INTO t%d (id) VALUES (1)", i))
	}
	f.Start()
	r.Sync()

	r.wantEqual("t0", "t290")
	r.WantLoads("t290", 1)
	definitions, bytes := count()
	definitions, bytes = (definitions-definitionsBefore)/migrations, (bytes-bytesBefore)/migrations
	t.Logf("a migration reads %d definitions, and stores %d bytes", definitions, bytes)
	if definitions == 0 || definitions > maxDefinitionsPerMigration || bytes == 0 || bytes > maxBytesPerMigration {
		t.Errorf("it may read 1 to %d definitions, and store 1 to %d bytes", maxDefinitionsPerMigration, maxBytesPerMigration)
	}
}

func TestAllForeignKeysAreOnlyCollectedAgainForATableWithCascades(t *testing.T) {
	const tables = 40
	f := newFixture(t, mysqltest.StartServer(t, mysqltest.MariaDB))
	for i := range tables {
		f.session.Exec(fmt.Sprintf("CREATE TABLE t%d (id int PRIMARY KEY, v int)", i))
	}
	r := f.replicate("")
	f.session.Exec("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON")

	for i := range tables {
		f.session.Exec(fmt.Sprintf("ALTER TABLE t%d ADD w int", i))
	}
	r.Sync()

	// Each collection begins with a query for this variable.
	const collections = "SELECT count(*) FROM mysql.general_log WHERE argument REGEXP 'innodb_native_foreign_key[s]'"
	if got := f.session.Query(collections)[0][0]; got != "0" {
		t.Errorf("the foreign keys were collected %s times", got)
	}

	f.session.Exec("ALTER TABLE t1 ADD FOREIGN KEY (v) REFERENCES t0 (id) ON DELETE CASCADE",
		"ALTER TABLE t0 ADD x int", "ALTER TABLE t1 ADD x int")
	if err := f.Await(func() bool { return f.session.Query(collections)[0][0] == "3" }); err != nil {
		t.Errorf("a new cascade and changes of its parent and its child must each be followed: %v", err)
	}
}
