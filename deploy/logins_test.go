package deploy

import (
	"regexp"
	"strings"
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

func TestPodsMountOnlyTheSecretFilesThatTheirSettingsName(t *testing.T) {
	manifests := readFile(t, "kubernetes/penstock.yaml")

	for items, pods := range map[string]int{
		"items: [{key: secrets.key, path: secrets.key}]":                                        1, // only the server reads the password
		"items: [{key: tls-combined.pem, path: tls-combined.pem}, {key: ca.crt, path: ca.crt}]": 2,
	} {
		if n := strings.Count(manifests, items); n != pods {
			t.Errorf("%d kinds of pods have %s, want %d", n, items, pods)
		}
	}
}
