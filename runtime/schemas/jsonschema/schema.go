package jsonschema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"path"
	"strings"

	compiler "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/runtime/schemas"
)

// A schema that has no "$id" gets the address rootURL. Its relative references lead to addresses below baseURL.
const (
	baseURL = "registry:///"
	rootURL = baseURL + "schema"
)

// Schema is a JSON Schema. It never changes after Parse has returned it.
type Schema struct {
	Root *compiler.Schema // with all references resolved

	text  string
	texts documents
}

// Parse parses a schema. Dependencies are the schemas to which "$ref" leads. Nothing is fetched from elsewhere.
func Parse(text string, dependencies []schemas.Dependency) (*Schema, error) {
	size := &sizeChecker{}
	document, err := parseDocument("", text, size)
	if err != nil {
		return nil, err
	}
	switch document.(type) {
	case map[string]any, bool:
	default:
		return nil, fmt.Errorf("a schema must be an object or a boolean, not %.40s", text)
	}

	c := compiler.NewCompiler()
	c.DefaultDraft(compiler.Draft7)
	c.RegisterVocabulary(connectVocabulary)
	c.AssertVocabs()
	c.UseRegexpEngine(func(text string) (compiler.Regexp, error) { return newPattern(text), nil })
	texts := documents{rootURL: text}
	c.UseLoader(newDependencyLoader(dependencies, texts, size))
	if err := c.AddResource(rootURL, document); err != nil {
		return nil, err
	}

	root, err := c.Compile(rootURL)
	if err != nil {
		return nil, explain(err)
	}
	return &Schema{Root: root, text: text, texts: texts}, nil
}

// explain returns an error that says only what the author of the schema can change.
func explain(err error) error {
	var text string
	var invalid *compiler.SchemaValidationError
	var details *compiler.ValidationError
	if errors.As(err, &invalid) && errors.As(invalid.Err, &details) {
		text = strings.Join(appendMistakes(nil, details), "; ")
		if used, _, _ := strings.Cut(invalid.URL, "#"); used != rootURL {
			text = used + ": " + text
		}
	} else {
		text = shorten.Middle(err.Error(), maxMistakeSize, "…")
	}
	return errors.New(strings.NewReplacer(rootURL, "", baseURL, "").Replace(text))
}

// These limits keep an error short enough to read.
const (
	maxMistakes    = 10
	maxMistakeSize = 500
)

// appendMistakes appends the first mistakes, each with the place where it is.
func appendMistakes(found []string, e *compiler.ValidationError) []string {
	if len(e.Causes) == 0 && len(found) < maxMistakes {
		return append(found, shorten.Middle(e.Error(), maxMistakeSize, "…"))
	}
	for _, cause := range e.Causes {
		found = appendMistakes(found, cause)
	}
	return found
}

// documents has the texts of a schema and of those that it uses, by their addresses.
type documents map[string]string

// parseDocument parses JSON, unless it is too large for a schema.
func parseDocument(address, text string, size *sizeChecker) (any, error) {
	document, err := compiler.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("it is not JSON: %w", err)
	}
	return document, size.checkDocument(strings.TrimPrefix(address, baseURL), document)
}

// dependencyLoader finds the schemas to which references lead.
type dependencyLoader struct {
	dependencies []schemas.Dependency
	ids          []string // the "$id" of each dependency, or ""
	suffixes     []string // the relative path of each dependency, after a slash
	texts        documents
	size         *sizeChecker
	maxBytes     int // of all loads; a dependency is parsed again for each address that leads to it
}

func newDependencyLoader(dependencies []schemas.Dependency, texts documents, size *sizeChecker) dependencyLoader {
	l := dependencyLoader{dependencies, make([]string, len(dependencies)), nil, texts, size, 1 << 20}
	for i, d := range dependencies {
		l.maxBytes += 3 * len(d.Text)
		l.suffixes = append(l.suffixes, "/"+relativePath(d.Name))

		var members map[string]any // not a struct, whose fields would match regardless of case
		if json.Unmarshal([]byte(d.Text), &members) == nil {
			id, _ := members["$id"].(string)
			oldID, _ := members["id"].(string)
			l.ids[i] = cmp.Or(id, oldID)
		}
	}
	return l
}

// Load returns the document at the address to which the compiler has resolved a "$ref".
func (l dependencyLoader) Load(address string) (any, error) {
	d, err := l.find(address)
	if err != nil {
		return nil, err
	}

	if l.size.loadedBytes += len(d.Text); l.size.loadedBytes > l.maxBytes {
		return nil, fmt.Errorf("too many different addresses lead to the reference %.200q: write it the same way everywhere", d.Name)
	}

	l.texts[address] = d.Text
	return parseDocument(address, d.Text, l.size)
}

// find returns the dependency whose name or "$id" is the address. Names can also be relative, so otherwise it returns
// the one with the longest name in which the address ends.
func (l dependencyLoader) find(address string) (schemas.Dependency, error) {
	unescaped, err := url.PathUnescape(address)
	if err != nil {
		return schemas.Dependency{}, err
	}

	var best schemas.Dependency
	bestSuffix := "/"
	for i, d := range l.dependencies {
		if address == d.Name || address == l.ids[i] {
			return d, nil
		}
		if suffix := l.suffixes[i]; len(suffix) > len(bestSuffix) && strings.HasSuffix(unescaped, suffix) {
			best, bestSuffix = d, suffix
		}
	}

	if best.Name == "" {
		return best, errors.New("the schema must have a reference with this name")
	}
	return best, nil
}

// relativePath returns a name without the "/", "./" and "../" at its beginning.
func relativePath(name string) string {
	return strings.TrimPrefix(path.Clean("/"+name), "/")
}

// Canonical returns the text without white space.
func (s *Schema) Canonical() string {
	text, err := schemas.CompactJSON([]byte(s.text))
	if err != nil {
		return s.text // impossible, since it was parsed
	}
	return string(text)
}

// Normalized returns the text without white space, and with the members of objects sorted.
func (s *Schema) Normalized() string {
	document, err := compiler.UnmarshalJSON(strings.NewReader(s.text))
	if err != nil {
		return s.text // impossible, since it was parsed
	}

	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(document); err != nil {
		return s.text
	}
	return strings.TrimSpace(b.String())
}

// Format implements [schemas.Parsed]. There are no other forms.
func (s *Schema) Format(string) (string, error) { return s.Canonical(), nil }

// Validate implements [schemas.Parsed]. Parse has found all mistakes.
func (s *Schema) Validate() error { return nil }
