package pipelines

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/modeltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// search returns the ids that a search finds in an index, and the name of the index behind its alias.
func (g *target) search(t *testing.T, alias, body string) (ids []string, index string) {
	t.Helper()
	_, _, _ = g.server.Do("POST", "/"+alias+"/_refresh", "")
	status, answer, err := g.server.Do("POST", "/"+alias+"/_search", body)
	if err != nil || status != http.StatusOK {
		t.Fatalf("searching %s for %s: %d %s %v", alias, body, status, answer, err)
	}

	var found struct {
		Hits struct {
			Hits []struct {
				ID    string `json:"_id"`
				Index string `json:"_index"`
			}
		}
	}
	must(t, json.Unmarshal(answer, &found))
	for _, hit := range found.Hits.Hits {
		ids, index = append(ids, hit.ID), hit.Index
	}
	return ids, index
}

func (g *target) expectHits(t *testing.T, alias, query, want string) {
	t.Helper()
	ids, _ := g.search(t, alias, `{"query":`+query+`}`)
	if slices.Sort(ids); strings.Join(ids, " ") != want {
		t.Errorf("%s finds %v in %s, want %s", query, ids, alias, want)
	}
}

const (
	nearShanghai = `{"geo_distance":{"distance":"1km","p":{"lat":31.2,"lon":121.5}}}`
	nearMunich   = `{"geo_distance":{"distance":"1km","p":{"lat":48.1,"lon":11.5}}}`
	nearestToY   = `{"knn":{"field":"v","query_vector":[0,1],"k":1,"num_candidates":9}}`
)

// It also holds case C092.
func TestFullSchemaGivesASearchIndexNativeTypes(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mySQL)
	db.exec(`CREATE TABLE places (id INT PRIMARY KEY, p POINT SRID 4326, tags SET('a b', 'c'), size ENUM('very big'), info JSON, v VECTOR(2));
		CREATE TABLE visits (id INT PRIMARY KEY, place_id INT, FOREIGN KEY (place_id) REFERENCES places (id));
		CREATE TABLE plain (id INT PRIMARY KEY); INSERT INTO plain VALUES (1);
		INSERT INTO places VALUES (1, ST_GeomFromText('POINT(31.2 121.5)', 4326), 'a b,c', 'very big', '{"k": 1}', STRING_TO_VECTOR('[1,0]'));
		INSERT INTO visits VALUES (7, 1)`)
	p := newPipeline(db, elasticsearch)
	search := p.targets[0]
	file := p.fileWith("tables: [{match: places}, {match: plain}]\ndocuments: {trips: {root: visits, embed: {place: {table: places}}}}")
	p.useFile(db, file)
	p.once()
	search.expectHits(t, "places", `{"term":{"tags.keyword":"a b,c"}}`, "1")
	_, plainIndex := search.search(t, "plain", "{}")

	p.useFile(db, strings.Replace(file, "'TARGET0'", "'TARGET0', schema: full", 1))
	p.once()
	db.exec(`INSERT INTO places VALUES (2, ST_GeomFromText('POINT(48.1 11.5)', 4326), '', NULL, '{"k": {"x": "y"}}', STRING_TO_VECTOR('[0,1]'))`)
	p.once()

	search.expectHits(t, "places", nearShanghai, "1")
	search.expectHits(t, "places", nearMunich, "2")
	search.expectHits(t, "places", `{"term":{"tags":"a b"}}`, "1")
	search.expectHits(t, "places", `{"term":{"size":"very big"}}`, "1")
	search.expectHits(t, "places", `{"term":{"info.k.x":"y"}}`, "2")
	search.expectHits(t, "places", nearestToY, "2")
	search.expectHits(t, "trips", strings.Replace(nearShanghai, `"p"`, `"place.p"`, 1), "7")
	if _, index := search.search(t, "plain", "{}"); index != plainIndex {
		t.Error("a table without such columns was rebuilt")
	}
	p.expectVerified()
}

