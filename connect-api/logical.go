package connectapi

import (
	"cmp"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"
)

// Names of Kafka Connect's logical types: schemas of a primitive type with a special meaning.
const (
	DecimalName   = "org.apache.kafka.connect.data.Decimal"
	DateName      = "org.apache.kafka.connect.data.Date"
	TimeName      = "org.apache.kafka.connect.data.Time"
	TimestampName = "org.apache.kafka.connect.data.Timestamp"
)

const (
	scaleParameter = "scale"
	maxScale       = 10_000
	millisPerDay   = 24 * 60 * 60 * 1000
)

// NewDecimal returns a builder for decimal numbers that have scale digits after the point. They are encoded as
// bytes: the number without its point, as a big-endian two's complement.
func NewDecimal(scale int) *Builder {
	return NewSchema(TypeBytes).Name(DecimalName).Version(1).Parameter(scaleParameter, strconv.Itoa(scale))
}

// NewDate returns a builder for dates. They are encoded as int32: days since 1970-01-01.
func NewDate() *Builder {
	return NewSchema(TypeInt32).Name(DateName).Version(1)
}

// NewTime returns a builder for times of day. They are encoded as int32: milliseconds since midnight.
func NewTime() *Builder {
	return NewSchema(TypeInt32).Name(TimeName).Version(1)
}

// NewTimestamp returns a builder for points in time. They are encoded as int64: milliseconds since
// 1970-01-01T00:00:00Z.
func NewTimestamp() *Builder {
	return NewSchema(TypeInt64).Name(TimestampName).Version(1)
}

// Decimal is an exact decimal number: Unscaled divided by 10^Scale.
type Decimal struct {
	Unscaled *big.Int // nil is 0
	Scale    int
}

// ParseDecimal returns the number of a text such as "-12.50". Its scale is the number of digits after the point.
func ParseDecimal(text string) (Decimal, error) {
	whole, fraction, _ := strings.Cut(text, ".")
	unscaled, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok {
		return Decimal{}, fmt.Errorf("parsing %q as a decimal: not a plain number", text)
	}
	return Decimal{unscaled, len(fraction)}, nil
}

// unscaled returns Unscaled, and 0 for nil.
func (d Decimal) unscaled() *big.Int {
	if d.Unscaled == nil {
		return new(big.Int)
	}
	return d.Unscaled
}

// String returns the number without an exponent, such as "-12.50".
func (d Decimal) String() string {
	if d.Unscaled == nil {
		return "0"
	}
	if d.Scale <= 0 {
		return new(big.Int).Mul(d.Unscaled, powerOfTen(-d.Scale)).String()
	}

	digits := new(big.Int).Abs(d.Unscaled).String()
	if missing := d.Scale + 1 - len(digits); missing > 0 { // there is at least one digit before the point
		digits = strings.Repeat("0", missing) + digits
	}
	sign := ""
	if d.Unscaled.Sign() < 0 {
		sign = "-"
	}
	point := len(digits) - d.Scale
	return sign + digits[:point] + "." + digits[point:]
}

// Rescale returns the same number with another scale. isExact is false if digits were lost.
func (d Decimal) Rescale(scale int) (rescaled Decimal, isExact bool) {
	if scale >= d.Scale {
		return Decimal{new(big.Int).Mul(d.unscaled(), powerOfTen(scale-d.Scale)), scale}, true
	}
	quotient, remainder := new(big.Int).QuoRem(d.unscaled(), powerOfTen(d.Scale-scale), new(big.Int))
	return Decimal{quotient, scale}, remainder.Sign() == 0
}

func powerOfTen(exponent int) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(exponent)), nil)
}

