package table

import (
	"bytes"
	"math"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/varint"
)

// RowFitter does the work of the [Fitter] of each column for a whole row, as long as no value has to be replaced. That is
// several times as fast.
type RowFitter struct {
	fields []fieldCopy
}

// fieldCopy is the plan for checking and copying the field of one column.
type fieldCopy struct {
	form                 fieldForm
	isOptional, getsMark bool // before and after

	size            int   // of fixedForm
	lowest, highest int64 // of integerForm, and seconds of instantForm: values within these are certain to fit
	usualBytes      int   // of sizedForm: values up to this size are certain to fit

	sizes *sizeTable

	fitter *Fitter
}

// sizeTable has, by the first byte of a value, its size if all values with that byte fit and have that size, and otherwise 0.
type sizeTable [256]uint8

// newSizeTable returns the table for a function of the integer that a byte encodes by itself.
func newSizeTable(sizeOf func(n int) int) *sizeTable {
	t := &sizeTable{}
	for first := range 0x80 {
		t[first] = uint8(sizeOf(first>>1 ^ -(first & 1)))
	}
	return t
}

var (
	noSizes         = &sizeTable{}
	anyIntegerSizes = newSizeTable(func(int) int { return 1 })
	anyBytesSizes   = newSizeTable(func(length int) int { return max(length+1, 0) })
	eightBytesSizes = newSizeTable(func(length int) int {
		if length > 8 {
			return 0
		}
		return max(length+1, 0)
	})
)

type fieldForm uint8

const (
	otherForm fieldForm = iota
	integerForm
	fixedForm
	sizedForm
	instantForm   // a sizedForm with the text of an instant
	plainTextForm // a sizedForm that fits unless it has NUL
)

// The bytes before an optional field.
const nullMark, valueMark = 0, 2

// NewRowFitter returns the fitter for structs that have a field for each of some columns.
func NewRowFitter(columns []*Fitter) *RowFitter {
	r := &RowFitter{}
	for _, f := range columns {
		r.fields = append(r.fields, f.planCopy())
	}
	return r
}

func (f *Fitter) planCopy() fieldCopy {
	t := f.typ
	c := fieldCopy{fitter: f, isOptional: t.Schema.Optional(), getsMark: f.Schema.Optional(), sizes: noSizes}

	switch t.Schema.Type() {
	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64:
		c.form = integerForm
		c.lowest, c.highest = f.usualIntegers()
		if !f.isLimited {
			c.sizes = anyIntegerSizes
		}
	case connectapi.TypeFloat32:
		c.form, c.size = fixedForm, 4
	case connectapi.TypeFloat64:
		c.form, c.size = fixedForm, 8
	case connectapi.TypeString, connectapi.TypeBytes:
		const digitsOfEightBytes = 19
		c.form, c.usualBytes = sizedForm, -1
		switch {
		case !f.isLimited:
			c.usualBytes, c.sizes = math.MaxInt, anyBytesSizes
		case t.Kind == Decimal && t.HasScale && f.limits.MaxWholeDigits >= digitsOfEightBytes-t.Scale:
			c.usualBytes, c.sizes = 8, eightBytesSizes
		case t.Kind == String:
			c.form = plainTextForm
		case t.IsInstantText():
			c.form = instantForm
			c.lowest, c.highest = f.limits.usualTicks(time.Second)
		}
	}
	return c
}

// usualIntegers returns a range in which no value is beyond the limits. It may be empty.
func (f *Fitter) usualIntegers() (lowest, highest int64) {
	switch t, l := f.typ, f.limits; {
	case !f.isLimited:
		return math.MinInt64, math.MaxInt64
	case l.OnlyMicroseconds && t.Unit == time.Nanosecond:
		return 1, 0
	case t.Kind == Time:
		return 0, int64(day/t.Unit) - 1
	case t.Kind.HasDate():
		return l.usualTicks(t.Unit)
	case t.IsUnsigned:
		return 0, math.MaxInt64
	}
	return 1, 0
}

// usualTicks returns a range of times, in a unit since 1970, in which none is beyond the limits. It may be empty.
func (l Limits) usualTicks(unit time.Duration) (lowest, highest int64) {
	first, last := 1678, 2261 // nanoseconds count no others
	if l.MaxYear != 0 {
		first, last = max(first, l.MinYear), min(last, l.MaxYear)
	}
	if first > last {
		return 1, 0
	}

	startOf := func(year int) int64 { return ticksOf(time.Date(year, time.January, 1, 0, 0, 0, 0, time.UTC), unit) }
	return startOf(first), startOf(last+1) - 1
}

// Append appends the struct at the start of data, and returns what follows it there. It reports false, and its other results
// mean nothing, if the row is malformed, has null in its key, or has a value that must be replaced or encoded again.
func (r *RowFitter) Append(dst, data []byte) (_, rest []byte, isUsual bool) {
	copied, at := 0, 0 // the bytes of data between these are yet to be appended
	for i := range r.fields {
		c := &r.fields[i]
		switch {
		case c.isOptional && (at >= len(data) || data[at] != valueMark):
			if at >= len(data) || data[at] != nullMark || !c.getsMark {
				return dst, nil, false
			}
			at++
			continue
		case c.isOptional && c.getsMark:
			at++
		case c.isOptional:
			dst = append(dst, data[copied:at]...)
			at++
			copied = at
		case c.getsMark:
			dst, copied = append(append(dst, data[copied:at]...), valueMark), at
		}

		// Most fields are short, and their first byte tells that they fit.
		if at < len(data) {
			if size := int(c.sizes[data[at]]); size > 0 && at+size <= len(data) {
				at += size
				continue
			}
		}

		size := c.sizeIfUsual(data[at:])
		if size < 0 {
			return dst, nil, false
		}
		at += size
	}
	return append(dst, data[copied:at]...), data[at:], true
}

// sizeIfUsual returns the size of the value at the start of data, which is not null, or -1 if it can't be copied.
func (c *fieldCopy) sizeIfUsual(data []byte) int {
	var start, end int
	switch c.form {
	case integerForm:
		n, size := varint.Read(data)
		if size <= 0 {
			return -1
		}
		if c.lowest <= n && n <= c.highest {
			return size
		}
		end = size

	case sizedForm, instantForm, plainTextForm:
		length, size := varint.Read(data)
		if size <= 0 || length < 0 || length > int64(len(data)-size) {
			return -1
		}
		if start, end = size, size+int(length); int(length) <= c.usualBytes || c.isUsualText(data[start:end]) {
			return end
		}

	case fixedForm:
		if end = c.size; end > len(data) {
			return -1
		}

	default:
		if c.fitter.isRelaxed {
			return -1
		}
		in := connectapi.NewReader(data)
		if in.SkipPresent(c.fitter.typ.Schema); in.Err() != nil {
			return -1
		}
		end = in.Offset()
	}

	if f := c.fitter; f.isLimited && f.limits.AreExceededBy(f.typ, connectapi.NewValue(f.typ.Schema, data[start:end:end])) {
		return -1
	}
	return end
}

// isUsualText reports whether a text is certain to fit.
func (c *fieldCopy) isUsualText(text []byte) bool {
	if c.form == instantForm {
		seconds, nanos, ok := splitUsualTimestamp(text)
		return ok && nanos%1000 == 0 && c.lowest <= seconds && seconds <= c.highest
	}
	return c.form == plainTextForm && bytes.IndexByte(text, 0) < 0
}
