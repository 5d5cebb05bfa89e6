package erasure

import (
	"math/bits"
)

const wordsOfPage, numbersOfPage = 16, 16 * 64

// numberSet is a set of row numbers. It has pages of bits, since loads leave large gaps between the numbers.
type numberSet map[int64]*[wordsOfPage]uint64

func (s numberSet) add(n int64) {
	if s[n/numbersOfPage] == nil {
		s[n/numbersOfPage] = new([wordsOfPage]uint64)
	}
	s[n/numbersOfPage][uint64(n)/64%wordsOfPage] |= 1 << (uint64(n) % 64)
}

func (s numberSet) has(n int64) bool {
	page := s[n/numbersOfPage]
	return page != nil && page[uint64(n)/64%wordsOfPage]&(1<<(uint64(n)%64)) != 0
}

func (s numberSet) count() (count int64) {
	for _, page := range s {
		for _, word := range page {
			count += int64(bits.OnesCount64(word))
		}
	}
	return count
}
