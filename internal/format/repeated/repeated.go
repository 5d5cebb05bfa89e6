// Package repeated remembers structs that come again.
//
// Some structs within values are mostly the same in one value as in the one before, such as the source of a change event
// in a snapshot. What they were converted into is copied then, which is several times as fast as converting them again.
package repeated

import "bytes"

// Struct is the last value of a struct before and after its conversion. Both forms show where they end, so data that
// begins like the last value begins with the same value. The zero value has seen none.
type Struct struct {
	from, to []byte
	misses   uint // since the struct was last repeated
}

const (
	// Remembering costs time, too. So after eagerMisses different values in a row, only one in retryInterval is kept.
	eagerMisses   = 16
	retryInterval = 256

	maxSize = 2 << 10 // of either form
)

// Next returns what the struct at the beginning of data was converted into, and its length in data. The length is 0 if
// the struct is another one than the last.
func (s *Struct) Next(data []byte) (converted []byte, length int) {
	if len(s.from) == 0 || !bytes.HasPrefix(data, s.from) {
		s.misses++
		return nil, 0
	}
	s.misses = 0
	return s.to, len(s.from)
}

// Remember keeps a struct and what it was converted into, if that is worth it.
func (s *Struct) Remember(from, to []byte) {
	s.from = s.from[:0]
	isWorthIt := s.misses <= eagerMisses || s.misses%retryInterval == 0
	if isWorthIt && len(from) <= maxSize && len(to) <= maxSize {
		s.from = append(s.from, from...)
		s.to = append(s.to[:0], to...)
	}
}
