package queue

import "slices"

// OpenTxn is an open transaction of a queue.
type OpenTxn struct {
	First    int64 // offset of its first record in the queue
	Producer int64
}

// OpenSet holds the open transactions of a queue, ordered by their first offset.
type OpenSet []OpenTxn

// Begin adds a producer's transaction and reports true, or false if the producer has one already. first must
// be higher than that of all others.
func (s *OpenSet) Begin(producer, first int64) bool {
	if s.indexOf(producer) >= 0 {
		return false
	}
	*s = append(*s, OpenTxn{first, producer})
	return true
}

// End removes and returns a producer's transaction. It returns false if the producer has none.
func (s *OpenSet) End(producer int64) (OpenTxn, bool) {
	i := s.indexOf(producer)
	if i < 0 {
		return OpenTxn{}, false
	}
	ended := (*s)[i]
	*s = slices.Delete(*s, i, i+1)
	return ended, true
}

func (s *OpenSet) indexOf(producer int64) int {
	return slices.IndexFunc(*s, func(t OpenTxn) bool { return t.Producer == producer })
}

// First returns the first offset of the oldest open transaction, and -1 if there is none.
func (s OpenSet) First() int64 {
	if len(s) == 0 {
		return -1
	}
	return s[0].First
}
