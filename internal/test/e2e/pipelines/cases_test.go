package pipelines

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func openTarget(t *testing.T, g *target) *sql.DB {
	driver, address := "pgx", g.url
	if g.kind == sqlite {
		driver, address = "sqlite", strings.TrimPrefix(g.url, "sqlite://")
	}
	db, err := sql.Open(driver, address)
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

// expectRows compares the result of a query, with commas between the values and spaces between the rows.
func expectRows(t *testing.T, db *sql.DB, text, want string) {
	t.Helper()
	columns, rows := query(t, db, text)
	var lines []string
	for _, r := range rows {
		var values []string
		for _, name := range columns {
			value, isSet := r[name]
			if !isSet {
				value = "NULL"
			}
			values = append(values, value)
		}
		lines = append(lines, strings.Join(values, ","))
	}
	if got := strings.Join(lines, " "); got != want {
		t.Errorf("%s\n got: %s\nwant: %s", text, got, want)
	}
}

// expectValues checks one column of a table in each target, in the order of the column id. A target has any of the forms of a value,
// which are separated by |.
func expectValues(p *pipeline, table sourceTable, name string, want ...string) {
	p.t.Helper()
	table.columns = []column{{name: "id", dataType: "int", isKey: true}}
	for _, target := range p.targets {
		_, rows := target.read(table)
		slices.SortFunc(rows, func(a, b row) int { return strings.Compare(a["id"], b["id"]) })

		var got []string
		for _, r := range rows {
			value, isSet := r[name]
			if !isSet {
				value = "NULL"
			}
			got = append(got, value)
		}
		if !slices.EqualFunc(got, want, func(value, forms string) bool { return slices.Contains(strings.Split(forms, "|"), value) }) {
			p.t.Errorf("column %s of %s in %s has %q, want %q", name, table.name, target.kind, got, want)
		}
	}
}

// expectReadable fails the test unless pyiceberg reads each table in the first target. So must Spark, in the tier Oracle.
func expectReadable(db *database, p *pipeline) {
	db.t.Helper()
	for _, table := range db.tables() {
		folder := filepath.Join(strings.TrimPrefix(p.targets[0].url, "iceberg://"), table.namespace, table.name)
		_, want := p.targets[0].read(table)
		result, err := testenv.PyIceberg(folder, nil)
		if err != nil || len(result.Rows) != len(want) {
			db.t.Errorf("pyiceberg reads %d of the %d rows of %s: %v", len(result.Rows), len(want), table.name, err)
		}
		if tier.IsSelected(tier.Oracle) {
			expectSparkReads(db.t, folder, len(want))
		}
	}
}

func TestValuesOfMySQL(t *testing.T) {
	tier.In(t, tier.Full, tier.Oracle)
	db := newDatabase(t, mySQL)
	db.exec(`SET sql_mode = '';
		CREATE TABLE t (id INT PRIMARY KEY, y YEAR, u INT UNSIGNED, h BIGINT UNSIGNED, flag TINYINT(1), state VARCHAR(9) DEFAULT 'new',
			paid DATETIME DEFAULT CURRENT_TIMESTAMP, wide DECIMAL(65,20), raw VARBINARY(9), stamp TIMESTAMP(6) NULL);
		CREATE TABLE others (id INT PRIMARY KEY, closes TIME, zero DATE NOT NULL, j JSON, b BIT(10), e ENUM('a', 'b'), s SET('a', 'b'),
			place POINT, f FLOAT, _pos INT);
		CREATE TABLE subscription_renewal_reminder_history_of_the_billing_service_xyz (id INT PRIMARY KEY)`)
	insert := func(id int) {
		db.exec(fmt.Sprintf(`SET sql_mode = '';
			INSERT INTO t VALUES (%d, 2020, 3400000000, 18446744073709551615, 7, NULL, NULL, 1234567890123456789012345678901234567890.5,
				x'00ff', '2038-01-19 03:14:07.999999');
			INSERT INTO others VALUES (%[1]d, '-838:59:59', '0000-00-00', '{"a": [1, "b"]}', 513, 'b', 'a,b', POINT(1, 2), 0.5, 1)`, id))
	}

	insert(1)
	p := newPipeline(db, allTargets...)
	p.once()
	insert(2)
	p.once()

	tables := db.tables()
	_, want := query(t, db.DB, "SELECT * FROM t")
	for _, target := range p.targets {
		target.expect(t, tables[2], want)
	}
	const duration = "-838:59:59|-838:59:59.000000|-3020399000000" // Parquet has microseconds
	expectValues(p, tables[0], "closes", duration, duration)
	const zero = "0000-00-00|NULL" // a target that can't hold it has it in _originals
	expectValues(p, tables[0], "zero", zero, zero)
	expectValues(p, tables[0], "s", "a,b", "a,b")
	expectReadable(db, p)
	p.expectVerified()
}

func TestValuesOfPostgreSQL(t *testing.T) {
	tier.In(t, tier.Full, tier.Oracle)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TYPE mood AS ENUM ('ok', 'bad');
		CREATE TABLE t (id INT PRIMARY KEY, period INTERVAL, n NUMERIC, nan NUMERIC(10,2) NOT NULL, f FLOAT8, u UUID, closes TIME, tz TIMETZ,
			until TIMESTAMPTZ, day DATE, j JSONB, m mood, ids BIGINT[], days DATE[], ns NUMERIC[], grid INT[], ip INET, b VARBIT, ok BOOLEAN,
			r INT4RANGE, cash MONEY, x XML, pt POINT);
		CREATE TABLE ranks (pos INT PRIMARY KEY DEFERRABLE, v TEXT);
		ALTER TABLE ranks REPLICA IDENTITY FULL;
		INSERT INTO ranks VALUES (1, 'a'), (2, 'b'), (3, 'c');
		CREATE SCHEMA eu; CREATE SCHEMA us;
		CREATE TABLE eu."order" (id INT PRIMARY KEY, "select" TEXT); CREATE TABLE us."order" (LIKE eu."order" INCLUDING ALL);
		INSERT INTO eu."order" VALUES (1, 'eu 1'), (2, 'eu 2'); INSERT INTO us."order" VALUES (1, 'us 1'), (2, 'us 2')`)
	insert := func(id int) {
		db.exec(fmt.Sprintf(`INSERT INTO t VALUES (%d, '1 month 2 days 1.123456 seconds', 1.10, 'NaN', 'Infinity',
			'00000000-0000-4000-8000-000000000001', '24:00:00', '10:00+02', 'infinity', '0001-01-01', '{"a": 1}', 'ok', '{9007199254740993,NULL}',
			'{2024-02-29}', '{1.1,2.22}', '{{1,2},{3,4}}', '10.0.0.1/8', B'0101', true, '[1,5)', 12.34, '<a/>', '(1,2)')`, id))
	}

	insert(1)
	p := newPipeline(db, allTargets...)
	p.once()
	insert(2)
	db.exec(`UPDATE ranks SET pos = pos + 1; DELETE FROM us."order" WHERE id = 2`)
	p.once()

	tables := db.tables()
	_, ranks := query(t, db.DB, "SELECT * FROM ranks")
	tables[0].columns[0].isKey = false
	for _, target := range p.targets {
		target.expect(t, tables[0], ranks)
	}
	expectValues(p, tables[1], "n", "1.10", "1.10")
	expectValues(p, tables[1], "nan", "NULL|NaN", "NULL|NaN")
	expectReadable(db, p)
	p.expectVerified()

	copied := openTarget(t, p.targets[slices.Index(allTargets, postgres)])
	const exact = "SELECT concat_ws(';', period, f, u, closes, until, day, j, m, ids, days, ip, b, ok, r, x, pt) FROM t WHERE id = 2"
	_, want := query(t, db.DB, exact)
	expectRows(t, copied, exact, want[0]["concat_ws"])
	expectRows(t, copied, "SELECT nan::text FROM t", "NaN NaN")
	expectRows(t, copied, "SELECT ns, grid FROM t WHERE id = 2", "[1.1, 2.22],[[1,2],[3,4]]")
	expectRows(t, copied, `SELECT "select" FROM eu."order" UNION ALL SELECT "select" FROM us."order" ORDER BY 1`, "eu 1 eu 2 us 1")

	file := openTarget(t, p.targets[slices.Index(allTargets, sqlite)])
	expectRows(t, file, "SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND name LIKE 'order%'", "2")
}

func TestRulesAndModes(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE orders_0 (id INT PRIMARY KEY, v VARCHAR(9)); CREATE TABLE orders_1 LIKE orders_0;
		INSERT INTO orders_0 VALUES (1, 'a1'), (2, 'a2'), (3, 'draft'); INSERT INTO orders_1 VALUES (1, 'b1'), (2, 'b2'), (3, 'b3');
		CREATE TABLE customers (id INT PRIMARY KEY, email VARCHAR(40), password_hash TEXT, phone TEXT);
		INSERT INTO customers VALUES (1, 'ada@example.com', 'secret', '1'), (2, 'grace@example.org', 'secret', '2')`)
	p := newPipeline(db, sqlite, sqlite, sqlite)
	p.useFile(db, "\ufeff"+strings.ReplaceAll(`name: shop
source: {url: "SOURCE"}
tables:
  - {match: "orders_*", to: orders, where: 'row.v != "draft"'}
  - {match: customers, exclude: [password_hash], mask: {email: hash, phone: "null"}, add: {domain: 'row.email.split("@")[1]'}}
targets:
  mirror: {url: "TARGET0"}
  soft: {url: "TARGET1", mode: soft_delete, tables: [orders]}
  history: {url: "TARGET2", mode: history, tables: [customers]}
`, "\n", "\r\n"))
	p.once()

	db.exec(`DELETE FROM orders_1 WHERE id = 2; ALTER TABLE orders_0 ADD note VARCHAR(9); UPDATE orders_0 SET note = 'n' WHERE id = 1;
		UPDATE orders_1 SET v = 'b1x' WHERE id = 1; UPDATE orders_1 SET v = 'draft' WHERE id = 3;
		ALTER TABLE customers RENAME COLUMN password_hash TO digest; DELETE FROM customers WHERE id = 2`)
	p.once()

	mirror, soft, history := openTarget(t, p.targets[0]), openTarget(t, p.targets[1]), openTarget(t, p.targets[2])
	expectRows(t, mirror, "SELECT v, note, substr(_shard, -1) FROM orders ORDER BY v", "a1,n,0 a2,NULL,0 b1x,NULL,1")
	expectRows(t, mirror, "SELECT name FROM pragma_table_info('customers')", "id email phone domain")
	expectRows(t, mirror, "SELECT instr(email, '@'), length(email) > 16, phone, domain FROM customers", "0,1,NULL,example.com")
	expectRows(t, soft, "SELECT v, _is_deleted FROM orders ORDER BY v", "a1,0 a2,0 b1x,0 b2,1 b3,1")
	expectRows(t, history, "SELECT _op, id FROM customers ORDER BY _row_number", "r,1 r,2 d,2")
	expectRows(t, history, "SELECT count(*) FROM sqlite_schema WHERE name = 'orders'", "0")
}

