package host

import (
	"cmp"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

const (
	// firstBufferSize is the size of the buffer in which the first batch is filled if no slot is free.
	firstBufferSize = 4 << 10

	// minSharedSize is the size from which a batch is sent in its slot of shared memory. Smaller ones are
	// copied into the message, which costs less than returning the slot.
	minSharedSize = 16 << 10
)

// SinkBatch is a batch of rows for a sink. It is filled in shared memory if a slot is free, and can be filled
// again after Send.
type SinkBatch struct {
	sink  *Sink
	batch *connectapi.Batch
	slot  uint32 // in which the batch is filled; 0: none
}

// NewBatch returns an empty batch.
func (s *Sink) NewBatch() *SinkBatch {
	b := &SinkBatch{sink: s, batch: connectapi.NewBatch(s.catalog)}
	b.replaceMemory(firstBufferSize)
	return b
}

// Len returns the number of rows.
func (b *SinkBatch) Len() int {
	return b.batch.Len()
}

// Size returns the size of the rows in bytes.
func (b *SinkBatch) Size() int {
	return b.batch.Size()
}

// Reset removes all rows.
func (b *SinkBatch) Reset() {
	b.batch.Reset()
}

// Append adds a row. The topic of its route is the one that transforms have chosen. Route.Partition,
// Route.ReadFrom and the offset are those of the consumed record. The timestamp is in milliseconds, or
// connectapi.NoTime. Key and value are encoded with the schemas of the route, and are copied; nil is null.
//
// It returns a [*TooLargeError], and does not add the row, if the row alone is larger than a message may be.
func (b *SinkBatch) Append(
	route *connectapi.Route, timestamp, offset int64, key, value []byte, headers ...connectapi.Header,
) error {
	size := len(key) + len(value)
	var encodedHeaders connectapi.Headers
	for _, h := range headers {
		encodedHeaders = encodedHeaders.AppendHeader(b.sink.catalog, h.Name, h.Value)
		size += len(h.Name) + len(h.Value.Encoded())
	}
	if limit := b.sink.process.opts.MaxMessageBytes; size > limit {
		return &TooLargeError{Size: size, Limit: limit}
	}
	b.batch.AppendConsumed(route, timestamp, offset, key, value, encodedHeaders)
	return nil
}

// moveRowsTo gives the rows to a frame that is about to be sent, and leaves the batch empty. A frame has
// either the rows themselves or the number of their slot.
func (b *SinkBatch) moveRowsTo(f *connectpb.Frame) {
	size := b.batch.Size()
	if size == 0 {
		b.batch.Reset()
		return
	}
	if b.slot == 0 {
		f.Rows = b.replaceMemory(size)
		return
	}

	slot := b.sink.slots.memory(b.slot)
	hasOutgrownSlot := &b.batch.Encoded()[0] != &slot[0]
	switch {
	case hasOutgrownSlot:
		f.Rows = b.batch.Detach(slot) // the next batch is filled in the same slot
	case size < minSharedSize:
		f.Rows = append((*connectpb.Buffers.Get(size))[:0], b.batch.Encoded()...)
		b.batch.Reset()
	default:
		f.Slot, f.SlotLength = b.slot, uint32(size)
		b.sink.slots.setSent(b.slot)
		b.replaceMemory(size)
	}
}

// replaceMemory returns the rows, and gives the batch new memory: a free slot, or else a buffer of the given size.
func (b *SinkBatch) replaceMemory(size int) (rows []byte) {
	slot, memory := b.sink.slots.take()
	if slot == 0 {
		memory = *connectpb.Buffers.Get(cmp.Or(size, firstBufferSize))
	}
	b.slot = slot
	return b.batch.Detach(memory)
}
