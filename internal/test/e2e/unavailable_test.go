package e2e

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// createFlatSink creates a sink that gets the rows of change events.
func createFlatSink(t *testing.T, s *testenv.Penstock, name, topic string, extra config) {
	t.Helper()
	cfg := config{
		"connector.class":      name,
		"topics":               topic,
		"transforms":           "flat",
		"transforms.flat.type": "io.debezium.transforms.ExtractNewRecordState",
	}
	maps.Copy(cfg, extra)
	s.Create(t, name, cfg)
}

func awaitQuery(t *testing.T, db *sql.DB, query, want string) {
	t.Helper()
	testenv.Eventually(t, time.Minute, query+" returns "+want, func() bool {
		var got string
		return db.QueryRow(query).Scan(&got) == nil && got == want
	})
}

// The header converter parses the list, and could take some names for numbers or dates.
func TestListOfUnavailableFieldsReachesASinkAfterFlattening(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "jdbc")
	file := filepath.Join(s.Dir, "shop.db")
	db := must(sql.Open("sqlite", file+"?_pragma=busy_timeout(10000)"))
	t.Cleanup(func() { db.Close() })
	event := func(row, unavailable string) *kgo.Record {
		r := value("t", `{"op":"u","before":null,"after":`+row+`,"source":{"db":"shop"}}`)
		r.Key, r.Headers = []byte(`{"id":1}`), []kgo.RecordHeader{{Key: "__penstock.unavailable", Value: []byte(unavailable)}}
		return r
	}
	produce(t, s,
		event(`{"id":1,"n":1,"a, b":"long","2020":7,"2020-01-31":8}`, `[]`),
		event(`{"id":1,"n":2,"a, b":"long","2020":7,"2020-01-31":0}`, `["2020-01-31"]`),
		event(`{"id":1,"n":3,"a, b":null,"2020":0,"2020-01-31":0}`, `["a, b","2020","2020-01-31"]`))

	createFlatSink(t, s, "jdbc-sink", "t", config{
		"connection.url": "jdbc:sqlite:" + file, "auto.create": "true", "insert.mode": "upsert", "pk.mode": "record_key",
		"key.converter": jsonConverter, "key.converter.schemas.enable": "false",
		"value.converter": jsonConverter, "value.converter.schemas.enable": "false",
	})

	awaitQuery(t, db, `SELECT concat_ws('|', n, "a, b", "2020", "2020-01-31") FROM t`, "3|long|7|8")
}

func TestListOfUnavailableFieldsFitsNamesThatAConverterHasScrubbed(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, port := openPostgres(t)
	must(db.Exec(`CREATE TABLE t (id int PRIMARY KEY, n int, "my größen" float8[], "2020" float8[]);
		INSERT INTO t SELECT 1, 0, array_agg(random()), array_agg(random()) FROM generate_series(1, 2000)`))
	s := server(t, "postgres", "jdbc")
	s.Create(t, "cdc", config{
		"connector.class": "postgres", "topic.prefix": "db", "table.include.list": "public.t",
		"database.hostname": "127.0.0.1", "database.port": strconv.Itoa(port), "database.dbname": "postgres",
		"database.user": "postgres", "database.password": "secret",
		"value.converter": "io.confluent.connect.avro.AvroConverter", "value.converter.scrub.invalid.names": "true",
	})
	createFlatSink(t, s, "jdbc-sink", "db.public.t", config{
		"connection.url": fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/postgres", port), "table.name.format": "replica",
		"connection.user": "postgres", "connection.password": "secret",
		"auto.create": "true", "insert.mode": "upsert", "pk.mode": "record_key",
		"value.converter": "io.confluent.connect.avro.AvroConverter",
	})
	awaitQuery(t, db, "SELECT n FROM replica", "0")

	must(db.Exec("UPDATE t SET n = 1"))

	awaitQuery(t, db, "SELECT concat_ws('|', n, my_gr__en IS NULL, x2020 IS NULL) FROM replica", "1|f|f")
}

// largeColumns has a column for each form of Debezium's placeholder, and a value that is too large for its row.
var largeColumns = []struct{ name, declaration, value string }{
	{"body", "text", "string_agg(md5(i::text), '')"},
	{"data", "jsonb", "jsonb_agg(md5(i::text))"},
	{"raw", "bytea", "decode(string_agg(md5(i::text), ''), 'hex')"},
	{"pairs", "hstore", "hstore(array_agg(md5(i::text)), array_agg(i::text))"},
	{"texts", "text[]", "array_agg(md5(i::text))"},
	{"raws", "bytea[]", "array_agg(decode(md5(i::text), 'hex'))"},
	{"ids", "uuid[]", "array_agg(md5(i::text)::uuid)"},
	{"ints", "int[]", "array_agg(hashint4(i))"},
	{"longs", "bigint[]", "array_agg(hashint4extended(i, 0) / 4096)"},
}

