package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// searchAll returns the answer to a search, or why there is none.
func searchAll(es *testenv.Elasticsearch, index, query string) string {
	_, _, _ = es.Do("POST", "/"+index+"/_refresh", "")
	_, body, err := es.Do("GET", "/"+index+"/_search?size=100&q="+query, "")
	return fmt.Sprint(string(body), err)
}

func awaitHits(t *testing.T, es *testenv.Elasticsearch, index, query string, count int) {
	t.Helper()
	testenv.Eventually(t, 2*time.Minute, fmt.Sprint(index, " has ", count, " hits for ", query), func() bool {
		return strings.Contains(searchAll(es, index, query), fmt.Sprintf(`"total":{"value":%d,`, count))
	})
}

func addStrayDocument(t *testing.T, es *testenv.Elasticsearch, index string) {
	t.Helper()
	if status, body, err := es.Do("PUT", "/"+index+"/_doc/stray", "{}"); status != 201 {
		t.Fatalf("adding a document: %s, %v", body, err)
	}
}

func plainSearchSink(es *testenv.Elasticsearch, topic string) map[string]string {
	return map[string]string{
		"connector.class":                "elasticsearch",
		"connection.url":                 es.URL,
		"topics":                         topic,
		"key.ignore":                     "true",
		"value.converter":                jsonConverter,
		"value.converter.schemas.enable": "false",
	}
}

