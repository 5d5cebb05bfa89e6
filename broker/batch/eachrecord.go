package batch

import "iter"

// Headers returns the names and the values of the record's headers. Nothing is copied.
func (r *Raw) Headers() iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		d := fieldDecoder{b: r.headers}
		for count := d.varint(); count > 0; count-- {
			if name, value := d.bytes(), d.bytes(); d.failed || !yield(name, value) {
				return
			}
		}
	}
}

// Header returns the value of the record's last header with a name, and whether there is one. Nothing is copied.
func (r *Raw) Header(name string) (value []byte, exists bool) {
	for key, v := range r.Headers() {
		if string(key) == name {
			value, exists = v, true
		}
	}
	return value, exists
}

// Size returns how many bytes the key, the value and the headers of the record have together.
func (r *Raw) Size() int { return len(r.Key) + len(r.Value) + len(r.headers) }

// Clone returns a copy of the record that shares no memory with its batch.
func (r *Raw) Clone() Raw {
	buffer := make([]byte, 0, r.Size())
	keep := func(field []byte) []byte {
		if field == nil {
			return nil
		}
		buffer = append(buffer, field...)
		return buffer[len(buffer)-len(field) : len(buffer) : len(buffer)]
	}

	clone := *r
	clone.Key, clone.Value, clone.headers = keep(r.Key), keep(r.Value), keep(r.headers)
	return clone
}

// Record returns the record with its headers decoded. Only the names of the headers are copied.
func (r *Raw) Record() (Record, error) {
	headers, err := decodeHeaders(r.headers)
	return Record{Time: r.Time, Key: r.Key, Value: r.Value, Headers: headers}, err
}

// EachRecord is like EachRaw, but decodes the headers, and gives the offset of each record.
func (b Batch) EachRecord(limit int64, f func(offset int64, r Record) error) error {
	return b.EachRaw(limit, func(raw Raw) error {
		r, err := raw.Record()
		if err != nil {
			return &Error{CodeCorruptMessage, int(raw.Delta), err.Error()}
		}
		return f(b.BaseOffset()+int64(raw.Delta), r)
	})
}
