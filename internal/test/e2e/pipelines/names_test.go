package pipelines

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// loseState removes the data directory of a pipeline that does not run.
func (p *pipeline) loseState() {
	must(p.t, os.RemoveAll(filepath.Join(p.folder, "state")))
}

func TestColumnsKeepTheirNamesWhenTheirTableIsCreatedAgain(t *testing.T) {
	tier.In(t, tier.Full)
	const file = `{name: shop, source: {url: 'SOURCE'}, targets: {
  a: {url: 'TARGET0', names: snake_case, adopt: true},
  b: {url: 'TARGET1', names: snake_case, adopt: true, mode: soft_delete}}}`
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE t (id INT PRIMARY KEY, "unitPrice" TEXT); INSERT INTO t VALUES (1, 'old')`)
	p := newPipeline(db, postgres, sqlite)
	p.useFile(db, file)
	p.mayHaveGaps = true // after each adoption
	p.once()
	db.exec("ALTER TABLE t ADD unit_price TEXT; UPDATE t SET unit_price = 'new'")
	mirror, softDeletes := openTarget(t, p.targets[0]), openTarget(t, p.targets[1])
	expectNames := func(want string) {
		t.Helper()
		p.once()
		expectRows(t, mirror, "SELECT unit_price, unit_price_2 FROM t", want)
		expectRows(t, softDeletes, "SELECT unit_price, unit_price_2 FROM t", "old,new")
	}
	expectNames("old,new")

	p.targets[0].exec("DROP TABLE t; DROP TABLE _penstock_tables") // as in a lake, whose tables have their states
	db.exec("ALTER TABLE t ALTER id TYPE TEXT")
	expectNames("old,new")

	p.loseState()
	expectNames("old,new")

	p.loseState()
	p.targets[0].exec("DROP TABLE t; DROP TABLE _penstock_tables")
	expectNames("new,old")
	p.expectOutput("unit_price is named unit_price, and unitPrice is named unit_price_2")
}

func TestATableKeepsItsNameWhenItsSourceSpellsItDifferently(t *testing.T) {
	tier.In(t, tier.Full)
	const file = `{name: shop, source: {url: 'SOURCE'}, targets: {
  a: {url: 'TARGET0', names: snake_case, adopt: true, mode: history}, b: {url: 'TARGET1', adopt: true}}}`
	db := newDatabase(t, mariaDB)
	create := func(name string, id int) {
		db.exec(fmt.Sprintf("CREATE TABLE %s (id INT PRIMARY KEY); INSERT INTO %[1]s VALUES (%d)", name, id))
	}
	for i, name := range []string{"Orders", "OrderItems", "Carts", "users"} {
		create(name, i+1)
	}
	p := newPipeline(db, sqlite, sqlite)
	p.useFile(db, file)
	p.once()

	create("Users", 5) // it gets a hash, although a new pipeline would find it first
	db.exec("RENAME TABLE Orders TO orders", "RENAME TABLE OrderItems TO order_items",
		"RENAME TABLE Carts TO passing", "RENAME TABLE passing TO carts", "INSERT INTO orders VALUES (9)")
	p.once()

	history, mirror := openTarget(t, p.targets[0]), openTarget(t, p.targets[1])
	const tables = "SELECT lower(name) FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE '_penstock%' ORDER BY 1"
	_, hashed := query(t, mirror, "SELECT lower(name) AS name FROM sqlite_schema WHERE type = 'table' AND name LIKE 'users_%'")
	if len(hashed) != 1 {
		t.Fatalf("the tables with a hash are %v", hashed)
	}
	names := "carts order_items orders users " + hashed[0]["name"]
	expectRows(t, history, tables, names)
	expectRows(t, history, "SELECT _op, id FROM orders ORDER BY _row_number", "r,1 c,9")

	p.loseState()
	p.onceWithGaps()

	expectRows(t, history, tables, names)
	expectRows(t, mirror, tables, names)
	expectRows(t, mirror, "SELECT (SELECT id FROM users), (SELECT sum(id) FROM orders) AS b", "4,10")
}

func TestPollingPausesForAListedColumnAndFollowsASpelling(t *testing.T) {
	tier.In(t, tier.Full)
	const file = `{name: shop, source: {url: 'SOURCE', changes: poll}, targets: {a: {url: 'TARGET0', names: snake_case}},
  tables: [{match: t, columns: [id, %s], extract: {city: {from: other, path: adress.city, type: text}}}, {match: "*"}]}`
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec(`CREATE TABLE t (id INT PRIMARY KEY, name TEXT, other TEXT); INSERT INTO t VALUES (1, 'Ann', '{"address": {"city": "Oslo"}}');
		CREATE TABLE OrderItems (id INT PRIMARY KEY)`)
	p.useFile(db, fmt.Sprintf(file, "name"))
	if warnings := fmt.Sprint(p.plan().Warnings); !strings.Contains(warnings, "other has no field adress.city") {
		t.Errorf("the plan has the warnings %s", warnings)
	}
	p.once()
	copied := openTarget(t, p.targets[0])

	db.exec("ALTER TABLE t RENAME name TO full_name; ALTER TABLE OrderItems RENAME TO order_items; INSERT INTO order_items VALUES (1)")
	p.expectFailure("lacks the listed column name")

	expectRows(t, copied, "SELECT name FROM t", "Ann")
	expectRows(t, copied, "SELECT id FROM order_items", "1")

	p.useFile(db, fmt.Sprintf(file, "full_name"))
	p.once()
	expectRows(t, copied, "SELECT full_name FROM t", "Ann")
}

func TestARenamedTableGoesOnWhileTheNewTableWithItsFormerNameIsPaused(t *testing.T) {
	tier.In(t, tier.Full)
	const file = `{name: shop, source: {url: 'SOURCE'}, targets: {a: {url: 'TARGET0', mode: history}},
  tables: [{match: t, columns: [id, name]}, {match: "*"}]}`
	const create = "CREATE TABLE t (id INT PRIMARY KEY, name TEXT, email TEXT)"
	db := newDatabase(t, postgres)
	db.exec(create + "; INSERT INTO t VALUES (1, 'Ann', 'secret')")
	p := newPipeline(db, sqlite)
	p.useFile(db, file)
	p.once()

	for _, statement := range []string{"ALTER TABLE t RENAME email TO mail", "ALTER TABLE t RENAME TO old", create, "INSERT INTO old VALUES (2)"} {
		db.exec(statement)
	}
	p.expectFailure("table public.t is paused")

	expectRows(t, openTarget(t, p.targets[0]), "SELECT group_concat(_op, '') FROM (SELECT _op FROM old ORDER BY id)", "rc")
}

func TestTheColumnsOfCopiesWaitThatOneLookFindsTogetherWithARename(t *testing.T) {
	tier.In(t, tier.Full)
	const file = `{name: shop, source: {url: 'SOURCE'}, targets: {a: {url: 'TARGET0'}},
  tables: [{match: users, mask: {email: hash}}, {match: "shard_*", to: shards, mask: {phone: hash}}, {match: "*"}]}`
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE users (id INT PRIMARY KEY, email TEXT); CREATE TABLE shard_1 (id INT PRIMARY KEY, phone TEXT);
		INSERT INTO users VALUES (1, 'secret')`)
	p := newPipeline(db, sqlite)
	p.useFile(db, file)
	p.once()

	db.exec(`ALTER TABLE users RENAME email TO mail; CREATE TABLE backup (LIKE users INCLUDING ALL); INSERT INTO backup TABLE users;
		CREATE TABLE shard_2 (id INT PRIMARY KEY, mobile TEXT); INSERT INTO shard_2 VALUES (2, 'secret')`)
	p.expectFailure("column mail of table public.backup waits", "column mobile of table public.shards waits")

	copied := openTarget(t, p.targets[0])
	expectRows(t, copied, "SELECT * FROM backup", "1")
	expectRows(t, copied, "SELECT * FROM shards", "shard_2,2,NULL")
}
