package source

import (
	"os"
	"reflect"
	"testing"
)

func TestAStoredMigrationEndsOnlyWithALoadIntoAllTargets(t *testing.T) {
	stored, err := os.ReadFile("testdata/replica-state-v1-unverified.json")
	if err != nil {
		t.Fatal(err)
	}
	c := &Catalog{bySerial: map[int64]*sourceTable{}, store: &tableStore{changed: map[int64]*sourceTable{}}}
	if err := applyStored(c.bySerial, nil, stored); err != nil {
		t.Fatal(err)
	}
	set, s := &Streams{tables: c}, &tableStream{members: c.live()}

	set.noteWholeLoad(s, []string{"copy"})
	want := &migration{ID: "m", Barrier: 5, Loaded: []string{"copy", "lake"}}
	if got := s.migration(); !reflect.DeepEqual(got, want) || len(c.store.changed) != 1 {
		t.Errorf("got %+v, want %+v, and %d tables are stored", got, want, len(c.store.changed))
	}

	set.noteWholeLoad(s, nil)
	if got := s.migration(); got != nil {
		t.Errorf("after a load into all targets, the table waits for %+v", got)
	}
}
