package pipelines

import (
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAMassUpdateReachesMariaDBExactly(t *testing.T) {
	tier.In(t, tier.Full)
	testMassUpdate(t, mariaDB)
}

func TestAMassUpdateReachesMySQLExactly(t *testing.T) {
	tier.In(t, tier.Oracle)
	testMassUpdate(t, mySQL)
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
	p.once()

	p.expectVerified()
	checksum := "SELECT SUM(CRC32(CONCAT_WS('|', " + columns + "))) FROM "
	var want string
	must(t, db.QueryRow(checksum+"t").Scan(&want))
	targets[1].expectRows(checksum+"@t", want)
}
