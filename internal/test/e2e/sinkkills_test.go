package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func icebergSink(s *testenv.Penstock, topic string) config {
	return config{
		"connector.class":                    "iceberg",
		"topics":                             topic,
		"iceberg.catalog.warehouse":          filepath.Join(s.Dir, "warehouse"),
		"iceberg.index.dir":                  filepath.Join(s.Dir, "index"),
		"iceberg.control.commit.interval-ms": "200",
	}
}

// icebergTable is what penstock lake prints.
type icebergTable struct {
	Rows, Snapshots int
	Metadata        string
}

// lakeTable runs a command of penstock lake for a connector that writes one table. The result is empty before its first commit.
func lakeTable(sh shell, command, connector string) icebergTable {
	sh.t.Helper()
	var tables []icebergTable
	if err := json.Unmarshal([]byte(sh.expect(0, "lake "+command+" "+connector+" -o json")), &tables); err != nil {
		sh.t.Fatal(err)
	}
	return append(tables, icebergTable{})[0]
}

// icebergSnapshot is a snapshot in the metadata of a table.
type icebergSnapshot struct {
	Millis  int64 `json:"timestamp-ms"`
	Summary map[string]string
}

// snapshotsOf returns the snapshots of a table, the oldest first.
func snapshotsOf(t *testing.T, table icebergTable) []icebergSnapshot {
	t.Helper()
	var metadata struct{ Snapshots []icebergSnapshot }
	text, err := os.ReadFile(strings.TrimPrefix(table.Metadata, "file://"))
	if err == nil {
		err = json.Unmarshal(text, &metadata)
	}
	if err != nil {
		t.Fatal(err)
	}
	return metadata.Snapshots
}

// A table leaves out what lies below its offsets, so it must not pass a record that is not in the dead letter queue yet.
//
//tier:long It runs a hand-written connector with real servers.
func TestIcebergLosesNoRecordThatItsDeadLetterQueueRefuses(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "iceberg")
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "topic create letters --config max.message.bytes=100")
	produce(t, s, value("t", `{"n":1}`), value("t", `{"n":"`+strings.Repeat("x", 200)+`"}`), value("t", `{"n":3}`))
	sink := icebergSink(s, "t")
	sink["value.converter"], sink["value.converter.schemas.enable"] = jsonConverter, "false"
	sink["errors.tolerance"], sink["errors.deadletterqueue.topic.name"] = "all", "letters"
	sink["errors.deadletterqueue.context.headers.enable"] = "true"
	sink["iceberg.control.commit.interval-ms"] = "1" // the first flush commits
	if a := post(t, s, "out", sink); a.code != 201 { // the task may fail before it is seen to run
		t.Fatalf("creating the sink: %d %s", a.code, a.body)
	}
	awaitAnswer(t, s, "/connectors/out/status", "too large for the dead letter queue")

	expect(t, s, `PATCH /connectors/out/config {"errors.deadletterqueue.topic.name":"larger"}`, 200)

	testenv.Eventually(t, time.Minute, "all records are committed", func() bool { return committed(t, s, "connect-out", "t") == 3 })
	expect(t, s, "GET /api/v1/connectors/out/dlq", 200, `"id":"0:0"`)
	if table := lakeTable(sh, "tables", "out"); table.Rows != 2 {
		t.Errorf("the table has %d rows, want 2", table.Rows)
	}
}

