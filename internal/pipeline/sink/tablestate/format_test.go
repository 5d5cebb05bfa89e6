package tablestate

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

// expectStored checks that a file in testdata is read as a state, and that the state is the same after it is stored again.
func expectStored(t *testing.T, file string, want State) {
	t.Helper()
	stored, err := os.ReadFile(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := Decode(stored); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s is read as %+v: %v", file, got, err)
	}

	if stored, err = Encode(want); err != nil {
		t.Fatal(err)
	}
	want.Version = Version
	if got, err := Decode(stored); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s is read as %+v: %v", stored, got, err)
	}
}

func TestAStateThatOnlyNeedsAScopeNeedsNoWholeLoad(t *testing.T) {
	s, err := Decode([]byte(`{"version":1,"loaded":true,"needs_load":true,"stale":{"shards":["a"]},"only_stale":true}`))

	if err != nil || !s.NeedsScope() {
		t.Errorf("it is read as %+v: %v", s, err)
	}
}
