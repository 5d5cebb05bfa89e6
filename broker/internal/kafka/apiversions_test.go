package kafka

import (
	"strings"
	"testing"
)

func TestSoftwareNames(t *testing.T) {
	names := map[string]bool{
		"kgo":                    true,
		"a":                      true,
		"a.b-c":                  true,
		strings.Repeat("x", 300): true,
		"":                       false,
		".a":                     false,
		"a-":                     false,
		"a b":                    false,
	}
	for name, want := range names {
		if got := isSoftwareName(name); got != want {
			t.Errorf("isSoftwareName(%q) = %v", name, got)
		}
	}
}
