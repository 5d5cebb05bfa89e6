package smt

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestCacheIsBoundedBySize(t *testing.T) {
	large := connectapi.NewStruct("").Doc(strings.Repeat("d", 1<<20)).MustBuild()
	cache := NewCache(nil, func(int) (*Plan, error) { return &Plan{to: large}, nil })

	most := 0
	for key := range 1000 {
		_, _ = cache.Get(key)
		most = max(most, len(cache.entries))
	}

	if want := connectapi.MaxCacheMemory/(&Plan{to: large}).MemorySize() + 1; most != want || len(cache.entries) < 2 {
		t.Errorf("the cache had up to %d entries, want %d; it has %d", most, want, len(cache.entries))
	}
}
