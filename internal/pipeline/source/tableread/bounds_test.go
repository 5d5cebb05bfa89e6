package tableread

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

//tier:race Its goroutines share state.

// keyScan has sorted keys, and counts those that NextBound passes.
type keyScan struct {
	sourcedb.Scan
	keys    []int64
	highest int64 // of their type
	passed  int
}

func (s *keyScan) countUpTo(b []string) (int, error) {
	if b == nil {
		return 0, nil
	}
	key, err := strconv.ParseInt(b[0], 10, 64)
	if key > s.highest {
		err = strconv.ErrRange
	}
	i, exists := slices.BinarySearch(s.keys, key)
	if exists {
		i++
	}
	return i, err
}

func (s *keyScan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	first, err := s.countUpTo(within.After)
	if s.passed += rows; err != nil || first+rows > len(s.keys) {
		return nil, err
	}
	return []string{strconv.FormatInt(s.keys[first+rows-1], 10)}, nil
}

func TestChunksOfIntegerKeysAreBoundedAndSeldomCounted(t *testing.T) {
	const rows, chunkRows = 5000, 50
	for seed := range uint64(200) {
		random, isDense := rand.New(rand.NewPCG(seed, 1)), seed%2 == 0
		s := &keyScan{highest: []int64{math.MaxInt16, math.MaxInt32, math.MaxInt64}[seed%3]}
		for key := s.highest - random.Int64N(chunkRows); len(s.keys) < rows; key-- {
			if s.keys = append(s.keys, key); !isDense && random.IntN(100) == 0 {
				key -= random.Int64N(1000)
			}
		}
		slices.Reverse(s.keys)
		f := BoundFinder{Scan: s, ChunkRows: chunkRows, HasIntegerKey: true}

		for after, done := []string(nil), 0; done < rows; {
			last, err := f.Next(after)
			end, _ := s.countUpTo(last)
			if last == nil {
				end = rows
			}
			if err != nil || end <= done || end-done > chunkRows {
				t.Fatalf("seed %d: the chunk after %v has %d rows (%v)", seed, after, end-done, err)
			}
			after, done = last, end
		}

		if isDense && s.passed > rows/5 {
			t.Errorf("seed %d: %d of %d keys were counted", seed, s.passed, rows)
		}
	}
}
