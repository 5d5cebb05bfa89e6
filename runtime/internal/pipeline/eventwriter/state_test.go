package eventwriter

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/penstockio/penstock/internal/test/golden"
)

func TestStoredStateKeepsItsFormat(t *testing.T) {
	const file = "testdata/state-v1.json"
	f := newFixture(t)
	s := state{Version: stateVersion, Destination: "/t", Offset: 7, Sequence: 9, Generation: 3, Definition: f.definition}
	s.Load, s.Sweep = loadState{Phase: replaying, Until: 8, Sweeps: true}, &sweep{Keeps: noGeneration, Sequence: 9, Definition: f.definition}
	encoded, err := json.Marshal(s)
	f.must(err)
	if golden.IsUpdating() {
		f.must(os.WriteFile(file, encoded, 0o600))
	}

	stored, err := os.ReadFile(file)
	f.must(err)
	decoded, err := decodeState(stored)
	f.must(err)

	if again, _ := json.Marshal(decoded); string(again) != string(encoded) || string(stored) != string(encoded) {
		t.Errorf("%s is read as %s, want %s", file, again, encoded)
	}
}
