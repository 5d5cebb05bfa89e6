package rest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"
)

func TestOpenAPIDocumentHasExactlyTheRoutes(t *testing.T) {
	s := New(newConfig(t), &fakeWorker{})
	engine := s.newEngine()
	for _, add := range append(s.workerRoutes(), s.loggerHandlers().route) {
		add(engine)
	}
	routes := map[string]bool{}
	for _, route := range engine.Routes() {
		routes[route.Method+" "+regexp.MustCompile(`:(\w+)`).ReplaceAllString(route.Path, "{$1}")] = true
	}

	var document struct{ Paths map[string]map[string]any }
	if err := yaml.Unmarshal(openAPISource, &document); err != nil {
		t.Fatal(err)
	}
	documented := map[string]bool{}
	for path, operations := range document.Paths {
		for method := range operations {
			documented[strings.ToUpper(method)+" "+path] = true
		}
	}

	if diff := cmp.Diff(routes, documented); diff != "" {
		t.Errorf("the routes (-) and openapi.yaml (+) differ:\n%s", diff)
	}
}
