package deadletter

import (
	"math/rand/v2"
	"testing"
)

func TestReplayedLettersAreASetThatMergesItsRanges(t *testing.T) {
	const count = 100
	replayed, model := letterSet{ranges: map[int32][][2]int64{}}, map[ID]bool{}

	for _, offset := range rand.New(rand.NewPCG(1, 2)).Perm(2 * count) {
		added := ID{1, int64(offset / 2)}
		replayed.add(added)
		model[added] = true

		for other := range int64(count + 1) {
			if id := (ID{1, other}); replayed.has(id) != model[id] || replayed.has(ID{0, other}) {
				t.Fatalf("after %v was added, %v is wrong about offset %d", added, replayed.ranges, other)
			}
		}
	}

	if len(replayed.ranges[1]) != 1 {
		t.Errorf("the ranges are %v, want one", replayed.ranges)
	}
}
