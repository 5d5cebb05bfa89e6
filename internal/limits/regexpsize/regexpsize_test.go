package regexpsize

import (
	"strings"
	"testing"
)

func TestPatternsThatAreSlowToParseAreNotModest(t *testing.T) {
	for pattern, isModest := range map[string]bool{
		`(?i)[a-z][а-я][一-龥]+`:                                true,
		`[` + strings.Repeat(`B-\x{1e942}`, 100) + `]`:        true,
		`(?i)[` + strings.Repeat(`B-\x{1e942}`, 100) + `]`:    false,
		`(?si:[` + strings.Repeat("B-\U0001e942", 100) + `])`: false,
		`(?i)[` + strings.Repeat("B-\U0001e942", 100):         false, // it would be parsed up to its end
		`(?i)[` + strings.Repeat("B-\u0fff", 200) + `]`:       false,
		`(?i)[` + strings.Repeat(`B-\x{fff}`, 200) + `]`:      false,
		`(?i)[` + strings.Repeat(`\pL`, 200) + `]`:            false,
		`(?i)[\pL\p{Nd}_]+\PL`:                                true,
	} {
		if IsModest(pattern) != isModest {
			t.Errorf("%.30s: want %v", pattern, isModest)
		}
	}
}
