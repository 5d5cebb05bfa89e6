package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// openAPI is the document that a server has of itself.
type openAPI struct {
	Paths map[string]map[string]struct {
		Responses map[string]struct {
			Ref     string `json:"$ref"`
			Content map[string]any
		}
	}
	schemas *jsonschema.Compiler
}

func loadOpenAPI(t *testing.T, s *testenv.Penstock) *openAPI {
	return openAPIIn(t, call(t, s, "GET", "/openapi.json", ""))
}

func openAPIIn(t *testing.T, served answer) *openAPI {
	document := &openAPI{schemas: jsonschema.NewCompiler()}
	served.into(t, document)

	var whole any
	served.into(t, &whole)
	if err := document.schemas.AddResource("openapi.json", whole); err != nil {
		t.Fatal(err)
	}
	return document
}

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// check returns how an answer departs from the document. Calls that it does not describe are not checked.
func (d *openAPI) check(method, path string, got answer) []string {
	method, status := strings.ToLower(method), strconv.Itoa(got.code)
	for template, operations := range d.Paths {
		pattern := regexp.MustCompile("^" + pathParameter.ReplaceAllString(template, "[^/?]+") + `/?(\?.*)?$`)
		operation, exists := operations[method]
		if !exists || !pattern.MatchString(path) {
			continue
		}

		response, exists := operation.Responses[status]
		if !exists {
			return []string{"the OpenAPI document does not have status " + status}
		}
		if response.Ref == "" && response.Content == nil && got.body == "" {
			return nil
		}
		if response.Ref == "" {
			response.Ref = fmt.Sprintf("#/paths/%s/%s/responses/%s", strings.ReplaceAll(template, "/", "~1"), method, status)
		}
		if err := d.validate(response.Ref, got.body); err != nil {
			return []string{err.Error()}
		}
	}
	return nil
}

func (d *openAPI) validate(responseRef, body string) error {
	schema, err := d.schemas.Compile("openapi.json" + responseRef + "/content/application~1json/schema")
	if err != nil {
		return err
	}
	value, err := jsonschema.UnmarshalJSON(strings.NewReader(body))
	if err != nil {
		return err
	}
	return schema.Validate(value)
}

func TestSchemathesisFindsNoViolation(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "schemathesis")
	s := server(t, "file")
	produce(t, s, value("t", "no JSON"))
	cfg := fileSink(filepath.Join(s.Dir, "out"), "t")
	cfg["value.converter"], cfg["errors.tolerance"] = jsonConverter, "all"
	cfg["errors.deadletterqueue.topic.name"], cfg["errors.deadletterqueue.context.headers.enable"] = "failed", "true"
	s.Create(t, "orders", cfg) // the name in the document's examples

	// Deleting the connector comes last, so that the other calls meet one.
	for _, selection := range []string{"--exclude-operation-id", "--include-operation-id"} {
		command := exec.CommandContext(t.Context(), filepath.Join(testenv.Cache(), "schemathesis/bin/schemathesis"),
			"--config-file", filepath.Join(testenv.Root(), "internal/test/e2e/testdata/schemathesis.toml"),
			"run", s.REST+"/openapi.json", selection, "deleteConnector", "--max-examples", "30", "--no-color")
		command.Dir = t.TempDir()
		output, err := command.CombinedOutput()
		t.Logf("%s", output)
		if err != nil {
			t.Fatal(err)
		}
	}
}
