package pipelines

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run pipelines or copies into other targets than search and lakes.

func TestNoPipelineOverwritesTheTablesOfACutover(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1)")
	p, copies := newFullPipeline(db, postgres, mariaDB, sqlite)
	p.args = append(p.args, "--adopt")
	p.once()
	p.cutOver(0, "is cut over")

	for _, copied := range copies {
		copied.exec("INSERT INTO " + copied.schema + "orders VALUES (50)")
	}
	must(t, os.RemoveAll(filepath.Join(p.folder, "state")))
	plan := p.plan()
	code, printed := p.tryOnce()

	expectActions(t, plan, "orders:pause:pause:pause")
	for _, copied := range copies {
		expectRows(t, copied.DB, "SELECT id FROM "+copied.schema+"orders ORDER BY id", "1 50")
	}
	if code != 1 || !strings.Contains(printed, `DELETE FROM "public"."_penstock_cutover" WHERE name = 'orders'`) {
		t.Fatalf("sync --adopt has exited with %d, and should name the statement that removes the mark", code)
	}
	expectRows(t, copies[0].DB, "SELECT to_regclass('_penstock_tables')", "NULL")

	// The statement in the plan gives the table up.
	for name, planned := range plan.Tables[0].Targets {
		_, statement, _ := strings.Cut(planned.Cause, "in the target: ")
		copied := map[string]*sqlTarget{"postgres": copies[0], "mysql": copies[1], "sqlite": copies[2]}[name]
		copied.exec(statement)
	}
	p.once()
	expectEqual(db, p.targets...)
}

func TestNoSourceReplicatesTheMarkOfACutover(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			db.exec("CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1)",
				"CREATE TABLE _penstock_cutover (name VARCHAR(64) PRIMARY KEY, cut_over_at TEXT)",
				"INSERT INTO _penstock_cutover VALUES ('orders', 'then')")
			p, copies := newSQLPipeline(db, sqlite)

			p.once()

			expectRows(t, copies[0].DB, "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY 1", "_penstock_tables orders")
		})
	}
}
