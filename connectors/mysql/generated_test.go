package mysql_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// newGeneratedFixture returns a fixture whose session leaves virtual TEXT columns out of its row images. So
// MariaDB 10.11 also has some to fetch, while 11.8 leaves out all generated columns anyway.
func newGeneratedFixture(t *testing.T) *fixture {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("SET binlog_row_image = NOBLOB, sql_mode = 'ALLOW_INVALID_DATES'")
	return f
}

const generatedColumns = "a int, b int, v int AS (a * 2), s int AS (a * 3) STORED, w text AS (CONCAT('w', a))"

func TestReplicasGetGeneratedColumnsWithoutALoad(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	f := newGeneratedFixture(t)
	r := f.replicate("", "CREATE TABLE t (id int PRIMARY KEY, "+generatedColumns+")",
		"INSERT INTO t (id, a) SELECT seq, seq FROM seq_1_to_1200")

	for _, statements := range [][]string{
		{"UPDATE t SET a = a + 1"},
		{"UPDATE t SET b = 1"},
		{"DELETE FROM t WHERE id > 3"},
		{"INSERT INTO t (id, a) VALUES (1, 7), (4, 8) ON DUPLICATE KEY UPDATE a = 9"},
		{"XA START 'g'", "UPDATE t SET a = 3 WHERE id = 1", "XA END 'g'", "XA PREPARE 'g'", "XA COMMIT 'g'"},
		{"SET binlog_row_image = FULL", "REPLACE INTO t (id, a) VALUES (2, 5), (5, 6)"},
		{"BEGIN", "UPDATE t SET id = id + 10", "UPDATE t SET id = id + 10, a = 0", "DELETE FROM t WHERE id = 21", "COMMIT"},
	} {
		t.Log(statements)
		r.apply(statements...)

		r.wantEqual("t")
		r.WantLoads("t", 1)
	}
}

func TestGeneratedColumnsAreFetchedByKeysOfEveryType(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	f := newGeneratedFixture(t)
	var columns, names, literals []string
	for columnType, literal := range map[string]string{
		"tinyint":                  "-3",
		"bigint unsigned":          "18446744073709551615",
		"year":                     "2024",
		"float":                    "1.1",
		"decimal(30,4)":            "-12345678901234567890.5",
		"bit(10)":                  "513",
		"date":                     "'2023-02-30'",
		"datetime(3)":              "'2024-01-02 03:04:05.678'",
		"timestamp(6)":             "'2024-01-02 03:04:05.000001'",
		"time(1)":                  "'-100:00:00.5'",
		"char(4) CHARSET latin1":   "'é'''",
		"varchar(4) CHARSET utf16": "'🚀'",
		"binary(3)":                "x'ff'",
		"enum('2', '1')":           "'1'",
		"uuid":                     "'123e4567-e89b-12d3-a456-426655440000'",
	} {
		name := fmt.Sprint("k", len(names))
		columns, names, literals = append(columns, name+" "+columnType), append(names, name), append(literals, literal)
	}
	key := strings.Join(names, ", ")
	f.session.Exec("CREATE TABLE t ("+strings.Join(columns, ", ")+", "+generatedColumns+", PRIMARY KEY ("+key+"))",
		"INSERT INTO t ("+key+", a) VALUES ("+strings.Join(literals, ", ")+", 1)")
	f.run("snapshot.mode", "no_data", "event.converting.failure.handling.mode", "warn")

	f.session.Exec("UPDATE t SET b = 2")
	f.MustCatchUp()

	if events := f.events(); len(events) != 1 || !strings.HasSuffix(events[0], "a=1 b=2 v=2 s=3 w='w1'") {
		t.Errorf("got %q", events)
	}
}

func TestGeneratedColumnsAreNotFetchedFromAnotherTable(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	f := newGeneratedFixture(t)
	f.session.Exec("CREATE TABLE t (id int PRIMARY KEY, "+generatedColumns+")", "INSERT INTO t (id, a) VALUES (1, 1)",
		"CREATE TABLE u LIKE t", "INSERT INTO u (id, a) VALUES (1, 7)")
	f.run("snapshot.mode", "no_data")
	f.Stop()

	f.session.Exec("UPDATE t SET b = 2", "RENAME TABLE t TO former, u TO t")
	f.run()

	f.awaitLog(1, "can't be fetched, since the table was altered, renamed or dropped")
	if events := f.events(); len(events) != 1 || !strings.HasSuffix(events[0], "w='__debezium_unavailable_value'") {
		t.Errorf("got %q", events)
	}
}
