package http

import (
	"maps"

	"github.com/cespare/xxhash/v2"
)

// maxRemembered bounds a sentSet. Further records may be sent again.
const maxRemembered = 100_000

// sentSet remembers the records of a stream that need not be sent again, for as long as each poll returns them.
type sentSet struct {
	polls map[uint64]int // the last poll that has returned a record, by the hash of its JSON
	poll  int

	hasRecords, hasOverflowed bool // of the present poll
	isComplete                bool // it has all that the last poll has returned
}

// add notes a record, and reports whether it was there. If the set is full, mayEvict lets the record replace all others.
func (s *sentSet) add(json string, mayEvict bool) (wasThere bool) {
	hash := xxhash.Sum64String(json)
	_, wasThere = s.polls[hash]
	s.hasRecords = true

	if !wasThere && len(s.polls) >= maxRemembered {
		s.hasOverflowed, s.isComplete = true, false
		if !mayEvict {
			return false
		}
		clear(s.polls)
	}
	s.polls[hash] = s.poll
	return wasThere
}

// endPoll forgets the records that the poll has not returned, unless it has returned none.
func (s *sentSet) endPoll() {
	if s.hasRecords {
		maps.DeleteFunc(s.polls, func(_ uint64, poll int) bool { return poll != s.poll })
		*s = sentSet{polls: s.polls, poll: s.poll + 1, isComplete: !s.hasOverflowed}
	}
}
