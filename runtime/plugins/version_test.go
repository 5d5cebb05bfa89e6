package plugins

import (
	"slices"
	"strings"
	"testing"
)

func TestSelectorAllowsVersions(t *testing.T) {
	const all = "1.2.0-beta2 1.2.0-rc1 v1.2.0 1.2.1.Final 1.10+build7 2"
	if !slices.IsSortedFunc(strings.Fields(all), compareVersions) {
		t.Errorf("the versions %s count as unordered", all)
	}

	for versions, want := range map[string]string{
		"":                     all,
		"latest":               all,
		"1.2":                  "v1.2.0",
		"[1.2.1]":              "1.2.1.Final",
		"[1.2, 2)":             "v1.2.0 1.2.1.Final 1.10+build7",
		"(1.2.1,2.0]":          "1.10+build7 2",
		"(,1.2.0-rc1),(1.10,)": "1.2.0-beta2 2",
		"[1.2":                 "",
		"1,2":                  "",
	} {
		allowed := slices.DeleteFunc(strings.Fields(all), func(v string) bool { return !Selector{Versions: versions}.allows(v) })

		if got := strings.Join(allowed, " "); got != want {
			t.Errorf("%q allows %q, want %q", versions, got, want)
		}
	}
}
