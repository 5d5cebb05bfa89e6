package values

import (
	"math"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

const (
	// unlimited is the length that Debezium reports for a type that has no limit, or that it does not know.
	unlimited = math.MaxInt32

	// modifierOffset is what PostgreSQL adds to the modifiers of character types and of numeric.
	modifierOffset = 4

	// maxTimeDigits is the highest precision of temporal types, and their default.
	maxTimeDigits = 6
)

// describe returns a column with the type name, the length and the scale that Debezium propagates in its stream.
func describe(c Column, schema *connectapi.Schema) sourcedb.Column {
	t, modifier := c.Type.withoutDomains(c.Modifier)
	description := sourcedb.Column{
		Name:     c.Name,
		Schema:   schema,
		TypeName: strings.ToUpper(c.Type.Name),
		Comment:  c.Comment,
		IsText:   isText(t),
		Inputs:   c.Inputs,
	}

	// PostGIS has the type of the shapes in the bits 2 to 7 of the modifier.
	const shapeBits, pointShape = 0xfc, 1 << 2
	switch t.knownName() {
	case "vector", "halfvec":
		description.Dimensions = max(int(modifier), 0)
	case "geometry", "geography":
		description.IsPoint = modifier >= 0 && modifier&shapeBits == pointShape
	}

	if t.Element != nil {
		t = t.Element
	}
	description.Length, description.Scale = sizeOf(t.knownName(), modifier)
	return description
}

// isText reports whether a type can be masked. A dropped type may have been such a type, so its values must not escape
// a mask.
func isText(t *Type) bool {
	switch t.knownName() {
	case "text", "varchar", "bpchar", "char", "name", "citext":
		return true
	default:
		return t.IsEnum || t.isDropped
	}
}

// fixedSizes has the length and the scale of the types for which they don't depend on a modifier.
var fixedSizes = map[string]struct{ length, scale int }{
	"bool":   {1, 0},
	"char":   {1, 0},
	"date":   {13, 0},
	"float4": {8, 8},
	"float8": {17, 17},
	"int2":   {5, 0},
	"int4":   {10, 0},
	"int8":   {19, 0},
	"oid":    {10, 0},
}

// temporalWidths has the most characters that values have without a fraction of a second.
var temporalWidths = map[string]int{"time": 8, "timetz": 14, "timestamp": 22, "timestamptz": 28}

// sizeOf returns the length and the scale of a type as the JDBC driver reports them.
func sizeOf(name string, modifier int32) (length, scale int) {
	const (
		intervalWidth = 49
		numericWidth  = 131089
	)

	if size, ok := fixedSizes[name]; ok {
		return size.length, size.scale
	}

	switch name {
	case "numeric":
		if modifier < modifierOffset {
			return numericWidth, 0
		}
		return numericSize(modifier)
	case "varchar", "bpchar":
		if modifier < modifierOffset {
			return unlimited, 0
		}
		return int(modifier - modifierOffset), 0
	case "bit", "varbit":
		return bitLength(modifier), 0
	case "interval":
		return intervalWidth, timeDigits(modifier & math.MaxUint16)
	case "time", "timetz", "timestamp", "timestamptz":
		digits := timeDigits(modifier)
		if digits == 0 {
			return temporalWidths[name], 0
		}
		return temporalWidths[name] + len(".") + max(digits, 2), digits
	default:
		return unlimited, 0
	}
}

// numericSize returns the precision and the scale of a numeric that has a modifier. Since PostgreSQL 15, the scale may
// be negative or higher than the precision. Schemas allow neither, so the result is a size that holds such values.
func numericSize(modifier int32) (precision, scale int) {
	const scaleBits = 11
	modifier -= modifierOffset
	precision, scale = int(modifier>>16), int(modifier<<(32-scaleBits)>>(32-scaleBits))

	if scale < 0 {
		return precision - scale, 0
	}
	return max(precision, scale), scale
}

func bitLength(modifier int32) int {
	if modifier < 1 {
		return unlimited
	}
	return int(modifier)
}

// timeDigits returns the number of digits after the point.
func timeDigits(modifier int32) int {
	if modifier < 0 {
		return maxTimeDigits
	}
	return min(int(modifier), maxTimeDigits)
}
