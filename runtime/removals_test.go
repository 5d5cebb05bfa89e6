package runtime

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestOnlyANewHandWrittenSinkGetsTheStamp(t *testing.T) {
	type config = map[string]string
	class := &plugins.ConnectorClass{}
	class.Sink, class.Capabilities = true, &connectapi.Capabilities{Removals: &connectapi.Removals{}}

	for name, c := range map[string]struct {
		given, stored config
		want          bool
	}{
		"new":                     {config{}, nil, true},
		"changed after it is new": {config{}, config{StampKey: "true"}, true},
		"changed after upgrading": {config{}, config{"name": "old"}, false},
		"sent by the user":        {config{StampKey: "true"}, config{"name": "old"}, false},
		"target of a pipeline":    {config{tablestream.EnabledKey: "true"}, nil, false},
		"follower of a pipeline":  {config{eventspec.FollowerKey: "true"}, nil, false},
	} {
		Stamp(c.given, c.stored, class)

		if _, isStamped := c.given[StampKey]; isStamped != c.want {
			t.Errorf("%s: got %v", name, c.given)
		}
	}
}
