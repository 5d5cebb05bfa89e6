package sink

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

//tier:long These tests run hand-written connectors with real servers.

var mySQLs = []sqldb.Dialect{sqldb.MySQL, sqldb.MariaDB}

// keyed returns a record whose key has the fields a and b. Without a value it is a tombstone.
func keyed(a string, b int, value string) record {
	return jsonRecord(fmt.Sprintf(`{"a":%q,"b":%d}`, a, b), value)
}

func TestDeletesFindKeysInAnyCharacterSet(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		for charset, name := range map[string]string{"latin1": "Müller", "cp1251": "Жук", "utf16": "Miller"} {
			for i, key := range []string{"a,b", "a"} {
				table := fmt.Sprint(charset, "_", i)
				db.MustExec(fmt.Sprintf("CREATE TABLE %s (a varchar(20), b int, v int, PRIMARY KEY (%s)) CHARSET %s",
					table, key, charset))
				r := db.start(keepsCopy + "table.name.format=" + table + " pk.fields=" + key)
				r.write(keyed(name, 1, `{"v":1}`), keyed(name+"s", 2, `{"v":2}`), keyed("other", 1, `{"v":3}`))

				r.write(keyed(name, 1, ""), keyed(name+"s", 2, ""))

				db.Expect("SELECT v FROM "+table, "3")
			}
		}
	}, mySQLs...)
}

func TestManyDeletesLockNoOtherRows(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (a varchar(20), b int, v int, PRIMARY KEY (a, b)) CHARSET latin1",
			`INSERT INTO t WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 99)
			SELECT CONCAT('Müller', x.i), y.i, 0 FROM n x, n y`, "ANALYZE TABLE t")
		var tombstones []record
		for i := range batches.MaxMySQLRows {
			tombstones = append(tombstones, keyed(fmt.Sprint("Müller", i%50), i/50, ""))
		}
		other, err := db.Begin()
		must(t, err)
		defer other.Rollback()
		_, err = other.Exec("UPDATE t SET v = 3 WHERE a = 'Müller99' AND b = 99") // a scan would wait for it
		must(t, err)

		db.start(keepsCopy + "query.timeout.ms=20000").write(tombstones...)

		db.Expect("SELECT COUNT(*) FROM t", fmt.Sprint(100*100-batches.MaxMySQLRows))
	}, mySQLs...)
}

func TestAKeyThatItsCharacterSetLacksFailsAlone(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		for i, key := range []string{"a,b", "a"} {
			table := fmt.Sprint("t", i)
			db.MustExec("CREATE TABLE "+table+" (a varchar(20), b int, v int, PRIMARY KEY ("+key+")) CHARSET latin1",
				"INSERT INTO "+table+" VALUES ('x', 1, 1), ('y', 1, 2), ('???', 1, 3)")
			r := db.start(keepsCopy + "table.name.format=" + table + " pk.fields=" + key)

			r.writeWithFailures([]int{1}, keyed("x", 1, ""), keyed("Жук", 1, ""), keyed("y", 1, ""))

			db.Expect("SELECT v FROM "+table, "3")
		}
	}, mySQLs...)
}

func TestVariablesOfTheSessionChangeNoRows(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		variables := "sql_select_limit=1,max_join_size=1,sql_safe_updates=1"
		if db.Dialect == sqldb.MariaDB {
			variables += ",sql_mode='EMPTY_STRING_IS_NULL'"
		}
		r := db.start(keepsCopy + "truncate.enabled=true connection.sessionVariables=" + variables)

		r.write(row(1, "a"))
		r.write(inEnvelope("t", record{}), row(2, ""), row(3, "c"))

		db.Expect(allRows, "2, 3,c")
	}, mySQLs...)
}
