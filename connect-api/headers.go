package connectapi

import "encoding/binary"

// Headers are the headers of a record. They are decoded when they are asked for.
type Headers struct {
	count   int
	encoded []byte

	// schemas is the directory of the batch that contains the record. It is nil for headers that this process has made,
	// which All therefore returns without schemas.
	schemas *Directory
}

// Header is a header of a record.
type Header struct {
	Name  string
	Value Value
}

// Len returns the number of headers.
func (h Headers) Len() int {
	return h.count
}

// All returns the headers in their order.
func (h Headers) All() func(yield func(Header) bool) {
	return func(yield func(Header) bool) {
		r := NewReader(h.encoded)
		for range h.count {
			name, schemaID, value := r.Blob(), r.Uvarint(), r.Blob()
			if r.err != nil {
				return // impossible for a row that was received, since Rows has checked it
			}
			var schema *Schema
			if h.schemas != nil {
				schema, _ = h.schemas.Schema(uint32(schemaID))
			}
			if !yield(Header{string(name), Value{schema, value}}) {
				return
			}
		}
	}
}

// Get returns the last header with the name.
func (h Headers) Get(name string) (v Value, ok bool) {
	r := NewReader(h.encoded) // All would allocate each name
	for range h.count {
		found, schemaID, value := r.Blob(), r.Uvarint(), r.Blob()
		if r.err != nil || string(found) != name {
			continue
		}

		v, ok = Value{data: value}, true
		if h.schemas != nil {
			v.schema, _ = h.schemas.Schema(uint32(schemaID))
		}
	}
	return v, ok
}

// AppendHeader returns h with another header. The catalog must be that of the batch to which the record is added. h must
// be the zero value or the result of AppendHeader: the headers of a received record use other ids for schemas.
func (h Headers) AppendHeader(c *Catalog, name string, v Value) Headers {
	h.encoded = appendHeader(h.encoded, name, c.Schema(v.schema), v.data)
	h.count++
	return h
}

func appendHeader(dst []byte, name string, schemaID uint32, value []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(name))+1)
	dst = append(dst, name...)
	dst = binary.AppendUvarint(dst, uint64(schemaID))
	return AppendBlob(dst, value)
}
