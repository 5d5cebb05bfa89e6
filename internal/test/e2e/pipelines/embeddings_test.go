package pipelines

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/modeltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// These tests use a stand-in for the model, whose vectors they can compute. The test of the example uses a real one.

const (
	dimensions = 4
	probeText  = "Penstock"

	productRule = `{match: products, vectors: {meaning: {model: small, text: 'row.title + " " + row.story'}}}`
)

func startModel(t *testing.T) *modeltest.Server {
	server := modeltest.Start(dimensions)
	t.Cleanup(server.Close)
	return server
}

func modelsAt(server *modeltest.Server, settings string) string {
	return fmt.Sprintf("models: {small: {url: '%s', %s}}\n", server.URL, settings)
}

// vectorsIn returns the vectors in the column meaning of a target, by id.
func vectorsIn(t *testing.T, g *target, table sourceTable) map[string][]float32 {
	t.Helper()
	vectors := map[string][]float32{}
	if g.server == nil {
		_, rows := g.read(table)
		for _, r := range rows {
			var vector []float32
			if text, isSet := r["meaning"]; isSet {
				must(t, json.Unmarshal([]byte(strings.NewReplacer("{", "[", "}", "]").Replace(text)), &vector))
			}
			vectors[r["id"]] = vector
		}
		return vectors
	}

	var found struct {
		Hits struct {
			Hits []struct {
				ID     string                      `json:"_id"`
				Source struct{ Meaning []float32 } `json:"_source"`
			}
		}
	}
	_, _, _ = g.server.Do("POST", "/"+table.name+"/_refresh", "")
	_, response, err := g.server.Do("POST", "/"+table.name+"/_search", `{"size":10000,"_source":["meaning"]}`)
	must(t, err)
	must(t, json.Unmarshal(response, &found))
	for _, hit := range found.Hits.Hits {
		vectors[hit.ID] = hit.Source.Meaning
	}
	return vectors
}

// expectVectors fails the test unless each target has the vectors of the texts that a query returns with their ids.
func expectVectors(db *database, model, table, textQuery string, targets ...*target) {
	db.t.Helper()
	_, rows := query(db.t, db.DB, textQuery)
	want := map[string][]float32{}
	for _, r := range rows {
		if want[r["id"]] = nil; strings.TrimSpace(r["text"]) != "" {
			want[r["id"]] = modeltest.Vector(model, r["text"], dimensions)
		}
	}

	for _, g := range targets {
		got := vectorsIn(db.t, g, sourceTable{namespace: db.namespace, name: table})
		if !maps.EqualFunc(got, want, slices.Equal) {
			db.t.Errorf("%s has the vectors %.1000s, want %.1000s", g.kind, fmt.Sprint(got), fmt.Sprint(want))
		}
	}
}

const productTexts = "SELECT id, concat(coalesce(title, ''), ' ', coalesce(story, '')) AS text FROM products"

func expectEachEmbeddedOnce(t *testing.T, server *modeltest.Server) {
	t.Helper()
	for text, count := range server.Embedded() {
		if count > 1 && text != probeText {
			t.Errorf("%.100q was embedded %d times", text, count)
		}
	}
}

