package tablestate

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
)

func TestAFeedKeepsItsFormat(t *testing.T) {
	s := State{Version: 1, Mode: contract.Mirror, HasLoaded: true, FieldIDs: "0a1b2c3d,,4e5f6a7b"}
	s.NeedLoad("a new index is needed")
	s.StartFeeding(true)
	s.Feed.Reached = tablestream.Position{1, 2, 3}

	expectStored(t, "state-feed.json", s)
}
