package versions

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	_ "modernc.org/sqlite"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

//tier:norace The package has no goroutines.

func TestMain(m *testing.M) { testenv.Main(m) }

// sampleRows has keys and values that differ only in case, an unchanged TOAST value, a delete, and a resync after a gap.
// Its times are numbers.
const sampleRows = `('a', 0, 'x', 1, 'r', 1, NULL), ('A', 0, 'y', 2, 'r', 1, NULL), ('b', 0, NULL, 3, 'r', 1, NULL),
	('a', 1, NULL, 4, 'u', 2, 'it''s'), ('A', 0, 'Y', 5, 'u', 3, NULL), ('b', 0, NULL, 6, 'u', 4, NULL),
	('b', NULL, NULL, 7, 'd', 5, NULL), (NULL, NULL, NULL, 8, 't', 6, '*'), ('a', 1, 'x', 9, 'r', 7, NULL),
	('a', 1, NULL, 10, 'u', 8, NULL)`

// sampleVersions has the values of each version, its times, and whether it has a gap.
const sampleVersions = "a:0:x:1:2:0 A:0:y:1:3:0 b:0:-:1:5:0 a:1:x:2:8:1 A:0:Y:3:6:1 a:1:-:8:0:0"

// statementsFor returns what creates the sample, and the query whose rows make up sampleVersions.
func statementsFor(t *testing.T, d Dialect, text, integer string) (create, insert, query string) {
	columns := []api.ReplicaColumn{
		{Name: "id", Source: "id", Type: text},
		{Name: "n", Source: "n", Type: integer}, // the query has an alias of this name
		{Name: "o`d\"d\\", Source: "odd", Type: text, FormerNames: []string{"it's"}},
		{Name: "_row_number", Role: "row_number", Type: "BIGINT"},
		{Name: "_op", Role: "op", Type: "VARCHAR(1)"},
		{Name: "_ts", Role: "ts", Type: "BIGINT"},
		{Name: "_unavailable", Role: "unavailable", Type: text},
	}
	var definitions []string
	for _, c := range columns {
		definitions = append(definitions, d.quote(c.Name)+" "+c.Type)
	}

	query, err := d.Query(d.From("t"), []string{"id"}, columns)
	if err != nil {
		t.Fatal(err)
	}
	query = fmt.Sprintf(`SELECT concat_ws(':', id, n, coalesce(%s, '-'), _valid_from, coalesce(_valid_to, 0), _has_gap) AS line
		FROM (%s) v ORDER BY _version`, d.quote(columns[2].Name), query)
	return "CREATE TABLE t (" + strings.Join(definitions, ", ") + ")", "INSERT INTO t VALUES " + sampleRows, query
}

func expectVersions(t *testing.T, d Dialect, address string, preparation ...string) {
	db, err := sql.Open(string(d), address)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	db.SetMaxOpenConns(1)
	create, insert, query := statementsFor(t, d, "LONGTEXT", "INT")
	for _, statement := range append(preparation, create, insert) {
		if _, err := db.Exec(statement); err != nil {
			t.Fatal(err)
		}
	}

	rows, err := db.Query(query)
	if err != nil {
		t.Fatalf("%v, in:\n%s", err, query)
	}
	defer rows.Close()

	var lines []string
	for line := ""; rows.Next() && rows.Scan(&line) == nil; {
		lines = append(lines, line)
	}
	if got := strings.Join(lines, " "); got != sampleVersions || rows.Err() != nil {
		t.Errorf("the versions are %s, want %s; the error is %v", got, sampleVersions, rows.Err())
	}
}

func TestSQLiteRunsItsQuery(t *testing.T) {
	expectVersions(t, SQLite, filepath.Join(t.TempDir(), "history.db"))
}

func TestMySQLAndMariaDBRunTheirQuery(t *testing.T) {
	tier.In(t, tier.Full)
	for name, port := range map[string]int{"mariadb": testenv.SharedMariaDB(t).Port, "mysql": testenv.SharedMySQL(t).Port} {
		t.Run(name, func(t *testing.T) {
			d, _ := DialectOf(name + "://host/shop")
			expectVersions(t, d, fmt.Sprintf("root@tcp(127.0.0.1:%d)/", port), "CREATE DATABASE versions", "USE versions")
		})
	}
}

func TestClickHouseRunsItsQuery(t *testing.T) {
	tier.In(t, tier.Full)
	server := testenv.SharedClickHouse(t)
	d, _ := DialectOf(server.URL("default"))
	create, insert, query := statementsFor(t, d, "Nullable(String)", "Nullable(Int32)")
	server.MustQuery(t, create+" ENGINE = ReplacingMergeTree ORDER BY _row_number")
	server.MustQuery(t, insert)
	server.MustQuery(t, insert) // as after a crash

	var lines []string
	for _, row := range server.MustQuery(t, query) {
		lines = append(lines, row["line"])
	}

	if got := strings.Join(lines, " "); got != sampleVersions {
		t.Errorf("the versions are %s, want %s", got, sampleVersions)
	}
}
