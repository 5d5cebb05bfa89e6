package server

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/table"
)

// MaxPrecision is the most digits of a Decimal.
const MaxPrecision = 76

// Limits are the years that Date32 and DateTime64 hold in all current releases.
var Limits = table.Limits{MinYear: 1900, MaxYear: 2299}

var plainTypes = map[table.Kind]string{
	table.Bool:    "Bool",
	table.Int8:    "Int8",
	table.Int16:   "Int16",
	table.Int32:   "Int32",
	table.Int64:   "Int64",
	table.Float32: "Float32",
	table.Float64: "Float64",
	table.Date:    "Date32",
}

// TypeFor returns the type of a new column, as the server prints it and without Nullable. A String has the text of a value,
// except that bytes stay as they are.
func TypeFor(t *table.Type) string {
	switch precision := cmp.Or(t.Precision, MaxPrecision); {
	case t.IsUnsigned:
		return "UInt64"
	case t.Kind == table.Decimal && t.HasScale && 0 <= t.Scale && t.Scale <= precision && precision <= MaxPrecision:
		return fmt.Sprintf("Decimal(%d, %d)", precision, t.Scale)
	case t.Kind == table.Timestamp, t.Kind == table.Instant:
		if t.Unit == time.Nanosecond {
			return "DateTime64(9, 'UTC')"
		}
		return "DateTime64(6, 'UTC')"
	}
	return cmp.Or(plainTypes[t.Kind], "String")
}

// IsStoredAsJSON reports whether the text of a type's values is JSON that is made of their parts.
func IsStoredAsJSON(t *table.Type) bool {
	return t.Kind == table.Array || t.Kind == table.Map || t.Kind == table.Struct
}

// TextOf returns the function that appends the texts of a type's values. It is not safe for concurrent use.
func TextOf(t *table.Type) table.AppendFunc {
	if IsStoredAsJSON(t) {
		return table.NewJSONEncoder(t, table.JSONOptions{EmbedsJSON: true}).Append
	}
	return t.AppendText
}

// Nullable returns a type that also holds null.
func Nullable(native string) string { return "Nullable(" + native + ")" }

// Type is the type of a column, taken apart.
type Type struct {
	Name       string // such as Decimal
	IsNullable bool

	// Precision is the digits of a Decimal, and Scale those of the fraction of a Decimal or a DateTime64.
	Precision, Scale int
}

// ParseType reads a type as the server prints it.
func ParseType(native string) (t Type) {
	native = strings.TrimPrefix(native, "LowCardinality(")
	native, t.IsNullable = strings.CutPrefix(native, "Nullable(")
	name, arguments, _ := strings.Cut(native, "(")

	switch t.Name = strings.TrimRight(name, ")"); t.Name {
	case "Decimal":
		_, _ = fmt.Sscanf(arguments, "%d, %d", &t.Precision, &t.Scale)
	case "DateTime64":
		_, _ = fmt.Sscanf(arguments, "%d", &t.Scale)
	}
	return t
}

// IntegerRanges has the lowest and the highest int64 that the types hold.
var IntegerRanges = map[string][2]int64{
	"Int8":   {math.MinInt8, math.MaxInt8},
	"Int16":  {math.MinInt16, math.MaxInt16},
	"Int32":  {math.MinInt32, math.MaxInt32},
	"Int64":  {math.MinInt64, math.MaxInt64},
	"UInt8":  {0, math.MaxUint8},
	"UInt16": {0, math.MaxUint16},
	"UInt32": {0, math.MaxUint32},
	"UInt64": {0, math.MaxInt64},
}