func TestReloadRebuildsAnIndexFromItsTopic(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	es := testenv.SharedElasticsearch(t)
	s := newSealingServer(t, "elasticsearch")
	produceInTransaction(t, s, value("rebuilt", `{"n":1}`), value("rebuilt", `{"n":2}`)) // the topic ends with a marker
	sink := plainSearchSink(es, "rebuilt")
	sink["connection.username"], sink["connection.password"] = "anybody", "sealed anew for the loader"
	s.Create(t, "out", sink)
	awaitHits(t, es, "rebuilt", "*", 2)
	addStrayDocument(t, es, "rebuilt")
	const path = "/api/v1/connectors/out/reload"

	expect(t, s, "GET "+path, 404)
	expect(t, s, "POST "+path+` {"topics":["other"]}`, 400, "does not read it")
	expect(t, s, "POST "+path+" {}", 202, `"loader":"out-reload"`)
	awaitAnswer(t, s, path, `"state":"DONE"`)

	awaitHits(t, es, "rebuilt", "*", 2)
	expect(t, s, "GET /connectors/out-reload", 404)
	produce(t, s, value("rebuilt", `{"n":3}`))
	awaitHits(t, es, "rebuilt", "n:3", 1)

	removeRecords(t, s, "rebuilt", 1)
	expect(t, s, "POST "+path+" {}", 400, "begins at offset 1", "from_snapshot")
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadSkipsBadRecordsOnlyIfAskedTo(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	es := testenv.SharedElasticsearch(t)
	s := server(t, "elasticsearch")
	produce(t, s, value("spoiled", `{"n":1}`), value("spoiled", `{"n":"many"}`), value("spoiled", `{"n":3}`))
	if status, body, err := es.Do("PUT", "/spoiled", `{"mappings":{"properties":{"n":{"type":"long"}}}}`); status != 200 {
		t.Fatalf("creating the index: %s, %v", body, err)
	}
	sink := plainSearchSink(es, "spoiled")
	sink["errors.tolerance"], sink["errors.deadletterqueue.topic.name"] = "all", "spoiled-letters"
	sink["behavior.on.malformed.documents"], sink["tasks.max"] = "warn", "2"
	s.Create(t, "out", sink)
	awaitHits(t, es, "spoiled", "*", 2)
	addStrayDocument(t, es, "spoiled")
	const path = "/api/v1/connectors/out/reload"

	expect(t, s, "POST "+path+" {}", 202)
	awaitAnswer(t, s, path, "--skip-bad-records")
	s.Kill()
	s.Start(t)

	for _, part := range []string{"--skip-bad-records", "FAILING", "offset 1", "many"} {
		awaitAnswer(t, s, path, part) // the reload is LOADING for a moment while its tasks restart
	}
	awaitHits(t, es, "spoiled", "*", 3)

	expect(t, s, "DELETE "+path, 200, "CANCELLED")
	expect(t, s, "POST "+path+` {"skip_bad_records":true}`, 202)
	awaitAnswer(t, s, path, `"state":"DONE"`)

	awaitHits(t, es, "spoiled", "*", 2)
}

func produceInTransaction(t *testing.T, s *testenv.Penstock, records ...*kgo.Record) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Broker), kgo.TransactionalID("test"), kgo.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	if err = client.BeginTransaction(); err == nil {
		err = client.ProduceSync(t.Context(), records...).FirstErr()
	}
	if err == nil {
		err = client.EndTransaction(t.Context(), kgo.TryCommit)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestReloadMendsAnIndexAfterAColumnHasChanged(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	es, db := testenv.SharedElasticsearch(t), testenv.SharedMariaDB(t)
	db.Exec(t, `CREATE DATABASE stock; CREATE TABLE stock.items (shop INT, id INT, qty INT, PRIMARY KEY (shop, id));
		INSERT INTO stock.items VALUES (1, 1, 2), (1, 2, 3), (2, 1, 4)`)
	s := server(t, "mysql", "elasticsearch")
	sh := newShell(t, s.REST, s.Broker)
	const index = "stock.stock.items"

	withSchemas := config{"key.converter.schemas.enable": "true", "value.converter.schemas.enable": "true"}
	s.Create(t, "stock", mysqlSource(db, "stock", "stock", withSchemas))
	s.Create(t, "search", map[string]string{
		"connector.class":         "elasticsearch",
		"connection.url":          es.URL,
		"topics":                  index,
		"tasks.max":               "2",
		"key.converter":           jsonConverter,
		"value.converter":         jsonConverter,
		"behavior.on.null.values": "DELETE",
		"transforms":              "row",
		"transforms.row.type":     "ExtractNewRecordState",
	})
	awaitHits(t, es, index, "*", 3)

	db.Exec(t, "ALTER TABLE stock.items MODIFY qty DECIMAL(8,3); INSERT INTO stock.items VALUES (3, 1, 2.75)")
	awaitAnswer(t, s, "/connectors/search/status", "Add "+index+":qty:double")

	// Without the entry, the loader fails like the sink, and the old index stays.
	sh.expect(4, "connector reload search --yes --wait 3m", "field qty is Decimal")
	sh.expect(0, "connector reload search --cancel", "CANCELLED")
	awaitHits(t, es, index, "*", 3)

	expect(t, s, `PATCH /connectors/search/config {"field.types":"`+index+`:qty:double"}`, 200)
	sh.expect(0, "connector reload search --yes --wait 3m", "DONE")
	awaitHits(t, es, index, "qty:2.75", 1)

	// Now only a snapshot has all rows. The reload outlives its worker.
	removeRecords(t, s, index, 3)
	addStrayDocument(t, es, index)
	sh.expect(0, "connector pause stock --wait 1m")
	sh.expect(0, "connector reload search --yes --from-snapshot stock", "SNAPSHOTTING")
	db.Exec(t, "DELETE FROM stock.items WHERE shop = 2; INSERT INTO stock.items VALUES (4, 1, 1.5)")
	s.Kill()
	s.Start(t)
	awaitHits(t, es, index, "*", 5)
	sh.expect(0, "connector resume stock")
	sh.expect(0, "connector reload search --status --wait 3m", "DONE")

	db.Exec(t, "UPDATE stock.items SET qty = 9 WHERE shop = 1 AND id = 2")
	awaitHits(t, es, index, "qty:9", 1)
	awaitHits(t, es, index, "*", 4)
	checkContainsAll(t, searchAll(es, index, "*"), []string{`"_id":"1|1"`, `"_id":"1|2"`, `"_id":"3|1"`, `"_id":"4|1"`})
}

func TestReloadMendsAnIndexAfterThePrimaryKeyHasChanged(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	es, db := testenv.SharedElasticsearch(t), testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE rekeyed; CREATE TABLE rekeyed.k (id INT PRIMARY KEY, r INT, n INT); INSERT INTO rekeyed.k VALUES (1, 1, 0)")
	s := server(t, "mysql", "elasticsearch")
	withSchemas := config{"key.converter.schemas.enable": "true", "value.converter.schemas.enable": "true"}
	s.Create(t, "rekeyed", mysqlSource(db, "rekeyed", "rekeyed", withSchemas))
	s.Create(t, "search", map[string]string{
		"connector.class":              "elasticsearch",
		"connection.url":               es.URL,
		"topics":                       "rekeyed.rekeyed.k",
		"key.converter":                jsonConverter,
		"value.converter":              jsonConverter,
		"transforms":                   "row,route",
		"transforms.row.type":          "ExtractNewRecordState",
		"transforms.route.type":        "RegexRouter",
		"transforms.route.regex":       ".*",
		"transforms.route.replacement": "rekeyed",
		"behavior.on.null.values":      "delete",
	})
	awaitHits(t, es, "rekeyed", "*", 1)
	const status, warning = "/connectors/search/status", "from (id) to (id, r)"

	db.Exec(t, "ALTER TABLE rekeyed.k DROP PRIMARY KEY, ADD PRIMARY KEY (id, r); UPDATE rekeyed.k SET n = 1")
	awaitAnswer(t, s, status, warning)
	expect(t, s, "PUT /connectors/search/stop", 204)
	awaitAnswer(t, s, status, `"tasks":[]`)
	expect(t, s, "PUT /connectors/search/resume", 202)
	awaitAnswer(t, s, status, warning)

	newShell(t, s.REST, s.Broker).expect(0, "connector reload search --yes --from-snapshot auto --wait 2m", "DONE")

	db.Exec(t, "UPDATE rekeyed.k SET n = 2")
	awaitHits(t, es, "rekeyed", "n:2", 1)
	awaitHits(t, es, "rekeyed", "*", 1)
	if answer := call(t, s, "GET", status, "").body; strings.Contains(answer, warning) {
		t.Errorf("the rebuilt index still has the warning: %s", answer)
	}
}

func TestReloadFromASnapshotOfRoutedTables(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	es, db := testenv.SharedElasticsearch(t), testenv.SharedMariaDB(t)
	db.Exec(t, `CREATE DATABASE shards; CREATE TABLE shards.t (id INT PRIMARY KEY); CREATE TABLE shards.t2 LIKE shards.t;
		CREATE TABLE shards.t3 LIKE shards.t; INSERT INTO shards.t VALUES (1); INSERT INTO shards.t2 VALUES (2);
		INSERT INTO shards.t3 VALUES (3)`)
	s := server(t, "mysql", "elasticsearch")
	sh := newShell(t, s.REST, s.Broker)
	const merged = "shards.shards.t" // also the usual name for one of the tables
	s.Create(t, "shards", mysqlSource(db, "shards", "shards", config{
		"key.converter.schemas.enable":   "true",
		"value.converter.schemas.enable": "true",
		"transforms":                     "route",
		"transforms.route.type":          "RegexRouter",
		"transforms.route.regex":         merged + "[0-9]",
		"transforms.route.replacement":   merged,
		"skipped.operations":             "t", // so the index keeps a row that only a reload removes
	}))
	s.Create(t, "search", map[string]string{
		"connector.class":     "elasticsearch",
		"connection.url":      es.URL,
		"topics":              merged,
		"truncate.enabled":    "false",
		"key.converter":       jsonConverter,
		"value.converter":     jsonConverter,
		"transforms":          "row",
		"transforms.row.type": "ExtractNewRecordState",
	})
	awaitHits(t, es, merged, "*", 3)
	db.Exec(t, "TRUNCATE shards.t3")
	const reload = "connector reload search --yes --from-snapshot shards --wait 2m"

	// The snapshot of one source would lack the rows of another.
	s.Create(t, "twin", mysqlSource(db, "twin", "shards", config{
		"key.converter.schemas.enable":   "true",
		"value.converter.schemas.enable": "true",
		"transforms":                     "route",
		"transforms.route.type":          "RegexRouter",
		"transforms.route.regex":         `twin\.shards\.t2`,
		"transforms.route.replacement":   merged,
	}))
	awaitAnswer(t, s, "/connectors/twin/topics", merged)
	sh.expect(4, reload, "connector twin writes to topic "+merged+" too")
	sh.expect(0, "connector delete twin --yes")

	sh.expect(4, reload, "all of its tables", "may be an archive of deleted rows")
	sh.expect(4, "connector offsets reset shards --yes", "depends on a snapshot")
	sh.expect(0, "connector reload search --cancel")
	sh.expect(0, reload+" --force", "DONE")
	awaitHits(t, es, merged, "*", 2)

	sh.expect(0, "connector offsets reset shards --dry-run", "Rows that were deleted after its old offset")
	const advice = "reload search --from-snapshot shards"
	sh.expect(0, "connector offsets reset search --dry-run", "truncated", advice, "is not written again")
	sh.expect(0, "connector reload search --yes --force --wait 2m", "truncated", advice)

	// A table that can't be read again must not leave the index without its rows.
	db.Exec(t, "CREATE TABLE shards.t4 (id INT)")
	sh.expect(4, reload, "needs a key", "shards.t4")
	awaitHits(t, es, merged, "*", 3)
}

func TestReloadRightAfterARestoreKeepsTheLargerIndex(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	const topic = "restored"
	es, s := testenv.SharedElasticsearch(t), server(t, "elasticsearch")
	data, backup := filepath.Join(s.Dir, "data"), filepath.Join(s.Dir, "backup")
	row := func() *kgo.Record { return &kgo.Record{Topic: topic, Value: []byte("{}")} }
	produce(t, s, row(), row())
	s.Create(t, "search", plainSearchSink(es, topic))
	awaitHits(t, es, topic, "*", 2)
	if err := errors.Join(s.Stop(), exec.Command("cp", "-a", data, backup).Run()); err != nil {
		t.Fatal(err)
	}
	s.Start(t)
	produce(t, s, row())
	awaitHits(t, es, topic, "*", 3)

	if err := errors.Join(s.Stop(), os.RemoveAll(data), os.Rename(backup, data)); err != nil {
		t.Fatal(err)
	}
	s.Start(t)

	newShell(t, s.REST, s.Broker).expect(4, "connector reload search --yes --wait 2m", "created again or restored")
	awaitHits(t, es, topic, "*", 3)
}

func TestReloadThatCannotSwapLetsTheSinkGoOn(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	es := testenv.SharedElasticsearch(t)
	s := server(t, "elasticsearch")
	produce(t, s, value("unswapped", `{"n":1}`))
	s.Create(t, "out", plainSearchSink(es, "unswapped"))
	awaitHits(t, es, "unswapped", "*", 1)
	const path = "/api/v1/connectors/out/reload"

	// An index that is read-only can't be deleted.
	if status, body, err := es.Do("PUT", "/unswapped/_settings", `{"index.blocks.read_only":true}`); status != 200 {
		t.Fatalf("blocking the index: %s, %v", body, err)
	}
	expect(t, s, "POST "+path+" {}", 202)
	awaitAnswer(t, s, path, "the swap has failed")
	awaitAnswer(t, s, "/api/v1/connectors?q=out", "a reload has got stuck")
	if status, body, err := es.Do("PUT", "/unswapped/_settings", `{"index.blocks.read_only":false}`); status != 200 {
		t.Fatalf("unblocking the index: %s, %v", body, err)
	}

	produce(t, s, value("unswapped", `{"n":2}`))
	awaitHits(t, es, "unswapped", "*", 2)
	awaitAnswer(t, s, "/connectors/out-reload/offsets", `"kafka_offset":2`)
	expect(t, s, "DELETE "+path, 200, "CANCELLED")
	testenv.Eventually(t, time.Minute, "the warning is gone", func() bool {
		return !strings.Contains(call(t, s, "GET", "/connectors/out/status", "").body, "a reload has got stuck")
	})
}

// Updates have no versions, so nothing but the offsets keeps a change from being lost in the swap.
func TestReloadLosesNoChangeThatComesMeanwhile(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	es := testenv.SharedElasticsearch(t)
	s := server(t, "elasticsearch")

	// Each round adds a document, and changes the one of the round before.
	rounds := 0
	change := func() {
		rounds++
		produce(t, s,
			&kgo.Record{Topic: "busy", Key: fmt.Append(nil, rounds), Value: []byte(`{"added":true}`)},
			&kgo.Record{Topic: "busy", Key: fmt.Append(nil, rounds-1), Value: []byte(`{"changed":true}`)})
	}
	change()
	sink := plainSearchSink(es, "busy")
	sink["key.ignore"], sink["key.converter"], sink["write.method"] = "false", "StringConverter", "UPSERT"
	s.Create(t, "out", sink)
	const path = "/api/v1/connectors/out/reload"

	for range 3 {
		expect(t, s, "POST "+path+" {}", 202)
		testenv.Eventually(t, 2*time.Minute, "the reload is done", func() bool {
			change()
			return strings.Contains(call(t, s, "GET", path, "").body, `"state":"DONE"`)
		})
	}

	awaitHits(t, es, "busy", "added:true", rounds)
	awaitHits(t, es, "busy", "changed:true", rounds)
}

func TestReloadFromASnapshotMendsAChangedTypeAndEndsALastingWarning(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	const index, status, stale = "retyped.retyped.t", "/connectors/search/status", "keeps the old values of gone"
	es, db := testenv.SharedElasticsearch(t), testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE retyped; CREATE TABLE retyped.t (id INT PRIMARY KEY, at DATETIME, gone INT); "+
		"INSERT INTO retyped.t VALUES (1, '2026-01-31 10:00:00', 1)")
	s := server(t, "mysql", "elasticsearch")
	withSchemas := config{"key.converter.schemas.enable": "true", "value.converter.schemas.enable": "true"}
	s.Create(t, "retyped", mysqlSource(db, "retyped", "retyped", withSchemas))
	s.Create(t, "search", map[string]string{
		"connector.class":     "elasticsearch",
		"connection.url":      es.URL,
		"topics":              index,
		"write.method":        "UPSERT",
		"key.converter":       jsonConverter,
		"value.converter":     jsonConverter,
		"transforms":          "row",
		"transforms.row.type": "ExtractNewRecordState",
	})
	awaitHits(t, es, index, "*", 1)

	db.Exec(t, "ALTER TABLE retyped.t DROP gone; INSERT INTO retyped.t VALUES (2, NULL)")
	awaitAnswer(t, s, status, stale)
	db.Exec(t, "ALTER TABLE retyped.t MODIFY at BIGINT; INSERT INTO retyped.t VALUES (3, 5)")
	awaitAnswer(t, s, status, "field at is INT64 in the record, but date in the index")
	awaitAnswer(t, s, status, stale)

	newShell(t, s.REST, s.Broker).expect(0, "connector reload search --from-snapshot auto --yes --wait 2m", "DONE")

	awaitHits(t, es, index, "at:20260131100000", 1)
	testenv.Eventually(t, time.Minute, "the warning is gone", func() bool {
		return !strings.Contains(call(t, s, "GET", status, "").body, stale)
	})
}

