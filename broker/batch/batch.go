package batch

import (
	"encoding/binary"
	"hash/crc32"
)

// Batch is a record batch, header and records, as it is sent, stored and served. Its methods assume that it
// has at least HeaderSize bytes, which Check makes sure of.
type Batch []byte

// HeaderSize is the size of a batch's header, which is everything before its records.
const HeaderSize = 61

// Uncovered is the number of bytes at the beginning of a batch that its checksum does not cover: base offset, length,
// leader epoch, magic, and the checksum itself.
const Uncovered = 21

// Offsets of the fields in the header. All numbers are big endian.
const (
	offsetBaseOffset    = 0
	offsetLength        = 8
	offsetLeaderEpoch   = 12
	offsetMagic         = 16
	offsetCRC           = 17
	offsetAttributes    = 21
	offsetLastDelta     = 23
	offsetBaseTime      = 27
	offsetMaxTime       = 35
	offsetProducerID    = 43
	offsetProducerEpoch = 51
	offsetBaseSequence  = 53
	offsetCount         = 57

	lengthStart = 12 // the length counts the bytes from here on
)

// Bits of the attributes.
const (
	CodecMask     = 0x07
	AppendTimeBit = 0x08
	TxnBit        = 0x10
	ControlBit    = 0x20
	HorizonBit    = 0x40 // the base timestamp is a delete horizon (KIP-534)
)

// Codec is a compression type.
type Codec uint8

// Kafka's compression types.
const (
	None Codec = iota
	Gzip
	Snappy
	LZ4
	Zstd
)

func (c Codec) String() string {
	return [...]string{"none", "gzip", "snappy", "lz4", "zstd", "5", "6", "7"}[c&CodecMask]
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// BaseOffset returns the offset of the first record, even if compaction has removed that record.
func (b Batch) BaseOffset() int64 { return int64(binary.BigEndian.Uint64(b[offsetBaseOffset:])) }

// LastOffset returns the offset of the last record, even if compaction has removed that record.
func (b Batch) LastOffset() int64 { return b.BaseOffset() + int64(b.LastDelta()) }

// Size returns the size of the batch according to its length field.
func (b Batch) Size() int { return lengthStart + int(int32(binary.BigEndian.Uint32(b[offsetLength:]))) }

// LeaderEpoch returns the epoch of the leader that appended the batch.
func (b Batch) LeaderEpoch() int32 { return int32(binary.BigEndian.Uint32(b[offsetLeaderEpoch:])) }

// Magic returns the version of the format. Only 2 is supported.
func (b Batch) Magic() int8 { return int8(b[offsetMagic]) }

// CRC returns the checksum in the header.
func (b Batch) CRC() uint32 { return binary.BigEndian.Uint32(b[offsetCRC:]) }

// Attributes returns the flags of the batch.
func (b Batch) Attributes() int16 { return int16(binary.BigEndian.Uint16(b[offsetAttributes:])) }

// Codec returns the compression type of the records.
func (b Batch) Codec() Codec { return Codec(b.Attributes() & CodecMask) }

// AppendTime reports whether the broker has set the timestamps.
func (b Batch) AppendTime() bool { return b.Attributes()&AppendTimeBit != 0 }

// Transactional reports whether the batch belongs to a transaction.
func (b Batch) Transactional() bool { return b.Attributes()&TxnBit != 0 }

// Control reports whether the batch holds a control record, such as a transaction marker, instead of data.
func (b Batch) Control() bool { return b.Attributes()&ControlBit != 0 }

// LastDelta returns the last record's offset minus the base offset.
func (b Batch) LastDelta() int32 { return int32(binary.BigEndian.Uint32(b[offsetLastDelta:])) }

// BaseTime returns the time in Unix ms to which the timestamps of the records are relative.
func (b Batch) BaseTime() int64 { return int64(binary.BigEndian.Uint64(b[offsetBaseTime:])) }

// MaxTime returns the highest timestamp of the batch in Unix ms. With AppendTime it is that of all records.
func (b Batch) MaxTime() int64 { return int64(binary.BigEndian.Uint64(b[offsetMaxTime:])) }

// ProducerID returns the id of the idempotent producer, or -1 if the producer is not idempotent.
func (b Batch) ProducerID() int64 { return int64(binary.BigEndian.Uint64(b[offsetProducerID:])) }

// ProducerEpoch returns the epoch of the idempotent producer.
func (b Batch) ProducerEpoch() int16 { return int16(binary.BigEndian.Uint16(b[offsetProducerEpoch:])) }

// BaseSequence returns the sequence number of the first record, or -1 if it has none: the producer is not idempotent,
// or the batch is a transaction marker.
func (b Batch) BaseSequence() int32 { return int32(binary.BigEndian.Uint32(b[offsetBaseSequence:])) }

// LastSequence returns the sequence number of the last record.
func (b Batch) LastSequence() int32 { return AddSequence(b.BaseSequence(), b.LastDelta()) }

// Count returns the number of records according to the header. The producer may have sent any number, so don't allocate
// memory by it.
func (b Batch) Count() int32 { return int32(binary.BigEndian.Uint32(b[offsetCount:])) }

// AddSequence adds n to a sequence number. Sequence numbers begin at 0 again after 2147483647.
func AddSequence(sequence, n int32) int32 {
	return int32((int64(sequence) + int64(n)) & 0x7fffffff)
}

// SumCRC computes the checksum of the batch.
func (b Batch) SumCRC() uint32 { return crc32.Checksum(b[Uncovered:], castagnoli) }

// SetBaseOffset changes the base offset in place.
func (b Batch) SetBaseOffset(offset int64) {
	binary.BigEndian.PutUint64(b[offsetBaseOffset:], uint64(offset))
}

// SetLeaderEpoch changes the leader epoch in place.
func (b Batch) SetLeaderEpoch(epoch int32) {
	binary.BigEndian.PutUint32(b[offsetLeaderEpoch:], uint32(epoch))
}

// SetProducerID replaces the producer id, and computes the checksum again.
func (b Batch) SetProducerID(id int64) {
	binary.BigEndian.PutUint64(b[offsetProducerID:], uint64(id))
	binary.BigEndian.PutUint32(b[offsetCRC:], b.SumCRC())
}

// SetAppendTime replaces the timestamps of all records by one that the broker has chosen.
func (b Batch) SetAppendTime(ms int64) {
	binary.BigEndian.PutUint16(b[offsetAttributes:], uint16(b.Attributes()|AppendTimeBit))
	b.setMaxTime(ms)
}

func (b Batch) setMaxTime(ms int64) {
	binary.BigEndian.PutUint64(b[offsetMaxTime:], uint64(ms))
	binary.BigEndian.PutUint32(b[offsetCRC:], b.SumCRC())
}
