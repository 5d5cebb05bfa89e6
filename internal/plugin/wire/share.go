package wire

import (
	"slices"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// shared has recent schemas, by their fingerprints.
var shared [1024]atomic.Pointer[connectapi.Schema]

// Share returns an earlier schema that equals s, if it remembers one, and else s. Thousands of tables have few different types of
// columns, so that saves much of their memory. s may be nil.
func Share(s *connectapi.Schema) *connectapi.Schema {
	const maxBytes = 2 << 10
	if s == nil || s.MemorySize() > maxBytes {
		return s
	}

	slot := &shared[s.Fingerprint()%uint64(len(shared))]
	if earlier := slot.Load(); s.Equal(earlier) && slices.Equal(s.Parameters(), earlier.Parameters()) {
		return earlier
	}
	slot.Store(s)
	return s
}
