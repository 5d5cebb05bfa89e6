package herder

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/runtime/offsets"
)

func TestAMoveOfOffsetsWarnsOfWhatIsNotSentOrWritten(t *testing.T) {
	move := []offsets.Change{{Old: `{"pos":4}`, New: `{"pos":9}`}}

	for want, config := range map[string]map[string]string{
		"the changes between them are never sent":                {"topic.prefix": "shop"},
		"DELETE FROM penstock_offsets WHERE connector = 'moved'": {"connector.class": "jdbc-sink", "delivery.guarantee": "exactly_once"},
	} {
		got := new(Herder).rereadWarnings(t.Context(), "moved", config, move)

		if len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("with %v, the warnings are %q", config, got)
		}
	}
}
