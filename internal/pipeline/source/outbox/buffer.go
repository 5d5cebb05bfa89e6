package outbox

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Buffer holds the records that are flushed together.
type Buffer struct {
	Records []Record
	Data    []byte // of keys and values

	// All records of a buffer have the time at which the first one was made.
	Millis int64
	Times  []byte // that time as three encoded fields, in milli-, micro- and nanoseconds; empty before NoteTime

	checkpoint  Checkpoint
	isContinued bool // Read waits for the next buffer; see [Outbox.Hold]
}

// Record is a record whose key and value are encoded.
type Record struct {
	Route      *connectapi.Route
	Key, Value []byte   // nil is null
	Headers    []Header // besides those of [Options.HeadersOf]
}

// Header is a header of a record.
type Header struct {
	Name  string
	Value connectapi.Value
}

// keep returns a copy of a key or value in the buffer's memory. Nil stays nil.
func (b *Buffer) keep(encoded []byte) []byte {
	if encoded == nil {
		return nil
	}
	return b.Extend(append(b.Data, encoded...))
}

// Extend stores the result of an append to b.Data, and returns the new part.
func (b *Buffer) Extend(data []byte) []byte {
	added := data[len(b.Data):]
	b.Data = data
	return added
}

// NoteTime sets the time of the buffer's records, unless it has one.
func (b *Buffer) NoteTime() {
	if len(b.Times) > 0 {
		return
	}

	now := time.Now()
	b.Millis = now.UnixMilli()
	for _, n := range [...]int64{b.Millis, now.UnixMicro(), now.UnixNano()} {
		b.Times = connectapi.AppendInt(connectapi.AppendNotNull(b.Times), n)
	}
}
