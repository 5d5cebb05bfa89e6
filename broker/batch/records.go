package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// Header is a header of a record.
type Header struct {
	Key   string
	Value []byte // nil: null
}

// Record is a whole record.
type Record struct {
	Time       int64  // Unix ms
	Key, Value []byte // nil: null
	Headers    []Header
}

// Records returns all records of a batch. Only tests call it, also those of other packages. It
// fails if compressed records need more than limit bytes when they are decompressed. The error is an *Error.
func (b Batch) Records(limit int64) ([]Record, error) {
	var records []Record
	err := b.EachRaw(limit, func(r Raw) error {
		clone := r.Clone()
		record, err := clone.Record()
		if err != nil {
			return &Error{CodeCorruptMessage, len(records), err.Error()}
		}

		records = append(records, record)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return records, nil
}

// Raw is a record whose fields are not copied: they point into the bytes of its batch, or into the decompressed ones.
type Raw struct {
	Delta      int32  // offset minus the batch's base offset
	Time       int64  // Unix ms
	Key, Value []byte // nil: null

	timeDelta int64
	headers   []byte // encoded, with their number first
}

// EachRaw calls f for each record in order. It holds all decompressed records in memory, and fails if they need more
// than limit bytes. An error of f is returned as it is; any other one is an *Error.
func (b Batch) EachRaw(limit int64, f func(Raw) error) error {
	records, err := b.decompressed(limit)
	if err != nil {
		return err
	}

	for i := range int(b.Count()) {
		size, n := binary.Varint(records)
		if n <= 0 || size < minRecordSize || size > int64(len(records)-n) {
			return &Error{CodeCorruptMessage, i, "its length is not valid"}
		}
		r, err := b.decodeRaw(records[n : n+int(size)])
		if err != nil {
			return &Error{CodeCorruptMessage, i, err.Error()}
		}
		if err := f(r); err != nil {
			return err
		}
		records = records[n+int(size):]
	}
	if len(records) > 0 {
		return refuse(CodeInvalidRecord, "bytes follow its last record")
	}
	return nil
}

// Uncompressed returns a batch with the same records and no compression, for those who read it many times. Its checksum does
// not hold. It returns an error if the records have more than limit bytes.
func (b Batch) Uncompressed(limit int64) (Batch, error) {
	records, err := b.decompressed(limit)
	if err != nil {
		return nil, err
	}

	plain := append(b[:HeaderSize:HeaderSize], records...)
	if len(records) > 0 { // otherwise it shares its header with b
		binary.BigEndian.PutUint16(plain[offsetAttributes:], uint16(b.Attributes()&^CodecMask))
		binary.BigEndian.PutUint32(plain[offsetLength:], uint32(len(plain)-lengthStart))
	}
	return plain, nil
}

// decompressed returns the bytes of all records. They are a part of b if it is not compressed.
func (b Batch) decompressed(limit int64) ([]byte, error) {
	records := []byte(b[HeaderSize:])
	if b.Codec() == None || len(records) == 0 {
		return records, nil
	}

	d, err := decompress(b.Codec(), records)
	if err != nil {
		return nil, refuse(CodeCorruptMessage, "decompressing %s: %v", b.Codec(), err)
	}
	defer d.close()
	records, err = io.ReadAll(io.LimitReader(d.reader(), limit+1))
	if err != nil {
		return nil, refuse(CodeCorruptMessage, "decompressing %s: %v", b.Codec(), err)
	}
	if int64(len(records)) > limit {
		return nil, refuse(CodeMessageTooLarge, "it decompresses to more than %d bytes", limit)
	}
	return records, nil
}

var errInvalidField = errors.New("one of its fields is not valid")

// decodeRaw decodes a record. p begins after the record's length.
func (b Batch) decodeRaw(p []byte) (Raw, error) {
	d := fieldDecoder{b: p[1:]} // the first byte has the attributes, which are unused
	timeDelta, offsetDelta := d.varint(), d.varint()
	key, value := d.bytes(), d.bytes()
	if d.failed || offsetDelta < 0 || offsetDelta > math.MaxInt32 || len(d.b) == 0 {
		return Raw{}, errInvalidField
	}

	r := Raw{
		Delta:     int32(offsetDelta),
		Time:      b.BaseTime() + timeDelta,
		Key:       key,
		Value:     value,
		timeDelta: timeDelta,
		headers:   d.b,
	}
	if b.AppendTime() {
		r.Time = b.MaxTime()
	}
	return r, nil
}

// decodeHeaders decodes the headers of a record, which begin with their number. Their values point into p.
func decodeHeaders(p []byte) ([]Header, error) {
	d := fieldDecoder{b: p}
	count := d.varint()
	if count < 0 {
		return nil, errInvalidField
	}

	var headers []Header
	if count > 0 {
		headers = make([]Header, 0, min(count, int64(len(p)/2)))
	}
	for ; count > 0 && !d.failed; count-- {
		key, value := d.bytes(), d.bytes()
		if key == nil {
			return nil, fmt.Errorf("a header's key: %w", errInvalidField)
		}
		headers = append(headers, Header{Key: string(key), Value: value})
	}

	if d.failed || len(d.b) > 0 {
		return nil, errInvalidField
	}
	return headers, nil
}

// fieldDecoder reads the fields of a record one after the other.
type fieldDecoder struct {
	b      []byte // what was not read yet
	failed bool   // one of the fields was invalid
}

func (d *fieldDecoder) varint() int64 {
	v, n := binary.Varint(d.b)
	if n <= 0 {
		d.failed, d.b = true, nil
		return 0
	}
	d.b = d.b[n:]
	return v
}

// bytes reads a length and as many bytes. It returns nil for null.
func (d *fieldDecoder) bytes() []byte {
	n := d.varint()
	if d.failed || n < -1 || n > int64(len(d.b)) {
		d.failed = true
		return nil
	}
	if n == -1 {
		return nil
	}
	b := d.b[:n:n]
	d.b = d.b[n:]
	return b
}
