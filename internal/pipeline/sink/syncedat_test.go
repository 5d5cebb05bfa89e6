package sink

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

func stateWithSyncedAt() tablestate.State {
	live := plainParts(replica.Config{Mode: replica.Mirror, HasSyncedAt: true}).designer.Evolve(nil, define("1:a")).Next
	return tablestate.State{Version: 4, Mode: replica.Mirror, Live: live, Clock: tablestate.Clock{Last: 1_800_000_000_000_009, Loaded: 1}}
}

func TestAStoredClockDoesNotGoBack(t *testing.T) {
	const path = "testdata/state-v4.json"
	want, _ := json.Marshal(stateWithSyncedAt())
	stored, err := os.ReadFile(path)
	if err != nil || !bytes.Equal(stored, want) {
		t.Fatalf("the fixture is %s (%v), want %s", stored, err, want)
	}

	s, err := tablestate.Decode(stored)
	next := s.NextStamp(time.Unix(1_700_000_000, 0)).Text()

	if err != nil || s.Version != 4 || string(next) != "2027-01-15T08:00:00.000011Z" {
		t.Errorf("a state of version %d goes on with %s (%v)", s.Version, next, err)
	}
}

func TestAnOldTableStopsBeforeItReachesTheStampOfItsResync(t *testing.T) {
	s := stateWithSyncedAt()
	s.Staged, s.Load, s.Clock.Loaded = s.Live, &tablestate.RangeLoad{}, s.Clock.Last+100

	for s.IsFollowing() {
		if stamp := s.NextStamp(time.Unix(1_900_000_000, 0)); stamp >= s.Clock.Loaded {
			t.Fatalf("the old table gets the stamp %d, and the new one has %d", stamp, s.Clock.Loaded)
		}
	}

	if !s.TakesRanges() {
		t.Error("the resync has ended too")
	}
}
