package connectapi

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
)

// Reader reads the parts of an encoded value, one after the other. Only Decode and Text allocate memory.
//
// After the first error, all methods return zero values, and Err returns the error. So it can be checked once
// at the end. A copy of a Reader continues at the same place.
type Reader struct {
	buf           []byte
	off           int
	err           error
	emptyValues   int // see countEmptyValues
	decodedValues int // see Decode
}

// NewReader returns a reader for an encoded value, or for a part of one. A whole value of type string or
// bytes has no parts: its encoding is the value itself.
func NewReader(encoded []byte) Reader {
	return Reader{buf: encoded}
}

// Reset makes the reader read another value.
func (r *Reader) Reset(encoded []byte) {
	*r = Reader{buf: encoded}
}

// Err returns the first error.
func (r *Reader) Err() error {
	return r.err
}

// Offset returns the number of bytes that were read.
func (r *Reader) Offset() int {
	return r.off
}

// Len returns the number of bytes that are left.
func (r *Reader) Len() int {
	return len(r.buf) - r.off
}

// Rest returns the bytes that are left.
func (r *Reader) Rest() []byte {
	return r.buf[r.off:]
}

func (r *Reader) fail(problem string) {
	if r.err == nil {
		r.err = &ValueError{Problem: fmt.Sprintf("%s at byte %d of %d", problem, r.off, len(r.buf))}
	}
}

// expectEnd fails if there are bytes left.
func (r *Reader) expectEnd() {
	if r.err == nil && r.Len() > 0 {
		r.fail(fmt.Sprintf("%d bytes too many", r.Len()))
	}
}

// Uvarint reads an unsigned integer.
func (r *Reader) Uvarint() uint64 {
	if r.err != nil {
		return 0
	}
	if r.off < len(r.buf) && r.buf[r.off] < 0x80 { // most have one byte
		r.off++
		return uint64(r.buf[r.off-1])
	}
	u, n := binary.Uvarint(r.buf[r.off:])
	if n <= 0 {
		r.fail("cut or overlong number")
		return 0
	}
	r.off += n
	return u
}

// Int reads an integer of any size.
func (r *Reader) Int() int64 {
	u := r.Uvarint()
	return int64(u>>1) ^ -int64(u&1)
}

// next reads n bytes.
func (r *Reader) next(n int) []byte {
	if r.err != nil {
		return nil
	}
	if n < 0 || n > len(r.buf)-r.off {
		r.fail(fmt.Sprintf("%d bytes wanted, %d left", n, len(r.buf)-r.off))
		return nil
	}
	r.off += n
	return r.buf[r.off-n : r.off : r.off]
}

// Advance skips n bytes.
func (r *Reader) Advance(n int) {
	r.next(n)
}

// Float32 reads a float32.
func (r *Reader) Float32() float32 {
	b := r.next(4)
	if b == nil {
		return 0
	}
	return math.Float32frombits(binary.LittleEndian.Uint32(b))
}

// Float64 reads a float64.
func (r *Reader) Float64() float64 {
	b := r.next(8)
	if b == nil {
		return 0
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(b))
}

// Bool reads a boolean.
func (r *Reader) Bool() bool {
	b := r.next(1)
	if b == nil {
		return false
	}
	if b[0] > 1 {
		r.fail("a boolean that is neither 0 nor 1")
	}
	return b[0] == 1
}

// Bytes reads a string or bytes. The result refers to the memory of the value (I5).
func (r *Reader) Bytes() []byte {
	// Most lengths have one byte. Its highest bit says that more follow, and its lowest that the number is negative.
	if rest := r.buf[r.off:]; r.err == nil && len(rest) > 0 && rest[0]&0x81 == 0 {
		if end := 1 + int(rest[0]>>1); end <= len(rest) {
			r.off += end
			return rest[1:end:end]
		}
	}

	n := r.Int()
	if n < 0 || n > int64(r.Len()) {
		r.fail(fmt.Sprintf("a length of %d with %d bytes left", n, r.Len()))
		return nil
	}
	return r.next(int(n))
}

// Unscaled reads the bytes of a decimal. It fails for one that is too large; see [CheckUnscaled].
func (r *Reader) Unscaled() []byte {
	unscaled := r.Bytes()
	if err := CheckUnscaled(unscaled); err != nil {
		r.fail(err.Error())
		return nil
	}
	return unscaled
}

// Text reads a string.
func (r *Reader) Text() string {
	return string(r.Bytes())
}

