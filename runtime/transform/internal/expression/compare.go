package expression

import (
	"cmp"
	"math"
	"slices"
	"unicode/utf16"
	"unicode/utf8"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/javatext"
)

// compareName is the function that translated scripts call with two values, and with whether their order is asked for.
// It returns -1, 0 or 1.
const compareName = "compareAsScript"

// exactDigits is how many decimal digits a double always tells apart, and maxExact the first number that has more.
const (
	exactDigits = 15
	maxExact    = 1e15
)

func (l Language) compareFunction() cel.EnvOption {
	binding := cel.FunctionBinding(func(args ...ref.Val) ref.Val {
		compare := l.equality
		if args[2] == types.True {
			compare = l.order
		}
		if result, isCertain := compare(args[0], args[1]); isCertain {
			return types.Int(result)
		}
		return types.NewErr("the script compares values of the types %s and %s, whose result in %s is not certain "+
			"(times, and decimals in JavaScript, count as bytes); set language=cel and write it in CEL", args[0].Type().TypeName(), args[1].Type().TypeName(), l)
	})

	parameters := []*cel.Type{cel.DynType, cel.DynType, cel.BoolType}
	return cel.Function(compareName, cel.Overload(compareName, parameters, cel.IntType, binding))
}

// canCompare reports whether a script sees a value with a schema as a plain string, number or boolean.
func (l Language) canCompare(v connectapi.Value) bool {
	if v.Schema().Name() == connectapi.DecimalName {
		return l == Groovy
	}
	return v.Schema().Type() <= connectapi.TypeString && !javatext.IsTime(v.Schema())
}

// equality returns 0 if two values are equal.
func (l Language) equality(a, b ref.Val) (result int, isCertain bool) {
	hasNull := a == types.NullValue || b == types.NullValue
	areSimple := a.Type() == b.Type() && (a.Type() == types.StringType || a.Type() == types.BoolType)
	switch {
	case !hasNull && !areSimple:
		return l.order(a, b)
	case a == b:
		return 0, true
	}
	return 1, true
}

func (l Language) order(a, b ref.Val) (result int, isCertain bool) {
	if l == Groovy { // null is less than everything else, and integers are exact
		switch {
		case a == types.NullValue && b == types.NullValue:
			return 0, true
		case a == types.NullValue:
			return -1, true
		case b == types.NullValue:
			return 1, true
		case a.Type() == types.IntType && b.Type() == types.IntType:
			return cmp.Compare(a.(types.Int), b.(types.Int)), true
		}
	}

	if a.Type() == types.StringType && b.Type() == types.StringType {
		return compareUTF16(string(a.(types.String)), string(b.(types.String))), true
	}

	x, isXPlain := plainNumber(a)
	y, isYPlain := plainNumber(b)
	mayOnlyLookEqual := x == y && (isRounded(a) || isRounded(b)) // rounding never turns an order around
	return cmp.Compare(x, y), isXPlain && isYPlain && !mayOnlyLookEqual
}

// compareUTF16 orders strings as Java does.
func compareUTF16(a, b string) int {
	for a != "" && b != "" {
		x, xSize := utf8.DecodeRuneInString(a)
		y, ySize := utf8.DecodeRuneInString(b)
		if x != y {
			return slices.Compare(utf16.AppendRune(nil, x), utf16.AppendRune(nil, y))
		}
		a, b = a[xSize:], b[ySize:]
	}
	return cmp.Compare(len(a), len(b))
}

// roundedDecimal is a decimal with more digits than its double has.
type roundedDecimal struct{ types.Double }

// isRounded reports whether other numbers may have the same double as this one.
func isRounded(v ref.Val) bool {
	switch v := v.(type) {
	case roundedDecimal:
		return true
	case types.Int:
		return v <= -maxExact || v >= maxExact
	}
	return false
}

// plainNumber returns a number that both languages compare as Go does. JavaScript orders null as 0.
func plainNumber(v ref.Val) (float64, bool) {
	switch v := v.(type) {
	case types.Null:
		return 0, true
	case types.Int:
		return float64(v), true
	case roundedDecimal:
		return float64(v.Double), true
	case types.Double:
		f := float64(v)
		isNegativeZero := f == 0 && math.Signbit(f)
		return f, !math.IsNaN(f) && !isNegativeZero
	}
	return 0, false
}
