package jsonschema

import (
	"runtime"
	"strings"
	"testing"
)

func TestTextsOfNestedSchemasAreNotCopiedAtEachLevel(t *testing.T) {
	const levels = 50
	innermost := `{"title": "` + strings.Repeat("x", 200<<10) + `"}`
	s, err := Parse(strings.Repeat(` {"anyOf": [`, levels)+innermost+strings.Repeat(`]}`, levels), nil)
	if err != nil {
		t.Fatal(err)
	}
	part := s.Root
	for range levels {
		part = part.AnyOf[0]
	}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	text, err := NewTexts(s).Of(part)
	runtime.ReadMemStats(&after)

	if allocated := after.TotalAlloc - before.TotalAlloc; string(text) != innermost || allocated > 4<<20 {
		t.Errorf("found %.40s with %d MiB: %v", text, allocated>>20, err)
	}
}
