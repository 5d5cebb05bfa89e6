package keyhash

import (
	"encoding/binary"
	"math/bits"
)

// slotSet is a bitmap in pages, since the slots of a table whose rows come and go are far apart.
type slotSet map[uint64]*[pageSlots / 64]uint64

const pageSlots = 512

func (s slotSet) has(slot uint64) bool {
	page := s[slot/pageSlots]
	return page != nil && page[slot%pageSlots/64]&(1<<(slot%64)) != 0
}

func (s slotSet) add(slot uint64) {
	if s[slot/pageSlots] == nil {
		s[slot/pageSlots] = new([pageSlots / 64]uint64)
	}
	s[slot/pageSlots][slot%pageSlots/64] |= 1 << (slot % 64)
}

func (s slotSet) count() (n uint64) {
	for _, page := range s {
		for _, word := range page {
			n += uint64(bits.OnesCount64(word))
		}
	}
	return n
}

// unite adds the slots of another set, which must not be used afterwards.
func (s slotSet) unite(other slotSet) {
	for number, page := range other {
		if own := s[number]; own != nil {
			for i := range page {
				page[i] |= own[i]
			}
		}
		s[number] = page
	}
}

// intersect removes the slots that another set lacks.
func (s slotSet) intersect(other slotSet) {
	for number, page := range s {
		kept := other[number]
		if kept == nil {
			delete(s, number)
			continue
		}
		for i := range page {
			page[i] &= kept[i]
		}
	}
}

// appendRuns appends the first slot and the length of each run of successive slots.
func appendRuns(dst []byte, slots []uint64) []byte {
	for len(slots) > 0 {
		length := 1
		for length < len(slots) && slots[length] == slots[length-1]+1 {
			length++
		}
		dst, slots = binary.AppendUvarint(binary.AppendUvarint(dst, slots[0]), uint64(length)), slots[length:]
	}
	return dst
}

// addRuns adds the slots that appendRuns has encoded. They must be below a limit.
func (s slotSet) addRuns(data []byte, limit uint64) error {
	for len(data) > 0 {
		first, n := binary.Uvarint(data)
		length, m := binary.Uvarint(data[max(n, 0):])
		if n <= 0 || m <= 0 || first > limit || length > limit-first {
			return errMalformed
		}

		for i := range length {
			s.add(first + i)
		}
		data = data[n+m:]
	}
	return nil
}
