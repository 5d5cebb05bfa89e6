package childkeys

import (
	"strconv"
	"testing"
)

// BenchmarkFill adds rows whose parents are scattered, which is the worst case for the index.
func BenchmarkFill(b *testing.B) {
	const parents = 1_000_000
	w := newWorld(b)

	for id := 0; b.Loop(); id++ {
		w.insert(strconv.Itoa(id), strconv.Itoa(id*7919%parents))
	}
}
