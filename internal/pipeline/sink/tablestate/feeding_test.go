package tablestate

import (
	"reflect"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
	"github.com/penstockio/penstock/internal/test/golden"
)

// An earlier plugin ignores the feed and loads the table, so the state needs no later version.
func TestAFeedKeepsItsFormat(t *testing.T) {
	s := State{Version: FirstVersion, Mode: contract.Mirror, HasLoaded: true, FieldIDs: "0a1b2c3d,,4e5f6a7b"}
	s.NeedLoad("a new index is needed")
	s.StartFeeding(true)
	s.Feed.Reached = tablestream.Position{1, 2, 3}

	data, err := Encode(s)
	if err != nil {
		t.Fatal(err)
	}
	golden.Compare(t, "state-feed.json", data)

	if read, err := Decode(data); err != nil || !reflect.DeepEqual(read, s) {
		t.Errorf("it is read as %+v: %v", read, err)
	}
}