func TestATextIsEmbeddedOnceAndItsVectorIsVerified(t *testing.T) {
	tier.In(t, tier.Full)
	db, server := newDatabase(t, mariaDB), startModel(t)
	db.exec(`CREATE TABLE products (id INT PRIMARY KEY, title TEXT, story TEXT, stock INT);
		INSERT INTO products VALUES (1, 'kettle', 'boils', 0), (2, 'kettle', 'boils', 0), (3, NULL, 'cuts', 0), (4, NULL, NULL, 0)`)
	p := newPipeline(db, elasticsearch, sqlite)
	search, copied, both := p.targets[0], p.targets[1], p.targets
	use := func(model string) {
		p.useFile(db, p.fileWith(modelsAt(server, "model: "+model)+"tables: ["+productRule+"]"))
	}
	p.targets = both[:1]
	use("first")
	p.once()
	db.exec("UPDATE products SET story = 'whistles' WHERE id = 2; INSERT INTO products VALUES (5, 'pan', 'fries', 0)")
	p.once()
	expectVectors(db, "first", "products", productTexts, search)
	requests := server.Requests()

	// Another column, a new key, a second target, a lost local copy and a repair cost no request.
	db.exec("UPDATE products SET stock = stock + 1; UPDATE products SET id = 6 WHERE id = 5")
	must(t, os.RemoveAll(filepath.Join(p.folder, "state", "vectors")))
	p.targets = both
	use("first")
	p.once()
	copied.exec(`UPDATE products SET meaning = '[1,2,3,4]' WHERE id = 1;
		UPDATE products SET (meaning, meaning_digest) = (SELECT meaning, meaning_digest FROM products WHERE id = 3) WHERE id = 2`)
	summary := summaryOf(p.verify(), "products", "t1")
	p.verify("--repair")
	p.expectVerified()
	expectVectors(db, "first", "products", productTexts, both...)
	if !strings.Contains(summary, "meaning") || !strings.Contains(summary, "meaning_digest") || server.Requests() != requests {
		t.Errorf("verify says %q, and there were %d further requests", summary, server.Requests()-requests)
	}
	expectEachEmbeddedOnce(t, server)

	// Searches use the vectors of the first model until those of the second are complete.
	nearest, _ := json.Marshal(modeltest.Vector("first", " cuts", dimensions))
	server.SetIntercept(func(_ http.ResponseWriter, r modeltest.Request) bool {
		search.expectHits(t, "products", fmt.Sprintf(`{"knn":{"field":"meaning","query_vector":%s,"k":1}}`, nearest), "3")
		return false
	})
	use("second")
	p.once()
	expectVectors(db, "second", "products", productTexts, both...)
}

func TestHiddenValuesNeverReachAModel(t *testing.T) {
	tier.In(t, tier.Full)
	db, server := newDatabase(t, postgres), startModel(t)
	db.exec(`CREATE TABLE people (id INT PRIMARY KEY, name TEXT, email TEXT, pin TEXT); CREATE TABLE notes (text TEXT);
		ALTER TABLE notes REPLICA IDENTITY FULL; CREATE TABLE visits (id INT PRIMARY KEY, person_id INT REFERENCES people);
		CREATE INDEX ON visits (person_id); INSERT INTO people VALUES (1, 'Ada Lovelace', 'secret@example.com', 'secret')`)
	p := newPipeline(db, sqlite)
	const hiding = `match: people, mask: {email: "null"}, exclude: [pin], add: {domain: 'row.email.split("@")[0]', n: 'row.name'}`
	use := func(rest string) { p.useFile(db, p.fileWith(modelsAt(server, "model: m")+rest)) }
	withText := func(text string) string {
		return fmt.Sprintf("tables: [{%s, vectors: {meaning: {model: small, text: '%s'}}}]", hiding, text)
	}

	for rest, want := range map[string]string{
		withText("row.domain"):         "added from a masked or excluded column",
		withText(`row["dom"+"ain"]`):   "added from a masked or excluded column",
		withText("row.pin"):            "does not exist or is excluded",
		withText("row.name +"):         "vector meaning: at character",
		"tables: [{" + hiding + "}]\n": "no vector uses it",

		"tables: [{match: notes, vectors: {meaning: {model: small, text: row.text}}}]": "vectors need a key",
		"tables: [{" + hiding + "}]\ndocuments: {trips: {root: visits, embed: {person: {table: people}}, " +
			"vectors: {meaning: {model: small, text: row.person.name}}}}": "added from a masked or excluded column",
	} {
		use(rest)
		if code, printed := p.run(append([]string{"plan"}, p.args...)...); code == 0 || !strings.Contains(printed, want) {
			t.Errorf("the plan for %s ends with %d and %s, want %q", rest, code, printed, want)
		}
	}

	use(withText("row.n + row.email"))
	_, plan := p.run(append([]string{"plan"}, p.args...)...)
	p.once()

	if want := "public.people.meaning: 4 dimensions from model small; a first load takes about 3 tokens"; !strings.Contains(plan, want) {
		t.Errorf("the plan lacks %q:\n%s", want, plan)
	}
	if texts := slices.Sorted(maps.Keys(server.Embedded())); !slices.Equal(texts, []string{"Ada Lovelace", probeText}) {
		t.Errorf("the model has got %q", texts)
	}
}

