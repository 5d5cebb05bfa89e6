package e2e

import (
	"cmp"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/twmb/franz-go/pkg/kgo"
	_ "modernc.org/sqlite"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// configurationCase is a connector's configuration, and what should come of it.
type configurationCase struct {
	Source       string         // where it was published
	Config       map[string]any // as it is written there
	Placeholders map[string]any // values for the keys that the author leaves to the reader

	Table    string   // for a database source: the table that gets the sample row
	Input    string   // for a sink: which of sampleRecords its topic gets
	Target   string   // where the sample arrives: a topic, an index, or the beginning of an object's name
	Awaited  string   // what arrives there, if it is not the sample
	Contains []string // what arrives with it
	Refusal  []string // if the configuration is refused: the key and the reason in the answer
}

// sampleName is in each row, line and record that a connector is given.
const sampleName = "Grace Hopper"

const (
	sampleRow    = `{"id":7,"name":"` + sampleName + `"}`
	sampleSchema = `"type":"struct","optional":true,"name":"Row",
		"fields":[{"field":"id","type":"int32"},{"field":"name","type":"string"}]`
	sampleKey   = `{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},"payload":{"id":7}}`
	sampleValue = `{"schema":{` + sampleSchema + `},"payload":` + sampleRow + `}`
	sampleEvent = `{"schema":{"type":"struct","name":"shop.Envelope","fields":[
		{"field":"before",` + sampleSchema + `},
		{"field":"after",` + sampleSchema + `},
		{"field":"source","type":"struct","fields":[{"field":"ts_ms","type":"int64"}]},
		{"field":"op","type":"string"}]},
		"payload":{"before":null,"after":` + sampleRow + `,"source":{"ts_ms":1},"op":"c"}}`
)

var sampleRecords = map[string]struct{ key, value string }{
	"json":                {"7", sampleRow},
	"row":                 {sampleKey, sampleValue},
	"row with string key": {`{"schema":{"type":"string"},"payload":"7"}`, sampleValue},
	"event":               {sampleKey, sampleEvent},
}

func TestConfigurationsOfJavaConnectors(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	runConfigurations(t, "testdata/configurations")
}

// TestPublishedConfigurations runs the configurations that testdata/configurations/README.md lists.
func TestPublishedConfigurations(t *testing.T) {
	tier.In(t, tier.Oracle)
	dir := os.Getenv("PENSTOCK_CONFIGURATIONS")
	if dir == "" {
		t.Skip("set PENSTOCK_CONFIGURATIONS to a folder of cases; see testdata/configurations/README.md")
	}
	runConfigurations(t, dir)
}

func TestConfigurationsOnConnectorPages(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	cases := map[string]configurationCase{
		"blackhole-sink.md":     {Input: "row", Awaited: `"kafka_offset":1`},
		"datagen-source.md":     {Target: "orders", Awaited: "orderid"},
		"delta-sink.md":         {Input: "event", Target: "shop.inventory.customers", Contains: []string{"7|" + sampleName}},
		"doris-sink.md":         {Input: "event", Target: "customers"},
		"elasticsearch-sink.md": {Input: "event", Target: "shop.inventory.customers", Contains: []string{`"_id":"7"`}},
		"file-sink.md":          {Input: "row"},
		"file-source.md":        {Target: "lines"},
		"hudi-sink.md":          {Input: "row", Contains: []string{"7|" + sampleName}},
		"iceberg-sink.md":       {Input: "event", Target: "shop_inventory/customers", Contains: []string{"7|" + sampleName}},
		"jdbc-sink.md":          {Input: "event", Contains: []string{"shop_inventory_customers"}},
		"jdbc-source.md":        {Target: "shop.orders"},
		"lake-sink.md":          {Input: "event", Contains: []string{"__op:c"}},
		"mysql-source.md":       {Table: "inventory.customers", Target: "shop.inventory.customers"},
		"postgres-source.md":    {Table: "public.customers", Target: "shop.public.customers"},
		"starrocks-sink.md":     {Input: "event", Target: "customers"},
	}

	// The page of a single connector ends in -sink or -source.
	forEachFile(t, "../../../docs/connectors/*-s[io]*.md", func(t *testing.T, path string) {
		if c, isKnown := cases[filepath.Base(path)]; isKnown {
			c.runExampleOn(t, path)
		} else if !slices.Contains(pagesWithOwnTests, filepath.Base(path)) {
			t.Fatal("add a case for this page")
		}
	})
}

// pagesWithOwnTests have examples that other tests run, since their servers take long to install.
var pagesWithOwnTests = []string{
	"files-source.md", "sftp-sink.md",
	"replicator-source.md", "http-sink.md", "http-source.md",
	"clickhouse-sink.md", "mongodb-source.md", "mongodb-sink.md", "redis-sink.md", "redis-stream-source.md",
}

func (c *configurationCase) runExampleOn(t *testing.T, path string) {
	_, example, _ := strings.Cut(readFile(t, path), "```json\n")
	decodeStrictly(t, example, &c.Config)
	c.run(t)
}

func runConfigurations(t *testing.T, dir string) {
	forEachFile(t, filepath.Join(dir, "*.json"), func(t *testing.T, path string) {
		var c configurationCase
		decodeStrictly(t, readFile(t, path), &c)
		c.run(t)
	})
}

func forEachFile(t *testing.T, pattern string, test func(t *testing.T, path string)) {
	paths, _ := filepath.Glob(pattern)
	if len(paths) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) { test(t, path) })
	}
}

