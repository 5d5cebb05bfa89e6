package index

import (
	"encoding/binary"
	"maps"
	"slices"
)

// Format is the version of all keys and values together. An index with another one is built again from the log.
const Format = 4

// Checkpoint says up to where the log was applied to the index, and by which version of the code.
type Checkpoint struct {
	LogUUID  [16]byte
	History  uint32
	Position int64
	Epoch    uint32 // writer epoch at the position
	Time     int64  // of the last frame before it
	Closed   bool   // that frame is the one of a clean stop
	Cold     int64  // position in the cold log up to which relocations were applied

	// The newest complete snapshot in the log: the position that it describes (0 without one), the position
	// of its last frame, and its size.
	Snapshot      int64
	SnapshotEnd   int64
	SnapshotBytes int64

	// UsagePosition is the position up to which the usage of segments counts the batches of the main log.
	UsagePosition int64

	Format   uint64
	Machines map[Prefix]uint8 // version of the keys and values of each state machine
}

// AppendCheckpoint appends the encoded checkpoint to b.
func AppendCheckpoint(b []byte, c *Checkpoint) []byte {
	b = append(b, valueVersion)
	b = binary.AppendUvarint(b, c.Format)
	b = append(b, c.LogUUID[:]...)
	b = binary.AppendUvarint(b, uint64(c.History))
	b = binary.AppendUvarint(b, uint64(c.Position))
	b = binary.AppendUvarint(b, uint64(c.Epoch))
	b = binary.AppendVarint(b, c.Time)
	b = append(b, bitIf(c.Closed, 1))
	b = binary.AppendUvarint(b, uint64(c.Cold))
	b = binary.AppendUvarint(b, uint64(c.Snapshot))
	b = binary.AppendUvarint(b, uint64(c.SnapshotEnd))
	b = binary.AppendUvarint(b, uint64(c.SnapshotBytes))

	b = binary.AppendUvarint(b, uint64(len(c.Machines)))
	for _, prefix := range slices.Sorted(maps.Keys(c.Machines)) {
		b = append(b, byte(prefix), c.Machines[prefix])
	}
	return binary.AppendUvarint(b, uint64(c.UsagePosition))
}

// DecodeCheckpoint decodes a checkpoint.
func DecodeCheckpoint(value []byte) (Checkpoint, error) {
	d := newDecoder(value)
	c := Checkpoint{Format: d.uvarint(), Machines: map[Prefix]uint8{}}
	copy(c.LogUUID[:], d.bytes(16))
	c.History = uint32(d.uvarint())
	c.Position = int64(d.uvarint())
	c.Epoch = uint32(d.uvarint())
	c.Time = d.varint()
	c.Closed = d.byte()&1 != 0
	c.Cold = int64(d.uvarint())
	c.Snapshot = int64(d.uvarint())
	c.SnapshotEnd = int64(d.uvarint())
	c.SnapshotBytes = int64(d.uvarint())

	for n := d.uvarint(); n > 0 && d.err == nil; n-- {
		prefix := Prefix(d.byte())
		c.Machines[prefix] = d.byte()
	}

	c.UsagePosition = c.Position // earlier versions deferred nothing, and their checkpoints end here
	if len(d.b) > 0 {
		c.UsagePosition = int64(d.uvarint())
	}
	return c, d.finish("the checkpoint")
}
