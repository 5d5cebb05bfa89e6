package keyhash

import (
	"errors"
	"maps"
	"slices"
	"testing"
)

func TestDeferredRowsAreNeitherStoredNorRemoved(t *testing.T) {
	s := openAt(t, t.TempDir(), Position{})
	defer s.Close()
	differences(t, s, map[string]uint64{"old": 1, "changed": 1, "gone": 1})
	compared := s.Position().Sequence
	differences(t, s, map[string]uint64{"old": 1, "changed": 1, "gone": 1, "recent": 1})
	rows := map[string]uint64{"old": 1, "changed": 2, "new": 1, "recent": 1}

	p := s.Begin("orders")
	p.Defers = true
	for key, want := range map[string]Outcome{"old": Unchanged, "changed": Deferred, "new": Deferred, "recent": Unchanged} {
		if got, err := p.Compare([]byte(key), rows[key]); got != want || err != nil {
			t.Errorf("the row %s has the outcome %d (%v), want %d", key, got, err, want)
		}
	}
	var removed []string
	remove := func(key []byte) error {
		removed = append(removed, string(key))
		return nil
	}
	must(t, errors.Join(p.DoubtSentAfter(compared), p.RemoveVanished(remove), p.Commit()))
	p.Close()

	if !slices.Equal(removed, []string{"gone"}) {
		t.Errorf("the pass has removed %q", removed)
	}
	if got, want := differences(t, s, rows), (map[string]uint64{"changed": 2, "new": 1, "recent": 1}); !maps.Equal(got, want) {
		t.Errorf("the next pass reports %v, want %v", got, want)
	}
}
