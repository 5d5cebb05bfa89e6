package connectors

import (
	"bytes"
	"maps"
	"strings"
	"testing"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/rest/api"
)

func TestEveryFileFormatGivesTheSameConnector(t *testing.T) {
	t.Setenv("FOLDER", "/a")
	want := api.Config{"name": "7", "connector.class": "c", "version": "1.10", "file": "/a/${ENV:X}${env:Y}"}

	for path, content := range map[string]string{
		"post.json": "\ufeff" + `{"name": 7, "config": {"connector.class": "c", "version": 1.10, "unset": null,
			"file": "${ENV:FOLDER}\/$${ENV:X}${env:Y}"}}`,
		"-":            `[{"name": "7", "connector.class": "c", "version": "1.10", "file": "/a/$${ENV:X}${env:Y}"}]`,
		"merged.yaml":  "name: 7\nconfig:\n  <<: {version: 1.10}\n  connector.class: c\n  file: /a/$${ENV:X}${env:Y}\n---\n",
		"a.properties": "name=7\nconnector.class=c\nversion=1.10\nfile=/a/$${ENV:X}${env:Y}",
	} {
		got, _, err := parseDefinitions(path, textfile.Decode([]byte(content)))
		if err != nil || len(got) != 1 || got[0].Name != "7" || !maps.Equal(got[0].Config, want) {
			t.Errorf("%s: got %v, %v", path, got, err)
		}
	}
}

func TestErrorsInFilesAreExplainedWithoutValues(t *testing.T) {
	const start = "name: a\nconnector.class: c\n"
	for content, want := range map[string]string{
		"":                                 "no connector",
		"[]":                               "no connector",
		"# nothing\n---\n":                 "no connector",
		"hunter2":                          "must look like",
		"connector.class: c":               `no "name"`,
		"name: a":                          "no connector.class",
		"{name: a, config: {name: b}}":     "remove one",
		"{name: a, topic: t, config: {}}":  `"topic" is not allowed`,
		start + "name: b":                  "already defined",
		start + "password: *hunter2":       "quotes",
		start + "password: !hunter2":       "quotes",
		start + "password: [hunter2]":      "quotes",
		start + "password: ${ENV:NOT_SET}": "variable NOT_SET",
	} {
		_, _, err := parseDefinitions("a.yaml", []byte(content))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want an error with %q", content, err, want)
		}
	}
}

func TestExportedYAMLIsReadAsItWas(t *testing.T) {
	for _, value := range []string{
		"", "null", "~", "007", "no", "a: b #c", "*x", " a\n b\n", "\na", "\ta\nb", "\x1b\u0085😀", "${ENV:X}", "$${ENV:X}",
	} {
		config := api.Config{"name": "a", "connector.class": "c", "key": value, "<<": value}
		var exported bytes.Buffer
		if err := client.WriteYAML(&exported, []Definition{{Name: "a", Config: escapeEnvironment(config)}}); err != nil {
			t.Fatal(err)
		}

		got, _, err := parseDefinitions("a.yaml", exported.Bytes())
		if err != nil || !maps.Equal(got[0].Config, config) {
			t.Errorf("%q: got %q, %v", value, got, err)
		}
	}
}
