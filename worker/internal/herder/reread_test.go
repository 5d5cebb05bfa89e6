package herder

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestAMoveOfOffsetsWarnsOfWhatIsNotSentOrWritten(t *testing.T) {
	registry, err := plugins.New(nil, discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer registry.Close()
	h := New(discardLog)
	h.Open(Config{Runtime: runtime.New(runtime.Config{}, registry, nil, nil, discardLog, prometheus.NewRegistry())})
	move := []offsets.Change{{Old: `{"pos":4}`, New: `{"pos":9}`}}

	for want, config := range map[string]map[string]string{
		"the changes between them are never sent":                {"topic.prefix": "shop"},
		"DELETE FROM penstock_offsets WHERE connector = 'moved'": {"connector.class": "jdbc-sink", "delivery.guarantee": "exactly_once"},
	} {
		got := h.rereadWarnings(t.Context(), "moved", config, move)

		if len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("with %v, the warnings are %q", config, got)
		}
	}
}
