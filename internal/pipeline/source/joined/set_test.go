package joined

import (
	"encoding/json"
	"testing"
)

func TestDocumentsAreResyncedIfAnotherLimitLeavesOthersOut(t *testing.T) {
	for text, fits := range map[string]bool{
		`{"epoch": "e"}`: true,
		`{"epoch": "e", "left_out": {"keys": ["id=1"]}}`:                    false,
		`{"epoch": "e", "left_out": {"has_more": true}}`:                    false,
		`{"epoch": "e", "left_out": {"keys": ["id=1"]}, "limit": 15000000}`: true,
		`{"epoch": "e", "limit": 1048576}`:                                  false,
	} {
		var stored storedDocument
		if err := json.Unmarshal([]byte(text), &stored); err != nil {
			t.Fatal(err)
		}

		if stored.fitsLimit(15_000_000) != fits {
			t.Errorf("the state %s fits the limit: %t", text, !fits)
		}
	}
}
