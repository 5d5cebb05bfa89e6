package mqttfilter

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// textsOf returns all texts of up to so many levels.
func textsOf(depth int, levels ...string) []string {
	all := slices.Clone(levels)
	if depth > 1 {
		for _, rest := range textsOf(depth-1, levels...) {
			for _, level := range levels {
				all = append(all, level+"/"+rest)
			}
		}
	}
	return all
}

// TestAllSmallFilters compares the functions with the sets of names that regular expressions give.
func TestAllSmallFilters(t *testing.T) {
	names := textsOf(4, "a", "b", "$s", "")
	matched := map[string][]bool{}
	for _, filter := range slices.DeleteFunc(textsOf(3, "a", "$s", "", "+", "#"), func(f string) bool { return !IsFilter(f) }) {
		pattern := regexp.MustCompile("^" + strings.NewReplacer("$", `\$`, "+", "[^/]*", "/#", "(/.*)?", "#", ".*").Replace(filter) + "$")
		for _, name := range names {
			want := pattern.MatchString(name) && !(strings.HasPrefix(name, "$") && HasWildcard(filter[:1]))
			if matched[filter] = append(matched[filter], want); Covers(filter, name) != want {
				t.Fatalf("%q against %q: want %v", filter, name, want)
			}
		}
	}

	for a, ofA := range matched {
		for b, ofB := range matched {
			covers, overlap := true, false
			for i := range names {
				covers, overlap = covers && (ofA[i] || !ofB[i]), overlap || ofA[i] && ofB[i]
			}
			if Covers(a, b) != covers || Overlap(a, b) != overlap {
				t.Fatalf("%q and %q: want covers %v and overlap %v", a, b, covers, overlap)
			}
		}
	}
}

func TestValidity(t *testing.T) {
	for text, want := range map[string][2]bool{
		"a/b": {true, true}, "/": {true, true}, "+/#": {false, true},
		"": {}, "a#": {}, "#/b": {}, "a+": {}, "++": {}, "a\x00": {},
	} {
		if got := [2]bool{IsName(text), IsFilter(text)}; got != want {
			t.Errorf("%q as a name and as a filter: got %v, want %v", text, got, want)
		}
	}
}
