package registry

import (
	"encoding/json"
	"strings"
	"testing"
)

func FuzzSchemaIsDecodedAsItWasWritten(f *testing.F) {
	for _, text := range []string{`{"type":"int"}`, "a\n\t\\", `,"schema":"`, "é\x01<", strings.Repeat(`"x"`, 2000)} {
		f.Add(text, "subject", false)
		f.Add(text, text, true)
	}

	f.Fuzz(func(t *testing.T, schema, subject string, hasMetadata bool) {
		want := schemaValue{Subject: subject, ID: 7, Schema: strings.ToValidUTF8(schema, ""), Deleted: true}
		if hasMetadata {
			want.Metadata = json.RawMessage(`{"properties":{"owner":"me","schema":"public"}}`)
		}
		text := encodeJSON(want)

		got, err := decodeSchemaValue(text)

		got.Subject = subject
		if err != nil || string(encodeJSON(got)) != string(text) {
			t.Errorf("%s became %+v, %v", text, got, err)
		}
		if _, err := decodeSchemaValue(text[:len(text)/2]); err == nil {
			t.Errorf("half of %s was decoded", text)
		}
	})
}
