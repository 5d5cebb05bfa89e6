package topictables

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

const precisionParameter = "connect.decimal.precision"

var (
	// The parameter tells a text from a hash, see streamspec.Hiding.
	textSchema = connectapi.NewSchema(connectapi.TypeString).Parameter("penstock.text", "true").Optional().MustBuild()
	jsonSchema = connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Json").Optional().MustBuild()
)

// columnSchemaOf returns the schema of a new column for a field. It leaves out what would make a harmless change of the
// field look like another type, such as its default and its length. Nested records become JSON, since no target can
// alter them in place.
func columnSchemaOf(t *table.Type) *connectapi.Schema {
	switch {
	case t.Kind == table.JSON, t.Contains(func(inner *table.Type) bool { return inner.Kind == table.Struct }):
		return jsonSchema
	case t.Kind == table.Float64:
		return connectapi.OptionalFloat64Schema
	case t.Kind == table.String, t.Kind == table.Enum, t.Kind == table.Untyped, t.IsJSONText():
		return textSchema
	case !t.Schema.Type().Primitive():
		return t.Schema.AsOptional()
	}

	b := connectapi.NewSchema(t.Schema.Type()).Name(t.Schema.Name()).Optional()
	for _, key := range []string{"scale", precisionParameter, "length", table.BeyondDayParameter} {
		if value, isSet := t.Schema.Parameter(key); isSet {
			b.Parameter(key, value)
		}
	}
	if t.IsUnsigned {
		b.Parameter("__debezium.source.column.type", t.SourceType())
	}
	return b.MustBuild() // it has only parts of a valid schema
}

// join returns the schema of a column that holds the values of two others.
func join(a, b *connectapi.Schema) *connectapi.Schema {
	x, y := table.TypeOf(a), table.TypeOf(b)
	if x.Kind > y.Kind || x.Kind == y.Kind && x.Unit < y.Unit {
		x, y = y, x
	}

	switch {
	case a.Equal(b):
		return a
	case x.IsUnsigned || y.IsUnsigned:
		return textSchema
	case x.Kind.IsInteger() && x.Kind == y.Kind:
		return a
	case x.Kind.IsInteger() && y.Kind.IsInteger(), x.Kind == y.Kind && y.Unit > 0 && x.Unit > y.Unit:
		return y.Schema
	case x.Kind == y.Kind && x.Unit > 0 && x.Unit == y.Unit:
		return a
	case x.Kind.IsNumber() && (y.Kind == table.Float32 || y.Kind == table.Float64):
		return connectapi.OptionalFloat64Schema
	case y.HasScale && (x.HasScale || x.Kind.IsInteger()):
		return joinDecimals(x, y)
	case y.Kind >= table.Array && (x.Kind >= table.Array || x.Kind == table.JSON):
		return jsonSchema
	}
	return textSchema
}

// joinDecimals returns a decimal for the values of an integer or a decimal, and of another decimal.
func joinDecimals(x, y *table.Type) *connectapi.Schema {
	digits := map[table.Kind]int{table.Int8: 3, table.Int16: 5, table.Int32: 10, table.Int64: 19}
	precision, scale := cmp.Or(digits[x.Kind], x.Precision), max(x.Scale, y.Scale)

	b := connectapi.NewDecimal(scale)
	if precision > 0 && y.Precision > 0 {
		b.Parameter(precisionParameter, strconv.Itoa(max(precision-x.Scale, y.Precision-y.Scale)+scale))
	}
	return columnSchemaOf(table.TypeOf(b.MustBuild()))
}

// widensInPlace reports whether targets can give a column another schema without rewriting its values.
func widensInPlace(from, to *connectapi.Schema) bool {
	x, y := table.TypeOf(from), table.TypeOf(to)
	switch {
	case x.Kind.IsInteger():
		return y.Kind.IsInteger() && y.Kind >= x.Kind && x.IsUnsigned == y.IsUnsigned
	case x.HasScale && x.Precision > 0:
		return y.HasScale && y.Scale == x.Scale && y.Precision >= x.Precision
	}
	return x.Kind == table.String && y.Kind == table.String || from.AsOptional().Equal(to.AsOptional())
}

