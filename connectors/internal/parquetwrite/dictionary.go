package parquetwrite

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math"
	"slices"
)

// A dictionary that fits into the processor's cache costs less than compressing the values. A larger one gains little.
const maxEntries, maxDictionaryBytes = 4096, 128 << 10

// dictionary numbers the distinct values of a chunk in the order of their first use.
type dictionary struct {
	entries Values
	keys    []int64 // of the entries; a number is its own key

	// slots is a hash table with linear probing, whose size is a power of two. Each slot has the index of an entry plus one, or 0.
	slots []uint16
}

var hashSeed = maphash.MakeSeed()

// keyOf returns the key of a byte array. A short array is packed into the key with its length, so equal keys mean
// equal values. A longer array gets a hash, which is negative.
func keyOf(value []byte) int64 {
	size := len(value)
	if size >= wordBytes {
		return int64(maphash.Bytes(hashSeed, value)) | math.MinInt64
	}
	if cap(value) < wordBytes {
		value = append(make([]byte, 0, wordBytes), value...)
	}
	return int64(binary.LittleEndian.Uint64(value[:wordBytes]))&(1<<(8*size)-1) | int64(size)<<56
}

func slotOf(key int64) uint64 {
	const goldenRatio = 0x9e3779b97f4a7c15
	return uint64(key^key>>32) * goldenRatio >> 48
}

func (d *dictionary) reset() {
	const firstSlots = 256
	d.entries.Reset()
	d.keys, d.slots = d.keys[:0], append(d.slots[:0], make([]uint16, firstSlots)...)
}

// find returns the index of the entry with a key, or -1, and the slot for it.
func (d *dictionary) find(key int64) (index int, slot uint64) {
	for slot = slotOf(key); ; slot++ {
		slot &= uint64(len(d.slots) - 1)
		if index = int(d.slots[slot]) - 1; index < 0 || d.keys[index] == key {
			return index, slot
		}
	}
}

// appendIndexes appends the index of each value, and adds those that the dictionary lacks. It stops at the first value for which
// there is no room, or which has the hash of another.
func (d *dictionary) appendIndexes(indexes []int32, v *Values) []int32 {
	indexes = slices.Grow(indexes, v.count())
	for _, n := range v.Numbers {
		index, slot := d.find(n)
		if index < 0 {
			if len(d.keys) == maxEntries {
				return indexes
			}
			d.entries.Numbers = append(d.entries.Numbers, n)
			index = d.enter(n, slot)
		}
		indexes = append(indexes, int32(index))
	}

	for i := range v.Ends {
		value := v.bytesAt(i)
		key := keyOf(value)
		index, slot := d.find(key)
		if index < 0 {
			if len(d.keys) == maxEntries || len(d.entries.Data)+len(value) > maxDictionaryBytes {
				return indexes
			}
			d.entries.AppendBytes(value)
			index = d.enter(key, slot)
		} else if key < 0 && !bytes.Equal(d.entries.bytesAt(index), value) {
			return indexes
		}
		indexes = append(indexes, int32(index))
	}
	return indexes
}

// enter puts the key of the last entry into a free slot, and returns its index. It keeps three quarters of the slots free.
func (d *dictionary) enter(key int64, slot uint64) int {
	d.keys = append(d.keys, key)
	d.slots[slot] = uint16(len(d.keys))

	if 4*len(d.keys) > len(d.slots) {
		d.slots = append(d.slots[:0], make([]uint16, 4*len(d.slots))...)
		for i, key := range d.keys {
			_, slot := d.find(key)
			d.slots[slot] = uint16(i + 1)
		}
	}
	return len(d.keys) - 1
}

// valuesAt returns the entries with some indexes.
func (d *dictionary) valuesAt(indexes []int32) (v Values) {
	for _, i := range indexes {
		if len(d.entries.Numbers) > 0 {
			v.Numbers = append(v.Numbers, d.entries.Numbers[i])
		} else {
			v.AppendBytes(d.entries.bytesAt(int(i)))
		}
	}
	return v
}

// sizeOf returns the size of the byte arrays with some indexes.
func (d *dictionary) sizeOf(indexes []int32) (size int) {
	if len(d.entries.Ends) > 0 {
		for _, i := range indexes {
			size += len(d.entries.bytesAt(int(i)))
		}
	}
	return size
}
