package dateformat

import "testing"

func TestTextsThatNameNoSingleDateAreRefused(t *testing.T) {
	for pattern, text := range map[string]string{"yyyy-MM EEE": "2024-03 Tue", "MMMM d, y G": "March 5, 44 BC", "Z z": "+0200 UTC"} {
		format, err := Compile(pattern)
		if err != nil {
			t.Fatal(err)
		}

		if millis, err := format.Parse(text); err == nil {
			t.Errorf("%s: got %d", text, millis)
		}
	}
}
