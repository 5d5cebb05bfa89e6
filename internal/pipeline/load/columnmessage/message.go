// Package columnmessage encodes the batches of package columns, which the reader of a load sends to its writers.
package columnmessage

import (
	"errors"
	"slices"
	"unicode/utf8"
	"unsafe"

	"github.com/penstockio/penstock/connect-api/columns"
)

// A message is a sequence of 64-bit words and of buffers that are padded to whole words, in the byte order of the machine. It never
// leaves that machine. docs/internals/formats/loads.md describes it.

const wordBytes = 8

func bytesOf[Number int32 | int64](numbers []Number) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(numbers))), len(numbers)*int(unsafe.Sizeof(Number(0))))
}

func numbersIn[Number int32 | int64](data []byte) []Number {
	if len(data) == 0 {
		return nil
	}
	return unsafe.Slice((*Number)(unsafe.Pointer(&data[0])), len(data)/int(unsafe.Sizeof(Number(0))))
}

func paddingAfter(size int) int { return -size & (wordBytes - 1) }

// Append appends a batch for [Decoder.Decode]. It aligns the vectors to the start of dst.
func Append(dst []byte, b *columns.Batch) []byte {
	var zeros [wordBytes]byte
	padding := paddingAfter(len(dst) + 1)
	dst = append(append(dst, byte(padding)), zeros[:padding]...)

	appendWords := func(words ...int64) { dst = append(dst, bytesOf(words)...) }
	appendBuffer := func(buffer []byte) {
		appendWords(int64(len(buffer)))
		dst = append(append(dst, buffer...), zeros[:paddingAfter(len(buffer))]...)
	}

	appendWords(int64(b.Rows), int64(len(b.Vectors)))
	for i := range b.Vectors {
		v := &b.Vectors[i]
		appendWords(int64(v.Form))
		if appendBuffer(v.Validity); v.Form.HasNumbers() {
			appendBuffer(bytesOf(v.Numbers))
		} else {
			appendBuffer(bytesOf(v.Offsets))
			appendBuffer(v.Data)
		}
	}
	return dst
}

var errMalformed = errors.New("the vectors of a load are malformed")

// messageReader takes the parts of a message. If there are too few bytes, it sets isCut and returns nothing.
type messageReader struct {
	rest  []byte
	isCut bool
}

func (r *messageReader) take(size int64) []byte {
	if size < 0 || size > int64(len(r.rest)) {
		r.isCut = true
		return nil
	}

	taken := r.rest[:size:size]
	r.rest = r.rest[size:]
	return taken
}

func (r *messageReader) word() int64 {
	if words := numbersIn[int64](r.take(wordBytes)); words != nil {
		return words[0]
	}
	return 0
}

func (r *messageReader) buffer() []byte {
	buffer := r.take(r.word())
	r.take(int64(paddingAfter(len(buffer))))
	return buffer
}

// Decoder holds the batch of the last message that it has decoded.
type Decoder struct {
	columns.Batch
	aligned []int64 // see align
}

// Decode replaces the batch by the one in a message, which it checks. The vectors are valid as long as the message is.
func (d *Decoder) Decode(message []byte) error {
	d.Rows, d.Vectors = 0, d.Vectors[:0]
	if len(message) == 0 || int(message[0]) >= len(message) {
		return errMalformed
	}

	r := messageReader{rest: d.align(message[1+int(message[0]):])}
	rows, count := r.word(), r.word()
	if count == 0 {
		return errMalformed
	}

	for range count {
		form := r.word()
		v := columns.Vector{Form: columns.Form(form), Validity: r.buffer()}
		if v.Form.HasNumbers() {
			v.Numbers = numbersIn[int64](r.buffer())
		} else {
			v.Offsets, v.Data = numbersIn[int32](r.buffer()), r.buffer()
		}

		isKnown := int64(columns.Bool) <= form && form <= int64(columns.Encoded)
		if r.isCut || !isKnown || rows < 0 || int64(v.Len()) != rows || !isWellFormed(&v) {
			return errMalformed
		}
		d.Vectors = append(d.Vectors, v)
	}
	if r.isCut || len(r.rest) > 0 || count < 0 {
		return errMalformed
	}

	d.Rows = int(rows)
	return nil
}

// align returns data, or a copy if it does not begin at the boundary of a word. That happens if it has come through a socket.
func (d *Decoder) align(data []byte) []byte {
	if uintptr(unsafe.Pointer(unsafe.SliceData(data)))%wordBytes == 0 {
		return data
	}

	words := (len(data) + wordBytes - 1) / wordBytes
	d.aligned = slices.Grow(d.aligned[:0], words)[:words]
	return append(bytesOf(d.aligned)[:0], data...)
}

// isWellFormed reports whether the offsets lie within the data, nulls are empty, and texts are UTF-8. Those are valid if their
// concatenation is, and none begins within a character.
func isWellFormed(v *columns.Vector) bool {
	if v.Form.HasNumbers() {
		return true
	}
	if v.Offsets[0] != 0 || int(v.Offsets[len(v.Offsets)-1]) != len(v.Data) {
		return false
	}

	isText, start := v.Form == columns.Text, int32(0)
	for row, end := range v.Offsets[1:] {
		if end < start || end > start && v.IsNull(row) || isText && int(end) < len(v.Data) && !utf8.RuneStart(v.Data[end]) {
			return false
		}
		start = end
	}
	return !isText || utf8.Valid(v.Data)
}
