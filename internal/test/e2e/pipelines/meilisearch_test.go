package pipelines

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const meilisearchKey = "the-master-key-of-the-tests"

// meilisearchServer reads and configures indexes as a user does.
type meilisearchServer struct {
	t       *testing.T
	address string
}

func (m meilisearchServer) send(method, path, body string, result any) {
	m.t.Helper()
	request, err := http.NewRequestWithContext(m.t.Context(), method, "http://"+m.address+path, strings.NewReader(body))
	must(m.t, err)
	request.Header.Set("Authorization", "Bearer "+meilisearchKey)
	request.Header.Set("Content-Type", "application/json")

	response, err := http.DefaultClient.Do(request)
	must(m.t, err)
	defer response.Body.Close()
	if response.StatusCode >= http.StatusBadRequest {
		m.t.Fatalf("%s %s: %s", method, path, response.Status)
	}
	must(m.t, json.NewDecoder(response.Body).Decode(result))
}

// expectSorted checks the id, the title and the length of the body of each document. The search fails unless id is
// sortable.
func (m meilisearchServer) expectSorted(index string, want ...string) {
	m.t.Helper()
	var found struct {
		Hits []struct {
			ID          int
			Title, Body string
		}
	}
	m.send(http.MethodPost, "/indexes/"+index+"/search", `{"sort": ["id:asc"]}`, &found)

	var got []string
	for _, hit := range found.Hits {
		got = append(got, fmt.Sprintf("%d %s %d", hit.ID, hit.Title, len(hit.Body)))
	}
	if !slices.Equal(got, want) {
		m.t.Fatalf("index %s has %q, want %q", index, got, want)
	}
}

func TestMeilisearchFollowsATableAndKeepsItsSettings(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, m := newDatabase(t, postgres), meilisearchServer{t, testenv.StartMeilisearch(t, meilisearchKey)}
	db.exec("CREATE TABLE notes (id INT PRIMARY KEY, title TEXT, body TEXT, extra INT)",
		"ALTER TABLE notes ALTER body SET STORAGE EXTERNAL",
		"INSERT INTO notes VALUES (1, 'a', repeat('x', 9000)), (2, 'b', '')")
	url := "meilisearch+http://:" + meilisearchKey + "@" + m.address
	p := newPipelineOf(t, db.url, postgres, &target{url: url, plugin: "meilisearch"})
	p.once()

	const setting = "/indexes/notes/settings/sortable-attributes"
	m.send(http.MethodPut, setting, `["id"]`, &struct{}{})
	testenv.Eventually(t, time.Minute, "the index has its setting", func() bool {
		var sortable []string
		m.send(http.MethodGet, setting, "", &sortable)
		return len(sortable) == 1
	})
	m.expectSorted("notes", "1 a 9000", "2 b 0")

	for _, step := range []struct{ statements, index, want string }{
		{"UPDATE notes SET title = 'c'; DELETE FROM notes WHERE id = 2", "notes", "1 c 9000"},
		{"ALTER TABLE notes DROP extra; UPDATE notes SET title = 'd'", "notes", "1 d 9000"},
		{"TRUNCATE notes; INSERT INTO notes VALUES (3, 'e', '')", "notes", "3 e 0"},
		{"ALTER TABLE notes RENAME TO memos; UPDATE memos SET title = 'f'", "memos", "3 f 0"},
	} {
		db.exec(step.statements)
		p.once()
		m.expectSorted(step.index, step.want)
	}

	p.expectVerified()
	var indexes struct{ Results []struct{ UID string } }
	if m.send(http.MethodGet, "/indexes", "", &indexes); len(indexes.Results) != 2 {
		t.Errorf("the server has the indexes %v, want only memos and that of the states", indexes.Results)
	}
}

func TestMeilisearchTakesChosenTypes(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, m := newDatabase(t, mariaDB), meilisearchServer{t, testenv.StartMeilisearch(t, meilisearchKey)}
	db.exec("CREATE TABLE notes (id BINARY(16) PRIMARY KEY, wide DECIMAL(65,2))",
		"INSERT INTO notes VALUES (0x006d94143105ed2c3a8149d41fb5ce75, 1)")
	p := newPipelineOf(t, db.url, mySQL, &target{url: "meilisearch+http://:" + meilisearchKey + "@" + m.address, plugin: "meilisearch"})
	const file = "name: shop\nsource: {url: 'SOURCE'}\ntargets:\n  search:\n    url: 'TARGET0'\n"
	p.useFile(db, file)

	p.useFile(db, file+p.proposedKey())
	p.once()

	const uuid = "006d9414-3105-ed2c-3a81-49d41fb5ce75"
	var found struct{ ID string }
	if m.send(http.MethodGet, "/indexes/notes/documents/"+uuid, "", &found); found.ID != uuid {
		t.Errorf("the document has the id %q", found.ID)
	}
	p.expectVerified()
}
