package files

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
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

func TestStoredTablesOfRevision2NeedNoLoad(t *testing.T) {
	text, err := os.ReadFile("testdata/tables-2.json")
	must(t, err)
	var stored struct {
		Key            string
		Offset, Tables json.RawMessage
	}
	must(t, json.Unmarshal(text, &stored))
	s := newTableSource(t, "sales/a.csv", "id,price,version\n1,1.50,1.1\n2,2.25,1.10\n")
	s.run()

	// A digest covers the inode and the time of each file, so the fixture gets that of this test's file.
	digest := regexp.MustCompile(`digest\\":\\"[0-9a-f]+`)
	tables := strings.Replace(string(stored.Tables), digest.FindString(string(stored.Tables)), digest.FindString(s.stored[0][1]), 1)
	s.stored, s.offsets[`{"server":"p"}`] = [][2]string{{stored.Key, tables}}, connectapi.Offset(stored.Offset)

	s.run().expect(t, "", "warning file-assumption in.sales", `column "version" stays text`)
}
