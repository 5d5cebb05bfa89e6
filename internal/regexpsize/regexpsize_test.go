package regexpsize

import (
	"strings"
	"testing"
)

func TestWideRangesThatIgnoreCaseAreNotModest(t *testing.T) {
	for pattern, isModest := range map[string]bool{
		`(?i)[a-z][а-я][一-龥]+`:                                true,
		`[` + strings.Repeat(`B-\x{1e942}`, 100) + `]`:        true,
		`(?i)[` + strings.Repeat(`B-\x{1e942}`, 100) + `]`:    false,
		`(?si:[` + strings.Repeat("B-\U0001e942", 100) + `])`: false,
		`(?i)[` + strings.Repeat("B-\U0001e942", 100):         false, // it would be parsed up to its end
	} {
		if IsModest(pattern) != isModest {
			t.Errorf("%.30s: want %v", pattern, isModest)
		}
	}
}
