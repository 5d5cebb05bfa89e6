package pipelines

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// change is a change that users make, for MySQL and, if it differs, for PostgreSQL.
type change struct{ name, forMySQL, forPostgres string }

const shop = `
	CREATE TABLE customers (id INT PRIMARY KEY, name VARCHAR(20) NOT NULL, email VARCHAR(40), fax VARCHAR(20), code INT NOT NULL,
		visits SMALLINT, credit DECIMAL(6,2), born DATE);
	INSERT INTO customers VALUES (1, 'Ada', 'a@example.com', '1', 7, 1, 10.50, '1815-12-10'), (2, 'Grace', NULL, NULL, 8, 2, -0.25, NULL),
		(3, 'Édouard', 'e@example.com', '3', 9, NULL, NULL, '1999-01-31');
	CREATE TABLE carts (id INT PRIMARY KEY, note TEXT);
	INSERT INTO carts VALUES (1, 'a'), (2, 'b');
	CREATE TABLE clicks (page VARCHAR(20), n INT);
	INSERT INTO clicks VALUES ('home', 1), ('home', 1), ('home', 1), ('cart', NULL);`

var shopParts = change{
	forMySQL: `CREATE TABLE events (id INT, y INT, PRIMARY KEY (id, y))
		PARTITION BY RANGE (y) (PARTITION old VALUES LESS THAN (2020), PARTITION new VALUES LESS THAN MAXVALUE);`,
	forPostgres: `ALTER TABLE clicks REPLICA IDENTITY FULL;
		CREATE TABLE events (id INT, y INT, PRIMARY KEY (id, y)) PARTITION BY RANGE (y);
		CREATE TABLE events_old PARTITION OF events FOR VALUES FROM (MINVALUE) TO (2020);
		CREATE TABLE events_new PARTITION OF events FOR VALUES FROM (2020) TO (MAXVALUE);`,
}