func TestReloadLeavesNoDeadLetterToReplay(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	es, db := testenv.SharedElasticsearch(t), testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE moot; CREATE TABLE moot.t (id INT PRIMARY KEY, n INT); INSERT INTO moot.t VALUES (1, 1)")
	s := server(t, "mysql", "elasticsearch")
	withSchemas := config{"key.converter.schemas.enable": "true", "value.converter.schemas.enable": "true"}
	withSchemas["skipped.operations"] = "t"
	s.Create(t, "moot", mysqlSource(db, "moot", "moot", withSchemas))
	s.Create(t, "search", config{
		"connector.class":                   "elasticsearch",
		"connection.url":                    es.URL,
		"topics":                            "moot.moot.t",
		"truncate.enabled":                  "false",
		"key.converter":                     jsonConverter,
		"value.converter":                   jsonConverter,
		"transforms":                        "row",
		"transforms.row.type":               "ExtractNewRecordState",
		"errors.tolerance":                  "all",
		"errors.deadletterqueue.topic.name": "failed",

		"errors.deadletterqueue.context.headers.enable": "true",
	})
	awaitHits(t, es, "moot.moot.t", "*", 1)
	db.Exec(t, "ALTER TABLE moot.t MODIFY n DECIMAL(5,1); INSERT INTO moot.t VALUES (2, 2.5)")
	awaitAnswer(t, s, "/api/v1/connectors/search/dlq", `"id":"0:0"`)
	db.Exec(t, "TRUNCATE moot.t; INSERT INTO moot.t VALUES (3, 3.5)")

	newShell(t, s.REST, s.Broker).expect(0, "connector reload search --yes --from-snapshot auto --wait 2m", "DONE")

	dlq(t, s, "replay search 0:0 --dry-run", "replayed before")
	if answer := call(t, s, "GET", "/api/v1/connectors/search/dlq", "").body; strings.Contains(answer, `"replayed":false`) {
		t.Errorf("a dead letter is left: %s", answer)
	}
}
