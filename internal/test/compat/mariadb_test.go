package compat

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// mariaDB is saved as a dump of its tables and a copy of its binlog, which any later version of the server reads.
type mariaDB struct{ server *testenv.MariaDB }

// null is how query shows NULL.
const null = "NULL"

const createMariaDBSchemas = "CREATE DATABASE shop; CREATE DATABASE poll; CREATE DATABASE replica;\n"

const createMariaDBUser = `
	SET sql_log_bin = 0;
	CREATE USER penstock@'%' IDENTIFIED BY '` + password + `';
	GRANT ALL ON *.* TO penstock@'%';`

func (*mariaDB) name() string { return "mysql" }

func (*mariaDB) tables() []table {
	return []table{
		{"integers", "id BIGINT", []string{"1", "0", "-1", "9223372036854775807", "-9223372036854775808"}},
		{"unsigned_integers", "id BIGINT UNSIGNED", []string{"1", "2", "4294967296", "9223372036854775807"}},
		{"decimals", "id DECIMAL(30,4)", []string{"1", "2.5", "0", "-0.0001", "100", "12345678901234567890123456.789"}},
		{"texts", "id VARCHAR(40) COLLATE utf8mb4_bin", []string{
			"'a'", "'b'", "'😀'", "'é日本👩‍👩‍👧'", `'<"a|b\\c/&>'`, `'a\tb'`,
		}},
		{"uuids", "id UUID", uuidKeys},
		{"binaries", "id VARBINARY(16)", []string{"x'01'", "x'02'", "x'00'", "x'fbff00fe'", "x'123e4567e89b12d3a456426614174000'"}},
		{"dates", "id DATE", []string{"'2020-01-01'", "'2020-02-29'", "'1969-12-31'", "'9999-12-31'"}},
		{"datetimes", "id DATETIME(6)", timestampKeys},
		{"timestamps", "id TIMESTAMP(3) DEFAULT '2000-01-01'", []string{
			"'2020-01-01'", "'2020-01-02'", "'2020-02-29 12:00:00'", "'2020-02-29 12:00:00.120'",
		}},
		{"composites", "z INT, amount DECIMAL(8,2), label VARCHAR(20), clock TIME(6), kind ENUM('a','b'), flag BOOLEAN", []string{
			"1, 1, 'a', '01:00', 'a', 0", "2, 2, 'b', '02:00', 'a', 0",
			"3, 1.5, '😀', '23:59:59.999999', 'b', 1", "-4, -10, 'a|b', '00:00', 'a', 1",
		}},
	}
}

func (*mariaDB) sourceConfig(connector string) api.Config {
	return api.Config{
		"database.user":              "penstock",
		"database.password":          password,
		"database.server.id":         fmt.Sprint(crc32.ChecksumIEEE([]byte(connector)) / 2),
		"database.include.list":      "shop",
		"reload.after.schema.change": "false",
	}
}

func (*mariaDB) jdbcConfig(schema string) api.Config {
	return api.Config{
		"connection.url":      "jdbc:mariadb://127.0.0.1:${env:DATABASE_PORT}/" + schema,
		"connection.user":     "penstock",
		"connection.password": password,
	}
}

func (m *mariaDB) startEmpty(t *testing.T) {
	testenv.NeedServers(t)
	server, err := testenv.StartMariaDB("--default-time-zone=+00:00")
	check(t, err)
	t.Cleanup(server.Kill)
	m.server = server
	m.exec(t, createMariaDBUser)
}

func (m *mariaDB) start(t *testing.T) int {
	m.startEmpty(t)
	m.exec(t, createMariaDBSchemas+`
		CREATE TABLE poll.orders (
			id INT AUTO_INCREMENT, amount DECIMAL(8,2), label VARCHAR(20), token UUID, changed DATETIME(6), note VARCHAR(20),
			PRIMARY KEY (id, amount, label, token, changed));`)
	return m.server.Port
}

func (m *mariaDB) save(t *testing.T, w workspace) {
	check(t, os.WriteFile(w.path("mariadb.sql"), []byte(m.dump(t)), 0o600))

	m.server.Stop()
	copyBinlog(t, filepath.Join(m.server.Dir, "data"), string(w))
}

// dump returns statements that create all tables with their rows. mariadb-dump is not among the programs of make deps.
func (m *mariaDB) dump(t *testing.T) string {
	var sql strings.Builder
	for _, table := range m.query(t, `SELECT table_schema, table_name FROM information_schema.tables
		WHERE table_schema IN ('shop', 'poll', 'replica')`) {
		name := strings.Join(table, ".")
		fmt.Fprintf(&sql, "USE %s;\n%s;\n", table[0], m.query(t, "SHOW CREATE TABLE "+name)[0][1])

		columns := m.query(t, "SHOW COLUMNS FROM "+name)
		for _, row := range m.query(t, "SELECT * FROM "+name) {
			for i, value := range row {
				switch extra := columns[i][len(columns[i])-1]; {
				case strings.HasSuffix(extra, " GENERATED"):
					row[i] = "DEFAULT"
				case value == null:
				case utf8.ValidString(value):
					row[i] = fmt.Sprintf("CONVERT(x'%x' USING utf8mb4)", value)
				default:
					row[i] = fmt.Sprintf("x'%x'", value)
				}
			}
			fmt.Fprintf(&sql, "INSERT INTO %s VALUES (%s);\n", name, strings.Join(row, ", "))
		}
	}
	return sql.String()
}

func (m *mariaDB) restore(t *testing.T, w workspace) int {
	m.startEmpty(t)
	m.exec(t, "SET sql_log_bin = 0, foreign_key_checks = 0;\n"+createMariaDBSchemas+string(readFile(t, w.path("mariadb.sql"))))

	m.server.Stop()
	copyBinlog(t, string(w), filepath.Join(m.server.Dir, "data"))
	check(t, m.server.Start())
	return m.server.Port
}

// copyBinlog copies the files of the binlog, their index, and the state of GTIDs.
func copyBinlog(t *testing.T, from, to string) {
	files, err := filepath.Glob(filepath.Join(from, "mysql-bin.*"))
	check(t, err)
	for _, file := range files {
		check(t, os.WriteFile(filepath.Join(to, filepath.Base(file)), readFile(t, file), 0o600))
	}
}

func (m *mariaDB) exec(t *testing.T, statements string) {
	t.Helper()
	m.server.Exec(t, statements)
}

// connect returns a session, which the caller closes.
func (m *mariaDB) connect(t *testing.T) *client.Conn {
	t.Helper()
	conn, err := client.Connect(fmt.Sprint("127.0.0.1:", m.server.Port), "penstock", password, "")
	check(t, err)
	check(t, conn.SetCharset("utf8mb4"))
	return conn
}

func (m *mariaDB) query(t *testing.T, statement string) (rows [][]string) {
	t.Helper()
	conn := m.connect(t)
	defer conn.Close()
	result, err := conn.Execute(statement)
	check(t, err)

	for i := range result.RowNumber() {
		row := make([]string, result.ColumnNumber())
		for j := range row {
			value, err := result.GetString(i, j)
			check(t, err)
			row[j] = strings.Clone(value)
			if isNull, _ := result.IsNull(i, j); isNull {
				row[j] = null
			}
		}
		rows = append(rows, row)
	}
	return rows
}
