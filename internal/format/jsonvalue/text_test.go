package jsonvalue

import (
	"strings"
	"testing"
)

func TestPlainPrefixEndsAtEachOtherByteInEachPlace(t *testing.T) {
	const length = 20
	for c := range 256 {
		for at := range length {
			text, want := []byte(strings.Repeat("a", length)), at
			if text[at] = byte(c); isPlain(byte(c)) {
				want = length
			}

			if got := plainPrefix(text); got != want {
				t.Fatalf("%q: got %d, want %d", text, got, want)
			}
		}
	}
}
