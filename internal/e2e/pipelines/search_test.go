package pipelines

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/testenv"
	"github.com/penstockio/penstock/internal/tier"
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
