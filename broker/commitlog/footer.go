package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/batch"
)

// FooterEntry sums up the record batches of one queue in a full segment, as they were written.
type FooterEntry struct {
	Queue   uint32
	Batches uint32
	Bytes   int64
	First   int64 // lowest offset
	Last    int64 // highest offset
	MaxTime int64
}

// The payload of a footer frame begins with the version, the size of an entry, two zero bytes and the number
// of entries (4 bytes). A later version may make entries longer.
const (
	footerVersion    = 1
	footerHeaderSize = 8
	footerEntrySize  = 40
)

// footer collects the summary of the segment that is being written. It grows with each new queue, and so does
// the space that must stay free for it at the segment's end. Footers are part of the format, but this version does not
// read them.
type footer struct {
	entries      []FooterEntry
	indexByQueue map[uint32]int32
	isIncomplete bool // the segment has frames from before the last start, so it gets no footer
}

// reset begins the summary of another segment.
func (f *footer) reset() {
	f.isIncomplete = false

	queues := len(f.entries) // the next segment is likely to have as many
	f.indexByQueue, f.entries = make(map[uint32]int32, queues), make([]FooterEntry, 0, queues)
}

// frameSize returns the size of the footer's frame as it would be written now.
func (f *footer) frameSize() int64 {
	return FrameSize(footerHeaderSize + footerEntrySize*len(f.entries))
}

// spaceAfter returns how much space must stay free after an append group of n bytes. It is enough for the
// footer, with a new entry for each batch that the group can hold, a synced frame and a pad.
func (f *footer) spaceAfter(n int64) int64 {
	mostBatches := n / FrameSize(batch.HeaderSize)
	return f.frameSize() + mostBatches*footerEntrySize + FrameSize(syncedSize) + HeaderSize
}

// add counts the record batch of a frame. It ignores other frames.
func (f *footer) add(kind Kind, queue uint32, payload []byte) {
	var b batch.Batch
	switch kind {
	case KindData:
		b = batch.Batch(payload)
	case KindRelocatedBatch:
		relocated, err := DecodeRelocatedBatch(payload)
		if err != nil {
			return
		}
		b = relocated.Batch
	default:
		return
	}

	i, ok := f.indexByQueue[queue]
	if !ok {
		i = int32(len(f.entries))
		f.indexByQueue[queue] = i
		f.entries = append(f.entries, FooterEntry{Queue: queue, First: b.BaseOffset(), MaxTime: b.MaxTime()})
	}

	e := &f.entries[i]
	e.Batches++
	e.Bytes += int64(len(b))
	e.First = min(e.First, b.BaseOffset())
	e.Last = max(e.Last, b.LastOffset())
	e.MaxTime = max(e.MaxTime, b.MaxTime())
}

func (f *footer) encode() []byte {
	b := make([]byte, footerHeaderSize, footerHeaderSize+footerEntrySize*len(f.entries))
	b[0], b[1] = footerVersion, footerEntrySize
	binary.BigEndian.PutUint32(b[4:], uint32(len(f.entries)))

	for i := range f.entries {
		e := &f.entries[i]
		b = binary.BigEndian.AppendUint32(b, e.Queue)
		b = binary.BigEndian.AppendUint32(b, e.Batches)
		b = binary.BigEndian.AppendUint64(b, uint64(e.Bytes))
		b = binary.BigEndian.AppendUint64(b, uint64(e.First))
		b = binary.BigEndian.AppendUint64(b, uint64(e.Last))
		b = binary.BigEndian.AppendUint64(b, uint64(e.MaxTime))
	}
	return b
}

// DecodeFooter decodes the payload of a footer frame.
// Only tests call it.
func DecodeFooter(b []byte) ([]FooterEntry, error) {
	if len(b) < footerHeaderSize || b[0] == 0 || b[1] < footerEntrySize {
		return nil, errors.New("decoding a footer: its header makes no sense")
	}

	entrySize, count := int(b[1]), int(binary.BigEndian.Uint32(b[4:]))
	b = b[footerHeaderSize:]
	if len(b) != count*entrySize {
		return nil, fmt.Errorf("decoding a footer: %d entries of %d bytes are not in %d bytes", count, entrySize, len(b))
	}

	entries := make([]FooterEntry, 0, count)
	for ; len(b) > 0; b = b[entrySize:] {
		entries = append(entries, FooterEntry{
			Queue:   binary.BigEndian.Uint32(b),
			Batches: binary.BigEndian.Uint32(b[4:]),
			Bytes:   int64(binary.BigEndian.Uint64(b[8:])),
			First:   int64(binary.BigEndian.Uint64(b[16:])),
			Last:    int64(binary.BigEndian.Uint64(b[24:])),
			MaxTime: int64(binary.BigEndian.Uint64(b[32:])),
		})
	}
	return entries, nil
}
