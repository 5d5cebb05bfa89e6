package compat

import (
	"encoding/csv"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// postgres is saved as its whole data directory. An offset is only valid with the system identifier, the OIDs, the WAL and
// the slot of its server, and no dump has those. So an archive needs the major version that has written it.
type postgres struct{ server *testenv.Postgres }

// localPostgresFiles are the files of a data directory that belong to the machine, and not into an archive.
var localPostgresFiles = []string{"postgresql.conf", "pg_hba.conf", "pg_ident.conf", "postmaster.opts"}

// shrinkPostgres keeps an archive small. It removes the templates, the comments of built-in objects, and the WAL so far.
var shrinkPostgres = []string{
	"UPDATE pg_database SET datistemplate = false", "DROP DATABASE template0", "DROP DATABASE template1",
	"DELETE FROM pg_description", "VACUUM FULL pg_description",
	"SELECT pg_switch_wal()", "CHECKPOINT",
}

func (*postgres) name() string { return "postgres" }

func (*postgres) tables() []table {
	return []table{
		{"integers", "id BIGINT", []string{"1", "0", "-1", "9223372036854775807", "-9223372036854775808"}},
		{"decimals", "id NUMERIC(30,4)", []string{"1", "2.5", "0", "-0.0001", "100", "12345678901234567890123456.789"}},
		{"numerics", "id NUMERIC", []string{"1", "2", "1.50", "-0.001", "1000"}},
		{"texts", "id TEXT", []string{"'a'", "'b'", "'😀'", "'é日本👩‍👩‍👧'", `'<"a|b\c/&>'`, `E'a\tb'`}},
		{"uuids", "id UUID", uuidKeys},
		{"binaries", "id BYTEA", []string{`'\x01'`, `'\x02'`, `'\x00'`, `'\xfbff00fe'`, `'\x123e4567e89b12d3a456426614174000'`}},
		{"dates", "id DATE", []string{"'2020-01-01'", "'2020-02-29'", "'1969-12-31'", "'9999-12-31'"}},
		{"datetimes", "id TIMESTAMP", timestampKeys},
		{"timestamps", "id TIMESTAMPTZ", timestampKeys},
		{"composites", "z INT, amount NUMERIC(8,2), label CHAR(4), clock TIME, flag BOOLEAN", []string{
			"1, 1, 'a', '01:00', false", "2, 2, 'b', '02:00', false",
			"3, 1.5, '😀', '23:59:59.999999', true", "-4, -10, 'a|b', '00:00', true",
		}},
	}
}

func (*postgres) sourceConfig(connector string) api.Config {
	return api.Config{
		"database.user":       testenv.PostgresUser,
		"database.password":   testenv.PostgresPassword,
		"database.dbname":     "postgres",
		"schema.include.list": "shop",
		"slot.name":           "slot_" + connector,
		"publication.name":    "publication_" + connector,
	}
}

func (*postgres) jdbcConfig(schema string) api.Config {
	return api.Config{
		"connection.url":      "jdbc:postgresql://127.0.0.1:${env:DATABASE_PORT}/postgres?currentSchema=" + schema,
		"connection.user":     testenv.PostgresUser,
		"connection.password": testenv.PostgresPassword,
	}
}

func (p *postgres) dataDir() string { return filepath.Join(p.server.Dir, "data") }

func (p *postgres) start(t *testing.T) int {
	p.server = testenv.StartPostgresWith(t, testenv.PostgresOptions{Settings: []string{"wal_recycle=off"}})
	for _, statement := range shrinkPostgres {
		p.exec(t, statement)
	}

	p.exec(t, `
		CREATE SCHEMA shop; CREATE SCHEMA poll; CREATE SCHEMA replica;
		CREATE TABLE poll.orders (
			id INT, amount NUMERIC(8,2), label VARCHAR(20), token UUID, changed TIMESTAMP, note VARCHAR(20),
			PRIMARY KEY (id, amount, label, token, changed));`)
	return p.server.Port
}

func (p *postgres) save(t *testing.T, w workspace) {
	p.server.Stop()
	check(t, os.CopyFS(w.path("postgres"), os.DirFS(p.dataDir())))
	for _, name := range localPostgresFiles {
		check(t, os.Remove(filepath.Join(w.path("postgres"), name)))
	}
}

func (p *postgres) restore(t *testing.T, w workspace) int {
	saved := w.path("postgres")
	version, err := strconv.Atoi(strings.TrimSpace(string(readFile(t, filepath.Join(saved, "PG_VERSION")))))
	check(t, err)
	p.server = testenv.StartPostgresWith(t, testenv.PostgresOptions{Version: version})
	p.server.Stop()

	for _, name := range localPostgresFiles {
		check(t, os.WriteFile(filepath.Join(saved, name), readFile(t, filepath.Join(p.dataDir(), name)), 0o600))
	}
	replaceDir(t, p.dataDir(), saved)

	check(t, p.server.Start())
	return p.server.Port
}

// replaceDir replaces a folder with a copy of another, and keeps its owner and its mode.
func replaceDir(t *testing.T, dir, with string) {
	info, err := os.Stat(dir)
	check(t, err)
	owner := info.Sys().(*syscall.Stat_t)

	check(t, os.RemoveAll(dir))
	check(t, os.CopyFS(dir, os.DirFS(with)))
	check(t, os.Chmod(dir, info.Mode()))
	check(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Chown(path, int(owner.Uid), int(owner.Gid))
	}))
}

func (p *postgres) psql(t *testing.T, statements string) string {
	t.Helper()
	return run(t, projectRoot, p.server.Program("psql"), "--no-psqlrc", "--csv", "--tuples-only",
		"--dbname", p.server.URL("postgres")+"?client_encoding=UTF8", "--command", statements)
}

func (p *postgres) exec(t *testing.T, statements string) {
	t.Helper()
	p.psql(t, statements)
}

func (p *postgres) query(t *testing.T, statement string) [][]string {
	t.Helper()
	rows, err := csv.NewReader(strings.NewReader(p.psql(t, statement))).ReadAll()
	check(t, err)
	return rows
}
