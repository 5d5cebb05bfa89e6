package index

import (
	"encoding/binary"
	"fmt"
)

// SegmentUsage says how much of a segment a queue still needs: the batches in it that are neither deleted nor moved
// away.
type SegmentUsage struct {
	Queue       uint32
	First, Last int64 // bounds of the offsets; they may be wider than what is left
	Batches     int64
	Bytes       int64
}

// QueuesPerSegmentKey is how many queues with successive ids share a key for their usage of a segment. With a key for
// each, nearly every append to one of many queues would add two keys to the index instead of one.
const QueuesPerSegmentKey = 32

const segmentKeySize = 14

// SegmentKey returns the key that has a queue's usage of a segment, which is named by its log and its first position.
func SegmentKey(store uint8, first int64, queue uint32) []byte {
	return AppendSegmentKey(make([]byte, 0, segmentKeySize), store, first, queue)
}

// AppendSegmentKey appends the key that SegmentKey returns to b.
func AppendSegmentKey(b []byte, store uint8, first int64, queue uint32) []byte {
	b = append(b, byte(PrefixSegment), store)
	b = binary.BigEndian.AppendUint64(b, uint64(first))
	return binary.BigEndian.AppendUint32(b, queue-queue%QueuesPerSegmentKey)
}

// SegmentOf returns the segment that a key names, and the first of its queues.
func SegmentOf(key []byte) (store uint8, first int64, queue uint32, err error) {
	if len(key) != segmentKeySize {
		return 0, 0, 0, fmt.Errorf("decoding a segment's key: it has %d bytes", len(key))
	}
	return key[1], int64(binary.BigEndian.Uint64(key[2:])), binary.BigEndian.Uint32(key[10:]), nil
}

// SegmentRange returns the bounds of all keys of a segment; to is exclusive.
func SegmentRange(store uint8, first int64) (from, to []byte) {
	last := SegmentKey(store, first, ^uint32(0))
	return SegmentKey(store, first, 0), append(last, 0)
}

// AppendSegmentUsages appends the value of a key to b. The usages are in the order of their queues.
func AppendSegmentUsages(b []byte, usages []SegmentUsage) []byte {
	b = append(b, valueVersion)
	for i := range usages {
		u := &usages[i]
		b = append(b, byte(u.Queue%QueuesPerSegmentKey))
		b = binary.AppendUvarint(b, uint64(u.First))
		b = binary.AppendUvarint(b, uint64(u.Last-u.First))
		b = binary.AppendUvarint(b, uint64(u.Batches))
		b = binary.AppendUvarint(b, uint64(u.Bytes))
	}
	return b
}

// DecodeSegmentUsages decodes the value of the key that begins with a queue.
func DecodeSegmentUsages(firstQueue uint32, value []byte) (usages []SegmentUsage, err error) {
	d := newDecoder(value)
	for previous := -1; d.err == nil && len(d.b) > 0; {
		place := int(d.byte())
		u := SegmentUsage{Queue: firstQueue + uint32(place), First: int64(d.uvarint())}
		u.Last = u.First + int64(d.uvarint())
		u.Batches = int64(d.uvarint())
		u.Bytes = int64(d.uvarint())
		if place <= previous || place >= QueuesPerSegmentKey || u.First < 0 || u.Last < u.First || u.Batches <= 0 || u.Bytes <= 0 {
			d.fail(errInvalid)
		}
		usages, previous = append(usages, u), place
	}
	return usages, d.finish("the usage of a segment")
}