func (p *pipeline) expectFailure(words ...string) {
	p.t.Helper()
	code, printed := p.tryOnce()
	for _, word := range words {
		if code != 1 || !strings.Contains(printed, word) {
			p.t.Fatalf("sync --once has exited with %d, want 1 and %q", code, word)
		}
	}
}

func TestWhatUsersPutOnATargetStays(t *testing.T) {
	tier.In(t, tier.Full)
	db := newShop(t, postgres)
	p := newPipeline(db, postgres)
	p.once()
	copied, role := openTarget(t, p.targets[0]), newName()
	exec := func(statements string) {
		_, err := copied.Exec(statements)
		must(t, err)
	}
	exec("CREATE INDEX by_name ON customers (name); CREATE VIEW faxes AS SELECT fax FROM customers; CREATE ROLE " + role +
		"; GRANT SELECT ON customers TO " + role + "; DROP TABLE clicks")

	db.exec("ALTER TABLE customers ADD level INT DEFAULT random() * 9; INSERT INTO clicks VALUES ('new', 1)")
	p.once()
	expectEqual(db, p.targets...)
	expectRows(t, copied, "SELECT count(*), to_regclass('by_name'), has_table_privilege('"+role+"', 'customers', 'SELECT') FROM faxes", "3,by_name,true")

	db.exec("ALTER TABLE customers DROP fax; INSERT INTO carts VALUES (9, 'goes on')")
	p.expectFailure("customers", "view faxes")
	expectRows(t, copied, "SELECT note FROM carts WHERE id = 9", "goes on")

	exec("DROP VIEW faxes")
	p.once()
	expectEqual(db, p.targets...)
}