// decodeStrictly decodes the JSON value at the beginning of a text.
func decodeStrictly(t *testing.T, text string, v any) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	decoder.UseNumber()
	if err := decoder.Decode(v); err != nil {
		t.Fatal(err)
	}
}

func (c *configurationCase) run(t *testing.T) {
	// The worker has the converters of Kafka's connect-distributed.properties.
	s := newServer(t, c.plugins()...)
	add(t, filepath.Join(s.Dir, "penstock.properties"), "key.converter=JsonConverter\nvalue.converter=JsonConverter\n")
	s.Start(t)

	maps.Copy(c.Config, c.Placeholders)
	c.replace("schema.registry.url", s.REST)
	c.replace("bootstrap.servers", s.Broker)
	readTarget := c.prepare(t, s)

	name := c.name()
	body, err := json.Marshal(map[string]any{"name": name, "config": c.Config})
	if err != nil {
		t.Fatal(err)
	}
	a := call(t, s, "POST", "/connectors", string(body))

	if c.Refusal != nil && a.code == http.StatusBadRequest {
		t.Log(a.body)
		checkContainsAll(t, a.body, c.Refusal)
		return
	}
	if c.Refusal != nil || a.code != http.StatusCreated {
		t.Fatalf("the answer is %d: %s", a.code, a.body)
	}

	var delivered string
	testenv.Eventually(t, 30*time.Second, "the sample arrives", func() bool {
		s.AwaitRunning(t, name)
		delivered = readTarget()
		return strings.Contains(delivered, cmp.Or(c.Awaited, sampleName))
	})
	checkContainsAll(t, delivered, c.Contains)
}

func (c *configurationCase) plugins() []string {
	switch class := c.get("connector.class"); {
	case c.has("iceberg.catalog.warehouse"), c.has("delta.warehouse"), c.has("hoodie.base.path"):
		return []string{"iceberg"}
	case c.has("pk.mode") || class == "jdbc-source":
		return []string{"jdbc"}
	case class == "clickhouse", class == "doris":
		return []string{class}
	case class == "starrocks":
		return []string{"doris"}
	case class == "datagen" || class == "blackhole":
		return []string{"datagen"}
	case c.has("database.dbname"):
		return []string{"postgres"}
	}
	return []string{"mysql", "elasticsearch", "lake", "file"}
}

func (c *configurationCase) name() string {
	if c.has("name") {
		return c.get("name")
	}
	return "example"
}

