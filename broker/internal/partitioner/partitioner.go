// Package partitioner chooses the partitions of records as Kafka's producers do.
package partitioner

import "encoding/binary"

// Of returns the partition for a record's key among so many. It is the one that Kafka's producers choose, by
// the hash murmur2, so records with one key stay in order whichever protocol has brought them.
func Of(key []byte, partitions int32) int32 {
	const seed, m = 0x9747b28c, 0x5bd1e995

	h := seed ^ uint32(len(key))
	for ; len(key) >= 4; key = key[4:] {
		k := binary.LittleEndian.Uint32(key) * m
		h = h*m ^ (k^k>>24)*m
	}
	if len(key) > 0 {
		var tail [4]byte
		copy(tail[:], key)
		h = (h ^ binary.LittleEndian.Uint32(tail[:])) * m
	}

	h = (h ^ h>>13) * m
	h ^= h >> 15
	return int32(h&0x7fffffff) % partitions
}
