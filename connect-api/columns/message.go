package columns

import (
	"errors"
	"slices"
	"unicode/utf8"
	"unsafe"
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

// AppendMessage appends the batch for [Batch.Decode]. It aligns the vectors to the start of dst.
func (b *Batch) AppendMessage(dst []byte) []byte {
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

// Decode replaces the batch by the one in a message, which it checks. The vectors are valid as long as the message is (I3).
func (b *Batch) Decode(message []byte) error {
	b.Rows, b.Vectors = 0, b.Vectors[:0]
	if len(message) == 0 || int(message[0]) >= len(message) {
		return errMalformed
	}

	r := messageReader{rest: b.align(message[1+int(message[0]):])}
	rows, count := r.word(), r.word()
	if count == 0 {
		return errMalformed
	}

	for range count {
		form := r.word()
		v := Vector{Form: Form(form), Validity: r.buffer()}
		if v.Form.HasNumbers() {
			v.Numbers = numbersIn[int64](r.buffer())
		} else {
			v.Offsets, v.Data = numbersIn[int32](r.buffer()), r.buffer()
		}

		isKnown := int64(Bool) <= form && form <= int64(Encoded)
		if r.isCut || !isKnown || rows < 0 || int64(v.Len()) != rows || !v.isWellFormed() {
			return errMalformed
		}
		b.Vectors = append(b.Vectors, v)
	}
	if r.isCut || len(r.rest) > 0 || count < 0 {
		return errMalformed
	}

	b.Rows = int(rows)
	return nil
}

// align returns data, or a copy if it does not begin at the boundary of a word. That happens if it has come through a socket.
func (b *Batch) align(data []byte) []byte {
	if uintptr(unsafe.Pointer(unsafe.SliceData(data)))%wordBytes == 0 {
		return data
	}

	words := (len(data) + wordBytes - 1) / wordBytes
	b.aligned = slices.Grow(b.aligned[:0], words)[:words]
	return append(bytesOf(b.aligned)[:0], data...)
}

// isWellFormed reports whether the offsets lie within the data, nulls are empty, and texts are UTF-8. Those are valid if their
// concatenation is, and none begins within a character.
func (v *Vector) isWellFormed() bool {
	if v.Form.HasNumbers() {
		return true
	}
	if v.Offsets[0] != 0 || int(v.Offsets[len(v.Offsets)-1]) != len(v.Data) {
		return false
	}

	isText, start := v.Form == Text, int32(0)
	for row, end := range v.Offsets[1:] {
		if end < start || end > start && v.IsNull(row) || isText && int(end) < len(v.Data) && !utf8.RuneStart(v.Data[end]) {
			return false
		}
		start = end
	}
	return !isText || utf8.Valid(v.Data)
}
