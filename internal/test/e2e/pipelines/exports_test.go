package pipelines

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// newCopies returns a pipeline without arguments, which has some plugins beside those for SQL targets and exports.
func newCopies(t *testing.T, source string) *pipeline {
	p := newPipelineOf(t, "", source, &target{plugin: "jdbc"}, &target{plugin: "lake"})
	p.args, p.variables = nil, []string{"HOME=" + p.folder, "PGPASSWORD=", "MYSQL_PWD="}
	return p
}

func (p *pipeline) pathOf(name string) string { return filepath.Join(p.folder, name) }

func (p *pipeline) expectStdout(want string, args ...string) {
	p.t.Helper()
	cmd := p.command(p.t.Context(), append([]string{"copy"}, args...)...)
	cmd.Stderr = p.output
	if got, err := cmd.Output(); string(got) != want || err != nil {
		p.t.Errorf("copy %q has printed %q, %v; want %q", args, got, err, want)
	}
}

func expectInFolder(t *testing.T, folder string, want ...string) {
	t.Helper()
	entries, _ := os.ReadDir(folder)
	var got []string
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".penstock" { // a label, without extended attributes
			got = append(got, e.Name())
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the folder has %q, want %q", got, want)
	}
}

func TestExportsReplaceOnlyTheirOwnFiles(t *testing.T) {
	tier.In(t, tier.Full)
	db, _ := newSQLiteSource(t)
	db.exec(`CREATE TABLE a (v TEXT, n INT); INSERT INTO a VALUES ('', 1), (NULL, 2), ('=x,"y"', -3);
		CREATE TABLE empty (id INTEGER PRIMARY KEY); CREATE TABLE secrets (pin TEXT)`)
	p := newCopies(t, "jdbc")
	p.expectStdout("v,n\r\n\"\",1\r\n,2\r\n\"'=x,\"\"y\"\"\",-3\r\n", db.url, "-", "--tables", "a", "--escape-formulas", "-o", "json")
	p.copy(1, "takes one table", db.url, p.pathOf("all.csv"))
	p.copy(1, "The nearest is main.secrets", db.url, p.pathOf("out"), "--exclude-tables", "secret")
	p.args = []string{db.url, p.pathOf("out"), "--format", "csv", "--exclude-tables", "sec*"}
	expectFile := func(name, want string) {
		t.Helper()
		if got, _ := os.ReadFile(p.pathOf("out/" + name)); string(got) != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}

	p.copy(0, "Copied 2 tables with 3 rows")
	expectFile("empty.csv", "id\r\n")
	p.copy(1, `"kind": "conflict"`, "-o", "json")

	t.Log("A copy is killed while its second table is being loaded.")
	db.exec(`INSERT INTO empty VALUES (1); CREATE TABLE z (id INTEGER PRIMARY KEY, v TEXT);
		INSERT INTO z SELECT n, iif(n <= 200, printf('%.30000c', 'x'), '') FROM ` + sqliteSeries)
	args := p.args
	p.useFile(db, `{name: shop, source: {url: "SOURCE"}, loads: {rows_per_second: 20}, targets: {out: {url: "`+p.pathOf("out")+`"}}}`)
	p.startCopy("main.empty in out: loaded", "--replace", "--format", "csv")
	p.kill()
	expectFile("empty.csv", "id\r\n")

	p.args = append(args, "--replace", "--exclude-tables", "z")
	p.copy(0, "Copied 2 tables")
	expectFile("empty.csv", "id\r\n1\r\n")
	expectInFolder(t, p.pathOf("out"), "a.csv", "empty.csv")

	must(t, os.WriteFile(p.pathOf("out/a.csv"), []byte("mine"), 0o600))
	p.copy(1, "not even --replace")
	expectFile("a.csv", "mine")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestCopyReadsOneFileOfAFolder(t *testing.T) {
	tier.In(t, tier.Full)
	p := newCopies(t, "files")
	must(t, os.WriteFile(p.pathOf("people.dat"), []byte("id;name\n2;Zoë\n1;Al\n"), 0o600))
	must(t, os.WriteFile(p.pathOf("other.csv"), []byte("x\n1\n"), 0o600))

	p.copy(0, "Copied 1 table with 2 rows", p.pathOf("people.dat"), p.pathOf("p.parquet"), "--replace")
	p.copy(2, "the source itself", p.pathOf("p.parquet"), p.pathOf("p.parquet"), "--replace")
	p.copy(0, "Copied 1 table", p.pathOf("p.parquet"), p.pathOf("shop.db"), "--as", "staff")

	p.expectStdout(`{"id":1,"name":"Al"}`+"\n"+`{"id":2,"name":"Zoë"}`+"\n",
		p.pathOf("shop.db"), "-", "--format", "jsonl", "--query", "SELECT * FROM staff ORDER BY id")
}

func TestSyncKeepsItsSelection(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec("CREATE TABLE a1 (n INT); CREATE TABLE a2 (n INT); CREATE TABLE b (n INT)")
	once := append([]string{"sync", "--once"}, p.args...)
	flags := slices.Concat(once, []string{"--tables", "a*", "--exclude-tables", "a2", "--query", "SELECT 1 AS n"})

	p.expectPrinted(flags, 2, "set source.changes to poll (--changes poll)")
	p.expectPrinted(append(flags, "--changes", "poll"), 0, "2 streaming")
	p.expectPrinted(once, 0, "2 streaming")
	p.expectPrinted(append(once, "--tables", "bb"), 1, "The nearest is main.b")

	expectRows(t, openTarget(t, p.targets[0]), "SELECT name FROM sqlite_schema WHERE type = 'table' AND name >= 'a' ORDER BY 1", "a1 query")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestDuckDBReadsExportsBack(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newDatabase(t, postgres), newCopies(t, postgres)
	var values, nulls, types []string
	for i, c := range [][2]string{ // both databases take these types and texts
		{"TEXT", ""},
		{"TEXT", " a,\"b\"\r\n\\ü"},
		{"BIGINT", "-9223372036854775807"},
		{"NUMERIC(30,10)", "12345678901234567890.0123456789"},
		{"NUMERIC(9,2)", "-0.10"},
		{"FLOAT8", "Infinity"},
		{"FLOAT8", "NaN"},
		{"FLOAT4", "0.1"},
		{"BOOL", "true"},
		{"BYTEA", `\xff`},
		{"DATE", "0001-02-03"},
		{"TIME", "01:02:03.000004"},
		{"TIMESTAMP", "2024-02-29 01:02:03.5"},
		{"TIMESTAMPTZ", "2024-02-29 01:02:03+05"},
		{"UUID", "00000000-0000-0000-0000-00000000000a"},
		{"JSON", `{"a":[1]}`},
	} {
		values, nulls = append(values, fmt.Sprintf("'%s'::%s AS c%d", c[1], c[0], i)), append(nulls, "NULL::"+c[0])
		types = append(types, fmt.Sprintf("c%d: '%s'", i, c[0]))
	}
	rows := "SELECT " + strings.Join(values, ",") + ", ARRAY[1, NULL] AS list UNION ALL SELECT " + strings.Join(nulls, ",") + ", NULL"
	db.exec("CREATE TABLE t AS " + rows)
	columns := "columns = {" + strings.Join(types, ",") + ", list: 'INT[]'})"

	p.copy(0, "2 rows", db.url, p.pathOf("t.parquet"), p.pathOf("t.csv.gz"), p.pathOf("t.jsonl.zst"))

	want := inDuckDB(t, "SELECT COLUMNS(*)::TEXT FROM ("+rows+")")
	for _, from := range []string{
		"'FILE.parquet'", "read_csv('FILE.csv.gz', header = true, allow_quoted_nulls = false, " + columns,
		"(SELECT * REPLACE (c9::BLOB AS c9) FROM read_json('FILE.jsonl.zst', " + strings.Replace(columns, "BYTEA", "TEXT", 1) + ")",
	} {
		// Unless the rows are materialized, DuckDB hands the cast to its CSV reader, which then returns the file's own text.
		read := "WITH r AS MATERIALIZED (FROM " + strings.Replace(from, "FILE", p.pathOf("t"), 1) + ") SELECT COLUMNS(*)::TEXT FROM r"
		if got := inDuckDB(t, read); !slices.Equal(got, want) {
			t.Errorf("%.30s has %q, want %q", from, got, want)
		}
	}
}

func TestExportsJoinThePartsOfSeveralReaders(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newDatabase(t, postgres), newCopies(t, postgres)
	db.exec(`CREATE SCHEMA s; CREATE TABLE s.t AS SELECT n, 'v' || n % 7 AS v FROM generate_series(1, 700000) n;
		ALTER TABLE s.t ADD PRIMARY KEY (n); ANALYZE s.t`)

	printed, err := p.command(t.Context(), "copy", db.url, p.pathOf("out"), p.pathOf("t.csv.zst"), "-o", "json").Output()
	must(t, err)

	var report struct{ Tables []struct{ Seconds float64 } }
	if must(t, json.Unmarshal(printed, &report)); len(report.Tables) != 1 || report.Tables[0].Seconds <= 0 {
		t.Errorf("the report is %s", printed)
	}
	for _, name := range []string{"out/s.t.parquet", "t.csv.zst"} {
		if got := inDuckDB(t, "SELECT count(*), count(DISTINCT n) FROM '"+p.pathOf(name)+"' WHERE v = 'v' || n % 7"); got[0] != "700000|700000" {
			t.Errorf("%s has %s rows and keys", name, got)
		}
	}
}

func TestExportsIntoABucket(t *testing.T) {
	tier.In(t, tier.Oracle)
	store, p := testenv.StartMinIO(t, "lake"), newCopies(t, "files")
	at := func(path string) string {
		return fmt.Sprintf("s3://%s@lake/%s?endpoint=%s", url.UserPassword(store.AccessKey, store.SecretKey), path, store.URL)
	}
	must(t, os.WriteFile(p.pathOf("a.csv"), []byte("n\n1\n"), 0o600))
	p.copy(0, "Copied 1 table", p.pathOf("a.csv"), at("nightly"))
	must(t, os.WriteFile(p.pathOf("a.csv"), []byte("n\n2\n"), 0o600))

	p.copy(1, "add --replace", p.pathOf("a.csv"), at("nightly"))
	p.copy(0, "Copied 1 table", p.pathOf("a.csv"), at("nightly"), "--replace")

	p.expectStdout("n\r\n2\r\n", at("nightly/a.parquet"), "-")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestCopyReadsMongoDB(t *testing.T) {
	tier.In(t, tier.Full)
	s := newMongoSource(t, mongotest.Options{})
	s.insert("a", 1)
	s.insert("a", 2)
	must(t, s.server.Client.Database("shop").CreateCollection(t.Context(), "empty"))

	s.copy(0, "Copied 2 tables with 2 rows")

	s.expectEqual()
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestPasswordsOfTheClientAreUsedAndNotStored(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newDatabase(t, postgres), newCopies(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY)")
	p.args = []string{strings.Replace(db.url, ":secret@", "@", 1), p.pathOf("shop.db")}
	once := append([]string{"sync", "--once"}, p.args...)

	p.expectPrinted(once, 1, "The URL has no password")
	p.variables = append(p.variables, "PGPASSWORD=wrong")
	p.copy(1, "the password from PGPASSWORD")
	p.variables = append(p.variables, "PGPASSWORD=secret")
	p.expectPrinted(once, 0, "has caught up")

	p.variables = append(p.variables, "PGPASSWORD=")
	p.expectPrinted(once, 1, "The URL has no password")
	p.expectPrinted([]string{"pipeline", "status", db.name, "-o", "json"}, 0, "${env:CLIENT_PASSWORD_")
	must(t, os.WriteFile(p.pathOf(".pgpass"), []byte("127.0.0.1:*:*:postgres:secret\n"), 0o600))
	p.expectPrinted(append([]string{"verify"}, p.args...), 0, "equal")
	p.expectPrinted([]string{"pipeline", "delete", db.name, "--yes"}, 0, "deleted")
	expectRows(t, db.DB, "SELECT count(*) FROM pg_replication_slots WHERE database = current_database()", "0")
}

func TestCopyRefusesThePublisherOfItsSubscriber(t *testing.T) {
	tier.In(t, tier.Full)
	publisher, subscriber, other := newDatabase(t, postgres), newDatabase(t, postgres), newDatabase(t, postgres)
	for _, db := range []*database{publisher, subscriber, other} {
		db.exec("CREATE TABLE t (id INT PRIMARY KEY)", "CREATE PUBLICATION tables FOR ALL TABLES")
	}
	publisher.exec("SELECT pg_create_logical_replication_slot('" + publisher.name + "', 'pgoutput')")
	defer publisher.exec("SELECT pg_drop_replication_slot('" + publisher.name + "')")
	subscriber.exec("CREATE SUBSCRIPTION s CONNECTION 'host=127.0.0.1' PUBLICATION tables WITH (connect = false, slot_name = " +
		publisher.name + ")")
	defer subscriber.exec("ALTER SUBSCRIPTION s SET (slot_name = NONE)", "DROP SUBSCRIPTION s")
	p := newCopies(t, postgres)

	p.copy(1, "the primary of the replica", subscriber.url, publisher.url, "--replace")
	p.copy(0, "Copied 1 table", subscriber.url, other.url, "--replace")
}

func TestCopyRefusesThePrimaryOfItsReplica(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{mySQL, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			var pair []*database
			var ports []int
			for id := range 2 {
				port := startMySQLOfKind(t, kind, fmt.Sprint("--server-id=", 71+id), "--replicate-wild-do-table=shop.t")
				pair, ports = append(pair, newDatabaseAt(t, kind, port, "shop")), append(ports, port)
			}
			primary, replica := pair[0], pair[1]
			change := "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', SOURCE_PORT=%d, SOURCE_USER='root'; START REPLICA"
			if kind == mariaDB {
				change = "CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%d, MASTER_USER='root', MASTER_USE_GTID=no; START REPLICA"
			}
			replica.exec(fmt.Sprintf(change, ports[0]))
			primary.exec("CREATE TABLE t (id INT PRIMARY KEY)")
			testenv.Eventually(t, patience, "the replica has the table", func() bool {
				_, err := replica.Exec("SELECT * FROM t")
				return err == nil
			})
			p := newCopies(t, mySQL)

			p.copy(1, "the primary of the replica", replica.url, primary.url, "--replace")

			replica.exec("STOP REPLICA")
			testenv.Eventually(t, patience, "the primary has noticed that", func() bool {
				primary.exec("REPLACE INTO t VALUES (1); DELETE FROM t")
				_, rows := query(t, primary.DB, "SELECT 1 FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'")
				return len(rows) == 0
			})
			p.copy(0, "Copied 1 table", replica.url, primary.url, "--replace")
		})
	}
}