func TestSinksKeepLargeValuesThatTheSourceLeavesOut(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, plugin := range []string{"postgres", "java"} {
		t.Run(plugin, func(t *testing.T) { checkSinksKeepLargeValues(t, plugin) })
	}
}

// checkSinksKeepLargeValues reads from our own source, or with the plugin java from Debezium's.
func checkSinksKeepLargeValues(t *testing.T, plugin string) {
	db, port := openPostgres(t)
	var names, declarations, values []string
	for _, c := range largeColumns {
		names, declarations, values = append(names, c.name), append(declarations, c.name+" "+c.declaration), append(values, c.value)
	}
	must(db.Exec(fmt.Sprintf(`CREATE EXTENSION hstore; CREATE TABLE large (id int PRIMARY KEY, n int, %s);
		INSERT INTO large SELECT 1, 0, %s FROM generate_series(1, 3000) i; CREATE PUBLICATION dbz_publication FOR TABLE large`,
		strings.Join(declarations, ", "), strings.Join(values, ", "))))

	es := testenv.SharedElasticsearch(t)
	s := newServer(t, plugin, "jdbc", "elasticsearch", "lake", "iceberg")
	if plugin == "java" {
		s.AddJavaPlugin(t, "debezium", testenv.DebeziumPlugin(t, "postgres", "3.6.1.Final")...)
	}
	s.Start(t)
	s.Create(t, "cdc", config{
		"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "topic.prefix": plugin, "plugin.name": "pgoutput",
		"database.hostname": "127.0.0.1", "database.port": strconv.Itoa(port), "database.dbname": "postgres",
		"database.user": "postgres", "database.password": "secret", "table.include.list": "public.large",
	})
	topic := plugin + ".public.large"
	createFlatSink(t, s, "jdbc-sink", topic, config{
		"connection.url": fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/postgres", port), "table.name.format": "replica",
		"connection.user": "postgres", "connection.password": "secret",
		"auto.create": "true", "insert.mode": "upsert", "pk.mode": "record_key",
	})
	createFlatSink(t, s, "elasticsearch", topic, config{"connection.url": es.URL})
	createFlatSink(t, s, "lake", topic, config{"location": filepath.Join(s.Dir, "lake"), "flush.size": "1"})
	s.Create(t, "iceberg", icebergSink(s, topic))

	// contents waits until all replicas have a change, and returns their rows by the name of their sink.
	contents := func(n int) map[string]map[string]any {
		var text []byte
		var row, document map[string]any
		awaitQuery(t, db, "SELECT n FROM replica", strconv.Itoa(n))
		must(0, db.QueryRow("SELECT to_jsonb(replica) FROM replica").Scan(&text))
		must(0, json.Unmarshal(text, &row))

		testenv.Eventually(t, time.Minute, "the document has the change", func() bool {
			_, reply, err := es.Do("GET", "/"+topic+"/_source/1", "")
			return err == nil && json.Unmarshal(reply, &document) == nil && document["n"] == float64(n)
		})
		return map[string]map[string]any{"jdbc-sink": row, "elasticsearch": document, "iceberg": awaitIcebergRow(t, s, n)}
	}
	before := contents(0)

	must(db.Exec("UPDATE large SET n = 1; UPDATE large SET n = 2"))

	for sink, row := range contents(2) {
		for _, name := range names {
			if got, want := fmt.Sprint(row[name]), fmt.Sprint(before[sink][name]); got != want || len(got) < 10_000 {
				t.Errorf("%s: column %s is %.200s, and was %.200s", sink, name, got, want)
			}
		}
	}
	query := fmt.Sprintf("SELECT array_to_string(__unavailable, ' '), concat(%s::text) FROM read_parquet('%s/lake/*/*/*.parquet', "+
		"union_by_name=true) WHERE n = 2", strings.Join(names, "::text, "), s.Dir)
	testenv.Eventually(t, time.Minute, "the lake has nulls and lists all large columns", func() bool {
		result, err := testenv.DuckDB(query)
		return err == nil && strings.Join(result.Lines(), "\n") == strings.Join(names, " ")+"|"
	})
}

// awaitIcebergRow waits until the table of the connector iceberg has one row, with this value of its column n.
func awaitIcebergRow(t *testing.T, s *testenv.Penstock, n int) map[string]any {
	sh, row := newShell(t, s.REST, s.Broker), map[string]any{}
	testenv.Eventually(t, time.Minute, "the Iceberg table has the change", func() bool {
		result, err := testenv.DuckDB(fmt.Sprintf("FROM iceberg_scan('%s')", lakeTable(sh, "tables", "iceberg").Metadata))
		if err != nil || len(result.Rows) != 1 {
			return false
		}

		for i, column := range result.Columns {
			row[column] = result.Rows[0][i]
		}
		return fmt.Sprint(row["n"]) == strconv.Itoa(n)
	})
	return row
}