// AppendUnscaled appends a number as the shortest big-endian two's complement, like Java's BigInteger.toByteArray.
func AppendUnscaled(dst []byte, n *big.Int) []byte {
	if n.Sign() >= 0 {
		magnitude := n.Bytes()
		if len(magnitude) == 0 || magnitude[0] >= 0x80 { // the highest bit would be a minus
			dst = append(dst, 0)
		}
		return append(dst, magnitude...)
	}

	// A negative number n is stored as 2^bits + n. Together with its sign it needs one bit more than -n-1,
	// which is what Not returns.
	size := new(big.Int).Not(n).BitLen()/8 + 1
	complement := new(big.Int).Add(n, new(big.Int).Lsh(big.NewInt(1), uint(size)*8))
	return append(dst, complement.Bytes()...)
}

// MaxUnscaledBytes limits the size of an encoded decimal. It is enough for the largest number that PostgreSQL has.
const MaxUnscaledBytes = 64 << 10

// CheckUnscaled returns an error if an encoded decimal is too large. Finding the digits of one of many megabytes takes minutes.
func CheckUnscaled(b []byte) error {
	if len(b) > MaxUnscaledBytes {
		return fmt.Errorf("a decimal has %d bytes, and the limit is %d", len(b), MaxUnscaledBytes)
	}
	return nil
}

// ParseUnscaled returns the number that AppendUnscaled has appended. It returns 0 if there are no bytes.
func ParseUnscaled(b []byte) *big.Int {
	n := new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(len(b))*8))
	}
	return n
}

// Scale returns the scale of a schema made with [NewDecimal].
func (s *Schema) Scale() (int, error) {
	text, ok := s.Parameter(scaleParameter)
	if !ok {
		return 0, fmt.Errorf("schema %s has no parameter %q", s, scaleParameter)
	}
	scale, err := strconv.Atoi(text)
	if err != nil || scale < -maxScale || scale > maxScale {
		return 0, fmt.Errorf("schema %s has a scale that is no number from -%d to %d: %q", s, maxScale, maxScale, text)
	}
	return scale, nil
}

// Logical converts a decoded value of a logical type: into a [Decimal], or into a time.Time in UTC for a
// Date, a Timestamp, and a Time, which becomes a time on 1970-01-01. It returns values of other schemas
// unchanged.
func Logical(s *Schema, value any) (any, error) {
	if s == nil {
		return value, nil
	}

	switch v := value.(type) {
	case []byte:
		if s.name == DecimalName {
			scale, err := s.Scale()
			return Decimal{ParseUnscaled(v), scale}, cmp.Or(err, CheckUnscaled(v))
		}
	case int32:
		switch s.name {
		case DateName:
			return time.UnixMilli(int64(v) * millisPerDay).UTC(), nil
		case TimeName:
			return time.UnixMilli(int64(v)).UTC(), nil
		}
	case int64:
		if s.name == TimestampName {
			return time.UnixMilli(v).UTC(), nil
		}
	}
	return value, nil
}

// physical converts a Decimal or a time.Time into what the schema's type can encode. It returns other values
// unchanged.
func physical(s *Schema, value any) (any, error) {
	switch v := value.(type) {
	case time.Time:
		return physicalTime(s, v)
	case Decimal:
		if s.name != DecimalName {
			return nil, fmt.Errorf("a Decimal needs a Decimal schema, not %s", s)
		}
		scale, err := s.Scale()
		if err != nil {
			return nil, err
		}
		rescaled, isExact := v.Rescale(scale)
		if !isExact {
			return nil, fmt.Errorf("decimal %s has more than the schema's %d digits after the point", v, scale)
		}
		return AppendUnscaled(nil, rescaled.Unscaled), nil
	}
	return value, nil
}

func physicalTime(s *Schema, t time.Time) (any, error) {
	millis := t.UnixMilli()
	millisOfDay := ((millis % millisPerDay) + millisPerDay) % millisPerDay // positive, also before 1970
	switch s.name {
	case DateName:
		return (millis - millisOfDay) / millisPerDay, nil
	case TimeName:
		return millisOfDay, nil
	case TimestampName:
		return millis, nil
	}
	return nil, fmt.Errorf("a time.Time needs a Date, Time or Timestamp schema, not %s", s)
}
