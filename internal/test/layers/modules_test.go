package layers

import (
	"regexp"
	"testing"
)

// With two versions of a module, make compiles it twice, and also everything that imports it.
func TestBothModulesRequireTheSameVersions(t *testing.T) {
	requirement := regexp.MustCompile(`(?m)^\t(\S+) (v\S+)`)
	versions := map[string]string{}

	for _, file := range []string{"go.mod", "connectors/tableformats/go.mod"} {
		for _, match := range requirement.FindAllStringSubmatch(readDocument(t, file), -1) {
			name, version := match[1], match[2]
			if other := versions[name]; other != "" && other != version {
				t.Errorf("go.mod requires %s %s, and %s %s: go get the higher one in both", name, other, file, version)
			}
			versions[name] = version
		}
	}
}
