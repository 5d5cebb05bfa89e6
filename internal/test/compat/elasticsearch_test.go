package compat

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/internal/test/testenv"
)

const searchFile = "elasticsearch.json"

// searchIndices are the indices of one scenario on a shared Elasticsearch.
type searchIndices struct {
	url     string
	pattern string
}

// savedIndex is an index in an archive. Unlike Elasticsearch's own files, it does not depend on the server's version.
type savedIndex struct {
	Settings  indexSettings   `json:"settings"`
	Aliases   map[string]any  `json:"aliases,omitempty"`
	Mappings  json.RawMessage `json:"mappings"`
	Documents []savedDocument `json:"documents"`
}

// indexSettings are those that tell an index from an earlier one with the same name.
type indexSettings struct {
	UUID    string `json:"index.uuid"`
	Created string `json:"index.creation_date"`
}

type savedDocument struct {
	Index   string          `json:"_index"`
	ID      string          `json:"_id"`
	Version int64           `json:"_version"`
	Source  json.RawMessage `json:"_source"`
}

// newSearchIndices deletes what an earlier run of the scenario has left.
func newSearchIndices(t *testing.T, pattern string) searchIndices {
	s := searchIndices{url: testenv.SharedElasticsearch(t).URL, pattern: pattern}
	for name := range gjson.ParseBytes(get(t, s.urlOf(""))).Map() {
		call(t, http.MethodDelete, s.url+"/"+name, "")
	}
	return s
}

// urlOf returns the URL of a request to all the indices, including the hidden ones.
func (s searchIndices) urlOf(request string) string {
	return s.url + "/" + s.pattern + request + "?expand_wildcards=all"
}

func (s searchIndices) read(t *testing.T) (indices map[string]*savedIndex) {
	check(t, json.Unmarshal(get(t, s.urlOf("")+"&flat_settings=true"), &indices))

	call(t, http.MethodPost, s.urlOf("/_refresh"), "")
	hits := gjson.GetBytes(get(t, s.urlOf("/_search")+"&version=true&size=10000"), "hits.hits")
	var documents []savedDocument
	check(t, json.Unmarshal([]byte(hits.Raw), &documents))
	for _, document := range documents {
		indices[document.Index].Documents = append(indices[document.Index].Documents, document)
	}
	return indices
}

func (s searchIndices) save(t *testing.T, w workspace) {
	content, err := json.Marshal(s.read(t))
	check(t, err)
	check(t, os.WriteFile(w.path(searchFile), content, 0o600))
}

// restore creates the saved indices with their mappings, and the documents with their versions.
func (s searchIndices) restore(t *testing.T, w workspace) {
	var indices map[string]savedIndex
	check(t, json.Unmarshal(readFile(t, w.path(searchFile)), &indices))

	var bulk strings.Builder
	for name, index := range indices {
		s.create(t, name, index)
		for _, document := range index.Documents {
			action, err := json.Marshal(map[string]any{
				"_index":       name,
				"_id":          document.ID,
				"version":      document.Version,
				"version_type": "external",
			})
			check(t, err)
			fmt.Fprintf(&bulk, "{\"index\": %s}\n%s\n", action, document.Source)
		}
	}

	if response := call(t, http.MethodPost, s.url+"/_bulk", bulk.String()); gjson.GetBytes(response, "errors").Bool() {
		t.Fatalf("restoring the documents: %s", response)
	}
}

// create creates an index that looks like the saved one, and not like a copy. The sink notes the UUID and the creation
// time of an index in its mapping, and a client can't choose those. So the mapping gets the new ones.
func (s searchIndices) create(t *testing.T, name string, saved savedIndex) {
	call(t, http.MethodPut, s.url+"/"+name, "")
	for alias := range saved.Aliases {
		call(t, http.MethodPut, s.url+"/"+name+"/_alias/"+alias, "")
	}
	var created map[string]savedIndex
	check(t, json.Unmarshal(get(t, s.url+"/"+name+"?flat_settings=true"), &created))

	old, current := saved.Settings, created[name].Settings
	mappings := strings.NewReplacer(old.UUID, current.UUID, old.Created, current.Created).Replace(string(saved.Mappings))
	call(t, http.MethodPut, s.url+"/"+name+"/_mapping", mappings)
}

// observe returns the documents by their ids, and the types of the mapped fields.
func (s searchIndices) observe(t *testing.T) facts {
	current := facts{}
	for name, index := range s.read(t) {
		for field, mapping := range gjson.GetBytes(index.Mappings, "properties").Map() {
			current["elasticsearch "+name+" field "+field] = mapping.Get("type").Str
		}
		for _, document := range index.Documents {
			source := gjson.GetBytes(document.Source, `@pretty:{"sortKeys":true}|@ugly`).Raw
			subject := fmt.Sprintf("elasticsearch %s id %q", name, document.ID)
			current[subject] = fmt.Sprintf("version %d %s", document.Version, source)
		}
	}
	return current
}
