package mysql_test

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestPtOnlineSchemaChangeSendsNoHiddenValues(t *testing.T) {
	tier.In(t, tier.Full)
	program := testenv.Program(t, "percona-toolkit", "pt-online-schema-change")

	testMigrationTool(t, func(f *fixture, alter string) {
		dsn := "h=127.0.0.1,u=root,P=" + strconv.Itoa(f.Server.Port) + ",D=" + f.database + ",t=customer"
		tool := exec.CommandContext(f.t.Context(), program, "--no-version-check", "--recursion-method=none", "--no-check-alter",
			"--max-load=Threads_running=1000", "--critical-load=Threads_running=1000", "--execute", "--alter", alter, dsn)
		if output, err := tool.CombinedOutput(); err != nil {
			f.t.Fatalf("%v: %s", err, output)
		}
	})
}

// This test does not run gh-ost, but statements like those that it sends.
func TestGhostStatementsSendNoHiddenValues(t *testing.T) {
	testMigrationTool(t, func(f *fixture, alter string) {
		f.exec("create /* gh-ost */ table `$db`.`_customer_ghc` (id serial, hint varchar(64), value varchar(4096))",
			"create /* gh-ost */ table `$db`.`_customer_gho` like `$db`.`customer`",
			"alter /* gh-ost */ table `$db`.`_customer_gho` "+alter,
			"insert /* gh-ost */ into _customer_ghc (hint, value) values ('state', 'GhostTableMigrated')")

		var columns []string
		for _, column := range f.session.Query("SHOW COLUMNS FROM _customer_gho")[:4] {
			columns = append(columns, column[0])
		}
		f.exec("insert /* gh-ost */ ignore into _customer_gho ("+strings.Join(columns, ", ")+") select * from customer",
			"create /* gh-ost */ table `$db`.`_customer_del` (id int auto_increment primary key) comment='ghost-cut-over-sentry'",
			"drop /* gh-ost */ table if exists `$db`.`_customer_del`",
			"rename /* gh-ost */ table `$db`.`customer` to `$db`.`_customer_del`, `$db`.`_customer_gho` to `$db`.`customer`",
			"drop /* gh-ost */ table if exists `$db`.`_customer_ghc`")
	})
}

// testMigrationTool lets a tool alter a table with an excluded and a masked column.
func testMigrationTool(t *testing.T, migrate func(f *fixture, alter string)) {
	for name, test := range map[string]struct{ alter, row string }{
		"add":    {"ADD note VARCHAR(20)", "id=1 name='later' phone='***' note=null"},
		"rename": {"CHANGE card pan VARCHAR(20), CHANGE phone tel VARCHAR(20)", "id=1 name='later' tel='***'"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
			f.exec("CREATE TABLE customer (id INT PRIMARY KEY, name VARCHAR(20), card VARCHAR(20), phone VARCHAR(20))",
				"INSERT INTO customer SELECT seq, 'Ann', '"+secret+"', '"+secret+"' FROM seq_1_to_50")
			f.run("column.exclude.list", "$db.customer.card", maskKey, "$db.customer.phone", "reload.after.schema.change", "true",
				"include.schema.changes", "true")

			migrate(f, test.alter)
			f.awaitLog(1, tableIsDone)
			f.Restart()
			f.exec("UPDATE customer SET name = 'later' WHERE id = 1")

			f.awaitEvent("u customer " + test.row)
			f.wantNoSecret()
			for _, record := range f.Records() {
				if record.Op() != "" && record.Table() != f.database+".customer" {
					t.Fatalf("got an event of table %s", record.Table())
				}
			}
		})
	}
}
