package values

import (
	"slices"

	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

// A stored decimal consists of big-endian groups of nine digits. The first group of the whole part and the last group
// of the fraction may be shorter. The first bit is inverted, and in a negative number all bits are inverted again.

const groupDigits = 9

// groupSizes contains the size of a group, by the number of its digits.
var groupSizes = [groupDigits + 1]int{0, 1, 1, 2, 2, 3, 3, 4, 4, 4}

var powersOfTen = [groupDigits + 1]uint32{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9}

func decimalSize(precision, scale int) (size uint64, isValid bool) {
	if precision == 0 || scale > precision {
		return 0, false
	}

	sizeOf := func(digits int) int { return digits/groupDigits*4 + groupSizes[digits%groupDigits] }
	return uint64(sizeOf(precision-scale) + sizeOf(scale)), true
}

// storedDecimalDecoder returns a decoder that is not safe for concurrent use.
func (c *column) storedDecimalDecoder(precision int) decoder {
	if c.modes.decimal == types.DecimalPrecise && precision <= 2*groupDigits {
		return smallDecimalDecoder(precision, c.digits)
	}

	var text []byte
	return func(dst, raw []byte) (_ []byte, err error) {
		if text, err = appendDecimalText(text[:0], raw, precision, c.digits); err != nil {
			return nil, err
		}
		return c.modes.decimal.Append(dst, text)
	}
}

// smallDecimalDecoder returns a faster decoder for precise decimals that fit an int64.
func smallDecimalDecoder(precision, scale int) decoder {
	whole := precision - scale
	fullGroups := slices.Repeat([]int{groupDigits}, whole/groupDigits+scale/groupDigits)
	layout := slices.Concat([]int{whole % groupDigits}, fullGroups, []int{scale % groupDigits})

	return func(dst, raw []byte) ([]byte, error) {
		groups, sign := digitGroups{rest: raw, firstMask: 0x80}, int64(1)
		if raw[0] < 0x80 {
			groups.mask, sign = 0xff, -1
		}

		var unscaled int64
		for _, digits := range layout {
			unscaled = unscaled*int64(powersOfTen[digits]) + int64(groups.next(digits))
		}
		return types.AppendSmallDecimal(dst, sign*unscaled), groups.err
	}
}

// appendDecimalText appends a stored decimal as text. raw must have the size that decimalSize returns.
func appendDecimalText(dst, raw []byte, precision, scale int) ([]byte, error) {
	groups := digitGroups{rest: raw, firstMask: 0x80}
	if raw[0] < 0x80 {
		groups.mask = 0xff
		dst = append(dst, '-')
	}

	start := len(dst)
	for left := precision - scale; left > 0; {
		digits := (left-1)%groupDigits + 1
		left -= digits

		group := groups.next(digits)
		for len(dst) == start && digits > 0 && group < powersOfTen[digits-1] { // no leading zeros
			digits--
		}
		dst = appendDigits(dst, group, digits)
	}
	if len(dst) == start {
		dst = append(dst, '0')
	}

	if scale > 0 {
		dst = append(dst, '.')
	}
	for left := scale; left > 0; left -= groupDigits {
		digits := min(left, groupDigits)
		dst = appendDigits(dst, groups.next(digits), digits)
	}
	return dst, groups.err
}

// digitGroups reads the groups of a stored decimal.
type digitGroups struct {
	rest      []byte
	mask      byte // the bits to invert in all bytes
	firstMask byte // the bits to invert in the next byte only
	err       error
}

func (g *digitGroups) next(digits int) uint32 {
	var group uint32
	for _, b := range g.rest[:groupSizes[digits]] {
		group = group<<8 | uint32(b^g.mask^g.firstMask)
		g.firstMask = 0
	}
	g.rest = g.rest[groupSizes[digits]:]

	if group >= powersOfTen[digits] {
		g.err = errMalformed
	}
	return group
}

func appendDigits(dst []byte, n uint32, count int) []byte {
	start := len(dst)
	dst = slices.Grow(dst, count)[:start+count]
	for i := len(dst) - 1; i >= start; i-- {
		dst[i], n = '0'+byte(n%10), n/10
	}
	return dst
}
