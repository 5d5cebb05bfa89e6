package rawjson

import (
	"bytes"
	"encoding/json/jsontext"
	"testing"
)

// BenchmarkMembersBesideJSONText shows why this package exists beside the standard library's decoder. An event is checked
// once, but walked for each rule and target.
func BenchmarkMembersBesideJSONText(b *testing.B) {
	event := []byte(`{"specversion":"1.0","id":"7c9e6679","source":"/shop","type":"order.placed","time":"2026-03-01T12:00:00Z",` +
		`"data":{"id":1048576,"customer":"Ada Lovelace","total":129.95,"paid":true,"tags":["gift","express"]}}`)

	b.Run("rawjson", func(b *testing.B) {
		for b.Loop() {
			for name := range Members(event) {
				_ = name
			}
		}
	})
	b.Run("jsontext", func(b *testing.B) {
		var decoder jsontext.Decoder
		var input bytes.Buffer
		options := jsontext.AllowDuplicateNames(true)
		for b.Loop() {
			input = *bytes.NewBuffer(event)
			decoder.Reset(&input, options)
			_, err := decoder.ReadToken()
			for err == nil && decoder.PeekKind() != '}' {
				_, err = decoder.ReadValue()
			}
			if err != nil {
				b.Fatal(err)
			}
		}
	})
}