func TestPostGISAndPgvectorGetNativeTypesInASearchIndex(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabaseAt(t, postgres, testenv.SharedPostgresVersion(t, 17).Port, newName())
	db.exec(`CREATE EXTENSION postgis; CREATE EXTENSION vector;
		CREATE TABLE places (id INT PRIMARY KEY, p geometry(Point, 4326), tags TEXT[], info JSONB, v vector(2), story TEXT);
		INSERT INTO places VALUES (1, 'SRID=4326;POINT(121.5 31.2)', '{a,b}', '{"old": 1}', '[1,0]',
			(SELECT string_agg(md5(n::text), ' ') FROM generate_series(1, 500) n))`)
	p := newPipeline(db, elasticsearch)
	search := p.targets[0]
	p.useFile(db, strings.Replace(p.fileWith("tables: [{match: places}]"), "'TARGET0'", "'TARGET0', schema: full", 1))
	p.once()
	search.expectHits(t, "places", nearShanghai, "1")

	db.exec(`UPDATE places SET p = 'SRID=4326;POINT(11.5 48.1)', info = '{"new": 1}', v = '[0,1]'`) // the story is an unchanged TOAST value
	p.once()

	search.expectHits(t, "places", nearMunich, "1")
	search.expectHits(t, "places", nearestToY, "1")
	search.expectHits(t, "places", `{"term":{"tags":"b"}}`, "1")
	search.expectHits(t, "places", `{"term":{"info.old":1}}`, "")
	p.expectVerified()
}

