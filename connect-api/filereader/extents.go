package filereader

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/big"
	"math/bits"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// Extent says what the values of a column need, which may be less than its type allows. Each decimal in a text file, for
// example, gets 38 digits, so that the next file has the same type.
type Extent struct {
	HasManyDigits    bool // a number may have more than [table.DoubleDigits] significant digits
	IsRoundedAsFloat bool // a number in a text has digits that a float64 would change
	HasNanoseconds   bool // a time is known to be finer than microseconds
	HasDistantTimes  bool // 64 bits may not count the nanoseconds of a time

	// These describe the fractions of a column of CSV that would stay text if it had both 1.1 and 1.10.
	HasPaddedFraction bool
	FractionLengths   uint8 // has the bit n for fractions with n digits; all bits for numbers that can't be versions
}

// Union returns the extent for the values of two columns.
func (e Extent) Union(other Extent) Extent {
	return Extent{
		HasManyDigits:    e.HasManyDigits || other.HasManyDigits,
		IsRoundedAsFloat: e.IsRoundedAsFloat || other.IsRoundedAsFloat,
		HasNanoseconds:   e.HasNanoseconds || other.HasNanoseconds,
		HasDistantTimes:  e.HasDistantTimes || other.HasDistantTimes,

		HasPaddedFraction: e.HasPaddedFraction || other.HasPaddedFraction,
		FractionLengths:   e.FractionLengths | other.FractionLengths,
	}
}

// MayHaveVersions reports whether a decimal would merge values that may be different, such as 1.1 and 1.10.
func (e Extent) MayHaveVersions() bool {
	return e.HasPaddedFraction && bits.OnesCount8(e.FractionLengths) > 1 && e.FractionLengths != noVersions
}

const noVersions = math.MaxUint8

// Extents returns the extent of each field, for a reader that was opened without Options.Schema. They come from the pass over
// a text, and from the statistics of Parquet. Avro has only its types to go by.
func (r *Reader) Extents() map[string]Extent {
	extents := map[string]Extent{}
	for i, field := range r.Schema().Fields() {
		t := table.TypeOf(field.Schema)
		declared := Extent{HasManyDigits: t.Kind == table.Decimal && !t.FitsDouble(), HasDistantTimes: t.Kind.HasDate()}

		switch d := r.decoder.(type) {
		case *csvDecoder:
			extents[field.Name] = d.extentOf(&d.columns[i])
		case *jsonDecoder:
			numbers := r.file.Profile.jsonNumbers[field.Name]
			extents[field.Name] = Extent{HasManyDigits: numbers.HasManyDigits, IsRoundedAsFloat: numbers.IsRoundedAsFloat}
		case *parquetDecoder:
			extents[field.Name] = d.extentOf(d.root.children[i].first, t, declared)
		default:
			extents[field.Name] = declared
		}
	}
	return extents
}

func (d *csvDecoder) extentOf(column *csvColumn) Extent {
	numbers := d.file.Profile.columns[column.index].numbersWith(column.decimalMark)
	e := Extent{HasManyDigits: numbers.hasManyDigits, IsRoundedAsFloat: numbers.isRoundedAsFloat}

	switch f := d.file; {
	case numbers.isRefuted || numbers.scale == 0:
	case !numbers.isShapedLikeVersions() || !f.mayKeepVersions(f.Profile.names[column.index], column.decimalMark):
		e.FractionLengths = noVersions
	default:
		e.HasPaddedFraction, e.FractionLengths = numbers.hasPaddedFraction, 1<<numbers.scale
		if numbers.hasMixedFractions {
			e.FractionLengths |= 1 // which stands for the shorter ones
		}
	}
	return e
}

// extentOf narrows the extent that the type of a leaf column declares by the column's bounds.
func (d *parquetDecoder) extentOf(leaf int, t *table.Type, declared Extent) (e Extent) {
	element := d.parquet.Leaves[leaf]
	timestamp, isTimestamp := element.LogicalType.Value.(*format.TimestampType)
	countsNanos := isTimestamp && t.IsInstantText() && byUnit(timestamp.Unit, false, false, true)

	bounds, areKnown := d.parquet.Bounds(leaf)
	if !areKnown || !declared.HasManyDigits && !countsNanos {
		return declared
	}

	for _, bound := range bounds {
		n := integerOfBound(parquet.Kind(element.Type.V), bound)
		if countsNanos {
			e.HasNanoseconds = e.HasNanoseconds || n.Int64()%1000 != 0
		} else {
			e.HasManyDigits = e.HasManyDigits || n.CmpAbs(firstWithManyDigits) >= 0
		}
	}
	return e
}

var firstWithManyDigits = big.NewInt(1e15)

// integerOfBound decodes a bound of an integer, or of the unscaled value of a decimal.
func integerOfBound(kind parquet.Kind, bound []byte) *big.Int {
	switch {
	case kind == parquet.Int32 && len(bound) == 4:
		return big.NewInt(int64(int32(binary.LittleEndian.Uint32(bound))))
	case kind == parquet.Int64 && len(bound) == 8:
		return big.NewInt(int64(binary.LittleEndian.Uint64(bound)))
	}
	return connectapi.ParseUnscaled(bound)
}

// hasManyDigits reports whether a number has more significant digits than a double keeps.
func (n *number) hasManyDigits() bool {
	fraction := bytes.TrimRight(n.fraction, "0")
	if len(bytes.TrimLeft(n.whole, "0")) == 0 {
		return len(bytes.TrimLeft(fraction, "0")) > table.DoubleDigits
	}
	return n.wholeDigits+len(fraction) > table.DoubleDigits
}
