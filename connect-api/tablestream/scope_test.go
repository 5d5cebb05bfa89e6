package tablestream

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

var edges = []int64{math.MinInt64, math.MinInt64 + 1, -1, 0, 1, 2, 3, 9, math.MaxInt64 - 1, math.MaxInt64}

func randomScope(random *rand.Rand) *Scope {
	s := &Scope{Column: []string{"", "1", "1", "2"}[random.IntN(4)]}
	s.Shards = slices.DeleteFunc([]string{"a", "b"}, func(string) bool { return random.IntN(2) == 0 })
	for range random.IntN(5) {
		s.Spans = append(s.Spans, Span{edges[random.IntN(len(edges))], edges[random.IntN(len(edges))]})
	}
	s.Values = ValuesIn(s.Spans...)
	s.HasNull = random.IntN(2) == 0
	return s
}

func TestScopesAreNeverTooNarrow(t *testing.T) {
	for seed := range uint64(5000) {
		random := rand.New(rand.NewPCG(seed, 0))
		a, b := randomScope(random), randomScope(random)
		shard, row := string(rune('a'+random.IntN(3))), map[string]int{"1": random.IntN(11), "2": random.IntN(11)}
		hasValue := func(v Values, i int) bool {
			return i == len(edges) && v.HasNull || i < len(edges) && v.Overlaps(Span{edges[i], edges[i]})
		}
		has := func(s *Scope) bool {
			return s != nil && (len(s.Shards) == 0 || slices.Contains(s.Shards, shard)) &&
				(s.Column == "" || hasValue(s.Values, row[s.Column]))
		}

		if (has(a) || has(b)) && !has(a.Union(b)) {
			t.Fatalf("seed %d: the union of %v and %v is %v", seed, a, b, a.Union(b))
		}
		if has(a) && !has(b) && !has(a.Without(b)) || a.Without(a.Union(b)) != nil {
			t.Fatalf("seed %d: %v without %v is %v", seed, a, b, a.Without(b))
		}
		if hasValue(a.Values, row["1"]) == hasValue(a.Complement(), row["1"]) {
			t.Fatalf("seed %d: the complement of %v is %v", seed, a.Values, a.Complement())
		}
	}
}