func TestEditingAMappingRebuildsOnlyItsSearchIndex(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE books (id INT PRIMARY KEY, title TEXT); INSERT INTO books VALUES (1, 'Café Society'), (2, 'Gone');
		CREATE TABLE other (id INT PRIMARY KEY); INSERT INTO other VALUES (1)`)
	p := newPipeline(db, elasticsearch, sqlite)
	search, copied := p.targets[0], p.targets[1]
	apply := func(settings string) (code int, printed string) {
		p.useFile(db, p.fileWith("tables: [{match: books, "+settings+"}, {match: other}]"))
		return p.tryOnce()
	}
	apply("mapping: {title: {type: keyword}}")
	search.expectHits(t, "books", `{"term":{"title":"Café Society"}}`, "1")
	_, otherIndex := search.search(t, "other", "{}")
	copied.exec("DELETE FROM books WHERE id = 2") // a resync would bring it back

	const custom = "mapping: {title: {analyzer: own}}, index_settings: {analysis.analyzer.own.tokenizer: standard"
	apply(custom + "}")
	search.expectHits(t, "books", `{"term":{"title":"Society"}}`, "1")
	apply(custom + ", analysis.analyzer.own.filter: lowercase}")
	search.expectHits(t, "books", `{"term":{"title":"society"}}`, "1")

	if _, index := search.search(t, "other", "{}"); index != otherIndex {
		t.Error("the index of another table was rebuilt")
	}
	expectRows(t, openTarget(t, copied), "SELECT id FROM books", "1")
	for settings, want := range map[string]string{
		"mapping: {titel: {type: keyword}}":  "names the column titel",
		"mapping: {title: {analyzer: none}}": "Correct mapping or index_settings",
	} {
		if code, printed := apply(settings); code == 0 || !strings.Contains(printed, want) {
			t.Errorf("%s ends with %d and %s, want %q", settings, code, printed, want)
		}
		search.expectHits(t, "books", `{"term":{"title":"society"}}`, "1")
	}
}

// The Elasticsearch of the tests lacks geo_shape, so this test checks the shapes for both products.
func TestOpenSearchFindsRowsByShapeMemberAndMeaning(t *testing.T) {
	tier.In(t, tier.Oracle)
	server, err := testenv.StartOpenSearch()
	must(t, err)
	t.Cleanup(server.Stop)
	db, model := newDatabase(t, mySQL), startModel(t)
	db.exec(`CREATE TABLE places (id INT PRIMARY KEY, title TEXT, p POINT SRID 4326, area GEOMETRY, info JSON, v VECTOR(2));
		INSERT INTO places VALUES (1, 'a harbor', ST_GeomFromText('POINT(31.2 121.5)', 4326),
			ST_GeomFromText('POLYGON((31 121, 31 122, 32 122, 32 121, 31 121))', 4326), '{"k": 1}', STRING_TO_VECTOR('[1,0]'))`)
	p := newPipelineOf(t, db.url, mySQL, newSearchTarget(t, "opensearch", server))
	search := p.targets[0]
	file := p.fileWith(modelsAt(model, "model: m") + "tables: [{match: places, vectors: {meaning: {model: small, text: row.title}}}]")
	p.useFile(db, strings.Replace(file, "'TARGET0'", "'TARGET0', schema: full", 1))
	p.once()

	db.exec(`INSERT INTO places VALUES (2, 'a brewery', ST_GeomFromText('POINT(48.1 11.5)', 4326),
		ST_GeomFromText('LINESTRING(48 11, 49 12)', 4326), '{"k": {"x": "y"}}', STRING_TO_VECTOR('[0,1]'))`)
	// A field can't index these values, and must not refuse their rows.
	db.exec(`INSERT INTO places (id, area, info, v) VALUES
		(3, ST_GeomFromText('POLYGON((0 0, 2 2, 2 0, 0 2, 0 0))'), '[1, [null, {}], "a"]', STRING_TO_VECTOR('[0,0]')),
		(4, ST_GeomFromText('POINT(500000 500000)', 3857), '{"": 1, "a.": null, "b": {}, "c": [], ".": [null]}', STRING_TO_VECTOR('[1]')),
		(5, ST_GeomFromText('GEOMETRYCOLLECTION EMPTY'), 'null', NULL),
		(6, ST_GeomFromText('GEOMETRYCOLLECTION(POINT(1 1), LINESTRING(3 3, 3 3))'), '{}', NULL),
		(7, NULL, '{"a": null}', NULL), (8, NULL, '{"a": [{"b": [null, 1]}, {}], "a.b": "c"}', NULL), (9, NULL, '7', NULL)`)
	p.once()

	const touches = `{"geo_shape":{"area":{"shape":{"type":"envelope","coordinates":%s}}}}`
	brewery, _ := json.Marshal(modeltest.Vector("m", "a brewery", dimensions))
	search.expectHits(t, "places", nearMunich, "2")
	search.expectHits(t, "places", fmt.Sprintf(touches, "[[121.4,31.3],[121.6,31.1]]"), "1")
	search.expectHits(t, "places", fmt.Sprintf(touches, "[[11.4,48.6],[11.6,48.4]]"), "2")
	search.expectHits(t, "places", `{"term":{"info.k.x":"y"}}`, "2")
	search.expectHits(t, "places", `{"knn":{"v":{"vector":[0,1],"k":1}}}`, "2")
	search.expectHits(t, "places", fmt.Sprintf(`{"knn":{"meaning":{"vector":%s,"k":1}}}`, brewery), "2")
	p.expectVerified()
}

func TestVectorsOfMariaDBCanBeSearched(t *testing.T) {
	tier.In(t, tier.Oracle)
	server, err := testenv.StartMariaDB11()
	must(t, err)
	t.Cleanup(server.Stop)
	db := newDatabaseAt(t, mariaDB, server.Port, newName())
	db.exec(`CREATE TABLE places (id INT PRIMARY KEY, v VECTOR(2) NOT NULL, VECTOR INDEX (v));
		INSERT INTO places VALUES (1, VEC_FromText('[1,0]'))`)
	p := newPipeline(db, elasticsearch)
	p.useFile(db, strings.Replace(p.fileWith("tables: [{match: places}]"), "'TARGET0'", "'TARGET0', schema: full", 1))
	p.once()

	db.exec(`INSERT INTO places VALUES (2, VEC_FromText('[0,1]'))`)
	p.once()

	p.targets[0].expectHits(t, "places", nearestToY, "2")
	p.targets[0].expectHits(t, "places", strings.Replace(nearestToY, "[0,1]", "[1,0]", 1), "1")
	p.expectVerified()
}

func TestBinaryKeysAreSearchedAsDigitsOrAsUUIDs(t *testing.T) {
	tier.In(t, tier.Full)
	const review, product = "006d94143105ed2c3a8149d41fb5ce75", "76c0f8d0ae0f7d626db7442bb7dbd59f"
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE product (id BINARY(16) PRIMARY KEY, photo BLOB);
		CREATE TABLE review (id BINARY(16) PRIMARY KEY, product_id BINARY(16), FOREIGN KEY (product_id) REFERENCES product (id));
		INSERT INTO product VALUES (0x` + product + `, 0x00ff); INSERT INTO review VALUES (0x` + review + `, 0x` + product + `), (0x01, NULL)`)
	p := newPipeline(db, elasticsearch)
	search := p.targets[0]
	const file = "name: shop\nsource: {url: 'SOURCE'}\n" +
		"tables: [{match: review, index_settings: {refresh_interval: 7s}, mapping: {id: {fields.words.type: text}}}]\n" +
		"documents: {rated: {root: review, embed: {product: {table: product}}}}\ntargets:\n  search:\n    url: 'TARGET0'\n"
	p.useFile(db, file)
	p.once()

	search.expectHits(t, "review", `{"term":{"product_id":"`+product+`"}}`, review)
	search.expectHits(t, "rated", `{"term":{"product.id":"`+product+`"}}`, review)
	p.expectVerified()

	p.useFile(db, file+p.proposedKey())
	p.once()
	db.exec("DELETE FROM review WHERE product_id IS NULL")
	p.once()

	const reviewUUID = "006d9414-3105-ed2c-3a81-49d41fb5ce75"
	search.expectHits(t, "review", `{"match_all":{}}`, reviewUUID)
	search.expectHits(t, "review", `{"term":{"product_id":"76c0f8d0-ae0f-7d62-6db7-442bb7dbd59f"}}`, reviewUUID)
	search.expectHits(t, "review", `{"match":{"id.words":"ed2c"}}`, reviewUUID)
	if _, settings, _ := search.server.Do("GET", "/review/_settings", ""); !strings.Contains(string(settings), `"7s"`) {
		t.Errorf("the index with a converted key has lost its index_settings: %s", settings)
	}
	if proposals := p.plan().Proposals; len(proposals) > 0 {
		t.Errorf("the plan still proposes %v", proposals)
	}
	p.expectVerified()
}

