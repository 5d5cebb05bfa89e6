// Package dbtest gives each test of the JDBC sink and of the SQL target an empty database.
package dbtest

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// Dialects are those whose servers the tests start.
var Dialects = []sqldb.Dialect{sqldb.PostgreSQL, sqldb.MySQL, sqldb.MariaDB, sqldb.SQLite}

// Sandbox is an empty database of a test. In PostgreSQL it is a schema.
type Sandbox struct {
	*sqldb.DB
	T    testing.TB
	Keys map[string]string // with which a connector reaches it
}

var (
	numbers      atomic.Int32
	createHstore sync.Once
)

// NextNumber returns a number for a name that no other test has.
func NextNumber() int32 { return numbers.Add(1) }

// New returns a sandbox in the shared server of a dialect.
func New(t testing.TB, d sqldb.Dialect) *Sandbox {
	t.Helper()
	name := fmt.Sprint("db", NextNumber())
	var server, url, user, password string
	switch d {
	case sqldb.PostgreSQL:
		server = fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/postgres", testenv.SharedPostgres(t).Port)
		url, user, password = server+"?currentSchema="+name+",public", "postgres", "secret"
	case sqldb.MySQL:
		server = fmt.Sprintf("jdbc:mysql://127.0.0.1:%d/", testenv.SharedMySQL(t).Port)
		url, user = server+name, "root"
	case sqldb.MariaDB:
		server = fmt.Sprintf("jdbc:mariadb://127.0.0.1:%d/", testenv.SharedMariaDB(t).Port)
		url, user = server+name, "root"
	default:
		url = "jdbc:sqlite:" + filepath.Join(t.TempDir(), "test.db") + "?synchronous=off"
	}

	if server != "" {
		admin := connect(t, server, user, password)
		defer func() { _ = admin.Close() }()
		admin.MustExec("CREATE SCHEMA " + name)
		if d == sqldb.PostgreSQL {
			createHstore.Do(func() { admin.MustExec("CREATE EXTENSION hstore") })
		}
	}
	return connect(t, url, user, password)
}

func connect(t testing.TB, url, user, password string) *Sandbox {
	db, err := sqldb.Open(sqldb.Config{URL: url, User: user, Password: connectapi.Password(password)})
	Must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return &Sandbox{db, t, map[string]string{"connection.url": url, "connection.user": user, "connection.password": password}}
}

// OnEach runs a test in a new database of each dialect.
func OnEach(t *testing.T, test func(t *testing.T, db *Sandbox), dialects ...sqldb.Dialect) {
	t.Parallel()
	if dialects == nil {
		dialects = Dialects
	}
	for _, d := range dialects {
		t.Run(d.String(), func(t *testing.T) {
			t.Parallel()
			test(t, New(t, d))
		})
	}
}

// Must ends a test after an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// MustExec runs statements, and ends the test if one fails.
func (db *Sandbox) MustExec(statements ...string) {
	db.T.Helper()
	for _, statement := range statements {
		_, err := db.Exec(statement)
		Must(db.T, err)
	}
}

// Cells returns the result of a query as texts.
func (db *Sandbox) Cells(query string) (all [][]string) {
	db.T.Helper()
	rows, err := db.Query(query)
	Must(db.T, err)
	defer func() { _ = rows.Close() }()

	names, _ := rows.Columns()
	for rows.Next() {
		targets := make([]any, len(names))
		for i := range targets {
			targets[i] = new(sql.NullString)
		}
		Must(db.T, rows.Scan(targets...))

		var row []string
		for _, target := range targets {
			if cell := target.(*sql.NullString); cell.Valid {
				row = append(row, cell.String)
			} else {
				row = append(row, "NULL")
			}
		}
		all = append(all, row)
	}
	Must(db.T, rows.Err())
	return all
}

// Text returns the result of a query with commas between the cells, and spaces between the rows.
func (db *Sandbox) Text(query string) string {
	db.T.Helper()
	var rows []string
	for _, row := range db.Cells(query) {
		rows = append(rows, strings.Join(row, ","))
	}
	return strings.Join(rows, " ")
}

// Expect checks the Text of a query.
func (db *Sandbox) Expect(query, want string) {
	db.T.Helper()
	if got := db.Text(query); got != want {
		db.T.Errorf("%s\n got: %.500s\nwant: %.500s", query, got, want)
	}
}

// NewOceanBase returns a sandbox in the shared OceanBase.
func NewOceanBase(t *testing.T) *Sandbox {
	server := fmt.Sprintf("jdbc:oceanbase://127.0.0.1:%d/", testenv.SharedOceanBase(t).Port)
	name := fmt.Sprint("db", NextNumber())
	connect(t, server, "root", "").MustExec("CREATE DATABASE " + name)
	return connect(t, server+name, "root", "")
}
