package herder

import (
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/offsets"
)

func TestTheLogHasOnlyTheFirstChangesOfOffsets(t *testing.T) {
	short := offsets.Change{Partition: `{"f":1}`, Old: `{"p":2}`}
	text := strings.Repeat("x", 1<<20)
	long := offsets.Change{Partition: connectapi.Partition(text), Old: connectapi.Offset(text)}
	long.New = long.Old

	if got := summarizeChanges([]offsets.Change{short}); got != `{"f":1} from {"p":2} to none` {
		t.Errorf("one change is logged as %s", got)
	}
	for _, change := range []offsets.Change{short, long} {
		got := summarizeChanges(slices.Repeat([]offsets.Change{change}, 17_000))
		if len(got) > 64<<10 || !strings.HasSuffix(got, " more") {
			t.Errorf("many changes are logged with %d bytes that end in %q", len(got), got[len(got)-20:])
		}
	}
}
