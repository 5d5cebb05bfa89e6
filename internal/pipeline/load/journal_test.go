package load

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

func TestStoredProgressIsReadWhole(t *testing.T) {
	expectReadWhole(t, "testdata/progress-v1.json")
	expectReadWhole(t, "testdata/progress-v2.json")
	expectReadWhole(t, "testdata/progress-v3.json")
	expectReadWhole(t, "testdata/progress-v4.json")
}

func expectReadWhole(t *testing.T, path string) {
	stored, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var want bytes.Buffer
	if err := json.Compact(&want, stored); err != nil {
		t.Fatal(err)
	}

	s := NewScheduler(nil)
	requests := map[string]Request{"orders": {Targets: []string{"copy", "lake", "search"}}, "gone": {}}
	err = s.Restore(requests, string(stored), func(topic string) (tablestream.Name, bool) { return tablestream.Name{}, topic != "gone" })

	c := s.Checkpoint()
	if err != nil || c.Progress != want.String() {
		t.Errorf("it is written again as %s, want %s: %v", c.Progress, &want, err)
	}
	if request, isListed := c.Requests["gone"]; !isListed || request != nil || s.Loads.LoadsFor("orders") != "copy,lake,search" {
		t.Errorf("the requests are %v, and the table is loaded for %s", c.Requests, s.Loads.LoadsFor("orders"))
	}
}
