package pipelines

import (
	"crypto/rand"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite"

	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:norace What these tests check runs in other processes.

func TestMain(m *testing.M) { testenv.Main(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The kinds of databases.
const (
	mySQL    = "mysql"
	mariaDB  = "mariadb"
	postgres = "postgres"
)

// database is a database of a test's own.
type database struct {
	*sql.DB
	t         *testing.T
	kind      string
	name, url string
	namespace string // of its tables in a pipeline
}

func newName() string { return "d" + strings.ToLower(rand.Text()[:8]) }

func newDatabase(t *testing.T, kind string) *database {
	t.Helper()
	switch kind {
	case mySQL:
		return newDatabaseAt(t, kind, testenv.SharedMySQL(t).Port, newName())
	case mariaDB:
		return newDatabaseAt(t, kind, testenv.SharedMariaDB(t).Port, newName())
	}
	return newDatabaseAt(t, kind, testenv.SharedPostgres(t).Port, newName())
}

func newDatabaseAt(t *testing.T, kind string, port int, name string) *database {
	t.Helper()
	admin := connectTo(t, kind, port, "")
	defer admin.Close()
	_, err := admin.Exec("CREATE DATABASE " + name)
	must(t, err)
	return openDatabaseAt(t, kind, port, name)
}

// openDatabaseAt is like newDatabaseAt for a database that exists.
func openDatabaseAt(t *testing.T, kind string, port int, name string) *database {
	db := &database{t: t, kind: kind, name: name, namespace: name, url: fmt.Sprintf("mysql://root@127.0.0.1:%d/%s", port, name)}
	if kind == postgres {
		db.namespace, db.url = "public", fmt.Sprintf("postgres://postgres:secret@127.0.0.1:%d/%s", port, name)
	}

	db.DB = connectTo(t, kind, port, name)
	t.Cleanup(func() {
		db.Close()
		admin := connectTo(t, kind, port, "")
		if kind == postgres { // a server has few slots
			_, _ = admin.Exec("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE database = $1", name)
		}
		_, _ = admin.Exec("DROP DATABASE " + name)
		admin.Close()
	})
	return db
}

func connectTo(t *testing.T, kind string, port int, name string) *sql.DB {
	driver, address := "mysql", fmt.Sprintf("root@tcp(127.0.0.1:%d)/%s?multiStatements=true&time_zone=%%27%%2B00:00%%27", port, name)
	if kind == postgres {
		driver = "pgx"
		address = fmt.Sprintf("postgres://postgres:secret@127.0.0.1:%d/%s?default_query_exec_mode=simple_protocol", port, name)
	}
	pool, err := sql.Open(driver, address)
	must(t, err)
	return pool
}

func (db *database) exec(statements ...string) {
	db.t.Helper()
	for _, statement := range statements {
		if _, err := db.Exec(statement); err != nil {
			db.t.Fatalf("%.300s: %v", statement, err)
		}
	}
}

// dropSlots drops the replication slots of the database. PostgreSQL refuses that until it has noticed that their client
// has gone.
func (db *database) dropSlots() {
	db.t.Helper()
	testenv.Eventually(db.t, patience, "the slots are dropped", func() bool {
		_, err := db.Exec("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE database = current_database()")
		return err == nil
	})
}

// either returns the statement for MySQL and MariaDB, or that for PostgreSQL.
func (db *database) either(forMySQL, forPostgres string) string {
	if db.kind == postgres {
		return forPostgres
	}
	return forMySQL
}

func (db *database) quote(name string) string {
	mark := db.either("`", `"`)
	return mark + strings.ReplaceAll(name, mark, mark+mark) + mark
}

// row has the texts of values by their columns. A null has no entry.
type row = map[string]string

func query(t *testing.T, db *sql.DB, text string) (columns []string, all []row) {
	t.Helper()
	rows, err := db.Query(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	defer rows.Close()

	columns, err = rows.Columns()
	must(t, err)
	for rows.Next() {
		cells := make([]any, len(columns))
		for i := range cells {
			cells[i] = new(sql.NullString)
		}
		must(t, rows.Scan(cells...))

		r := row{}
		for i, cell := range cells {
			if cell := cell.(*sql.NullString); cell.Valid {
				r[columns[i]] = cell.String
			}
		}
		all = append(all, r)
	}
	must(t, rows.Err())
	return columns, all
}

type column struct {
	name, dataType string
	isKey          bool
}

type sourceTable struct {
	namespace, name string
	columns         []column
}

// tables returns the tables as they are now, without the partitions of PostgreSQL.
func (db *database) tables() (tables []sourceTable) {
	db.t.Helper()
	_, rows := query(db.t, db.DB, db.either(`
		SELECT c.table_name AS t, c.column_name AS c, c.data_type AS d, IF(c.column_key = 'PRI', 'key', '') AS k
		FROM information_schema.columns c JOIN information_schema.tables t USING (table_schema, table_name)
		WHERE c.table_schema = DATABASE() AND t.table_schema = DATABASE() AND t.table_type = 'BASE TABLE' ORDER BY 1, c.ordinal_position`, `
		SELECT relname AS t, attname AS c, format_type(atttypid, NULL) AS d, CASE WHEN attnum = ANY(indkey) THEN 'key' END AS k
		FROM pg_class c JOIN pg_attribute ON attrelid = c.oid LEFT JOIN pg_index ON indrelid = c.oid AND indisprimary
		WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition AND attnum > 0 AND NOT attisdropped
		ORDER BY 1, attnum`))

	for _, r := range rows {
		if len(tables) == 0 || tables[len(tables)-1].name != r["t"] {
			tables = append(tables, sourceTable{namespace: db.namespace, name: r["t"]})
		}
		last := &tables[len(tables)-1]
		last.columns = append(last.columns, column{r["c"], r["d"], r["k"] != ""})
	}
	return tables
}
