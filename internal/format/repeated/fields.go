package repeated

import (
	"encoding/binary"
	"math/bits"
)

// Fields is like Struct for structs of which only the first fields come again. The sources of the changes that one
// statement has made differ only near their ends, and so does a row before and after most updates.
//
// For each value, call Begin, then Add for each further field, and then End.
type Fields struct {
	from, to []byte
	ends     []fieldEnd
	kept     fieldEnd // how much Begin has found again
	isValid  bool     // End was called after the last Begin
	misses   uint
}

// fieldEnd is where a field ends in both forms of its struct.
type fieldEnd struct{ from, to int }

// Begin returns the fields with which both data and the last struct begin: their number, their length in data, and what
// they were converted into.
func (f *Fields) Begin(data []byte) (count, length int, converted []byte) {
	if f.isValid {
		common := commonPrefix(data, f.from)
		for count = len(f.ends); count > 0 && f.ends[count-1].from > common; {
			count--
		}
	}

	f.ends, f.kept, f.isValid = f.ends[:count], fieldEnd{}, false
	if count > 0 {
		f.kept = f.ends[count-1]
	}

	if f.misses++; count > 1 {
		f.misses = 0
	}
	return count, f.kept.from, f.to[:f.kept.to]
}

// IsWorthIt reports whether Add and End should be called for this value.
func (f *Fields) IsWorthIt() bool {
	return f.misses <= eagerMisses || f.misses%retryInterval < 2
}

// Add notes where the next field ends, counted from the beginning of the struct.
func (f *Fields) Add(from, to int) {
	f.ends = append(f.ends, fieldEnd{from, to})
}

// End keeps the struct in both forms.
func (f *Fields) End(from, to []byte) {
	if f.isValid = len(from) <= maxSize && len(to) <= maxSize; f.isValid {
		f.from = append(f.from[:f.kept.from], from[f.kept.from:]...)
		f.to = append(f.to[:f.kept.to], to[f.kept.to:]...)
	}
}

// commonPrefix returns the number of bytes with which both a and b begin.
func commonPrefix(a, b []byte) int {
	i, size := 0, min(len(a), len(b))
	for ; i+8 <= size; i += 8 {
		if difference := binary.LittleEndian.Uint64(a[i:]) ^ binary.LittleEndian.Uint64(b[i:]); difference != 0 {
			return i + bits.TrailingZeros64(difference)/8
		}
	}

	for i < size && a[i] == b[i] {
		i++
	}
	return i
}
