package tablescan

import "testing"

func TestNumbersThatAComparisonRoundsAreNoticed(t *testing.T) {
	for text, want := range map[string]bool{
		`{"i": 12345678901234567890123}`:                   true,
		`[1, -19.123456789012345678]`:                      true,
		`{"a": "\\", "b": 1.00000000000000000001e5}`:       true,
		`{"id": 9223372036854775807}`:                      false,
		`[0.30000000000000004, 1.2345678901234567e-100]`:   false,
		`[1.500000000000000000, 100000000000000000000000]`: false,
		`{"card": "\"12345678901234567890123"}`:            false,
	} {
		if got := hasRoundedNumber([]byte(text)); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}
