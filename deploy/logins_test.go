package deploy

import (
	"regexp"
	"testing"
)

// The plain manifests are what the chart makes of its default values.
func TestNoDefaultOrExampleTakesLoginsFromOutsideWithoutTLS(t *testing.T) {
	listener := regexp.MustCompile(`(\w+)://0\.0\.0\.0:\d+`)

	for _, file := range []string{"kubernetes/penstock.yaml", "penstock.properties", "../docs/operation/deploy.md"} {
		listeners := listener.FindAllStringSubmatch(readFile(t, file), -1)
		if len(listeners) == 0 {
			t.Errorf("%s has no listener for other machines", file)
		}
		for _, found := range listeners {
			if protocol := found[1]; protocol != "https" && protocol != "SASL_SSL" {
				t.Errorf("%s listens on %s", file, found[0])
			}
		}
	}
}
