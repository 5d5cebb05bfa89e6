package offsets

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestEffectSaysThatASnapshotIsGivenUp(t *testing.T) {
	for old, want := range map[connectapi.Offset]bool{
		connectapi.NewOffset("snapshot", "INITIAL"):                        true,
		connectapi.NewOffset("penstock_snapshot", "[{}]"):                  true,
		connectapi.NewOffset("penstock_incremental", "[{}]"):               true,
		connectapi.NewOffset("snapshot", true, "snapshot_completed", true): false,
		connectapi.NewOffset("snapshot", false):                            false,
		connectapi.NewOffset("pos", 4):                                     false,
	} {
		effect := sourceEffect(Change{Old: old, New: connectapi.NewOffset("pos", 9)})

		if strings.Contains(effect, "given up") != want {
			t.Errorf("from %s: got %q", old, effect)
		}
	}
}