var (
	errMisfit  = errors.New("the value does not fit")
	errRounded = errors.New("the value was appended, but has lost digits")
)

// conversionOf returns the function that appends a value of one type as a field of another, which join has returned. It
// returns nil if both types have the same encoding.
func conversionOf(from, to *table.Type) table.AppendFunc {
	switch {
	case from.IsText() && to.IsText():
		return nil
	case to.IsText():
		return throughText(from, func(dst, text []byte) ([]byte, error) { return connectapi.AppendBytes(dst, text), nil })
	case to.Kind == table.Float64 && from.Kind.IsInteger():
		return appendIntegerAsFloat
	case to.Kind == table.Float64 && from.Schema.Type() != connectapi.TypeFloat64:
		return throughText(from, func(dst, text []byte) ([]byte, error) {
			f, err := strconv.ParseFloat(string(text), 64)
			if err == nil && !hasDigitsOf(f, text) {
				err = errRounded
			}
			return connectapi.AppendFloat64(dst, f), err
		})
	case to.HasScale && (!from.HasScale || from.Scale != to.Scale):
		return throughText(from, func(dst, text []byte) ([]byte, error) {
			d, err := connectapi.ParseDecimal(string(text))
			if err != nil {
				return dst, err
			}
			d, _ = d.Rescale(to.Scale) // the scale only grows
			return connectapi.AppendField(dst, to.Schema.AsRequired(), d)
		})
	case from.Unit != to.Unit:
		return scaledBy(int64(from.Unit / to.Unit))
	}
	return nil
}

// throughText returns a conversion that passes the text of each value to write.
func throughText(from *table.Type, write func(dst, text []byte) ([]byte, error)) table.AppendFunc {
	appendText := from.AppendText
	if from.Kind >= table.Array {
		appendText = table.NewJSONEncoder(from, table.JSONOptions{EmbedsJSON: true}).Append
	}

	short := make([]byte, 0, 64) // a longer text is not kept
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		text, err := appendText(short, v)
		if err != nil {
			return dst, err
		}
		return write(dst, text)
	}
}

// hasDigitsOf reports whether a double gives a number back, if it is printed with as many digits.
func hasDigitsOf(f float64, number []byte) bool {
	const safeLength = 15 // a double keeps so many digits
	if len(number) <= safeLength && !bytes.ContainsAny(number, "eE") {
		return true
	}

	digits := significantDigits(number)
	isPrintedWith := func(precision int) bool {
		return bytes.Equal(digits, significantDigits(strconv.AppendFloat(nil, f, 'e', precision, 64)))
	}
	return isPrintedWith(-1) || isPrintedWith(len(digits)-1)
}

func significantDigits(number []byte) []byte {
	if exponent := bytes.IndexAny(number, "eE"); exponent >= 0 {
		number = number[:exponent]
	}
	return bytes.Trim(bytes.Replace(number, []byte("."), nil, 1), "-0")
}

// maxExact is the integer up to which a double holds all others.
const maxExact = 1 << 53

// isLongInteger reports whether a value is an integer that a double may round.
func isLongInteger(v connectapi.Value) bool {
	if v.IsNull() || v.Schema().Type() != connectapi.TypeInt64 {
		return false
	}
	n := numberOf(v)
	return n > maxExact || n < -maxExact
}

func appendIntegerAsFloat(dst []byte, v connectapi.Value) ([]byte, error) {
	n, err := v.Int64()
	if err != nil || n > maxExact || n < -maxExact {
		return dst, errMisfit
	}
	return connectapi.AppendFloat64(dst, float64(n)), nil
}

// scaledBy returns the conversion of a time to a finer unit.
func scaledBy(factor int64) table.AppendFunc {
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		in := v.Reader()
		n := in.Int()
		if n > math.MaxInt64/factor || n < math.MinInt64/factor {
			return dst, errMisfit
		}
		return connectapi.AppendInt(dst, n*factor), in.Err()
	}
}
