package sorting

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
)

//tier:slowrace Compiling this module a second time takes minutes.

func TestRecordsComeOutSortedWithFewOpenRuns(t *testing.T) {
	for seed, count := range []int{0, 1, 30, 20_000} {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		s := &Sorter{Folder: t.TempDir(), Memory: 2000}
		var want, got []string

		for i := range count {
			key, value := fmt.Sprintf("%d-%d=", random.IntN(1000), i), strings.Repeat("v", random.IntN(40))
			if err := s.Add(t.Context(), []byte(key), []byte(value)); err != nil || len(s.runs) > 2*runsToMerge {
				t.Fatalf("%d runs are open: %v", len(s.runs), err)
			}
			want = append(want, key+value)
		}
		left, _ := os.ReadDir(s.Folder)
		err := s.Drain(t.Context(), func(key, value []byte) error {
			got = append(got, string(key)+string(value))
			return nil
		})

		if slices.Sort(want); err != nil || !slices.Equal(got, want) || len(left) > 0 {
			t.Errorf("%d of %d records came out, sorted: %v, with %d files in the folder: %v", len(got), count, slices.IsSorted(got), len(left), err)
		}
	}
}
