package index

import "encoding/binary"

// Head is the state of a queue.
type Head struct {
	LogStart      int64
	Next          int64 // the high watermark
	LocalStart    int64 // reserved for tiered storage (KIP-405); always LogStart
	TierEnd       int64 // reserved for tiered storage; always -1
	Epoch         int32 // leader epoch
	Bytes         int64
	MaxTime       int64 // the highest timestamp ever
	MaxTimeOffset int64 // the last offset of the batch with that timestamp
	HasAborts     bool  // there were aborted transactions
	CompactedTo   int64 // compaction has been through everything below this offset

	// The queue's policy: the settings of its topic.
	LogAppendTime      bool
	Compact            bool
	Delete             bool
	RetentionMs        int64
	RetentionBytes     int64
	MinCompactionLagMs int64 // min.compaction.lag.ms
	MaxCompactionLagMs int64 // max.compaction.lag.ms
	DeleteRetentionMs  int64 // delete.retention.ms
	MinDirtyPermille   int32 // min.cleanable.dirty.ratio in thousandths
}

const (
	headAppendTime = 0x01
	headCompact    = 0x02
	headDelete     = 0x04
	headAborts     = 0x08
)

// AppendHead appends the encoded state of a queue to b.
func AppendHead(b []byte, h *Head) []byte {
	b = append(b, valueVersion)
	b = binary.AppendUvarint(b, uint64(h.LogStart))
	b = binary.AppendUvarint(b, uint64(h.Next))
	b = binary.AppendUvarint(b, uint64(h.LocalStart))
	b = binary.AppendVarint(b, h.TierEnd)
	b = binary.AppendUvarint(b, uint64(h.Epoch))
	b = binary.AppendUvarint(b, uint64(h.Bytes))
	b = binary.AppendVarint(b, h.MaxTime)
	b = binary.AppendVarint(b, h.MaxTimeOffset)
	b = append(b, bitIf(h.LogAppendTime, headAppendTime)|bitIf(h.Compact, headCompact)|
		bitIf(h.Delete, headDelete)|bitIf(h.HasAborts, headAborts))
	b = binary.AppendVarint(b, h.RetentionMs)
	b = binary.AppendVarint(b, h.RetentionBytes)
	b = binary.AppendUvarint(b, uint64(h.CompactedTo))
	b = binary.AppendUvarint(b, uint64(h.MinCompactionLagMs))
	b = binary.AppendUvarint(b, uint64(h.MaxCompactionLagMs))
	b = binary.AppendUvarint(b, uint64(h.DeleteRetentionMs))
	return binary.AppendUvarint(b, uint64(h.MinDirtyPermille))
}

// DecodeHead decodes the state of a queue.
func DecodeHead(value []byte) (Head, error) {
	d := newDecoder(value)
	h := Head{
		LogStart:      int64(d.uvarint()),
		Next:          int64(d.uvarint()),
		LocalStart:    int64(d.uvarint()),
		TierEnd:       d.varint(),
		Epoch:         int32(d.uvarint()),
		Bytes:         int64(d.uvarint()),
		MaxTime:       d.varint(),
		MaxTimeOffset: d.varint(),
	}

	flags := d.byte()
	h.LogAppendTime = flags&headAppendTime != 0
	h.Compact = flags&headCompact != 0
	h.Delete = flags&headDelete != 0
	h.HasAborts = flags&headAborts != 0

	h.RetentionMs = d.varint()
	h.RetentionBytes = d.varint()
	h.CompactedTo = int64(d.uvarint())
	h.MinCompactionLagMs = int64(d.uvarint())
	h.MaxCompactionLagMs = int64(d.uvarint())
	h.DeleteRetentionMs = int64(d.uvarint())
	h.MinDirtyPermille = int32(d.uvarint())

	if h.LogStart < 0 || h.Next < h.LogStart {
		d.fail(errInvalid)
	}
	return h, d.finish("a queue head")
}

// AppendEpochStart appends the encoded first offset of a leader epoch to b.
func AppendEpochStart(b []byte, start int64) []byte {
	return binary.AppendUvarint(append(b, valueVersion), uint64(start))
}

// DecodeEpochStart decodes the first offset of a leader epoch.
func DecodeEpochStart(value []byte) (int64, error) {
	d := newDecoder(value)
	start := int64(d.uvarint())
	return start, d.finish("an epoch's start")
}