func TestTablesOfOthersAreOnlyReplacedIfAdopted(t *testing.T) {
	tier.In(t, tier.Full)
	db := newShop(t, mariaDB)
	first := newPipeline(db, sqlite)
	copied := openTarget(t, first.targets[0])
	_, err := copied.Exec("CREATE TABLE carts (mine TEXT); INSERT INTO carts VALUES ('kept')")
	must(t, err)

	first.expectFailure("carts", "adopt")
	expectRows(t, copied, "SELECT mine, (SELECT count(*) FROM customers) FROM carts", "kept,3")

	first = withTargetsOf(newPipeline(db, sqlite), first)
	first.expectFailure("customers", "another pipeline")

	adopting := withTargetsOf(newPipeline(db, sqlite), first)
	adopting.useFile(db, "name: shop\nsource: {url: SOURCE}\ntargets: {copy: {url: 'TARGET0', adopt: true}}")
	adopting.once()
	expectEqual(db, adopting.targets...)
}

func withTargetsOf(p, other *pipeline) *pipeline {
	p.targets, p.args = other.targets, other.args
	return p
}

func TestSchemaChangesCanWaitForApproval(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newShop(t, mariaDB)
	p := newPipeline(db, sqlite)
	p.useFile(db, "name: shop\nsource: {url: SOURCE}\ntargets: {copy: {url: 'TARGET0'}}\nschema_changes: pause")
	p.once()
	copied := openTarget(t, p.targets[0])

	db.exec("ALTER TABLE carts DROP note; DELETE FROM customers WHERE id = 1")
	p.expectFailure("carts", "approval")
	expectRows(t, copied, "SELECT note, (SELECT count(*) FROM customers) FROM carts", "a,2 b,2")

	if code, _ := p.run("pipeline", "resume", "shop", "carts"); code != 0 {
		t.Fatalf("resume has exited with %d", code)
	}
	p.once()
	expectEqual(db, p.targets...)
}