// It holds case C063. Then the table is dropped and filled again, as the remedies of the sink say.
//
//tier:long It runs a hand-written connector with real servers.
func TestIcebergTakesOldAndNewRecords(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "iceberg")
	sh := newShell(t, s.REST, s.Broker)
	produce := func() {
		testenv.Kcat(t, bytes.Repeat([]byte(`{"n":1}`+"\n"), 100), "-P", "-b", s.Broker, "-t", "clicks")
	}
	sh.expect(0, "topic create clicks")
	produce()

	sink := icebergSink(s, "clicks")
	sink["value.converter"], sink["value.converter.schemas.enable"] = jsonConverter, "false"
	sink["iceberg.control.commit.interval-ms"] = "2000"
	delete(sink, "iceberg.index.dir")
	created := time.Now()
	s.Create(t, "clicks", sink)
	produce()

	testenv.Eventually(t, time.Minute, "all records are committed", func() bool { return committed(t, s, "connect-clicks", "clicks") == 200 })
	testenv.Eventually(t, time.Minute, "the table's rows are in the metrics", func() bool {
		return regexp.MustCompile(`metric="rows".*target="default.clicks".* 200\n`).MatchString(call(t, s, "GET", "/metrics", "").body)
	})
	before := lakeTable(sh, "tables", "clicks")
	snapshots := snapshotsOf(t, before)
	const patience = 30 * time.Second // far above the interval, for a busy machine, and below the defaults
	if took := time.UnixMilli(snapshots[0].Millis).Sub(created); took > patience {
		t.Errorf("the first snapshot has taken %s, want %s at most", took, patience)
	}
	if offsets := snapshots[len(snapshots)-1].Summary["penstock.offsets.clicks"]; !strings.Contains(offsets, `"next":200`) {
		t.Errorf("the last snapshot has the offsets %q, want 200", offsets)
	}

	if receipts, _ := filepath.Glob(filepath.Join(s.Dir, "cache/penstock/iceberg/receipts/*/*")); len(receipts) != 1 {
		t.Errorf("the user's cache folder has the receipts %v, want one", receipts)
	}

	sh.expect(4, "lake drop clicks default.clicks --yes", "RUNNING", "penstock connector stop clicks")
	sh.expect(0, "connector stop clicks --wait 1m")
	sh.expect(2, "lake drop clicks default.clicks", "--yes")
	if after := lakeTable(sh, "tables", "clicks"); before.Rows != 200 || after != before {
		t.Fatalf("the table is %+v, and after a stop %+v; want 200 rows and no further snapshot", before, after)
	}

	sh.expect(0, "lake drop clicks default.clicks --yes", "was dropped")
	if left := lakeTable(sh, "tables", "clicks"); left.Metadata != "" {
		t.Fatalf("the table is still there: %+v", left)
	}
	sh.expect(0, "connector offsets reset clicks --yes")
	sh.expect(0, "connector resume clicks")
	testenv.Eventually(t, time.Minute, "the table is filled again", func() bool { return lakeTable(sh, "tables", "clicks").Rows == 200 })
}

// Each partition has the older change of one key and the newer one of another, so neither order of reading them is right.
//
//tier:long It runs a hand-written connector with real servers.
func TestIcebergKeepsTheNewerChangeOfAnotherPartition(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "iceberg")
	sh := newShell(t, s.REST, s.Broker)
	produce := func(partition string, id int, name string) {
		line := fmt.Appendf(nil, `{"id":%d}|{"id":%[1]d,"name":%q}`+"\n", id, name)
		testenv.Kcat(t, line, "-P", "-b", s.Broker, "-t", "fruit", "-K", "|", "-p", partition)
	}
	sh.expect(0, "topic create fruit --partitions 2")
	produce("0", 1, "old")
	produce("1", 2, "old")
	produce("0", 2, "new")
	produce("1", 1, "new")

	sink := icebergSink(s, "fruit")
	sink["tasks.max"], sink["iceberg.tables.write-mode"] = "2", "upsert"
	sink["key.converter"], sink["key.converter.schemas.enable"] = jsonConverter, "false"
	sink["value.converter"], sink["value.converter.schemas.enable"] = jsonConverter, "false"
	s.Create(t, "fruit", sink)

	testenv.Eventually(t, time.Minute, "both partitions are committed", func() bool {
		table := lakeTable(sh, "tables", "fruit")
		return table.Snapshots > 0 && slices.ContainsFunc(snapshotsOf(t, table), func(s icebergSnapshot) bool {
			return strings.Count(s.Summary["penstock.offsets.fruit"], `"next":2`) == 2
		})
	})
	result, err := testenv.DuckDB(fmt.Sprintf("FROM iceberg_scan('%s')", lakeTable(sh, "tables", "fruit").Metadata))
	if err != nil || fmt.Sprint(result.Lines()) != "[1|new 2|new]" {
		t.Fatalf("the table has %v, %v", result.Lines(), err)
	}
}

