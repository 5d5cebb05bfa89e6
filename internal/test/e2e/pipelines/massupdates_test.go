package pipelines

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAMassUpdateReachesMariaDBExactly(t *testing.T) {
	tier.In(t, tier.Full)
	testMassUpdate(t, mariaDB)
}

func TestAMassUpdateReachesMySQLExactly(t *testing.T) {
	tier.In(t, tier.Oracle)
	testMassUpdate(t, mySQL)
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAMassUpdateFiresTheTriggersOfAnUpsert(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT); INSERT INTO t SELECT seq, 0 FROM seq_0_to_4999")
	plain, targets := newSQLPipeline(db, mariaDB)
	p, copied := withOptions(db, plain, "schema: full"), targets[0]
	p.once()

	db.exec("UPDATE t SET n = id")
	expectRangeUpdates(p, copied, 3000)
	copied.expectRows("SELECT count(*) FROM @t WHERE n = id", "5000")

	copied.run("CREATE TRIGGER @doubling BEFORE INSERT ON @t FOR EACH ROW SET NEW.n = 2 * NEW.n")
	db.exec("UPDATE t SET n = -7")
	p.once()
	copied.expectRows("SELECT count(*) FROM @t WHERE n = -14", "5000")
}

// newTableOfDocuments returns a pipeline that has loaded 300 rows with 2 KB of JSON. It has a target for each text of options.
// The key has two columns, and the pipeline only takes the rows whose n is not negative.
func newTableOfDocuments(db *database, kinds []string, options ...string) (*pipeline, []*sqlTarget) {
	db.exec("CREATE TABLE t (tenant VARCHAR(9), id INT, n INT, doc JSON NOT NULL, PRIMARY KEY (tenant, id))",
		"INSERT INTO t SELECT 'é', seq, 0, JSON_ARRAY(seq, REPEAT('x', 2000)) FROM seq_1_to_300")
	p, targets := newSQLPipeline(db, kinds...)

	file := "name: shop\nsource: {url: SOURCE}\ntables: [{match: t, where: 'row.n >= 0'}]\ntargets:\n"
	for i := range kinds {
		file += fmt.Sprintf("  copy%d: {url: 'TARGET%[1]d', %s}\n", i, options[i])
	}
	p.useFile(db, file)
	p.once()
	return p, targets
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestOnlyMirrorsInMySQLGetNoUnchangedValues(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	p, targets := newTableOfDocuments(db, []string{mySQL, mariaDB, postgres, mariaDB}, "mode: mirror", "schema: full", "mode: mirror", "mode: history")
	countReceived := func() (bytes int) {
		must(t, targets[0].QueryRow("SHOW GLOBAL STATUS LIKE 'Bytes_received'").Scan(new(string), &bytes))
		return bytes
	}

	for _, g := range targets[1:3] {
		g.run("UPDATE @t SET doc = '[]' WHERE id = 7")
	}
	db.exec("UPDATE t SET n = 1")
	before := countReceived()
	p.once()

	if received := countReceived() - before; received > 100_000 {
		t.Errorf("MySQL has received %d bytes for 300 numbers", received)
	}
	targets[0].expectRows("SELECT SUM(n), SUM(LENGTH(doc) > 2000) FROM t", "300,300")
	targets[1].expectRows("SELECT id, n FROM t WHERE doc = '[]'", "7,1")
	targets[2].expectRows("SELECT count(*) FROM @t WHERE length(doc::text) > 2000 AND n = 1", "300")
	targets[3].expectRows("SELECT COUNT(*) FROM t WHERE _op = 'u' AND LENGTH(doc) > 2000 AND _unavailable IS NULL", "300")

	p.verify("--repair")
	targets[1].expectRows("SELECT COUNT(*) FROM t WHERE doc = '[]'", "0")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAnUnchangedValueIsWrittenIfTheTargetMayLackIt(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	p, targets := newTableOfDocuments(db, []string{mariaDB, mariaDB}, "mode: mirror", "mode: soft_delete")
	const checksum = "SELECT COUNT(*), SUM(CRC32(CONCAT_WS('|', id, n, doc))) FROM t WHERE n >= 0"
	expectSame := func() {
		t.Helper()
		var count, sum string
		must(t, db.QueryRow(checksum).Scan(&count, &sum))
		targets[0].expectRows(checksum, count+","+sum)
		targets[1].expectRows(checksum+" AND NOT _is_deleted", count+","+sum)
	}

	// One write has a change of the value and a later change without it, in both orders.
	db.exec("UPDATE t SET doc = JSON_ARRAY(REPEAT('y', 2000)) WHERE id <= 50; UPDATE t SET n = 1",
		"UPDATE t SET doc = JSON_ARRAY(REPEAT('z', 2000)) WHERE id > 250; UPDATE t SET n = -1 WHERE id BETWEEN 100 AND 150")
	p.once()
	expectSame()

	// Rows change while the filter leaves them out, and others get new keys.
	db.exec("UPDATE t SET doc = JSON_ARRAY(REPEAT('w', 2000)) WHERE n < 0; UPDATE t SET n = 2; UPDATE t SET id = -id WHERE id <= 50")
	p.once()
	expectSame()

	for _, g := range targets {
		g.run("DELETE FROM t WHERE id = 200")
	}
	db.exec("UPDATE t SET n = 3")
	p.once()
	expectSame()
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAMassUpdateDoesNotMixTwoRowsWithTheKeyOfARule(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT NOT NULL, n INT, doc TEXT)", "INSERT INTO t SELECT seq, 0, REPEAT('a', 2000) FROM seq_1_to_300")
	p, targets := newSQLPipeline(db, mariaDB)
	p.useFile(db, p.fileWith("tables: [{match: t, key: [id]}]"))
	p.once()
	db.exec("INSERT INTO t VALUES (2, 100, REPEAT('b', 2000))")
	p.expectFailure("is not unique")

	db.exec("UPDATE t SET n = 1 WHERE n = 0", "DELETE FROM t WHERE n = 100")
	p.once()

	targets[0].expectRows("SELECT n, LEFT(doc, 1) FROM t WHERE id = 2", "1,a")
}

// expectRangeUpdates runs a pipeline once, and fails the test unless the target's server has walked along so many keys.
// An upsert looks each key up instead.
func expectRangeUpdates(p *pipeline, target *sqlTarget, minRows int) {
	p.t.Helper()
	countWalkedRows := func() (rows int) {
		must(p.t, target.QueryRow("SHOW GLOBAL STATUS LIKE 'Handler_read_next'").Scan(new(string), &rows))
		return rows
	}

	before := countWalkedRows()
	p.once()
	if rows := countWalkedRows() - before; rows < minRows {
		p.t.Errorf("the server has read %d rows in the order of their keys, want at least %d", rows, minRows)
	}
}

// testMassUpdate updates most rows of a table whose keys have gaps, and of which the target has lost one.
func testMassUpdate(t *testing.T, kind string) {
	const columns = "id, n, big, amount, f + 0e0, d, `what?`, latin, day, at, stamp, span, mood, tags, flag, doc, kept"
	db := newDatabase(t, kind)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, n INT, big BIGINT UNSIGNED, amount DECIMAL(40,10), f FLOAT, d DOUBLE, `what?` TEXT,"+`
		latin VARCHAR(9) CHARSET latin1, day DATE, at DATETIME(6), stamp TIMESTAMP(3) NULL, span TIME(6), mood ENUM('2', '1', ''),
		tags SET('a', 'b'), flag BOOL, doc JSON, kept JSON) CHARSET utf8mb4`,
		`INSERT INTO t (id, n, kept) WITH RECURSIVE s (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 79)
		SELECT 80 * a.i + b.i - 700, 0, JSON_ARRAY(a.i, b.i) FROM s a, s b WHERE b.i % 17 > 0`)
	plain, targets := newSQLPipeline(db, kind, kind)
	p := withOptions(db, plain, "mode: mirror", "schema: full")
	p.once()

	for _, target := range targets {
		target.run("DELETE FROM @t WHERE id = 4901")
	}
	db.exec("UPDATE t SET `what?` = ELT(ABS(id) % 4, '', 'it''s \\\\ 😀 ', id)," + ` n = NULLIF(id % 5, 0),
		big = 18446744073709551615 - ABS(id), amount = id * 1234567890123456789.0123456789, f = id / 7e0, d = id / 7e300,
		latin = 'é', day = '2020-01-01' + INTERVAL id DAY, at = '2020-01-01' + INTERVAL id * 1000003 MICROSECOND, stamp = at,
		span = SEC_TO_TIME(id * 100.000001), mood = 1 + ABS(id) % 3, tags = ABS(id) % 4, flag = id > 9,
		doc = JSON_OBJECT('é', id) WHERE id % 11 <> 0`)
	expectRangeUpdates(p, targets[0], 4000)

	p.expectVerified()
	checksum := "SELECT SUM(CRC32(CONCAT_WS('|', " + columns + "))) FROM "
	var want string
	must(t, db.QueryRow(checksum+"t").Scan(&want))
	targets[1].expectRows(checksum+"@t", want)
}
