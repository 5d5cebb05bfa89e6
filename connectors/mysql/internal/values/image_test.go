package values

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

func ignoreChange(_, _ *sourcedb.Row) error { return nil }

func TestPartialJSONUpdatesAreApplied(t *testing.T) {
	f := newFixture(t, mysqltest.MySQL, `(id INT PRIMARY KEY, other JSON, j JSON,
		KEY ((CAST(other AS UNSIGNED ARRAY))))`)
	table := f.table(Options{})
	reset := `REPLACE INTO t VALUES (1, '[1]',
		JSON_SET('{"a": [1, 2, {"x": "long text"}], "cc": 1, "q\\" .[": 2, "é": 3}', '$.padding', REPEAT('x', 300)))`
	f.Exec("SET binlog_row_value_options = PARTIAL_JSON")

	for _, expression := range []string{
		`JSON_SET(j, '$.cc', 2, '$.a[2].x', 1.50, '$.a[last-1]', NULL)`,
		`JSON_REPLACE(j, '$."q\\" .["', TRUE, '$."é"', 4)`,
		`JSON_REMOVE(j, '$.a[0]', '$.a[last]', '$.cc')`,
		`JSON_SET(j, '$.b', JSON_OBJECT('k', 1), '$.b.j', 2, '$.a[9]', 3, '$.""', 4)`,
		`JSON_SET(JSON_REMOVE(j, '$.cc'), '$.cc', 'again', '$.a[last-7]', 0)`,
		`JSON_SET(j, '$.cc[0]', 5, '$[0].a[0]', 6)`,
		`JSON_SET(j, '$.cc[1]', 5)`,
		`JSON_REMOVE(j, '$.absent'), other = '[2]'`,
	} {
		f.Exec(reset)
		before := f.snapshot(table, "SELECT * FROM t")[0]

		events := f.record("UPDATE t SET j = " + expression)

		expect(t, f.changes(table, events), before+" > "+f.snapshot(table, "SELECT * FROM t")[0])
		if events[0].rows.Kind != PartialUpdate {
			t.Errorf("%s was not logged as a partial update", expression)
		}
	}
}

func TestMissingColumnsAreFilledOrRefused(t *testing.T) {
	forEachFlavor(t, func(t *testing.T, flavor mysqltest.Flavor) {
		f := newFixture(t, flavor, "(id INT PRIMARY KEY, n INT, a TEXT CHARSET utf16, b BLOB)")
		f.Exec("INSERT INTO t VALUES (1, 1, 'a', 'b')")
		table := f.table(Options{Placeholder: "?"})

		noBlob := f.record("SET binlog_row_image = NOBLOB", "UPDATE t SET a = 'new'")
		minimal := f.record("SET binlog_row_image = MINIMAL", "UPDATE t SET n = 2", "DELETE FROM t")

		expect(t, f.changes(table, noBlob), "1 1 ? 3f > 1 1 new 3f")
		expect(t, f.changes(f.table(Options{}, 0), minimal), "1 > 1", "1 > nil")
		err := replay(table, minimal, ignoreChange)
		if !errors.Is(err, ErrIncompleteImage) || !strings.Contains(err.Error(), "d.t.n") {
			t.Errorf("got %v, want ErrIncompleteImage for d.t.n", err)
		}
	})
}

func TestHistoryRowsAreLeftOut(t *testing.T) {
	f := newFixture(t, mysqltest.MariaDB, "(id INT PRIMARY KEY, v TEXT, UNIQUE (v)) WITH SYSTEM VERSIONING")

	events := f.record("INSERT INTO t VALUES (1, 'a')", "UPDATE t SET v = 'b'", "DELETE FROM t",
		"DELETE HISTORY FROM t")

	expect(t, f.changes(f.table(Options{}, 0, 1), events), "nil > 1 a", "1 a > 1 b", "1 b > nil")
}

func TestTableMapIsRightAfterUnusualTypes(t *testing.T) {
	const latin1 = 8
	const ordinary = "y YEAR, u INT UNSIGNED, s INT, v VARCHAR(300) CHARSET latin1"
	bodies := map[mysqltest.Flavor]string{
		mysqltest.MariaDB: "(a VARCHAR(9) COMPRESSED, j TEXT COMPRESSED, " + ordinary + ")",
		mysqltest.MySQL: "(a VECTOR(2), j JSON, " + ordinary + `,
			KEY ((CAST(j->'$.a' AS CHAR(9) ARRAY))), KEY ((CAST(j->'$.b' AS DECIMAL(5,2) ARRAY))),
			KEY ((CAST(j->'$.c' AS DATETIME(3) ARRAY))), KEY ((CAST(j->'$.c' AS DATE ARRAY))),
			KEY ((CAST(j->'$.c' AS TIME ARRAY))), KEY ((CAST(j->'$.b' AS SIGNED ARRAY))), KEY ((LOWER(v))))`,
	}
	document := `{"a": ["x"], "b": [1], "d": "` + strings.Repeat("x", 200) + `"}`

	forEachFlavor(t, func(t *testing.T, flavor mysqltest.Flavor) {
		setGlobal(t, flavor, "binlog_row_metadata", "FULL")
		f := newFixture(t, flavor, bodies[flavor])
		if f.isMariaDB {
			f.Exec("SET column_compression_zlib_wrap = ON")
		}

		events := f.record("INSERT INTO t (j, v) VALUES ('"+document+"', 'é')", "DELETE FROM t")

		expect(t, f.changes(f.table(Options{}, 1, 5), events), "nil > "+document+" é", document+" é > nil")
		m := events[0].tableMap
		expect(t, m.ColumnNameString()[:6], "a", "j", "y", "u", "s", "v")
		collations := slices.Concat(m.DefaultCharset, m.ColumnCharset)
		if collations[len(collations)-1] != latin1 || !m.UnsignedMap()[3] || m.UnsignedMap()[4] {
			t.Errorf("got collations %v and signedness %v", collations, m.UnsignedMap())
		}
	})
}

func TestRowsOfAnotherDefinitionAreRefused(t *testing.T) {
	f := newFixture(t, mysqltest.MariaDB, "(a INT, b DECIMAL(5,2), c ENUM('x'))")
	f.Exec("ALTER TABLE t MODIFY a FLOAT, MODIFY b DECIMAL(5,1), MODIFY c ENUM('x', 'y')")

	events := f.record("INSERT INTO t VALUES (1, 1, 'y')")

	for i, c := range f.definition.Columns {
		if err := replay(f.table(Options{}, i), events, ignoreChange); !errors.Is(err, errOtherDefinition) {
			t.Errorf("column %s: got %v", c.Name, err)
		}
	}
}
