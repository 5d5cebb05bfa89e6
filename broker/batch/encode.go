package batch

import (
	"encoding/binary"
	"math/bits"
)

// Encode returns an uncompressed batch of at least one record, whose timestamps the broker has set to appendTime (Unix
// ms). It overwrites the buffer, and allocates only if that is too small. Unlike a Builder, it copies each byte once.
func Encode(buffer []byte, appendTime int64, records ...Record) Batch {
	b := Batch(append(buffer[:0], make([]byte, HeaderSize)...))
	for i := range records {
		r := &records[i]
		b = binary.AppendVarint(b, int64(encodedSize(r, i)))
		b = append(b, 0, 0) // the attributes, and the distance from the base timestamp
		b = binary.AppendVarint(b, int64(i))
		b = appendBytes(b, r.Key)
		b = appendBytes(b, r.Value)
		b = binary.AppendVarint(b, int64(len(r.Headers)))
		for _, h := range r.Headers {
			b = binary.AppendVarint(b, int64(len(h.Key)))
			b = append(b, h.Key...)
			b = appendBytes(b, h.Value)
		}
	}

	binary.BigEndian.PutUint32(b[offsetLength:], uint32(len(b)-lengthStart))
	b.SetLeaderEpoch(-1)
	b[offsetMagic] = supportedMagic
	binary.BigEndian.PutUint32(b[offsetLastDelta:], uint32(len(records)-1))
	binary.BigEndian.PutUint64(b[offsetBaseTime:], uint64(appendTime))
	for i := offsetProducerID; i < offsetCount; i++ {
		b[i] = 0xff // the producer's id, epoch and sequence are -1
	}
	binary.BigEndian.PutUint32(b[offsetCount:], uint32(len(records)))
	b.SetAppendTime(appendTime)
	return b
}

// encodedSize returns how many bytes Encode writes for a record after its length.
func encodedSize(r *Record, index int) int {
	size := 2 + varintSize(index) + fieldSize(len(r.Key)) + fieldSize(len(r.Value)) + varintSize(len(r.Headers))
	for _, h := range r.Headers {
		size += fieldSize(len(h.Key)) + fieldSize(len(h.Value))
	}
	return size
}

// fieldSize returns the size of n bytes with their length. Null takes one byte, as the length 0 does.
func fieldSize(n int) int { return varintSize(n) + n }

func varintSize(n int) int { return (bits.Len(uint(n)<<1|1) + 6) / 7 }
