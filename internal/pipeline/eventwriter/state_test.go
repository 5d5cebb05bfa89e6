package eventwriter

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/test/golden"
)

func TestStoredStateKeepsItsFormat(t *testing.T) {
	t.Run("v1", func(t *testing.T) { expectStoredState(t, "testdata/state-v1.json", nil) })
	t.Run("v2", func(t *testing.T) {
		expectStoredState(t, "testdata/state-v2.json", &tablestream.Scope{Shards: []string{"a"}})
	})
}

func expectStoredState(t *testing.T, file string, scope *tablestream.Scope) {
	f := newFixture(t)
	s := state{Version: stateVersion, Destination: "/t", Offset: 7, Sequence: 9, Generation: 3, Definition: f.definition}
	s.Load, s.Sweep = loadState{Phase: replaying, Until: 8, Sweeps: true}, &sweep{Keeps: noGeneration, Sequence: 9, Definition: f.definition}
	s.Stale, s.Load.Scope, s.Sweep.Scope = scope, scope, scope
	encoded, err := encodeState(s)
	f.must(err)
	if scope != nil { // version 1 is only read
		golden.Compare(t, filepath.Base(file), encoded)
	}

	stored, err := os.ReadFile(file)
	f.must(err)
	decoded, err := decodeState(stored)
	f.must(err)

	if again, _ := encodeState(decoded); string(again) != string(encoded) {
		t.Errorf("%s is read as %s, want %s", file, again, encoded)
	}
}
