package filereader

import (
	"bytes"
	"encoding/binary"
	"math/big"
	"math/bits"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const (
	maxInt64Digits   = 18 // that always fit
	maxDecimalDigits = 38 // that most targets can store
)

// number is a number as a cell spells it.
type number struct {
	whole, fraction []byte // whole may have marks between its groups of digits
	exponent        []byte // with its E
	wholeDigits     int
	isNegative      bool
}

// groupMarks stand between thousands, besides the point or the comma.
var groupMarks = []string{" ", "'", "\u00a0", "\u202f", "\u2019"}

func countDigits(text []byte) (n int) {
	for n < len(text) && text[n]-'0' <= 9 {
		n++
	}
	return n
}

// parseNumber parses a number whose fraction follows decimalMark.
func parseNumber(text []byte, decimalMark byte) (n number, ok bool) {
	if len(text) == 0 {
		return n, false
	}
	if text[0] == '-' {
		text, n.isNegative = text[1:], true
	} else if text[0]-'0' > 9 {
		text, n.isNegative = bytes.CutPrefix(text, []byte("\u2212"))
	}

	end := countDigits(text)
	n.wholeDigits = end
	for canGroup := end >= 1 && end <= 3 && text[0] != '0'; canGroup && end < len(text); {
		mark := groupMarkSize(text[end:], decimalMark)
		if mark == 0 || countDigits(text[end+mark:]) != 3 {
			break
		}
		end, n.wholeDigits = end+mark+3, n.wholeDigits+3
	}
	n.whole, text = text[:end], text[end:]

	if len(text) > 1 && text[0] == decimalMark {
		if digits := countDigits(text[1:]); digits > 0 {
			n.fraction, text = text[1:1+digits], text[1+digits:]
		}
	}
	if n.exponent = text; len(text) > 0 && (n.isGrouped() || !isExponent(text, len(n.fraction) > 0)) {
		return n, false
	}
	return n, n.wholeDigits+len(n.fraction) > 0
}

// parsePlain is a shortcut for short numbers such as -12.50, without leading zeros. It returns their value without the point,
// and how many digits stand before and after that. whole is 0 for any other text.
func parsePlain(text []byte) (unscaled int64, whole, fraction int) {
	sign := int64(1)
	if len(text) > 0 && text[0] == '-' {
		sign, text = -1, text[1:]
	}
	if len(text) > maxInt64Digits || len(text) > 1 && text[0] == '0' && text[1] != '.' {
		return 0, 0, 0
	}

	whole = len(text)
	for i, c := range text {
		if digit := c - '0'; digit <= 9 {
			unscaled = 10*unscaled + int64(digit)
		} else if c == '.' && fraction == 0 && i < len(text)-1 {
			whole, fraction = i, len(text)-i-1
		} else {
			return 0, 0, 0
		}
	}
	return sign * unscaled, whole, fraction
}

// isNumber reports whether a text is a number with either decimal mark.
func isNumber(text []byte) bool {
	if _, ok := parseNumber(text, '.'); ok {
		return true
	}
	_, ok := parseNumber(text, ',')
	return ok
}

func groupMarkSize(text []byte, decimalMark byte) int {
	if text[0] == '.' || text[0] == ',' {
		if text[0] == decimalMark {
			return 0
		}
		return 1
	}

	for _, mark := range groupMarks {
		if bytes.HasPrefix(text, []byte(mark)) {
			return len(mark)
		}
	}
	return 0
}

// isExponent reports whether a text is like E+05. Without a sign it needs a fraction before it, since 12E3 is rather a code.
func isExponent(text []byte, hasFraction bool) bool {
	if len(text) < 2 || text[0]|0x20 != 'e' {
		return false
	}

	digits, hasSign := text[1:], text[1] == '+' || text[1] == '-'
	if hasSign {
		digits = text[2:]
	}
	return (hasSign || hasFraction) && len(digits) > 0 && len(digits) <= 3 && countDigits(digits) == len(digits)
}

func (n *number) isGrouped() bool { return len(n.whole) > n.wholeDigits }

// hasLeadingZero reports whether the number is like 007, which is rather a code.
func (n *number) hasLeadingZero() bool { return n.wholeDigits > 1 && n.whole[0] == '0' }

// appendDigits appends the number without any marks, and with a fraction of so many digits. It reports whether that is exact.
func (n *number) appendDigits(dst []byte, scale int) (_ []byte, isExact bool) {
	if n.isNegative {
		dst = append(dst, '-')
	}
	dst = append(dst, '0')
	for _, c := range n.whole {
		if c-'0' <= 9 {
			dst = append(dst, c)
		}
	}

	kept := min(len(n.fraction), scale)
	dst = append(dst, n.fraction[:kept]...)
	for range scale - kept {
		dst = append(dst, '0')
	}
	return dst, len(n.exponent) == 0 && len(bytes.TrimRight(n.fraction[kept:], "0")) == 0
}

func (n *number) int64(bits int) (int64, bool) {
	var buffer [32]byte
	digits, isExact := n.appendDigits(buffer[:0], 0)
	value, err := strconv.ParseInt(string(digits), 10, bits)
	return value, isExact && err == nil
}

func (n *number) float64(bits int) (float64, bool) {
	var buffer [32]byte
	digits, _ := n.appendDigits(buffer[:0], 0)
	digits = append(append(append(digits, '.'), n.fraction...), n.exponent...)
	value, err := strconv.ParseFloat(string(digits), bits)
	return value, err == nil
}

// appendDecimal appends the number as a field with the schema of a decimal.
func (n *number) appendDecimal(dst []byte, scale int) (_ []byte, isExact bool) {
	if n.wholeDigits > connectapi.MaxUnscaledBytes {
		return dst, false
	}

	var buffer [32]byte
	digits, isExact := n.appendDigits(buffer[:0], scale)
	if n.wholeDigits+scale <= maxInt64Digits {
		var unscaled int64
		for _, c := range digits {
			if c != '-' {
				unscaled = 10*unscaled + int64(c-'0')
			}
		}
		if n.isNegative {
			unscaled = -unscaled
		}
		return appendUnscaled(dst, unscaled), isExact
	}
	unscaled, _ := new(big.Int).SetString(string(digits), 10)
	return connectapi.AppendBytes(dst, connectapi.AppendUnscaled(nil, unscaled)), isExact
}

// appendUnscaled appends a decimal field without allocating.
func appendUnscaled(dst []byte, unscaled int64) []byte {
	return connectapi.AppendBytes(dst, twosComplement(new([8]byte), unscaled))
}

// twosComplement returns the shortest big-endian form of a number, in the memory of buffer.
func twosComplement(buffer *[8]byte, n int64) []byte {
	binary.BigEndian.PutUint64(buffer[:], uint64(n))
	return buffer[7-bits.Len64(uint64(n^n>>63))/8:]
}
