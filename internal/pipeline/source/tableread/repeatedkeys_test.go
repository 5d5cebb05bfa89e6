package tableread

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestARepeatIsFoundWhereverItIs(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		keys := random.Perm(2 + random.IntN(100))
		isRepeated := random.IntN(2) == 0
		if places := random.Perm(len(keys)); isRepeated {
			keys[places[0]] = keys[places[1]]
		}

		var err error
		check := newRepeatFinder(1 + random.IntN(20))
		for _, key := range keys {
			err = cmp.Or(err, check.Add(fmt.Append(nil, key)))
		}
		err = cmp.Or(err, check.Finish())
		check.Close()

		if errors.Is(err, errRepeatedKey) != isRepeated || !isRepeated && err != nil {
			t.Fatalf("seed %d: the check of %v says %v", seed, keys, err)
		}
	}
}
