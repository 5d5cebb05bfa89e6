package pipelines

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestAFilterOnABooleanTakesTheRowsThatMariaDBSelects(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	insert := func(rows string) { db.exec(forEachTable(2, "INSERT INTO # VALUES "+rows, ";")) }
	db.exec(forEachTable(2, "CREATE TABLE # (id INT PRIMARY KEY, private BOOLEAN NOT NULL)", ";"))
	insert("(1, true), (2, false), (3, 2)")
	p := newPipeline(db, sqlite)
	p.useFile(db, `{name: shop, source: {url: "SOURCE"}, targets: {copy: {url: "TARGET0"}}, tables: [
		{match: t2, where: "row.private != true"}, {match: t3, where: "row.private == false"},
		{match: t4, where: "row.id == '1'"}, {match: t5, where: "row.id != '1'"}]}`)

	p.expectFailure("t4: where compares column id, which has a number, with a text", "t5: where may let rows through")
	insert("(4, true), (5, false), (6, 2)")
	db.exec("DROP TABLE t5")
	p.once()

	for table, condition := range map[string]string{"t2": "private != true", "t3": "private = false"} {
		_, want := query(t, db.DB, "SELECT GROUP_CONCAT(id ORDER BY id SEPARATOR ' ') AS ids FROM "+table+" WHERE "+condition)
		expectRows(t, openTarget(t, p.targets[0]), "SELECT id FROM "+table+" ORDER BY id", want[0]["ids"])
	}
}

func TestADroppedShardIsNamedAndNeedsApproval(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	for _, n := range []string{"1", "2", "4"} {
		db.exec("CREATE TABLE orders_" + n + " (id INT PRIMARY KEY); INSERT INTO orders_" + n + " VALUES (" + n + ")")
	}
	s := startServer(db)
	copied := s.addSQLite("copy", "")
	s.file.Tables = []api.TableRule{{Match: "orders_*", To: "orders"}}
	s.apply()
	s.awaitIDs(copied, "orders", 3, 1+2+4)

	db.exec("ALTER TABLE orders_1 RENAME TO archive")
	s.awaitBarrier()
	s.awaitInStatus("has had the rows of public.orders_1,")
	s.awaitIDs(copied, "orders", 2, 2+4)

	t.Log("With schema_changes: pause, a new table needs no approval, but a dropped one does, also after a restart.")
	s.file.SchemaChanges = "pause"
	s.apply()
	db.exec("CREATE TABLE orders_8 (id INT PRIMARY KEY); INSERT INTO orders_8 VALUES (8)")
	s.awaitBarrier()
	s.awaitIDs(copied, "orders", 3, 2+4+8)
	must(t, s.Stop())
	db.exec("DROP TABLE orders_2")
	s.Start(t)
	if cause := s.awaitState("orders", api.TablePaused).Cause; !strings.Contains(cause, "lose the rows of public.orders_2,") {
		t.Errorf("the table is paused since %s", cause)
	}
	expectRows(t, copied, "SELECT id FROM orders ORDER BY id", "2 4 8")

	s.command("pipeline", "resume", "shop", "orders")
	s.awaitIDs(copied, "orders", 2, 4+8)
}

func TestADroppedShardOfOneServerIsNamed(t *testing.T) {
	tier.In(t, tier.Oracle)
	eu, us := newDatabase(t, mariaDB), newDatabase(t, mariaDB)
	f := newFleet(eu, us, sqlite, iceberg)
	f.rules = "tables: [{match: 'orders_*', to: orders}]\n"
	f.read("eu", "us")
	for _, name := range []string{"orders_2022", "orders_2023", "orders_2024"} {
		f.execOnAll("CREATE TABLE " + name + " (id INT PRIMARY KEY); INSERT INTO " + name + " VALUES (1), (2), (3)")
	}
	f.once()

	eu.exec("DROP TABLE orders_2022")
	f.expectRun("sync --once", 0, "orders@eu has had the rows of "+eu.name+".orders_2022,")

	f.rules += "schema_changes: pause\n"
	f.read("eu", "us")
	us.exec("RENAME TABLE orders_2023 TO orders_old")
	f.expectFailure("lose the rows of " + us.name + ".orders_2023,")
	expectRows(t, openTarget(t, f.targets[0]), "SELECT count(*) FROM orders WHERE _shard LIKE '%orders_202%'", "15")
}
