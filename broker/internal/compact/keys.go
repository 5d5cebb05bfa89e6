package compact

import (
	"crypto/sha256"
	"encoding/binary"
)

// slotBytes is the size of a slot: half of a SHA-256 hash and an offset.
const slotBytes = 24

// A map begins small, since most queues have few keys. Both tables exist while it grows, so large steps keep the peak low.
const (
	minSlots     = 64
	growthFactor = 16
)

// Keys holds the highest offset of each key. A key is known by 128 bits of its hash. That two keys have the
// same ones is less likely than any failure of the machine.
type Keys struct {
	slots    []slot // a hash table with open addressing
	count    int
	maxSlots int
}

type slot struct {
	hash1, hash2  uint64
	offsetPlusOne int64 // 0: the slot is free
}

// NewKeys returns an empty map that grows to at most memory bytes, and takes a sixteenth more during its last step.
func NewKeys(memory int64) *Keys {
	return &Keys{slots: make([]slot, minSlots), maxSlots: int(max(memory/slotBytes, minSlots))}
}

// Cap returns how many keys fit.
func (k *Keys) Cap() int { return keysIn(k.maxSlots) }

// keysIn leaves a quarter of the slots free, since lookups take long in a full table.
func keysIn(slots int) int { return slots / 4 * 3 }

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
	for k.count >= keysIn(len(k.slots)) && len(k.slots) < k.maxSlots {
		k.grow()
	}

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

// grow moves the keys to the next size. The sizes are derived downward from the largest.
func (k *Keys) grow() {
	old, size := k.slots, k.maxSlots
	for size/growthFactor > len(old) {
		size /= growthFactor
	}

	k.slots = make([]slot, size)
	for _, s := range old {
		if s.offsetPlusOne != 0 {
			*k.slotOfHash(s.hash1, s.hash2) = s
		}
	}
}

// last returns the highest offset of a key, and false if the key was not learned.
func (k *Keys) last(key []byte) (int64, bool) {
	s := k.slotOf(key)
	return s.offsetPlusOne - 1, s.offsetPlusOne != 0
}

// slotOf returns the slot of a key, or the free one that it would take, with its hash filled in.
func (k *Keys) slotOf(key []byte) *slot {
	sum := sha256.Sum256(key)
	return k.slotOfHash(binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:]))
}

func (k *Keys) slotOfHash(hash1, hash2 uint64) *slot {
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