// Most have no row after them, so that the statement alone must reach the targets.
var ordinaryChanges = []change{
	{"an update of keys", "UPDATE customers SET id = id + 10 WHERE id > 1", ""},
	{"a new table", "CREATE TABLE coupons (code VARCHAR(9) PRIMARY KEY, v INT); INSERT INTO coupons VALUES ('a', 1), ('B', 2)", ""},
	{"a new column", "ALTER TABLE customers ADD nick VARCHAR(9); UPDATE customers SET nick = 'n' WHERE id = 1", ""},
	{"a new column with a default", "ALTER TABLE customers ADD level INT NOT NULL DEFAULT 3", ""},
	{"a renamed column", "ALTER TABLE customers RENAME COLUMN email TO mail", ""},
	{"a renamed column without nulls", "ALTER TABLE customers RENAME COLUMN name TO title", ""},
	{"a dropped column", "ALTER TABLE customers DROP COLUMN fax", ""},
	{"a dropped column without nulls", "ALTER TABLE customers DROP COLUMN code", ""},
	{
		"wider text",
		"ALTER TABLE customers MODIFY title VARCHAR(200) NOT NULL; UPDATE customers SET title = REPEAT('x', 150) WHERE id = 1",
		"ALTER TABLE customers ALTER title TYPE VARCHAR(200); UPDATE customers SET title = REPEAT('x', 150) WHERE id = 1",
	},
	{
		"a wider integer",
		"ALTER TABLE customers MODIFY visits BIGINT; UPDATE customers SET visits = 9007199254740993 WHERE id = 1",
		"ALTER TABLE customers ALTER visits TYPE BIGINT; UPDATE customers SET visits = 9007199254740993 WHERE id = 1",
	},
	{
		"a larger scale",
		"ALTER TABLE customers MODIFY credit DECIMAL(10,4); UPDATE customers SET credit = 1.2345 WHERE id = 1",
		"ALTER TABLE customers ALTER credit TYPE DECIMAL(10,4); UPDATE customers SET credit = 1.2345 WHERE id = 1",
	},
	{
		"a date that gets a time",
		"ALTER TABLE customers MODIFY born DATETIME; UPDATE customers SET born = '2000-01-02 03:04:05' WHERE id = 1",
		"ALTER TABLE customers ALTER born TYPE TIMESTAMP; UPDATE customers SET born = '2000-01-02 03:04:05' WHERE id = 1",
	},
	{
		"a column that allows null",
		"ALTER TABLE customers MODIFY title VARCHAR(200) NULL; UPDATE customers SET title = NULL WHERE id = 12",
		"ALTER TABLE customers ALTER title DROP NOT NULL; UPDATE customers SET title = NULL WHERE id = 12",
	},
	{"a truncation", "TRUNCATE carts; INSERT INTO carts VALUES (5, 'c')", ""},
	{"a dropped partition", "ALTER TABLE events DROP PARTITION old", "DROP TABLE events_old"},
	{"a renamed table", "ALTER TABLE carts RENAME TO baskets; INSERT INTO baskets VALUES (6, 'd')", ""},
	{
		"changes without a key",
		"DELETE FROM clicks WHERE page = 'home' LIMIT 1; UPDATE clicks SET n = 2 WHERE page = 'cart'",
		"DELETE FROM clicks WHERE ctid = (SELECT ctid FROM clicks WHERE page = 'home' LIMIT 1); UPDATE clicks SET n = 2 WHERE page = 'cart'",
	},
	{
		"a swap of tables",
		`CREATE TABLE _baskets_new (id INT PRIMARY KEY, size INT); INSERT INTO _baskets_new SELECT id, 1 FROM baskets WHERE id > 5;
			RENAME TABLE baskets TO _baskets_old, _baskets_new TO baskets; DROP TABLE _baskets_old`,
		`CREATE TABLE next (id INT PRIMARY KEY, size INT); INSERT INTO next SELECT id, 1 FROM baskets WHERE id > 5;
			DROP TABLE baskets; ALTER TABLE next RENAME TO baskets`,
	},
	{"a table with none of its old columns", "DROP TABLE events; CREATE TABLE events (k INT PRIMARY KEY, z DATE); INSERT INTO events VALUES (1, NULL)", ""},
	{
		"another key",
		"ALTER TABLE coupons DROP PRIMARY KEY, ADD PRIMARY KEY (v); UPDATE coupons SET code = 'z'",
		"ALTER TABLE coupons DROP CONSTRAINT coupons_pkey, ADD PRIMARY KEY (v); UPDATE coupons SET code = 'z'",
	},
	{
		"rewritten values",
		"UPDATE coupons SET code = 'zzzz'; SET sql_mode = ''; ALTER TABLE coupons MODIFY code VARCHAR(2); SET sql_mode = DEFAULT",
		"ALTER TABLE coupons ALTER code TYPE VARCHAR(9) USING upper(code)",
	},
}

func (db *database) change(c change) {
	db.t.Helper()
	if db.kind == postgres && c.forPostgres != "" {
		db.exec(c.forPostgres)
	} else {
		db.exec(c.forMySQL)
	}
}

func newShop(t *testing.T, kind string) *database {
	db := newDatabase(t, kind)
	db.fillShop()
	return db
}

func (db *database) fillShop() {
	db.exec(shop)
	db.change(shopParts)
	db.exec("INSERT INTO events VALUES (1, 2010), (2, 2011), (3, 2024)")
}

// followChanges compares the targets after each so many changes.
func followChanges(db *database, p *pipeline, changes []change, perRun int) {
	db.t.Helper()
	p.mayHaveGaps = true
	p.once()
	expectEqual(db, p.targets...)
	for i, c := range changes {
		db.t.Log(c.name)
		if db.change(c); i%perRun == perRun-1 || i == len(changes)-1 {
			p.once()
			expectEqual(db, p.targets...)
		}
	}
}

