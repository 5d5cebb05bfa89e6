package changeevent

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const usual = "__debezium_unavailable_value"

func encode(t *testing.T, schema *connectapi.Schema, value any) connectapi.Value {
	t.Helper()
	encoded, err := connectapi.Encode(schema, value)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

func arrayOf(element *connectapi.Schema) *connectapi.Schema {
	return connectapi.NewArray(element).MustBuild()
}

func TestEachFormIsMatchedAndFoundAtEachPlace(t *testing.T) {
	for setting, text := range map[string]string{usual: usual, "hex:676f6e65": "gone", "?": "?", `a "b"`: `a "b"`} {
		var integers []any
		for _, b := range []byte(text) {
			integers = append(integers, int64(b))
		}
		pair, _ := json.Marshal(map[string]string{text: text})
		texts := connectapi.OptionalStringSchema
		forms := []struct {
			schema *connectapi.Schema
			value  any
		}{
			{texts, text},
			{texts, string(pair)},
			{connectapi.BytesSchema, []byte(text)},
			{arrayOf(texts), []any{text}},
			{arrayOf(texts), []any{PlaceholderUUID(text).String()}},
			{arrayOf(connectapi.BytesSchema), []any{[]byte(text)}},
			{arrayOf(connectapi.Int64Schema), integers},
			{arrayOf(connectapi.OptionalInt64Schema), integers},
			{connectapi.NewMap(connectapi.StringSchema, texts).MustBuild(), map[string]any{text: text}},
		}
		placeholders := PlaceholdersOf(setting)
		scanner := NewScanner(placeholders)

		for _, form := range forms {
			encoded := encode(t, form.schema, form.value)
			inJSON, _ := json.Marshal(form.value)
			if !placeholders.Match(encoded) || !placeholders.MatchJSON(string(inJSON)) {
				t.Errorf("%s is not matched", inJSON)
			}
			for before := range 40 {
				padding := make([]byte, before)
				if !scanner.Finds(slices.Concat(padding, encoded.Encoded())) || !scanner.Finds(slices.Concat(padding, inJSON)) {
					t.Fatalf("%s is not found after %d bytes", inJSON, before)
				}
			}
		}
	}
}

func TestValuesThatOnlyContainThePlaceholderAreNotMatched(t *testing.T) {
	for _, text := range []string{`"? and more"`, `["?","?"]`, `{"?":"?","a":1}`, `{"note":"?"}`, `[["?"]]`, `[95,95]`, `null`} {
		if PlaceholdersOf(usual).MatchJSON(strings.ReplaceAll(text, "?", usual)) {
			t.Errorf("%s is matched", text)
		}
	}

	if NewScanner(PlaceholdersOf(usual)).Finds([]byte(usual[1:])) || NewScanner(PlaceholdersOf("")).Finds([]byte(usual)) {
		t.Error("a placeholder is found where there is none")
	}
}

func TestHeaderIsReadAsAnyConverterLeavesIt(t *testing.T) {
	const list = `["a","b, c"]`
	for _, header := range []connectapi.Value{
		encode(t, connectapi.StringSchema, list),
		encode(t, connectapi.BytesSchema, []byte(list)),
		encode(t, arrayOf(connectapi.OptionalStringSchema), []any{"a", "b, c"}),
		connectapi.NewValue(nil, []byte(list)),
		connectapi.NewValue(nil, []byte(`"[\"a\",\"b, c\"]"`)),
	} {
		if got := namesIn(header); !slices.Equal(got, []string{"a", "b, c"}) {
			t.Errorf("got %q from %q", got, header.Encoded())
		}
	}
}

func TestOtherHeadersCostNoAllocation(t *testing.T) {
	headers := connectapi.Headers{}.AppendHeader(connectapi.NewCatalog(), "__debezium.context.connectorLogicalName",
		encode(t, connectapi.StringSchema, "shop"))

	if n := testing.AllocsPerRun(10, func() { Unavailable(headers, nil) }); n > 0 {
		t.Errorf("got %v allocations", n)
	}
}
