package columntypes

import (
	"errors"
	"math/big"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

var (
	errNoNumber = errors.New("it is no number")
	errTooLarge = errors.New("it is too large")
	errRounded  = errors.New("it would be rounded")
)

// Number is a finite number. Equal numbers have equal structs.
type Number struct {
	isNegative bool
	digits     string // without zeros at either end, so it is empty for 0
	exponent   int
}

// ParseNumber reads a text such as -12.50 or 1.5E+30.
func ParseNumber(text string) (n Number, err error) {
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		exponent, err := strconv.ParseInt(text[at+1:], 10, 16)
		if err != nil {
			return n, errNoNumber
		}
		text, n.exponent = text[:at], int(exponent)
	}
	if text, n.isNegative = strings.CutPrefix(text, "-"); !n.isNegative {
		text = strings.TrimPrefix(text, "+")
	}

	whole, fraction, _ := strings.Cut(text, ".")
	all := whole + fraction
	if all == "" || strings.Trim(all, "0123456789") != "" {
		return n, errNoNumber
	}

	all = strings.TrimLeft(all, "0")
	if n.digits = strings.TrimRight(all, "0"); n.digits == "" {
		return Number{}, nil
	}
	n.exponent += len(all) - len(n.digits) - len(fraction)
	return n, nil
}

// Digits returns how many digits the number needs before and after its point.
func (n Number) Digits() (whole, fraction int) {
	return max(len(n.digits)+n.exponent, 0), max(-n.exponent, 0)
}

// unscaled returns the number multiplied by 10^scale, if a decimal with a precision and that scale holds it.
func (n Number) unscaled(precision, scale int) (*big.Int, error) {
	switch whole, fraction := n.Digits(); {
	case whole > precision-scale:
		return nil, errTooLarge
	case fraction > scale:
		return nil, errRounded
	}

	const maxSmallDigits = 18
	result, zeros := new(big.Int), n.exponent+scale
	if len(n.digits)+zeros <= maxSmallDigits { // the usual case, which is several times as fast
		var small int64
		for i := range len(n.digits) + zeros {
			if small *= 10; i < len(n.digits) {
				small += int64(n.digits[i] - '0')
			}
		}
		result.SetInt64(small)
	} else {
		result.SetString(n.digits+strings.Repeat("0", zeros), 10)
	}

	if n.isNegative {
		result.Neg(result)
	}
	return result, nil
}

func (t *Type) appendDecimal(dst []byte, text string) ([]byte, error) {
	n, err := ParseNumber(text)
	if err != nil {
		return nil, err
	}

	precision, scale := t.Precision, t.Scale
	if !t.HasScale {
		_, fraction := n.Digits()
		precision, scale = maxPrecision, min(fraction, maxPrecision)
	}
	unscaled, err := n.unscaled(precision, scale)
	switch {
	case err != nil:
		return nil, err
	case t.HasScale:
		return connectapi.AppendUnscaled(dst, unscaled), nil
	}
	return connectapi.AppendBytes(connectapi.AppendInt(dst, int64(scale)), connectapi.AppendUnscaled(nil, unscaled)), nil
}

func (t *Type) appendInteger(dst []byte, text string) ([]byte, error) {
	const maxDigits = 19
	n, err := ParseNumber(text)
	if err != nil {
		return nil, err
	}
	whole, err := n.unscaled(maxDigits, 0)
	if err != nil {
		return nil, err
	}

	value, unusedBits := whole.Int64(), 64-8<<(t.Kind-table.Int8)
	if !whole.IsInt64() || value<<unusedBits>>unusedBits != value {
		return nil, errTooLarge
	}
	return connectapi.AppendInt(dst, value), nil
}

// appendFloat takes a number if the nearest float prints as that number, as it does for 0.1.
func (t *Type) appendFloat(dst []byte, text string) ([]byte, error) {
	bits := bitsOf(t.Kind)
	f, err := strconv.ParseFloat(text, bits)
	if errors.Is(err, strconv.ErrRange) {
		return nil, errTooLarge
	}

	given, givenErr := ParseNumber(text)
	nearest, _ := ParseNumber(strconv.FormatFloat(f, 'e', -1, bits))
	switch {
	case err != nil, givenErr != nil && table.IsFinite(f):
		return nil, errNoNumber
	case given != nearest && table.IsFinite(f):
		return nil, errRounded
	case t.Kind == table.Float32:
		return connectapi.AppendFloat32(dst, float32(f)), nil
	}
	return connectapi.AppendFloat64(dst, f), nil
}
