package documents

import (
	"math"
	"math/big"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// sum adds numbers without rounding. So its result does not depend on the order of the rows, and a document is the same whenever it
// is read, which verify relies on.
type sum struct {
	count int64

	unscaled big.Int // of integers and decimals
	scale    int
	term     big.Int // reused

	floats    big.Float // of finite floats
	floatTerm big.Float // reused
	notFinite float64   // the sum of NaN and the infinities, or 0
}

// floatSumBits is enough for the exact sum of 2^64 doubles.
const floatSumBits = 1024 + 1074 + 64

// add adds a value that is not null. A boolean counts as 0 or 1.
func (s *sum) add(t *table.Type, v connectapi.Value) error {
	s.count++
	switch t.Kind {
	case table.Float32, table.Float64:
		f, err := v.Float64()
		if table.IsFinite(f) {
			s.floats.SetPrec(floatSumBits).Add(&s.floats, s.floatTerm.SetFloat64(f))
		} else {
			s.notFinite += f
		}
		return err

	case table.Decimal:
		unscaled, scale, err := t.Unscaled(v)
		if n, isSmall := table.SmallUnscaled(unscaled); isSmall {
			s.addScaled(s.term.SetInt64(n), scale)
		} else {
			s.addScaled(connectapi.ParseUnscaled(unscaled), scale)
		}
		return err

	case table.Bool:
		isTrue, err := v.Bool()
		if isTrue {
			s.addScaled(s.term.SetInt64(1), 0)
		}
		return err
	}

	n, err := v.Int64()
	s.term.SetInt64(n)
	if t.IsUnsigned {
		s.term.SetUint64(uint64(n))
	}
	s.addScaled(&s.term, 0)
	return err
}

// addScaled adds a decimal, whose digits it may change.
func (s *sum) addScaled(unscaled *big.Int, scale int) {
	if scale > s.scale {
		shift(&s.unscaled, scale-s.scale)
		s.scale = scale
	}
	s.unscaled.Add(&s.unscaled, shift(unscaled, s.scale-scale))
}

// shift multiplies n by a power of ten, and returns it.
func shift(n *big.Int, digits int) *big.Int {
	if digits <= 0 {
		return n
	}
	return n.Mul(n, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(digits)), nil))
}

// appendResult appends the field of a sum or an average of at least one value.
func (s *sum) appendResult(dst []byte, a *aggregate) []byte {
	dst = connectapi.AppendNotNull(dst)
	divisor := big.NewInt(1)
	if a.function == avgOf {
		divisor.SetInt64(s.count)
	}
	switch a.result.Kind {
	case table.Int64:
		return connectapi.AppendInt(dst, s.unscaled.Int64())
	case table.Float64:
		return connectapi.AppendFloat64(dst, s.float(divisor))
	}

	scale := a.result.Scale
	if !a.result.HasScale {
		scale = s.scale
		if a.function == avgOf {
			scale = min(scale+avgDigits, table.MaxScale)
		}
		dst = connectapi.AppendInt(dst, int64(scale))
	}
	digits := divide(shift(new(big.Int).Set(&s.unscaled), scale-s.scale), divisor)
	return connectapi.AppendBytes(dst, connectapi.AppendUnscaled(nil, digits))
}

// float returns the double that is nearest to a sum of floats or of integers, divided by a number.
func (s *sum) float(divisor *big.Int) float64 {
	if math.IsNaN(s.notFinite) {
		return math.NaN() // the bits of the other depend on the order of the rows
	} else if s.notFinite != 0 {
		return s.notFinite
	}

	total, _ := s.floats.Rat(nil)
	total.Add(total, new(big.Rat).SetInt(&s.unscaled))
	f, _ := total.Quo(total, new(big.Rat).SetInt(divisor)).Float64()
	return f
}

// divide returns the quotient of n and a positive divisor. It rounds a half away from zero, as SQL does.
func divide(n, divisor *big.Int) *big.Int {
	quotient, rest := new(big.Int).QuoRem(n, divisor, new(big.Int))
	if rest.Lsh(rest, 1).CmpAbs(divisor) >= 0 {
		quotient.Add(quotient, big.NewInt(int64(n.Sign())))
	}
	return quotient
}
