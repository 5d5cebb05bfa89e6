package sink

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

func TestTheStateOfVersion5(t *testing.T) {
	stored, err := os.ReadFile("testdata/state-v5.json")
	if err != nil {
		t.Fatal(err)
	}
	s, err := tablestate.Decode(stored)
	if again, _ := json.Marshal(s); err != nil || !bytes.Equal(again, bytes.TrimSpace(stored)) {
		t.Fatalf("it is written again as %s (%v)", again, err)
	}

	s.ForgetRanges("")
	waiting, _ := tablestate.Encode(s)

	if s, _ = tablestate.Decode(waiting); !s.NeedsScope() || !slices.Equal(s.Stale.Shards, []string{"a", "b"}) {
		t.Errorf("after an interrupted load, the table needs %+v", s.Stale)
	}
}
