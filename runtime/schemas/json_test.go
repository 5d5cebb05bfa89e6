package schemas

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"testing"
)

func FuzzSplitJSONAgreesWithUnmarshal(f *testing.F) {
	for _, text := range []string{`[]`, ` { } `, `[1, "a,\"]", [2,3], {"b":4}] `, `{"a:\\" : {"b":[]} ,"":null,"":""}`} {
		f.Add([]byte(text))
	}

	f.Fuzz(func(t *testing.T, text []byte) {
		isEqual := func(a, b json.RawMessage) bool { return bytes.Equal(a, b) }
		var elements []json.RawMessage
		if json.Unmarshal(text, &elements) == nil && !slices.EqualFunc(SplitJSON(text), elements, isEqual) {
			t.Errorf("%s was split into %s", text, SplitJSON(text))
		}

		var want map[string]json.RawMessage
		if json.Unmarshal(text, &want) != nil || want == nil {
			return
		}
		got := map[string]json.RawMessage{}
		for pair := range slices.Chunk(SplitJSON(text), 2) {
			var name string
			_ = json.Unmarshal(pair[0], &name) // the comparison shows a failure
			got[name] = pair[1]
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s was split into %s", text, SplitJSON(text))
		}
	})
}
