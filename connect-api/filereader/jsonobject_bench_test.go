package filereader

import (
	"bytes"
	"encoding/json/jsontext"
	"testing"
)

// BenchmarkScanBesideJSONText shows why jsonObject exists beside the standard library's decoder.
func BenchmarkScanBesideJSONText(b *testing.B) {
	line := []byte(`{"id":1048576,"customer":"Ada Lovelace","total":129.95,"paid":true,"placed":"2026-03-01T12:00:00Z",` +
		`"note":null,"tags":["gift","express"],"address":{"city":"London","street":"12 St James's Square"}}`)

	b.Run("jsonObject", func(b *testing.B) {
		var object jsonObject
		for b.Loop() {
			if !object.scan(line) {
				b.Fatal("it is refused")
			}
		}
	})
	b.Run("jsontext", func(b *testing.B) {
		var decoder jsontext.Decoder
		var input bytes.Buffer
		options := jsontext.AllowDuplicateNames(true)
		for b.Loop() {
			input = *bytes.NewBuffer(line)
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
