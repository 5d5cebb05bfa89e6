package index

import (
	"encoding/binary"
	"fmt"
)

// The logs in which a batch can be.
const (
	StoreMain = 0
	StoreCold = 1
)

// Entry says where a record batch is.
type Entry struct {
	Last     int64 // last offset; it is part of the key
	Base     int64
	Store    uint8 // StoreMain or StoreCold
	Position int64 // of the batch's frame in that log
	Size     int   // of the batch
	MaxTime  int64 // the highest timestamp of the queue up to and with this batch
	Count    int32 // number of records; fewer than offsets after compaction
}

// optionalCount is the flag of an entry whose number of records follows. Other flags are reserved.
const optionalCount = 2

// AppendEntry appends the encoded value of an entry to b.
func AppendEntry(b []byte, e *Entry) []byte {
	b = append(b, valueVersion)
	b = binary.AppendUvarint(b, uint64(e.Last-e.Base))
	b = binary.AppendUvarint(b, uint64(e.Store))
	b = binary.AppendUvarint(b, uint64(e.Position))
	b = binary.AppendUvarint(b, uint64(e.Size))
	b = binary.AppendVarint(b, e.MaxTime)

	if int64(e.Count) == e.Last-e.Base+1 {
		return append(b, 0)
	}
	b = append(b, optionalCount)
	return binary.AppendUvarint(b, uint64(e.Count))
}

// DecodeEntry decodes the value of an entry. last is the offset in its key.
func DecodeEntry(last int64, value []byte) (Entry, error) {
	d := newDecoder(value)
	e := Entry{Last: last, Base: last - int64(d.uvarint())}
	store := d.uvarint()
	e.Store = uint8(store)
	e.Position = int64(d.uvarint())
	e.Size = int(d.uvarint())
	e.MaxTime = d.varint()

	flags := d.byte()
	e.Count = int32(e.Last - e.Base + 1)
	if flags&optionalCount != 0 {
		e.Count = int32(d.uvarint())
	}

	switch {
	case store > StoreCold:
		d.fail(fmt.Errorf("log %d is not supported by this version", store))
	case flags&^optionalCount != 0:
		d.fail(fmt.Errorf("optional fields %#x are not supported by this version", flags))
	case e.Base < 0 || e.Base > e.Last || e.Position < 0 || e.Size <= 0:
		d.fail(errInvalid)
	}
	return e, d.finish("a batch entry")
}