func TestAnIndexFollowsItsTemplateAndKeepsItsIngestPipeline(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE sights (id TEXT PRIMARY KEY, at TEXT, old INT); INSERT INTO sights VALUES ('Oslo', '59.9,10.7', 0)")
	p := newPipeline(db, elasticsearch)
	search := p.targets[0]
	ask := func(method, path, body string) string {
		status, response, err := search.server.Do(method, path, body)
		if err != nil || status >= http.StatusMultipleChoices {
			t.Fatalf("%s %s: %d %s %v", method, path, status, response, err)
		}
		return string(response)
	}
	const near = `{"geo_distance":{"distance":"1km","at":"59.9,10.7"}}`
	ask("PUT", "/_index_template/sights", `{"index_patterns":["sights*"],
		"template":{"mappings":{"properties":{"at":{"type":"geo_point"},"id":{"type":"keyword"}}}}}`)
	defer ask("DELETE", "/_index_template/sights", "")
	p.once()
	search.expectHits(t, "sights", near, "Oslo")

	ask("PUT", "/_ingest/pipeline/enrich", `{"processors":[]}`)
	ask("PUT", "/sights/_settings", `{"default_pipeline":"enrich"}`)
	db.exec("ALTER TABLE sights DROP old")
	p.once()

	search.expectHits(t, "sights", near, "Oslo")
	if index := ask("GET", "/sights", ""); !strings.Contains(index, `"default_pipeline":"enrich"`) || strings.Contains(index, `"old"`) {
		t.Errorf("after the rebuild the index is %s", index)
	}
	p.expectVerified()
}
