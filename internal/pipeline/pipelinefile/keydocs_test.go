package pipelinefile

import (
	"reflect"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/rest/api"
)

func TestPageListsEveryKeyOfTheFile(t *testing.T) {
	var page keypage.Page

	addSection(t, &page, reflect.TypeFor[api.Pipeline](), map[reflect.Type]bool{reflect.TypeFor[api.PipelineCopy](): true})

	page.Compare(t, "reference/pipeline-file.md", "go test ./internal/pipeline/pipelinefile -run Page -update")
}

// addSection adds a table with the keys of a struct, and then those of the structs within it.
func addSection(t *testing.T, page *keypage.Page, section reflect.Type, isAdded map[reflect.Type]bool) {
	doc := sectionDocs[section]
	if len(doc.keys) != section.NumField() {
		t.Errorf("%s has %d keys, but sectionDocs describes %d", section, section.NumField(), len(doc.keys))
	}

	isAdded[section] = true
	page.AddTable(doc.title, "key", "value", "default", "meaning")
	for field := range section.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		key, isDescribed := doc.keys[name]
		if !isDescribed {
			t.Errorf("describe the key %s of %s in sectionDocs", name, section)
		}
		page.AddRow("`"+doc.path+name+"`", kindOfValue(field.Type), key.byDefault, key.meaning)
	}

	for field := range section.Fields() {
		inner := field.Type
		if inner.Kind() == reflect.Slice || inner.Kind() == reflect.Map {
			inner = inner.Elem()
		}
		if inner.Kind() == reflect.Struct && !isAdded[inner] {
			addSection(t, page, inner, isAdded)
		}
	}
}

func kindOfValue(value reflect.Type) string {
	switch value.Kind() {
	case reflect.Pointer:
		return kindOfValue(value.Elem())
	case reflect.String:
		return "text"
	case reflect.Bool:
		return "boolean"
	case reflect.Slice:
		return "list"
	case reflect.Map, reflect.Struct:
		return "mapping"
	default:
		return "number"
	}
}
