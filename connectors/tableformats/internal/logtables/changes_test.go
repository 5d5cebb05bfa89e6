package logtables

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:slowrace Compiling this module a second time takes minutes.

func TestChangesKeepTheLastOfEachKey(t *testing.T) {
	const deleted = -1
	seed := testenv.Seed(t)
	for round := range uint64(testenv.Rounds(100, 5000)) {
		random := rand.New(rand.NewPCG(seed, round))
		var changes Changes
		want, ascending := map[int64]int64{}, random.Int64N(100)

		for n := range ascending + random.Int64N(200) {
			id := n
			if n >= ascending {
				id = random.Int64N(150)
			}
			if key := rows.Row(nil).AppendInt(id); random.IntN(5) == 0 {
				changes.Delete(key)
				want[id] = deleted
			} else {
				changes.Upsert(key, rows.Row(nil).AppendInt(id).AppendInt(n), nil)
				want[id] = n
			}
		}

		got := map[int64]int64{}
		for id := range int64(200) {
			switch i := changes.indexOf(rows.Row(nil).AppendInt(id)); {
			case i < 0:
			case changes.rowAt(i) == nil:
				got[id] = deleted
			default:
				got[id] = rows.Int(changes.rowAt(i).Field(1))
			}
		}
		if !maps.Equal(got, want) || changes.Len() != len(want) {
			t.Fatalf("%d changes have %v, want %v", changes.Len(), got, want)
		}
	}
}