// TestSinksEqualTheSourceAfterKills changes the rows and the columns of a table at random, while plugins, the server and the
// databases are killed in turn. Except in make chaos, the databases are shared and not killed.
func TestSinksEqualTheSourceAfterKills(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	t.Parallel()
	kills, hasOwnServers := tier.Kills(3, 50), tier.IsLong()
	w := &sinkWorkload{T: t, random: rand.New(rand.NewPCG(testenv.Seed(t), 0))}
	if hasOwnServers {
		w.startServers()
	} else {
		w.db, w.search = testenv.SharedMariaDB(t), testenv.SharedElasticsearch(t)
	}

	w.db.Exec(t, `DROP DATABASE IF EXISTS sinks; CREATE DATABASE sinks; USE sinks;
		CREATE TABLE t (id INT PRIMARY KEY, name VARCHAR(20)); INSERT INTO t SELECT seq, 'first' FROM seq_1_to_500`)
	s := server(t, "mysql", "elasticsearch", "iceberg")
	w.createConnectors(s)

	victims := []func(){
		func() { killPlugins(t, s, "iceberg") },
		func() { s.Kill(); s.Start(t) },
		func() { killPlugins(t, s, "elasticsearch", "mysql") },
		func() { w.db.Kill(); w.must(w.db.Start()) },
		func() { killPlugins(t, s, "iceberg", "elasticsearch") },
		func() { s.Kill(); s.Start(t) },
		func() { w.must(w.search.Crash()) },
	}
	for kill := range kills {
		written := make(chan struct{})
		statements := w.statements()
		go func() {
			_, _ = w.db.Query(statements) // it fails if the database is killed
			close(written)
		}()

		time.Sleep(time.Duration(w.random.IntN(1000)) * time.Millisecond) // any moment will do
		victims[kill%len(victims)]()
		<-written
		s.AwaitRunningAgain(t, "tables")
	}

	if hasOwnServers {
		w.must(w.search.Await())
	}
	w.awaitEquality(newShell(t, s.REST, s.Broker))
}

type sinkWorkload struct {
	*testing.T
	db     *testenv.MariaDB
	search *testenv.Elasticsearch
	random *rand.Rand
}

const sinksTopic = "sinks.sinks.t"

func (w *sinkWorkload) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *sinkWorkload) startServers() {
	var err error
	w.db, err = testenv.StartMariaDB("--innodb-flush-log-at-trx-commit=1", "--sync-binlog=1")
	w.must(err)
	w.Cleanup(w.db.Stop)

	w.search, err = testenv.StartElasticsearch("")
	w.must(err)
	w.Cleanup(w.search.Stop)
}

func (w *sinkWorkload) createConnectors(s *testenv.Penstock) {
	s.Create(w, "source", config{
		"connector.class":                           "mysql",
		"database.hostname":                         "127.0.0.1",
		"database.port":                             strconv.Itoa(w.db.Port),
		"database.user":                             "root",
		"topic.prefix":                              "sinks",
		"database.include.list":                     "sinks",
		"topic.creation.default.partitions":         "3",
		"topic.creation.default.replication.factor": "1",
		"errors.restart.max.attempts":               "1000",
	})

	tables := icebergSink(s, sinksTopic)
	tables["tasks.max"], tables["errors.restart.max.attempts"] = "2", "1000"
	tables["iceberg.upkeep.interval-ms"], tables["iceberg.tables.default-partition-by"] = "1000", "bucket(id, 2)"
	s.Create(w, "tables", tables)

	s.Create(w, "search", config{
		"connector.class":         "elasticsearch",
		"topics":                  sinksTopic,
		"connection.url":          w.search.URL,
		"behavior.on.null.values": "DELETE",
		"transforms":              "unwrap,key",
		"transforms.unwrap.type":  "ExtractNewRecordState",
		"transforms.unwrap.replace.null.with.default": "false",
		"transforms.key.type":                         "ExtractField$Key",
		"transforms.key.field":                        "id",
		"errors.restart.max.attempts":                 "1000",
	})
}

func (w *sinkWorkload) columns() []string {
	return lines(w.db.Exec(w, `SELECT column_name FROM information_schema.columns
		WHERE table_schema = 'sinks' AND table_name = 't' ORDER BY ordinal_position`))
}