func TestARefusedRowFailsOnlyItsTableUntilItIsCorrected(t *testing.T) {
	tier.In(t, tier.Full)
	db := newShop(t, mariaDB)
	p := newPipeline(db, sqlite)
	p.once()
	copied := openTarget(t, p.targets[0])
	_, err := copied.Exec("CREATE UNIQUE INDEX one_note ON carts (note)")
	must(t, err)

	db.exec("INSERT INTO carts VALUES (3, 'a'); DELETE FROM customers WHERE id = 1")
	_, _ = p.tryOnce()
	expectRows(t, copied, "SELECT count(*) FROM customers", "2")

	db.exec("UPDATE carts SET note = 'c' WHERE id = 3")
	p.once()
	expectEqual(db, p.targets...)
}

func TestThePrintedStatementsGiveUsersWhatTheyLack(t *testing.T) {
	tier.In(t, tier.Full)
	db, user := newShop(t, postgres), newName()
	db.exec("CREATE ROLE " + user + " LOGIN REPLICATION PASSWORD 'hunter2'; GRANT SELECT ON ALL TABLES IN SCHEMA public TO " + user)
	p := newPipeline(db, postgres)
	for i := range p.args {
		p.args[i] = strings.Replace(p.args[i], "postgres:secret@", user+":hunter2@", 1)
	}
	runPrinted := func(in *sql.DB, pattern string) {
		_, printed := p.tryOnce()
		statement := regexp.MustCompile(pattern).FindString(printed)
		if _, err := in.Exec(statement); err != nil || statement == "" {
			t.Fatalf("the printed statement is %q: %v", statement, err)
		}
	}

	runPrinted(db.DB, `CREATE PUBLICATION .*"( WITH \(.*\))?`)
	runPrinted(openTarget(t, p.targets[0]), `GRANT CREATE .*"`)
	p.once()

	expectEqual(db, p.targets...)
	if strings.Contains(p.output.String(), "hunter2") {
		t.Error("the output has the password")
	}
}
