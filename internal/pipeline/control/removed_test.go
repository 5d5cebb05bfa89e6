package control

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestRemovedPartsAreRememberedUntilTheyAreBack(t *testing.T) {
	first := api.Pipeline{
		Sources:   map[string]api.PipelineSource{"eu": {}},
		Targets:   map[string]api.PipelineTarget{"a": {URL: "sql://a"}, "b": {URL: "sql://b"}, "c": {URL: "sql://c"}},
		Documents: map[string]api.Document{"d": {Root: "orders", Embed: map[string]api.Embedding{"buyer": {Table: "users"}}}},
	}
	second := api.Pipeline{
		Targets:   map[string]api.PipelineTarget{"c": {URL: "sql://c?tls=true"}},
		Documents: map[string]api.Document{"d": {Root: "orders"}},
	}
	third := second
	third.Targets = map[string]api.PipelineTarget{"a": {URL: "sql://a"}, "b": {URL: "sql://elsewhere"}, "c": {URL: "sql://c"}}

	removed := FindRemoved(FindRemoved(nil, first, second), second, third)

	const want = "target b (sql://b); the rows of server eu; the rows of users in the documents d.buyer"
	if got := strings.Join(removed, "; "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