// statements returns random changes of rows, with one change of the columns among them. Columns are called c0 to c5, so
// names come back.
func (w *sinkWorkload) statements() string {
	columns := w.columns()[2:]
	free := fmt.Sprint("c", w.random.IntN(6))
	for i := 0; slices.Contains(columns, free); i++ {
		free = fmt.Sprint("c", i)
	}

	alter := "ADD " + free + []string{" INT", " INT DEFAULT 5", " INT NOT NULL DEFAULT 7 AFTER name"}[w.random.IntN(3)]
	if w.random.IntN(5) < len(columns) {
		column := columns[w.random.IntN(len(columns))]
		alter = []string{"DROP " + column, "RENAME COLUMN " + column + " TO " + free}[w.random.IntN(2)]
	}

	var sql strings.Builder
	for i := range 40 {
		id, value := w.random.IntN(1000), w.random.IntN(1000)
		switch w.random.IntN(5) {
		case 0:
			fmt.Fprintf(&sql, "DELETE FROM t WHERE id BETWEEN %d AND %d + 3;", id, id)
		case 1:
			fmt.Fprintf(&sql, "REPLACE INTO t (id, name) SELECT seq + %d, 'new %d' FROM seq_1_to_5;", id, value)
		case 2:
			fmt.Fprintf(&sql, "UPDATE IGNORE t SET id = %d WHERE id = %d;", value, id)
		default:
			target := append(columns, "name")[w.random.IntN(len(columns)+1)]
			fmt.Fprintf(&sql, "UPDATE t SET %s = %d WHERE id BETWEEN %d AND %d + 20;", target, value, id, id)
		}

		if sql.WriteString("DO SLEEP(0.02);"); i == 20 {
			sql.WriteString("ALTER TABLE t " + alter + ";")
			columns = nil
		}
	}
	return "USE sinks;" + sql.String()
}

// awaitEquality waits until the Iceberg table, as both readers see it, and the index have the rows of the source.
func (w *sinkWorkload) awaitEquality(sh shell) {
	columns := w.columns()
	want := lines(strings.ReplaceAll(w.db.Exec(w, "SELECT * FROM sinks.t"), "\t", "|"))
	slices.Sort(want)

	readers := []struct {
		name string
		read func() (testenv.Result, error)
	}{
		{"DuckDB", func() (testenv.Result, error) {
			return testenv.DuckDB(fmt.Sprintf("FROM iceberg_scan('%s')", lakeTable(sh, "tables", "tables").Metadata))
		}},
		{"pyiceberg", func() (testenv.Result, error) {
			return testenv.PyIceberg(lakeTable(sh, "upkeep", "tables").Metadata, nil)
		}},
		{"Elasticsearch", func() (testenv.Result, error) { return w.readIndex(columns) }},
	}
	for _, reader := range readers {
		var last []string
		for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
			got, err := reader.read()
			if err == nil && slices.Equal(got.Columns, columns) && slices.Equal(got.Lines(), want) {
				break
			}
			if err == nil && !slices.Equal(got.Lines(), last) { // the sink is still catching up
				last, deadline = got.Lines(), time.Now().Add(3*time.Minute)
			}
			if time.Now().After(deadline) {
				w.Fatalf("%s reads the columns %v, want %v; error %v; the source (-) and it (+):\n%.3000s",
					reader.name, got.Columns, columns, err, cmp.Diff(want, got.Lines()))
			}
		}
	}
	w.Logf("all have the %d rows of the source, with the columns %v", len(want), columns)
}

func (w *sinkWorkload) readIndex(columns []string) (testenv.Result, error) {
	_, _, _ = w.search.Do("POST", "/"+sinksTopic+"/_refresh", "")
	_, body, err := w.search.Do("GET", "/"+sinksTopic+"/_search?size=10000", "")
	var answer struct {
		Hits struct {
			Hits []struct {
				Source map[string]any `json:"_source"`
			}
		}
	}
	if err != nil || json.Unmarshal(body, &answer) != nil {
		return testenv.Result{}, fmt.Errorf("searching: %.200s: %w", body, err)
	}

	result := testenv.Result{Columns: columns}
	for _, hit := range answer.Hits.Hits {
		// A field that is missing counts as null, as it does in a search.
		for field := range hit.Source {
			if !slices.Contains(columns, field) {
				return result, fmt.Errorf("a document has the field %s, which is no column: %v", field, hit.Source)
			}
		}

		var row []string
		for _, column := range columns {
			row = append(row, strings.Replace(fmt.Sprint(hit.Source[column]), "<nil>", "NULL", 1))
		}
		result.Rows = append(result.Rows, row)
	}
	return result, nil
}
