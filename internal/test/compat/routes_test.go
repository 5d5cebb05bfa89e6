package compat

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// otherPaths and registryPaths are served, but are not in the OpenAPI document. Each of registryPaths also exists in each
// context of the schema registry.
var (
	otherPaths = []string{
		"/openapi.json", "/ui", "/ui/index.html", "/contexts", "/contexts/{context}", "/v1/metadata/id", "/v1/metadata/version",
	}
	registryPaths = []string{
		"/compatibility/subjects/{subject}/versions", "/compatibility/subjects/{subject}/versions/{version}",
		"/config", "/config/{subject}", "/mode", "/mode/{subject}",
		"/schemas", "/schemas/types", "/schemas/guids/{guid}", "/schemas/guids/{guid}/ids",
		"/schemas/ids/{id}", "/schemas/ids/{id}/schema", "/schemas/ids/{id}/subjects", "/schemas/ids/{id}/versions",
		"/subjects", "/subjects/{subject}", "/subjects/{subject}/versions", "/subjects/{subject}/versions/{version}",
		"/subjects/{subject}/versions/{version}/referencedby", "/subjects/{subject}/versions/{version}/schema",
	}
)

var pathParameter = regexp.MustCompile(`\{\w+\}`)

func TestRoutesAreKept(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	server := testenv.NewPenstock(t, nil)
	server.Start(t)
	document := gjson.ParseBytes(get(t, server.REST+"/openapi.json"))

	paths := slices.Concat(otherPaths, registryPaths, slices.Collect(maps.Keys(document.Get("paths").Map())))
	for _, path := range registryPaths {
		paths = append(paths, "/contexts/{context}"+path)
	}

	current := facts{}
	for _, path := range paths {
		for _, method := range allowedMethods(t, server.REST+pathParameter.ReplaceAllString(path, "1")) {
			current.add("route " + routeName(method, path))
		}
	}
	addQueryParameters(current, document)
	for name, schema := range document.Get("components.schemas").Map() {
		addFields(current, "field "+name, schema)
	}

	expectKept(t, "routes.txt", current)
}

// routeName leaves out the names of a path's parameters, which clients do not see.
func routeName(method, path string) string {
	return pathParameter.ReplaceAllString(path, "{}") + " " + strings.ToUpper(method)
}

// allowedMethods asks the server's router for the methods of a URL. There are none if it does not know the path.
func allowedMethods(t *testing.T, url string) []string {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodOptions, url, nil)
	check(t, err)
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	defer response.Body.Close()

	return slices.DeleteFunc(strings.Split(response.Header.Get("Allow"), ","), func(method string) bool {
		return method == "" || method == http.MethodHead || method == http.MethodOptions
	})
}

func addQueryParameters(current facts, document gjson.Result) {
	for path, operations := range document.Get("paths").Map() {
		for method, operation := range operations.Map() {
			for _, parameter := range operation.Get("parameters").Array() {
				if reference, isReference := strings.CutPrefix(parameter.Get("$ref").Str, "#/"); isReference {
					parameter = document.Get(strings.ReplaceAll(reference, "/", "."))
				}
				if parameter.Get("in").Str == "query" {
					subject := "route " + routeName(method, path) + " ?" + parameter.Get("name").Str
					current[subject] = parameter.Get("schema.default").Raw
				}
			}
		}
	}
}

// addFields adds the fields that a JSON schema declares itself, at any depth.
func addFields(current facts, subject string, schema gjson.Result) {
	for name, field := range schema.Get("properties").Map() {
		current.add(subject + "." + name)
		addFields(current, subject+"."+name, field)
	}
	for _, keyword := range []string{"items", "additionalProperties", "allOf", "anyOf", "oneOf"} {
		for _, part := range schema.Get(keyword).Array() {
			addFields(current, subject, part)
		}
	}
}