func checkContainsAll(t *testing.T, text string, parts []string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in %.2000s", part, text)
		}
	}
}

func (c *configurationCase) has(key string) bool   { return c.Config[key] != nil }
func (c *configurationCase) get(key string) string { return fmt.Sprint(c.Config[key]) }

// replace changes the values of all keys that end with a suffix.
func (c *configurationCase) replace(suffix, value string) {
	for key := range c.Config {
		if strings.HasSuffix(key, suffix) {
			c.Config[key] = value
		}
	}
}

// prepare points the configuration's addresses, credentials and paths at the test's own, and puts the sample where
// the connector reads. It returns a function that reads what the connector has delivered.
func (c *configurationCase) prepare(t *testing.T, s *testenv.Penstock) (readTarget func() string) {
	path := filepath.Join(s.Dir, "example")
	if c.has("file") {
		c.Config["file"] = path
	}

	if c.Input == "" {
		switch {
		case c.has("database.dbname"):
			c.preparePostgresTable(t)
		case c.Table != "":
			c.prepareTable(t)
		case c.has("connection.url"):
			c.prepareSQLiteTable(t, path)
		default:
			write(t, path, sampleName+"\n")
		}
		return func() string { return string(newTap(t, s, c.Target).count(t, 30*time.Second, 1)[0].Value) }
	}

	c.produceSamples(t, s)
	switch {
	case c.get("connector.class") == "blackhole":
		return func() string { return call(t, s, "GET", "/connectors/"+c.name()+"/offsets", "").body }
	case c.get("connector.class") == "clickhouse":
		return c.prepareClickHouse(t)
	case c.has("doris.urls"), c.has("starrocks.http.url"):
		return c.prepareStreamLoad(t)
	case c.has("pk.mode"):
		c.Config["connection.url"] = "jdbc:sqlite:" + path
		return func() string {
			content, _ := os.ReadFile(path) // it may not be there yet
			return string(content)
		}
	case c.has("connection.url"):
		return c.prepareIndex(t)
	case c.has("s3.bucket.name"):
		return c.prepareBucket(t, c.get("s3.bucket.name"))
	case c.has("aws.s3.bucket.name"):
		return c.prepareBucket(t, c.get("aws.s3.bucket.name"))
	case c.has("iceberg.catalog.warehouse"):
		c.Config["iceberg.catalog.warehouse"], c.Config["iceberg.index.dir"] = path, t.TempDir()
		return func() string {
			result, err := testenv.DuckDB(fmt.Sprintf("FROM iceberg_scan('%s/%s')", path, c.Target))
			return fmt.Sprint(result.Lines(), err)
		}
	case c.has("delta.warehouse"):
		c.Config["delta.warehouse"], c.Config["delta.commit.interval.ms"] = path, "100"
		return c.prepareDataFiles(t, path)
	case c.has("hoodie.base.path"):
		c.Config["hoodie.base.path"], c.Config["hoodie.kafka.commit.interval.secs"] = path, "1"
		return c.prepareDataFiles(t, path)
	case c.has("location"):
		c.Config["location"] = "file://" + path
		return func() string { return fmt.Sprint(testenv.ReadLake(path)) }
	}
	return func() string { return readFile(t, path) }
}

func (c *configurationCase) preparePostgresTable(t *testing.T) {
	postgres := testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	psql(t, postgres, "CREATE TABLE "+c.Table+" (id int PRIMARY KEY, name text); INSERT INTO "+c.Table+" VALUES (7, '"+sampleName+"')")

	c.Config["database.hostname"], c.Config["database.dbname"] = postgres.Addr(), "postgres"
	c.Config["database.user"], c.Config["database.password"] = testenv.PostgresUser, testenv.PostgresPassword
}

