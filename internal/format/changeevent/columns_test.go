package changeevent

import (
	"strings"
	"testing"
)

func TestDoubtsOfColumnChanges(t *testing.T) {
	// Columns whose names begin with the same letter have the same type.
	canBe := func(gone, name string) bool { return gone[0] == name[0] }

	for _, c := range []struct {
		name, before, after string
		keepsOrder          bool
		want                string // empty: there is no doubt
	}{
		{"added", "id a1", "id a1 a2", true, ""},
		{"added in the middle", "id a1", "id a2 a1", false, ""},
		{"renamed", "id a1 a2 a3", "id a1 a4 a3", true, ""},
		{"other case", "id a1 ab", "id a1 aB", true, ""},
		{"dropped between other types", "id a1 b a2 c", "id a1 b c", true, ""},
		{"dropped after its type", "id a1 a2", "id a1", true, "a2 was dropped, or has taken over the name a1"},
		{"dropped between its type", "id a1 a2 a3", "id a1 a3", false, "a2 was dropped, or has taken over the name a1 or a3"},
		{"dropped while another is added", "id a1 a2", "id a1 b", true, "a2 was dropped"},
		{"taken over", "id a1 b a2", "id b a1", false, "may be the former a2"},
		{"swapped", "id a1 a2", "id a2 a1", false, "a1 now comes after a2"},
		{"renamed and added again", "id a1", "id a2 a1", true, "a2 comes before a1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			change := ColumnChange{strings.Fields(c.before), strings.Fields(c.after), c.keepsOrder, canBe}

			got := strings.Join(change.Doubts(), "; ")

			if !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
