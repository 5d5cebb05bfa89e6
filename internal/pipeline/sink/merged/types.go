package merged

import (
	"encoding/binary"
	"math/big"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// A part decides on the types that a user has chosen, since only it knows its source. The table sees the result of a cast.
// If the target converts the values, the column's schema carries the conversion in these parameters.
const convertedTo, convertedZone = "penstock.converted.to", "penstock.converted.zone"

// definitionOf returns the columns that a part with a shape needs in its table.
func definitionOf(s *shapes.Shape) *tablestream.Definition {
	d := s.Definition()
	for i, c := range s.SourceColumns() {
		if c.IsCast() {
			d.Columns[i].Schema = c.CastTo
		} else if c.Conversion.To != "" {
			d.Columns[i].Schema = withConversion(c.Schema.Builder(), c.Conversion)
		}
	}
	return d
}

func withConversion(b *connectapi.Builder, c replica.Conversion) tablestream.Schema {
	if c.To != "" {
		b.Parameter(convertedTo, c.To).Parameter(convertedZone, c.Zone)
	}
	return tablestream.Schema{Schema: b.MustBuild()}
}

func conversionIn(s *connectapi.Schema) (c replica.Conversion) {
	c.To, _ = s.Parameter(convertedTo)
	c.Zone, _ = s.Parameter(convertedZone)
	return c
}

// carriedConversions is the converter for the designer of the tables themselves.
type carriedConversions struct{ replica.Converter }

func (carriedConversions) ConversionOf(_ tablestream.ColumnName, t *table.Type, _ replica.Lineage) replica.Conversion {
	return conversionIn(t.Schema)
}

// fits reports whether a column with one schema takes all values of another exactly.
func fits(wider, s tablestream.Schema) bool {
	if conversionIn(wider.Schema) != conversionIn(s.Schema) {
		return false
	}
	if shapes.Holds(wider, s) {
		return true
	}

	to, from := table.TypeOf(wider.Schema), table.TypeOf(s.Schema)
	switch digits := wholeDigits(from); {
	case to.Kind == table.Float32:
		return from.Kind == table.Int8 || from.Kind == table.Int16
	case to.Kind == table.Float64:
		return from.Kind == table.Float32 || from.Kind.IsInteger() && from.Kind != table.Int64
	case to.Kind != table.Decimal || digits < 0:
		return false
	default:
		return wider.Type() == connectapi.TypeStruct || to.Scale >= from.Scale && wholeDigits(to) >= digits
	}
}

// wholeDigits returns how many digits an exact number can have before its point, or -1 for another type or without a limit.
func wholeDigits(t *table.Type) int {
	switch {
	case t.IsUnsigned:
		return 20
	case t.Kind.IsInteger():
		return [...]int{3, 5, 10, 19}[t.Kind-table.Int8]
	case t.HasScale && t.Precision > 0:
		return max(t.Precision-t.Scale, -1)
	}
	return -1
}

// commonNumber returns a type that holds the numbers of two others, and reports whether there is one.
func commonNumber(a, b tablestream.Schema) (_ tablestream.Schema, exists bool) {
	x, y := table.TypeOf(a.Schema), table.TypeOf(b.Schema)
	candidate := connectapi.NewSchema(connectapi.TypeFloat64)
	if scale := max(x.Scale, y.Scale); min(wholeDigits(x), wholeDigits(y)) >= 0 {
		precision := max(wholeDigits(x), wholeDigits(y)) + scale
		candidate = connectapi.NewDecimal(scale).Parameter("connect.decimal.precision", strconv.Itoa(precision))
	}

	common := withConversion(candidate.Optional(), conversionIn(a.Schema))
	return common, fits(common, a) && fits(common, b)
}

func integerIn(value []byte) int64 {
	n, _ := binary.Varint(value)
	return n
}

// widening returns the function that appends a value of one type as one of a type that it fits. It returns nil if both
// are encoded alike.
func widening(from, to *table.Type) func(dst, value []byte) []byte {
	switch {
	case to.Unit != from.Unit:
		factor := int64(from.Unit / to.Unit)
		return func(dst, value []byte) []byte { return connectapi.AppendInt(dst, integerIn(value)*factor) }
	case to.Kind.IsInteger(), to.Schema.Type() == from.Schema.Type() && to.Scale == from.Scale:
		return nil
	case to.Kind == table.Decimal:
		return wideningToDecimal(from, to)
	case to.Kind == table.Float32:
		return func(dst, value []byte) []byte { return connectapi.AppendFloat32(dst, float32(integerIn(value))) }
	case from.Kind.IsInteger():
		return func(dst, value []byte) []byte { return connectapi.AppendFloat64(dst, float64(integerIn(value))) }
	}
	return func(dst, value []byte) []byte {
		in := connectapi.NewReader(value)
		return connectapi.AppendFloat64(dst, float64(in.Float32()))
	}
}

func wideningToDecimal(from, to *table.Type) func(dst, value []byte) []byte {
	factor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(to.Scale-from.Scale)), nil)
	return func(dst, value []byte) []byte {
		var n *big.Int
		switch {
		case from.IsUnsigned:
			n = new(big.Int).SetUint64(uint64(integerIn(value)))
		case from.Kind.IsInteger():
			n = big.NewInt(integerIn(value))
		default:
			n = connectapi.ParseUnscaled(value)
		}

		if to.HasScale {
			return connectapi.AppendUnscaled(dst, n.Mul(n, factor))
		}
		return connectapi.AppendBytes(connectapi.AppendInt(dst, int64(from.Scale)), connectapi.AppendUnscaled(nil, n))
	}
}
