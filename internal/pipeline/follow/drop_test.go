package follow

import (
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A table with past rows keeps its position when a restarted source begins a load before a rename that it has sent already.
func TestARepeatedDropCountsAgainAfterALoadHasBegun(t *testing.T) {
	at := streamformat.Position{1, 5, 2}
	drop := &streamformat.Record{Header: streamformat.Header{Kind: streamformat.Drop, Position: at, MovedTo: "other"}}

	dropped, actions := State{Phase: Copying, Position: at}.Next(0, drop)
	_, repeated := dropped.Next(1, drop)

	if len(actions) != 1 || actions[0].Kind != Drop || !dropped.IsDropped || len(repeated) > 0 {
		t.Errorf("the drop has the actions %v, and its repeat %v", actions, repeated)
	}
}
