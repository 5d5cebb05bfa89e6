package pipelines

import (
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