// Blob reads a key, a value or a name, as a row contains it. Nil is null.
func (r *Reader) Blob() []byte {
	n := r.Uvarint()
	if n == 0 || r.err != nil {
		return nil
	}
	if n-1 > uint64(r.Len()) {
		r.fail(fmt.Sprintf("a length of %d with %d bytes left", n-1, r.Len()))
		return nil
	}
	return r.next(int(n - 1))
}

// row reads a row of a batch, and returns it without the length that precedes it.
func (r *Reader) row() []byte {
	n := r.Uvarint()
	if r.err == nil && n > uint64(r.Len()) {
		r.fail(fmt.Sprintf("a row of %d bytes with %d left", n, r.Len()))
	}
	return r.next(int(n))
}

// SkipRow skips a row of a batch.
func (r *Reader) SkipRow() {
	r.row()
}

// Union reads the marker before a value whose schema is optional. It returns false if the value is null.
func (r *Reader) Union() bool {
	if r.err == nil && r.off < len(r.buf) {
		if marker := r.buf[r.off]; marker == nullMarker || marker == notNullMarker {
			r.off++
			return marker == notNullMarker
		}
	}

	switch n := r.Int(); n {
	case 0:
		return false
	case 1:
		return r.err == nil
	default:
		r.fail(fmt.Sprintf("union index %d, only 0 and 1 exist,", n))
		return false
	}
}

// maxEmptyValues bounds the structs without fields in a value. They take no bytes, so a few bytes could stand for
// any number of them. An element of an array counts twice: with its block, and when it is decoded. So a value may
// contain half as many.
const maxEmptyValues = 1 << 17

// countEmptyValues counts values that take no bytes.
func (r *Reader) countEmptyValues(n int64) {
	if n > int64(maxEmptyValues-r.emptyValues) {
		r.fail(fmt.Sprintf("more than %d structs without fields", maxEmptyValues/2))
		return
	}
	r.emptyValues += int(n)
}

// Block reads the number of elements in the next block of an array, or of entries in that of a map. It
// returns 0 at the end.
func (r *Reader) Block(s *Schema) int {
	count, _ := r.readBlock(s)
	return count
}

// readBlock also returns the size of the block in bytes, or -1 if the writer has not given it. It fails if
// the rest of the value is too short for so many elements, so that callers can allocate memory for them (I2).
func (r *Reader) readBlock(s *Schema) (count, size int) {
	count64, size64 := r.Int(), int64(-1)
	if count64 < 0 { // a negative count is followed by the size
		if count64 == math.MinInt64 {
			r.fail("an impossible block count")
			return 0, 0
		}
		count64, size64 = -count64, r.Int()
		if size64 < 0 || size64 > int64(r.Len()) {
			r.fail(fmt.Sprintf("a block of %d bytes with %d left", size64, r.Len()))
			return 0, 0
		}
	}
	if r.err != nil {
		return 0, 0
	}

	minSize := s.minElementSize()
	if minSize == 0 {
		r.countEmptyValues(count64)
	} else if count64 > int64(r.Len()/minSize) {
		r.fail(fmt.Sprintf("a block of %d elements with %d bytes left", count64, r.Len()))
	}
	if r.err != nil {
		return 0, 0
	}
	return int(count64), int(size64)
}

// Value reads a value that is part of another one, without decoding it. The result refers to the same memory (I5).
func (r *Reader) Value(s *Schema) Value {
	if s.optional && !r.Union() {
		return Value{schema: s}
	}

	var data []byte
	switch start := r.off; s.typ {
	case TypeString, TypeBytes:
		data = r.Bytes() // without the length, since it is a whole value now
	case TypeInt32, TypeInt64: // the most frequent ones
		r.skipInt()
		data = r.buf[start:r.off:r.off]
	default:
		r.SkipPresent(s)
		data = r.buf[start:r.off:r.off]
	}
	if r.err != nil {
		return Value{schema: s}
	}
	return Value{s, data}
}

// skipInt skips an integer. Of up to eight bytes, it only looks for the first one without the bit that says that more follow.
func (r *Reader) skipInt() {
	if rest := r.buf[r.off:]; r.err == nil && len(rest) >= 8 {
		if ends := ^binary.LittleEndian.Uint64(rest) & 0x8080808080808080; ends != 0 {
			r.off += bits.TrailingZeros64(ends)/8 + 1
			return
		}
	}
	r.Uvarint()
}
