package mysql_test

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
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
		for _, suffix := range []string{tablestream.StateTopicSuffix, ".schema-history"} {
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