// followChangesThroughKill makes a third of the changes beside a running pipeline, a third just before its kill, and the
// rest before its restart. It compares the targets after the load, after the first third, and at the end.
func followChangesThroughKill(db *database, p *pipeline, changes []change) {
	db.t.Helper()
	p.mayHaveGaps = true
	makeThird := func(number int) {
		for _, c := range changes[number*len(changes)/3 : (number+1)*len(changes)/3] {
			db.change(c)
		}
	}
	p.once()
	expectEqual(db, p.targets...)

	p.start()
	testenv.Eventually(db.t, 4*patience, "the pipeline takes commands", p.isListening) // an emulator starts slowly
	p.expectOf("wait "+db.name, 0, "caught up")
	makeThird(0)
	p.expectOf("wait "+db.name, 0, "caught up")
	expectEqual(db, p.targets...)

	makeThird(1)
	p.letWork(2 * time.Second)
	p.kill()

	makeThird(2)
	p.once()
	expectEqual(db, p.targets...)
}

func TestTargetsFollowOrdinaryChanges(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mariaDB, postgres} {
		t.Run(kind, func(t *testing.T) {
			db := newShop(t, kind)
			followChanges(db, newPipeline(db, allTargets...), ordinaryChanges, 7)
		})
	}
}

func TestTargetsFollowEachOrdinaryChange(t *testing.T) {
	tier.In(t, tier.Chaos)
	for _, kind := range []string{mySQL, mariaDB, postgres} {
		t.Run(kind, func(t *testing.T) {
			db := newShop(t, kind)
			followChanges(db, newPipeline(db, allTargets...), ordinaryChanges, 1)
		})
	}
}

func TestTargetsAreLoadedAgainAfterAPurgeOfTheBinlog(t *testing.T) {
	tier.In(t, tier.Full)
	server, err := testenv.StartMariaDB()
	must(t, err)
	t.Cleanup(server.Stop)
	db := newDatabaseAt(t, mariaDB, server.Port, newName())
	db.fillShop()
	p := newPipeline(db, sqlite)
	p.once()

	db.exec("DELETE FROM customers WHERE id = 1; ALTER TABLE carts ADD size INT; UPDATE carts SET size = id")
	purgeBinlog(db)
	p.once()
	expectEqual(db, p.targets...)
}

func purgeBinlog(db *database) {
	db.exec("FLUSH BINARY LOGS")
	testenv.Eventually(db.t, patience, "the binlog is purged", func() bool { // a file stays while it is read, or lacks its checkpoint
		db.exec("FLUSH BINARY LOGS")
		_, files := query(db.t, db.DB, "SHOW BINARY LOGS")
		db.exec("PURGE BINARY LOGS TO '" + files[len(files)-1]["Log_name"] + "'")
		_, left := query(db.t, db.DB, "SHOW BINARY LOGS")
		return len(left) == 1
	})
}

