package polling

import (
	"testing"
)

func TestAnOverlapKeepsTheFormOfItsCursor(t *testing.T) {
	for value, want := range map[string]string{
		"100":                       "-200",
		"18446744073709551615":      "18446744073709551315",
		"1000.50":                   "700.50",
		"2024-03-01":                "2024-02-29",
		"2024-03-01 00:04:00.25+00": "2024-02-29 23:59:00.25+00",
		"2024-03-01T10:00:00Z":      "2024-03-01T09:55:00Z",
		"0001-01-01 00:00:00":       "0001-01-01 00:00:00",
		"0000-00-00 00:00:00":       "0000-00-00 00:00:00",
		"00042":                     "00042",
		"01HV5ZK3":                  "01HV5ZK3",
	} {
		if got := stepBack(value, 300); got != want {
			t.Errorf("300 before %s is %s, want %s", value, got, want)
		}
	}
}

//tier:race Its goroutines share state.
