package e2e

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// TestPagesListTheRoutes makes the page from the OpenAPI document, which a test of package rest compares with the server.
func TestPagesListTheRoutes(t *testing.T) {
	var document struct {
		Paths map[string]map[string]struct{ Summary string }
	}
	source := readFile(t, filepath.Join(testenv.Root(), "rest", "openapi.yaml"))
	if err := yaml.Unmarshal([]byte(source), &document); err != nil {
		t.Fatal(err)
	}

	var page keypage.Page
	for _, section := range []struct {
		title string
		isOwn bool
	}{{"Kafka Connect's API, health and metrics", false}, {"Penstock's own API", true}} {
		page.AddTable(section.title, "route", "purpose")
		for _, path := range slices.Sorted(maps.Keys(document.Paths)) {
			first, _, _ := strings.Cut(path[1:], "/")
			if isOwn := slices.Contains([]string{"api", "pipelines", "buses"}, first); isOwn != section.isOwn {
				continue
			}
			for _, method := range slices.Sorted(maps.Keys(document.Paths[path])) {
				page.AddRow("`"+strings.ToUpper(method)+" "+path+"`", document.Paths[path][method].Summary)
			}
		}
	}

	page.Compare(t, "reference/routes.md", updatePages)
}
