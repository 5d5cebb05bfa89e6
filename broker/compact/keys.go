package compact

import (
	"crypto/sha256"
	"encoding/binary"
)

// slotBytes is the size of a slot: half of a SHA-256 hash and an offset.
const slotBytes = 24

// Keys holds the highest offset of each key. A key is known by 128 bits of its hash. That two keys have the
// same ones is less likely than any failure of the machine.
type Keys struct {
	slots []slot // a hash table with open addressing
	count int
}

type slot struct {
	hash1, hash2  uint64
	offsetPlusOne int64 // 0: the slot is free
}

// NewKeys returns an empty map that takes at most memory bytes.
func NewKeys(memory int64) *Keys {
	return &Keys{slots: make([]slot, max(memory/slotBytes, 64))}
}

// Cap returns how many keys fit. A quarter of the slots stays free, since lookups take long in a full table.
func (k *Keys) Cap() int { return len(k.slots) / 4 * 3 }

// Len returns the number of keys.
func (k *Keys) Len() int { return k.count }

// Reset forgets all keys.
func (k *Keys) Reset() {
	if k.count > 0 {
		clear(k.slots)
		k.count = 0
	}
}

// put notes an offset of a key. It returns false if the map is full.
func (k *Keys) put(key []byte, offset int64) bool {
	s := k.slotOf(key)
	isNew := s.offsetPlusOne == 0
	if isNew && k.count >= k.Cap() {
		return false
	}
	if isNew {
		k.count++
	}
	s.offsetPlusOne = max(s.offsetPlusOne, offset+1)
	return true
}

// last returns the highest offset of a key, and false if the key was not learned.
func (k *Keys) last(key []byte) (int64, bool) {
	s := k.slotOf(key)
	return s.offsetPlusOne - 1, s.offsetPlusOne != 0
}

// slotOf returns the slot of a key, or the free one that it would take, with its hash filled in.
func (k *Keys) slotOf(key []byte) *slot {
	sum := sha256.Sum256(key)
	hash1, hash2 := binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])

	size := uint64(len(k.slots))
	for i := hash1 % size; ; i = (i + 1) % size {
		s := &k.slots[i]
		if s.offsetPlusOne == 0 {
			s.hash1, s.hash2 = hash1, hash2
			return s
		}
		if s.hash1 == hash1 && s.hash2 == hash2 {
			return s
		}
	}
}