func metricsOf(t *testing.T, url string) string {
	response, err := http.Get(url + "/metrics")
	must(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(t, err)
	return string(text)
}

// serveProducts returns a server with a pipeline whose table products has vectors, and whose table plain has none.
func serveProducts(t *testing.T, model *modeltest.Server) (*server, *database, *target) {
	db, copied := newDatabase(t, postgres), newTarget(t, sqlite)
	db.exec(`CREATE TABLE products (id INT PRIMARY KEY, title TEXT, story TEXT); CREATE TABLE plain (id INT PRIMARY KEY);
		INSERT INTO products VALUES (1, 'kettle', 'boils'); INSERT INTO plain VALUES (1)`)

	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url}
	s.file.Models = map[string]api.Model{"small": {URL: model.URL, Model: "m", APIKey: "open-sesame", MaxCharacters: 30}}
	meaning := api.VectorRule{Model: "small", Text: `row.title + " " + row.story`}
	s.file.Tables = []api.TableRule{{Match: "products", Vectors: map[string]api.VectorRule{"meaning": meaning}}, {Match: "plain"}}
	return s, db, copied
}

func (s *server) awaitProducts(state, cause string) {
	s.t.Helper()
	s.await("products is "+state+" with the cause "+cause, func(status api.PipelineStatus) bool {
		return slices.ContainsFunc(status.Tables, func(table api.PipelineTable) bool {
			in := table.Targets["copy"]
			return table.Name == "public.products" && in.State == state && strings.Contains(in.Cause, cause)
		})
	})
}

func failWith(status int) modeltest.Intercept {
	return func(w http.ResponseWriter, r modeltest.Request) bool {
		if r.Input[0] != probeText {
			w.WriteHeader(status)
		}
		return r.Input[0] != probeText
	}
}

func TestAFailingModelDelaysOnlyItsTables(t *testing.T) {
	tier.In(t, tier.Oracle)
	model := startModel(t)
	s, db, copied := serveProducts(t, model)
	rows := openTarget(t, copied)

	model.SetIntercept(failWith(http.StatusServiceUnavailable))
	s.apply()
	s.awaitIDs(rows, "plain", 1, 1)
	s.awaitProducts(api.TableLoading, "its load waits for model small: the response has the status 503")
	model.SetIntercept(nil)
	s.awaitIDs(rows, "products", 1, 1)

	// The changes that wait are more than a sink holds in memory.
	model.SetIntercept(failWith(http.StatusUnauthorized))
	db.exec(`UPDATE products SET story = 'whistles'`, `INSERT INTO products SELECT i, 'pan', repeat(md5(i::text), 300)
		FROM generate_series(2, 2000) i`, "INSERT INTO plain VALUES (2)")
	s.awaitIDs(rows, "plain", 2, 3)
	s.awaitProducts(api.TableStreaming, "wait for model small: the response has the status 401 Unauthorized. Check its api_key")
	expectRows(t, rows, "SELECT story FROM products", "boils")
	s.awaitProducts(api.TableFailed, "Check its api_key")

	model.SetIntercept(nil)
	s.awaitIDs(rows, "products", 2000, 2001*1000)
	s.awaitProducts(api.TableStreaming, "")
	expectVectors(db, "m", "products", "SELECT id, left(title || ' ' || story, 30) AS text FROM products", copied)
	expectEachEmbeddedOnce(t, model)
}

