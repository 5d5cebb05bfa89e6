package connectors

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
	"github.com/penstockio/penstock/rest/api"
)

func TestDefinitionsAreReadHoweverTheyWereSaved(t *testing.T) {
	want := api.Config{"name": "ä", "connector.class": "c", "password": "x "}
	for name, text := range map[string]string{
		"a.PROPERTIES": "name=ä\nconnector.class=c \npassword=x \n",
		"a.yaml":       "name: ä\nconnector.class: c \npassword: 'x '\n",
		"a.JSON":       `{"name": "ä", "connector.class": "c", "password": "x "} ` + "\n",
	} {
		for form, path := range textfiletest.Files(t, name, text) {
			got, err := newApplier().readDefinitions(t.Context(), []string{filepath.Dir(path)})
			if err != nil || len(got) != 1 || !maps.Equal(got[0].Config, want) {
				t.Errorf("%s, %s: got %v, %v", name, form, got, err)
			}
		}
	}
}

func TestAValueThatYAMLDropsGivesAWarning(t *testing.T) {
	for _, value := range []string{"#Secret1", "&Secret1"} {
		var notes strings.Builder
		s := &applier{cluster: &cluster{&client.Session{Stdin: strings.NewReader("name: a\nconnector.class: c\nconnection.password: " + value + "\n"), Stderr: &notes}}}

		_, err := s.readDefinitions(t.Context(), []string{client.StdinPath})

		if got := notes.String(); err != nil || !strings.Contains(got, "connection.password") || strings.Contains(got, "Secret1") {
			t.Errorf("%s: got %q, %v", value, got, err)
		}
	}
}

func TestOffsetsAreReadHoweverTheyWereSaved(t *testing.T) {
	for form, path := range textfiletest.Files(t, "offsets.json", `{"offsets": [{"partition": {"a": 1}, "offset": {"b": 2}}]}`) {
		editor := &offsetsEditor{cluster: &cluster{client.NewSession()}}
		if got, err := editor.readOffsets(t.Context(), path); len(got) != 1 || err != nil {
			t.Errorf("%s: got %v, %v", form, got, err)
		}
	}
}

func newApplier() *applier { return &applier{cluster: &cluster{client.NewSession()}} }