var sakilaChanges = []change{
	{"an update of keys", "UPDATE payment SET payment_id = payment_id + 20000 WHERE payment_id <= 50", ""},
	{"a new table", "CREATE TABLE review (id INT PRIMARY KEY, body TEXT); INSERT INTO review SELECT film_id, description FROM film", ""},
	{"a new column with a default", "ALTER TABLE customer ADD points INT NOT NULL DEFAULT 10", ""},
	{"a renamed column", "ALTER TABLE customer RENAME COLUMN email TO mail", ""},
	{"a renamed column without nulls", "ALTER TABLE actor RENAME COLUMN first_name TO given_name", ""},
	{"a dropped column", "ALTER TABLE address DROP COLUMN address2", ""},
	{"a dropped column without nulls", "ALTER TABLE address DROP COLUMN phone", ""},
	{"wider text", "ALTER TABLE category MODIFY name VARCHAR(200) NOT NULL; UPDATE category SET name = REPEAT('x', 150) LIMIT 1", ""},
	{"a wider integer", "ALTER TABLE film MODIFY length BIGINT; UPDATE film SET length = 5000000000 WHERE film_id = 1", ""},
	{"a larger scale", "ALTER TABLE payment MODIFY amount DECIMAL(9,4) NOT NULL; UPDATE payment SET amount = 1.2345 LIMIT 3", ""},
	{"a new date", "ALTER TABLE review ADD seen DATE; UPDATE review SET seen = '2020-02-29' WHERE id < 9", ""},
	{"a date that gets a time", "ALTER TABLE review MODIFY seen DATETIME; UPDATE review SET seen = '2020-02-29 10:11:12' WHERE id = 1", ""},
	{"a column that allows null", "ALTER TABLE address MODIFY district VARCHAR(20) NULL; UPDATE address SET district = NULL LIMIT 4", ""},
	{"a truncation", "TRUNCATE film_text", ""},
	{"a dropped partition", `ALTER TABLE review PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (100), PARTITION b VALUES LESS THAN MAXVALUE);
		ALTER TABLE review DROP PARTITION a`, ""},
	{"a renamed table", "RENAME TABLE film_category TO film_genre; DELETE FROM film_genre WHERE film_id < 5", ""},
	{"a table without a key", "CREATE TABLE visit (store INT, day DATE); INSERT INTO visit SELECT store_id, create_date FROM customer", ""},
	{"changes without a key", "DELETE FROM visit LIMIT 7; UPDATE visit SET store = 9 LIMIT 5", ""},
}

// PENSTOCK_SAKILA names the folder sakila of github.com/datacharmer/test_db.
func TestSakilaStaysEqual(t *testing.T) {
	tier.In(t, tier.Oracle)
	folder := os.Getenv("PENSTOCK_SAKILA")
	if folder == "" {
		t.Skip("PENSTOCK_SAKILA is not set")
	}
	server, err := testenv.StartMySQL()
	must(t, err)
	t.Cleanup(server.Stop)
	db, port := newDatabaseAt(t, mySQL, server.Port, "sakila"), strconv.Itoa(server.Port)

	for _, file := range []string{"sakila-mv-schema.sql", "sakila-mv-data.sql"} {
		script, err := os.ReadFile(filepath.Join(folder, file))
		must(t, err)
		client := exec.Command("mariadb", "--no-defaults", "-h127.0.0.1", "-P"+port, "-uroot")
		client.Stdin = strings.NewReader(string(script))
		if printed, err := client.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", file, err, printed)
		}
	}
	db.SetMaxIdleConns(0) // the script has dropped the database that they use
	p := newPipeline(db, allTargets...)
	followChanges(db, p, sakilaChanges, 6)

	migration := exec.Command(testenv.Program(t, "percona-toolkit", "pt-online-schema-change"), "--no-version-check", "--execute",
		"--recursion-method=none",
		"--alter", "ADD rating INT NOT NULL DEFAULT 4", "h=127.0.0.1,P="+port+",u=root,D=sakila,t=review")
	if printed, err := migration.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, printed)
	}
	p.once()
	expectEqual(db, p.targets...)

	db.exec("DELETE FROM payment WHERE payment_id % 7 = 0")
	purgeBinlog(db)
	p.once()
	expectEqual(db, p.targets...)
}

func TestATruncationHidesNoRewrite(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(forEachTable(3, "CREATE TABLE # (id INT PRIMARY KEY, v INT)", ";"))
	p := newPipeline(db, sqlite)
	p.once()

	db.exec("TRUNCATE t3", "INSERT INTO t3 VALUES (1, 1)", "ALTER TABLE t3 ALTER v TYPE INT USING v + 1",
		"TRUNCATE t4; INSERT INTO t4 VALUES (1, 1); ALTER TABLE t4 ALTER v TYPE INT USING v + 1",
		`BEGIN; TRUNCATE t5; INSERT INTO t5 VALUES (1, 1); SAVEPOINT s; ALTER TABLE t5 ALTER v TYPE INT USING v + 1; RELEASE s;
		GRANT SELECT ON t5 TO PUBLIC; COMMIT`)
	p.once()

	expectEqual(db, p.targets...)
}
