package tablestate

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func TestAFeedKeepsItsFormat(t *testing.T) {
	s := State{Version: 1, Mode: replica.Mirror, HasLoaded: true, FieldIDs: "0a1b2c3d,,4e5f6a7b"}
	s.NeedLoad("a new index is needed")
	s.StartFeeding(true)
	s.Feed.Reached = streamformat.Position{1, 2, 3}

	expectStored(t, "state-feed.json", s)
}
