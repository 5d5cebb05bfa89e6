package index

import "encoding/binary"

// Aborted is an aborted transaction of a queue. The offset of its marker is also in the key.
type Aborted struct {
	Producer int64
	First    int64 // offset of its first record
	Last     int64 // offset of its marker
	Stable   int64 // last stable offset right after the marker; all later entries begin there or above
}

// AppendAborted appends the encoded transaction to b.
func AppendAborted(b []byte, a *Aborted) []byte {
	b = append(b, valueVersion)
	b = binary.AppendUvarint(b, uint64(a.Producer))
	b = binary.AppendUvarint(b, uint64(a.First))
	b = binary.AppendUvarint(b, uint64(a.Last))
	return binary.AppendUvarint(b, uint64(a.Stable))
}

// DecodeAborted decodes an aborted transaction.
func DecodeAborted(value []byte) (Aborted, error) {
	d := newDecoder(value)
	a := Aborted{
		Producer: int64(d.uvarint()),
		First:    int64(d.uvarint()),
		Last:     int64(d.uvarint()),
		Stable:   int64(d.uvarint()),
	}
	if a.Producer < 0 || a.First < 0 || a.Last < a.First || a.Stable < 0 {
		d.fail(errInvalid)
	}
	return a, d.finish("an aborted transaction")
}

// AppendOpen appends the encoded value of an open transaction, its producer id, to b.
func AppendOpen(b []byte, producer int64) []byte {
	return binary.AppendUvarint(append(b, valueVersion), uint64(producer))
}

// DecodeOpen returns the producer id of an open transaction.
func DecodeOpen(value []byte) (producer int64, err error) {
	d := newDecoder(value)
	producer = int64(d.uvarint())
	if producer < 0 {
		d.fail(errInvalid)
	}
	return producer, d.finish("an open transaction")
}
