package connectapi

import (
	"strings"
	"testing"
)

func TestOffsetsWithVeryManyPartsAreRefusedBeforeTheyAreDecoded(t *testing.T) {
	for _, text := range []string{
		`{"a":[` + strings.Repeat(`{"":0},`, maxOffsetParts) + `0]}`,
		`{"a\\":0,` + strings.Repeat(` "b":0,`, maxOffsetParts) + `"c":0}`,
	} {
		var err error
		allocations := testing.AllocsPerRun(1, func() { _, err = CanonicalOffset([]byte(text)) })
		if err == nil || allocations > 100 {
			t.Errorf("%.20s: %v allocations, and the error %v", text, allocations, err)
		}
	}

	long := `{"gtids": "\"` + strings.Repeat("[{,", maxOffsetParts) + `"}`
	if _, err := CanonicalOffset([]byte(long)); err != nil {
		t.Errorf("a long string: %v", err)
	}
}
