package topic

import (
	"strings"
	"testing"
)

// A short request can append a wrong item to a long list that is stored, and its response has the error.
func TestErrorsQuoteOnlyTheBeginningOfAValue(t *testing.T) {
	for _, key := range Keys {
		err := key.Check(strings.Repeat("x", maxListLength))

		if err != nil && len(err.Error()) > 1000 {
			t.Errorf("the error for %s has %d bytes", key.Name, len(err.Error()))
		}
	}
}
