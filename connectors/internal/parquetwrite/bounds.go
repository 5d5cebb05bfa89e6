package parquetwrite

import (
	"bytes"
	"cmp"
	"math"

	"github.com/parquet-go/parquet-go/format"
)

// maxBoundsBytes is the most that both bounds of a chunk may have together. Parquet's Java library has the same limit.
const maxBoundsBytes = 4096

// bounds has the lowest and the highest value of a chunk, in the fields for the type of its leaf.
type bounds struct {
	isSet bool

	lowInteger, highInteger int64
	lowFloat, highFloat     float64 // NaN if any value is
	lowBytes, highBytes     []byte
}

// add takes values into account.
func (b *bounds) add(l *Leaf, v *Values) {
	if v.count() == 0 {
		return
	}
	if !b.isSet {
		*b = bounds{isSet: true, lowInteger: math.MaxInt64, highInteger: math.MinInt64, lowFloat: math.Inf(1), highFloat: math.Inf(-1)}
	}

	switch {
	case l.Type == format.Float, l.Type == format.Double:
		b.addFloats(l, v.Numbers)
	case l.hasNumbers():
		low, high := b.lowInteger, b.highInteger
		for _, n := range v.Numbers {
			low, high = min(low, n), max(high, n)
		}
		b.lowInteger, b.highInteger = low, high
	default:
		b.addBytes(l, v)
	}
}

func (b *bounds) addFloats(l *Leaf, numbers []int64) {
	for _, bits := range numbers {
		f := math.Float64frombits(uint64(bits))
		if l.Type == format.Float {
			f = float64(math.Float32frombits(uint32(bits)))
		}
		b.lowFloat, b.highFloat = min(b.lowFloat, f), max(b.highFloat, f)
	}
}

func (b *bounds) addBytes(l *Leaf, v *Values) {
	low, high := b.lowBytes, b.highBytes
	if low == nil {
		low, high = v.bytesAt(0), v.bytesAt(0)
	}

	compare := bytes.Compare
	if l.isDecimal {
		compare = compareSigned
	}
	for i := range v.Ends {
		if value := v.bytesAt(i); compare(value, low) < 0 {
			low = value
		} else if compare(value, high) > 0 {
			high = value
		}
	}

	// An empty bound must not be nil, which would leave it out. A bound that exceeds the limit is cut, since it is never written.
	keep := func(bound []byte) []byte { return append([]byte{}, bound[:min(len(bound), maxBoundsBytes+1)]...) }
	b.lowBytes, b.highBytes = keep(low), keep(high)
}

// compareSigned compares two numbers of the same length in big-endian two's complement.
func compareSigned(a, b []byte) int {
	return cmp.Or(cmp.Compare(int8(a[0]), int8(b[0])), bytes.Compare(a, b))
}

// setIn sets the bounds in the statistics of a chunk, unless it may have none (I3).
func (b *bounds) setIn(s *format.Statistics, l *Leaf) {
	if !b.isSet || math.IsNaN(b.lowFloat) || len(b.lowBytes)+len(b.highBytes) > maxBoundsBytes {
		return
	}
	if !l.hasNumbers() {
		s.MinValue, s.MaxValue = b.lowBytes, b.highBytes
		return
	}

	// Both zeros are equal, so a bound of zero has to include the other one.
	if b.lowFloat == 0 {
		b.lowFloat = math.Copysign(0, -1)
	}
	if b.highFloat == 0 {
		b.highFloat = 0
	}

	encode := func(integer int64, float float64) []byte {
		switch l.Type {
		case format.Float:
			integer = int64(math.Float32bits(float32(float)))
		case format.Double:
			integer = int64(math.Float64bits(float))
		}
		return l.appendPlain(nil, &Values{Numbers: []int64{integer}})
	}
	s.MinValue, s.MaxValue = encode(b.lowInteger, b.lowFloat), encode(b.highInteger, b.highFloat)
	s.Min, s.Max = s.MinValue, s.MaxValue // for readers that know only the earlier fields, which are right for signed values
}
