package files

import (
	"os"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Another digest for the same settings would make an upgrade look like an edit.
func TestAStoredOffsetHasTheSelectionOfItsSettings(t *testing.T) {
	stored, err := os.ReadFile("testdata/offset.json")
	must(t, err)
	s := newTableSource(t)
	s.offsets[`{"server":"p"}`] = connectapi.Offset(stored)
	config, err := newSettings(with(s.place.config, "replica.enabled", "true", "topic.prefix", "p"))
	must(t, err)
	config.Pattern, config.Prefix, config.IsRecursive = "*.csv", "", true

	restored, err := newTables(config, s)
	must(t, err)

	if want := config.selectionDigest(); restored.selection != want || !restored.readsNewFormats {
		t.Errorf("got the selection %q, want %q, and new formats: %t", restored.selection, want, restored.readsNewFormats)
	}
}
