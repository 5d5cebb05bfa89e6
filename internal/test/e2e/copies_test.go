package e2e

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// These tests copy databases with a source and a sink that are configured by hand, and not by a pipeline.

// postgresDatabase is a new database on the shared server.
type postgresDatabase struct {
	*sql.DB
	t          *testing.T
	name, port string
}

func newPostgresDatabase(t *testing.T, name string) *postgresDatabase {
	t.Helper()
	port := strconv.Itoa(testenv.SharedPostgres(t).Port)
	connect := func(name string) *postgresDatabase {
		db, err := sql.Open("pgx", "postgres://postgres:secret@127.0.0.1:"+port+"/"+name)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { db.Close() })
		return &postgresDatabase{db, t, name, port}
	}

	connect("postgres").exec("CREATE DATABASE " + name)
	return connect(name)
}

func (db *postgresDatabase) exec(statements string) {
	db.t.Helper()
	if _, err := db.Exec(statements); err != nil {
		db.t.Fatal(err)
	}
}

func (db *postgresDatabase) await(query, want string) {
	db.t.Helper()
	testenv.Eventually(db.t, time.Minute, query+" returns "+want, func() bool {
		var got string
		return db.QueryRow(query).Scan(&got) == nil && got == want
	})
}

// sinkConfig returns the configuration of a sink that copies the tables of some topics into the database.
func (db *postgresDatabase) sinkConfig(topics string) config {
	return config{
		"connector.class":     "jdbc-sink",
		"topics.regex":        topics,
		"connection.url":      "jdbc:postgresql://127.0.0.1:" + db.port + "/" + db.name,
		"connection.user":     "postgres",
		"connection.password": "secret",
		"insert.mode":         "upsert",
		"pk.mode":             "record_key",
		"delete.enabled":      "true",
		"auto.create":         "true",
		"auto.evolve":         "true",
	}
}

// awaitInStatus waits until the status of a connector has all the texts.
func awaitInStatus(t *testing.T, s *testenv.Penstock, name string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		testenv.Eventually(t, time.Minute, "the status of "+name+" has "+text, func() bool {
			return strings.Contains(call(t, s, "GET", "/connectors/"+name+"/status", "").body, text)
		})
	}
}