func psql(t *testing.T, postgres *testenv.Postgres, statements string) {
	t.Helper()
	if out, err := exec.Command(postgres.Program("psql"), postgres.URL("postgres"), "--command", statements).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// produceSamples produces one record, or as many as fill a file.
// prepareDataFiles is for a table of Delta Lake or Hudi. The tests of those sinks read it with the format's own reader.
func (c *configurationCase) prepareDataFiles(t *testing.T, path string) func() string {
	c.Config["index.dir"] = t.TempDir()
	return func() string {
		result, err := testenv.DuckDB(fmt.Sprintf("FROM read_parquet('%s')", filepath.Join(path, c.Target, "*.parquet")))
		return fmt.Sprint(result.Lines(), err)
	}
}

func (c *configurationCase) produceSamples(t *testing.T, s *testenv.Penstock) {
	sample := sampleRecords[c.Input]
	topic, _, _ := strings.Cut(c.get("topics"), ",")
	flushSize, _ := strconv.Atoi(c.get("flush.size"))

	records := make([]*kgo.Record, max(flushSize, 1))
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Key: []byte(sample.key), Value: []byte(sample.value)}
	}
	produce(t, s, records...)
}

func (c *configurationCase) prepareTable(t *testing.T) {
	db := testenv.SharedMariaDB(t)
	database, _, _ := strings.Cut(c.Table, ".")
	user := "reader_of_" + database
	db.Exec(t, fmt.Sprintf(`CREATE DATABASE %[1]s;
		CREATE TABLE %[2]s (id INT PRIMARY KEY, name VARCHAR(40), email VARCHAR(40));
		INSERT INTO %[2]s VALUES (7, '%[3]s', 'grace@example.com');
		CREATE OR REPLACE USER %[4]s@'127.0.0.1' IDENTIFIED BY 'example-password';
		GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO %[4]s@'127.0.0.1'`,
		database, c.Table, sampleName, user))
	t.Cleanup(func() { db.Exec(t, "DROP DATABASE "+database) })

	c.replace("database.hostname", "127.0.0.1")
	c.replace("database.port", strconv.Itoa(db.Port))
	c.replace("database.user", user)
	c.replace("database.password", "example-password")
}

func (c *configurationCase) prepareSQLiteTable(t *testing.T, path string) {
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	_, err = db.Exec("CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT); INSERT INTO orders VALUES (7, ?)", sampleName)
	if err != nil {
		t.Fatal(err)
	}
	c.Config["connection.url"] = "jdbc:sqlite:" + path
}

func (c *configurationCase) prepareIndex(t *testing.T) (readTarget func() string) {
	es := testenv.SharedElasticsearch(t)
	c.replace("connection.url", es.URL)

	send := func(method, path string) string {
		_, body, err := es.Do(method, "/"+c.Target+path, "")
		if err != nil {
			t.Fatal(err)
		}
		return string(body)
	}
	send("DELETE", "") // an earlier case may have used the index

	return func() string {
		send("POST", "/_refresh")
		return send("GET", "/_search")
	}
}

func (c *configurationCase) prepareBucket(t *testing.T, bucket string) (readTarget func() string) {
	backend := s3mem.New()
	if err := backend.CreateBucket(bucket); err != nil {
		t.Fatal(err)
	}
	store := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(store.Close)

	c.Config["store.url"] = store.URL
	if !c.has("s3.credentials.provider.access_key_id") {
		c.Config["aws.access.key.id"] = "example-key"
		c.Config["aws.secret.access.key"] = "example-secret"
	}

	return func() string {
		content, err := readFirstObject(backend, bucket, c.Target)
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
}

// readFirstObject returns the content of the first object whose name has a prefix, or nil if there is none.
func readFirstObject(backend gofakes3.Backend, bucket, prefix string) ([]byte, error) {
	list, err := backend.ListBucket(bucket, &gofakes3.Prefix{HasPrefix: true, Prefix: prefix}, gofakes3.ListBucketPage{})
	if err != nil || len(list.Contents) == 0 {
		return nil, err
	}

	object, err := backend.GetObject(bucket, list.Contents[0].Key, nil)
	if err != nil {
		return nil, err
	}
	defer object.Contents.Close()
	return io.ReadAll(object.Contents)
}