func TestVectorsHaveMetricsAndConditionsAndUnusedOnesAreRemoved(t *testing.T) {
	tier.In(t, tier.Full)
	model := startModel(t)
	s, db, copied := serveProducts(t, model)
	s.file.Source.Config = map[string]string{"replica.vectors.cleanup.ms": "500"}
	model.SetIntercept(func(_ http.ResponseWriter, r modeltest.Request) bool {
		if r.Authorization != "Bearer open-sesame" {
			t.Errorf("a request has the authorization %q", r.Authorization)
		}
		return false
	})
	s.apply()
	s.awaitIDs(openTarget(t, copied), "products", 1, 1)
	s.awaitBarrier() // a change that comes during the load is read twice, and its vectors count as reused

	db.exec("INSERT INTO products VALUES (2, 'pan', repeat('long ', 10)), (3, 'kettle', 'boils')")
	s.await("a condition tells of the long text", func(api.PipelineStatus) bool {
		var status json.RawMessage
		_ = s.Client().Get(t.Context(), "/connectors/shop.copy/status", &status)
		return strings.Contains(string(status), "vector-text-shortened")
	})
	metrics := metricsOf(t, s.REST)
	db.exec("DELETE FROM products WHERE id = 2")
	s.await("the unused vector is removed", func(api.PipelineStatus) bool { return strings.Contains(s.Log(), "count=1") })
	db.exec("INSERT INTO products VALUES (4, 'pan', repeat('long ', 10)), (5, 'kettle', 'boils')")
	s.awaitIDs(openTarget(t, copied), "products", 4, 13)

	for _, series := range []string{`requests_total{%s,result="ok"} 2`, "embedded_texts_total{%s} 2", "reused_vectors_total{%s} 1", "tokens_total{%s} 12"} {
		if want := "penstock_pipeline_model_" + fmt.Sprintf(series, `model="small",pipeline="shop"`); !strings.Contains(metrics, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
	if embedded := model.Embedded(); embedded["kettle boils"] != 1 || embedded["pan long long long long long l"] != 2 {
		t.Errorf("the texts were embedded %v times", embedded)
	}

	var stored api.Pipeline
	var config json.RawMessage
	must(t, s.Client().Get(t.Context(), "/pipelines/shop", &stored))
	must(t, s.Client().Get(t.Context(), "/connectors/shop.source/config", &config))
	if shown := fmt.Sprint(stored, string(config), s.Log()); strings.Contains(shown, "sesame") {
		t.Errorf("the key is shown in %s", shown)
	}
	if s.file.Models = stored.Models; s.apply() != "unchanged" {
		t.Error("the file with its hidden key has changed the pipeline")
	}
}

func newPgvectorTarget(t *testing.T) (*target, *sql.DB) {
	db := newDatabaseAt(t, postgres, testenv.SharedPostgresVersion(t, 17).Port, newName())
	db.exec("CREATE EXTENSION vector")
	return targetIn(db), db.DB
}

func TestDocumentsHaveVectorsInTargetsOfManyKinds(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, server := newDatabase(t, postgres), startModel(t)
	db.exec(`CREATE TABLE brands (id INT PRIMARY KEY, name TEXT); INSERT INTO brands VALUES (1, 'Acme');
		CREATE TABLE items (id INT PRIMARY KEY, title TEXT, brand_id INT REFERENCES brands); CREATE INDEX ON items (brand_id);
		CREATE TABLE tags (item_id INT REFERENCES items, tag TEXT, PRIMARY KEY (item_id, tag));
		INSERT INTO items VALUES (1, 'kettle', 1), (2, 'pan', NULL); INSERT INTO tags VALUES (1, 'red'), (1, 'big')`)
	pgvector, rows := newPgvectorTarget(t)
	readable := []*target{pgvector, newTarget(t, elasticsearch), targetIn(newDatabase(t, postgres)), targetIn(newDatabase(t, mySQL))}
	p := newPipelineOf(t, db.url, postgres, append(readable, newTarget(t, iceberg))...)
	p.useFile(db, p.fileWith(modelsAt(server, "model: m")+`documents:
  catalog:
    root: items
    embed: {brand: {table: brands}, tags: {table: tags}}
    mapping: {meaning: {similarity: l2_norm}}
    vectors: {meaning: {model: small, text: '[row.brand.name, row.title, row.id, row.tags.map(t, t.tag)]'}}`))

	_, plan := p.run(append([]string{"plan"}, p.args...)...)
	p.once()
	db.exec("UPDATE brands SET name = 'Apex'; INSERT INTO tags VALUES (2, 'flat')")
	p.once()

	const texts = "SELECT * FROM (VALUES (1, 'Apex\nkettle\n1\nbig\nred'), (2, 'pan\n2\nflat')) v (id, text)"
	expectVectors(db, "m", "catalog", texts, readable...)
	expectRows(t, rows, "SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attname = 'meaning'", "vector(4)")
	if _, mapping, _ := readable[1].server.Do("GET", "/catalog/_mapping/field/meaning", ""); !strings.Contains(string(mapping), "l2_norm") {
		t.Errorf("the mapping is %s", mapping)
	}
	if !strings.Contains(plan, "about 6 tokens") {
		t.Errorf("the plan is %s", plan)
	}
	expectEachEmbeddedOnce(t, server)
	p.expectVerified()
}

// changeProducts makes a random change. Some stories are TOAST values, and there are few texts, so that rows share them.
func (m *model) changeProducts(p *pipeline) {
	first, n := m.IntN(1500), m.IntN(400)
	some := fmt.Sprintf("WHERE id BETWEEN %d AND %d", first, first+m.IntN(60))
	story := pick(m, "NULL", "''", fmt.Sprintf("'story ' || id %% %d", n+1), fmt.Sprintf("repeat('%d ', 700)", n))

	switch m.IntN(14) {
	case 0, 1:
		m.try("INSERT INTO products (id, title, story) SELECT id, 'title %d', %s FROM generate_series(%d, %[3]d + 99) id ON CONFLICT DO NOTHING",
			n, story, first)
	case 2, 3, 4:
		m.try("UPDATE products SET story = %s %s", story, some)
	case 5, 6:
		m.try("UPDATE products SET title = %s %s", pick(m, "NULL", fmt.Sprintf("'title %d'", n)), some)
	case 7, 8:
		m.try("UPDATE products SET stock = %d %s", n, some)
	case 9:
		m.try("DELETE FROM products %s", some)
	case 10:
		m.try("UPDATE products SET id = id + 2000 %s", some)
	case 11:
		m.try("ALTER TABLE products ADD COLUMN %s INT%s", m.name("c"), pick(m, "", " DEFAULT 7", " DEFAULT random()"))
	case 12:
		if m.story = append(m.story, "-- a resync"); p.isListening() {
			p.run("pipeline", "resync", "shop", "--target", pick(m, "t0", "t1"), "--yes") // it fails while the source starts
		}
	}
}

func TestVectorsUnderRandomChangesAndFiftyKills(t *testing.T) {
	tier.In(t, tier.Oracle) // as all that need the PostgreSQL with pgvector
	db, server := newDatabase(t, postgres), startModel(t)
	db.exec(`CREATE TABLE products (id INT PRIMARY KEY, title TEXT, story TEXT, stock INT);
		ALTER TABLE products ALTER story SET STORAGE EXTERNAL;
		INSERT INTO products SELECT i, 'title ' || i, repeat('story ', i % 3 * 300) FROM generate_series(1, 1500) i`)
	pgvector, _ := newPgvectorTarget(t)
	p := newPipelineOf(t, db.url, postgres, newTarget(t, elasticsearch), pgvector)
	p.useFile(db, p.fileWith(modelsAt(server, "model: m")+"tables: ["+productRule+"]"))
	seed := testenv.Seed(t)
	var requests atomic.Uint64
	server.SetIntercept(func(w http.ResponseWriter, r modeltest.Request) bool {
		random := rand.New(rand.NewPCG(seed, requests.Add(1)))
		time.Sleep(time.Duration(random.IntN(50)) * time.Millisecond)
		return random.IntN(10) == 0 && failWith([]int{429, 500}[random.IntN(2)])(w, r)
	})

	m := newModel(t, seed, db)
	m.killFiftyTimes(p, func() { m.changeProducts(p) })

	expectVectors(db, "m", "products", productTexts, p.targets...)
	p.expectVerified()
	const textsUnderWay = 2 * 4 * 32 // those that are requested, and those that are being stored
	repeated, kills := 0, strings.Count(strings.Join(m.story, "\n"), "the server is killed")
	for text, count := range server.Embedded() {
		if text != probeText {
			repeated += count - 1
		}
	}
	if t.Logf("%d of %d texts were repeated", repeated, len(server.Embedded())); repeated > (kills+1)*textsUnderWay {
		t.Errorf("%d kills of the server have repeated %d texts", kills, repeated)
	}
}

func TestWorkersShareTheVectorsAndKeepThemWhenTheSourceMoves(t *testing.T) {
	tier.In(t, tier.Oracle)
	const rows = 10_000
	g, model := startGroup(t, testenv.StartKafka(t), rows), startModel(t)
	g.file.Models = map[string]api.Model{"small": {URL: model.URL, Model: "m"}}
	g.file.Tables = []api.TableRule{{Match: "t", Vectors: map[string]api.VectorRule{"meaning": {Model: "small", Text: "row.note"}}}}
	g.file.Loads.RowsPerSecond = 2000
	g.apply()
	g.awaitStreaming()
	requests, loaded := model.Requests(), g.loadedRows()

	owner := slices.IndexFunc(g.workers, func(w *testenv.Penstock) bool { return strings.Contains(metricsOf(t, w.REST), "model_tokens_total{") })
	g.workers[owner].Kill()
	_, err := g.source.Exec("UPDATE t SET n = 1")
	must(t, err)
	g.awaitEqual()

	expectRows(t, g.target, "SELECT count(DISTINCT meaning) FROM t", fmt.Sprint(rows))
	expectEachEmbeddedOnce(t, model)
	if model.Requests() != requests || loaded[owner] == rows {
		t.Errorf("the move has cost %d requests, and the workers have loaded %v rows", model.Requests()-requests, loaded)
	}
}