func TestTableWithoutAKeyStopsNoOther(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	const topics, link = `nokey\.nokey\..*`, "nokey.nokey.link"
	source, search := testenv.SharedMariaDB(t), testenv.SharedElasticsearch(t)
	target, warehouse := newPostgresDatabase(t, "nokey"), testenv.TempDir("pswarehouse")
	source.Exec(t, `CREATE DATABASE nokey; USE nokey; CREATE TABLE good (id INT PRIMARY KEY, v INT); CREATE TABLE link (a INT, b INT);
		INSERT INTO good VALUES (1, 1); INSERT INTO link VALUES (1, 1), (1, 2)`)
	awaitDocuments := func(index string, count int) {
		testenv.Eventually(t, time.Minute, fmt.Sprint("index ", index, " has ", count, " documents"), func() bool {
			_, body, _ := search.Do("GET", "/"+index+"/_count", "")
			return strings.Contains(string(body), fmt.Sprintf(`"count":%d,`, count))
		})
	}
	awaitInIceberg := func(table, want string) {
		testenv.Eventually(t, time.Minute, "table "+table+" has "+want, func() bool {
			result, err := testenv.PyIceberg(filepath.Join(warehouse, "nokey_nokey", table), nil)
			return err == nil && fmt.Sprint(result.Lines()) == want
		})
	}

	s := server(t, "mysql", "jdbc", "elasticsearch", "iceberg")
	s.Create(t, "source", config{
		"connector.class":       "mysql",
		"database.hostname":     "127.0.0.1",
		"database.port":         strconv.Itoa(source.Port),
		"database.user":         "root",
		"topic.prefix":          "nokey",
		"database.include.list": "nokey",
	})
	newTap(t, s, link).count(t, time.Minute, 2)
	sinks := map[string]config{
		"jdbc": target.sinkConfig(topics),
		"search": {
			"connector.class":         "elasticsearch",
			"topics.regex":            topics,
			"connection.url":          search.URL,
			"behavior.on.null.values": "DELETE",
			"transforms":              "row",
			"transforms.row.type":     "ExtractNewRecordState",
		},
		"iceberg": {
			"connector.class":                    "iceberg",
			"topics.regex":                       topics,
			"iceberg.catalog.type":               "folder",
			"iceberg.catalog.warehouse":          warehouse,
			"iceberg.index.dir":                  t.TempDir(),
			"iceberg.control.commit.interval-ms": "1000",
		},
	}
	for name, cfg := range sinks {
		s.Create(t, name, cfg)
	}

	source.Exec(t, "DELETE FROM nokey.link WHERE b = 2")
	awaitInStatus(t, s, "jdbc", "table-suspended", link+" waits at offset 0", "message.key.columns")
	awaitInStatus(t, s, "search", "table-suspended", link+" waits at offset 0", "topic.key.ignore")
	awaitInStatus(t, s, "iceberg", "table-suspended", link+" waits at offset 2", "message.key.columns")
	source.Exec(t, "INSERT INTO nokey.good VALUES (2, 2)")

	target.await("SELECT string_agg(g::text, ' ' ORDER BY id) FROM nokey_nokey_good g", "(1,1) (2,2)")
	awaitDocuments("nokey.nokey.good", 2)
	awaitInIceberg("good", "[1|1 2|2]")
	for name, waitsAt := range map[string]int64{"jdbc": 0, "search": 0, "iceberg": 2} {
		group := "connect-" + name
		testenv.Eventually(t, time.Minute, name+" has committed", func() bool { return committed(t, s, group, "nokey.nokey.good") == 2 })
		if got := committed(t, s, group, link); got > waitsAt {
			t.Errorf("%s has committed offset %d, although it has not written the record at %d", name, got, waitsAt)
		}
	}

	// The records have waited for the setting that the condition names.
	sinks["iceberg"]["iceberg.table.nokey_nokey.link.id-columns"] = "a,b"
	if _, err := s.Client().PutConfig(t.Context(), "iceberg", sinks["iceberg"]); err != nil {
		t.Fatal(err)
	}
	awaitInIceberg("link", "[1|1]")
}

func TestIntervalsAreCopiedWithTheSettingThatTheStatusNames(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	source, target := newPostgresDatabase(t, "intervals"), newPostgresDatabase(t, "intervals_copy")
	source.exec("CREATE TABLE t (id int PRIMARY KEY, period interval); INSERT INTO t VALUES (1, '1 month'), (2, '90 minutes')")
	sourceConfig := func(name string) config {
		return config{
			"connector.class":   "postgres",
			"database.hostname": "127.0.0.1",
			"database.port":     source.port,
			"database.user":     "postgres",
			"database.password": "secret",
			"database.dbname":   source.name,
			"topic.prefix":      name,
			"slot.name":         "intervals_" + name,
		}
	}
	usual, exact := sourceConfig("usual"), sourceConfig("exact")
	usual["interval.handling.mode"], exact["interval.handling.mode"] = "numeric", "string"

	s := server(t, "postgres", "jdbc")
	s.Create(t, "usual", usual)
	s.Create(t, "exact", exact)
	s.Create(t, "copy", target.sinkConfig(`(usual|exact)\.public\..*`))
	target.await("SELECT count(*) FROM usual_public_t, exact_public_t", "4")
	source.exec("INSERT INTO t VALUES (3, '1 year'), (4, '1.123456 seconds')")

	const periods = "SELECT min(pg_typeof(period)::text) || ': ' || string_agg(period::text, ', ' ORDER BY id) FROM "
	target.await(periods+"exact_public_t", "interval: 1 mon, 01:30:00, 1 year, 00:00:01.123456")
	target.await(periods+"usual_public_t", "interval: 730:30:00, 01:30:00, 8766:00:00, 00:00:01.123456")
	awaitInStatus(t, s, "usual", "inexact-type", "interval.handling.mode=string")
}
