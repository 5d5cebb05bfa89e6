package connectpb

import (
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/proto"
)

// Numbers of the fields of FromSource and ToSink that contain a batch.
const (
	SourceBatchField protowire.Number = 4
	SinkBatchField   protowire.Number = 7
)

// Frame is one message of a Source or Sink stream: a batch, or any other message in Msg.
//
// To receive a frame, set Field, and Msg to an empty message. If the message turns out to be a batch, Msg
// stays empty and can be used for the next frame.
type Frame struct {
	Field protowire.Number // the field that contains a batch, if this is one
	Msg   pb.Message       // the message, if it is not a batch

	// DecodeLater makes the codec keep a received batch as it came, until Decode is called. See Decode.
	DecodeLater bool

	IsBatch       bool
	ID            uint64
	Count         uint32 // of rows
	BaseTimestamp int64
	Positions     []*Position
	NextOffsets   []NextOffset
	Rows          []byte
	Slot          uint32 // the slot of shared memory that contains the rows; 0: Rows does
	SlotLength    uint32 // length of the rows in the slot

	// Refused is a *LimitError if the message was received, but not decoded, because it exceeds the codec's limits.
	Refused error

	buffer  mem.Buffer      // of a received batch: contains Rows
	encoded mem.BufferSlice // of a received batch with DecodeLater: the whole message, until Decode
}

// Decode decodes a batch that was received with DecodeLater, and does nothing to another frame.
//
// Most of the cost of receiving a batch is copying its pieces into one buffer, which also brings the rows
// into the cache of the CPU. So the goroutine that reads the rows should call Decode, not one that only
// passes the batch on.
func (f *Frame) Decode() error {
	if f.encoded == nil {
		return nil
	}
	encoded := f.encoded
	f.encoded = nil
	defer encoded.Free()

	return f.unmarshal(encoded, nil)
}

// MemorySize returns how many bytes of memory a received batch holds.
func (f *Frame) MemorySize() int {
	return f.encoded.Len() + len(f.Rows)
}

// Release returns the memory of a received batch to the pool. Its rows must not be used any more.
func (f *Frame) Release() {
	f.encoded.Free()
	f.encoded = nil
	if f.buffer != nil {
		f.buffer.Free()
		f.buffer = nil
	}
	f.Rows = nil
}

// KeepRows is called in place of Release if something still refers to the rows. Their memory is left to the garbage
// collector.
func (f *Frame) KeepRows() {
	f.buffer, f.Rows = nil, nil
}
