package expression

import (
	"bytes"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/limits/cellimits"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

const (
	maxReadBytes    = 64 << 20 // of the strings and JSON that one evaluation decodes
	valuesPerHeader = 4        // since each is a map
)

// variables holds the parts of a record for an expression, under the names that they have in Debezium's scripts.
type variables struct {
	language Language
	record   *smt.Record

	// What the evaluation has taken from the record. Each use of a field decodes it again, and a list can keep them all.
	values, bytes int
}

var errReadsTooMuch = fmt.Errorf("it reads more than its limit of %d elements or %d MiB; each use of a field counts again",
	jsonvalue.MaxValues, maxReadBytes>>20)

// take counts what is about to be decoded, and reports whether that is within the limits.
func (v *variables) take(values, bytes int) bool {
	v.values += values
	v.bytes += bytes
	return !v.hasReadTooMuch()
}

func (v *variables) hasReadTooMuch() bool {
	return v.values > jsonvalue.MaxValues || v.bytes > maxReadBytes
}

// Parent implements [cel.Activation].
func (v *variables) Parent() cel.Activation { return nil }

// ResolveName implements [cel.Activation].
func (v *variables) ResolveName(name string) (any, bool) {
	switch r := v.record; name {
	case "key":
		return v.valueOf(r.Key), true
	case "value":
		return v.valueOf(r.Value), true
	case "keySchema":
		return describeSchema(r.Key.Schema()), true
	case "valueSchema":
		return describeSchema(r.Value.Schema()), true
	case "topic":
		return types.String(r.Topic), true
	case "header":
		if !v.take(valuesPerHeader*len(r.Headers), 0) {
			return types.WrapErr(errReadsTooMuch), true
		}
		headers := make(map[string]any, len(r.Headers))
		for _, h := range r.Headers {
			headers[h.Name] = map[string]any{"value": v.valueOf(h.Value)}
		}
		return headers, true
	}
	return types.NullValue, name == cellimits.NullVariable
}

func describeSchema(s *connectapi.Schema) any {
	switch {
	case s == nil:
		return types.NullValue
	case s.Name() == "":
		return map[string]any{"name": nil, "version": s.Version()}
	}
	return map[string]any{"name": s.Name(), "version": s.Version()}
}

// valueOf returns a value as the expressions of a language see it.
func (v *variables) valueOf(value connectapi.Value) ref.Val {
	s, l, data := value.Schema(), v.language, value.Encoded()
	switch {
	case value.IsNull():
		return types.NullValue
	case smt.IsObject(value), s != nil && s.Type() == connectapi.TypeStruct:
		return &structValue{variables: v, value: value}
	case s != nil && l != CEL && !l.canCompare(value):
		return types.Bytes(data) // which a script can only compare with null
	case s != nil && !s.Type().Primitive():
		return v.collectionOf(value)
	case !v.take(0, len(data)), s == nil && !v.take(jsonvalue.CountValues(data), 0):
		return types.WrapErr(errReadsTooMuch)
	case s != nil && s.Type() == connectapi.TypeString:
		return types.String(data)
	}

	decoded, err := value.Decode()
	if err == nil {
		decoded, err = connectapi.Logical(s, decoded)
	}
	if err != nil {
		return types.WrapErr(err)
	}
	if decimal, ok := decoded.(connectapi.Decimal); ok {
		return l.numberOf(decimal)
	}
	return types.DefaultTypeAdapter.NativeToValue(decoded)
}

func (l Language) numberOf(d connectapi.Decimal) ref.Val {
	if d.Scale == 0 && d.Unscaled.IsInt64() {
		return types.Int(d.Unscaled.Int64())
	}
	f, _ := strconv.ParseFloat(d.String(), 64) // a number that is too large becomes infinite
	if digits := strings.Trim(d.Unscaled.String(), "-0"); l != CEL && len(digits) > exactDigits {
		return roundedDecimal{types.Double(f)}
	}
	return types.Double(f)
}

// collectionOf returns an array or a map.
func (v *variables) collectionOf(value connectapi.Value) ref.Val {
	s, r := value.Schema(), value.Reader()
	isMap := s.Type() == connectapi.TypeMap
	if isMap && s.Keys().Type() > connectapi.TypeString {
		return types.NewErr("a map whose keys have the type %s can't be used", s.Keys().Type())
	}

	var elements []ref.Val
	entries := map[ref.Val]ref.Val{}
	for n := r.Block(s); n > 0; n = r.Block(s) {
		if !v.take(n, 0) {
			return types.WrapErr(errReadsTooMuch)
		}
		for range n {
			if isMap {
				key := v.valueOf(r.Value(s.Keys()))
				entries[key] = v.valueOf(r.Value(s.Elem()))
			} else {
				elements = append(elements, v.valueOf(r.Value(s.Elem())))
			}
		}
	}

	switch {
	case r.Err() != nil:
		return types.WrapErr(r.Err())
	case isMap:
		return types.NewRefValMap(types.DefaultTypeAdapter, entries)
	}
	return types.NewRefValList(types.DefaultTypeAdapter, elements)
}

var structType = types.NewObjectType("struct")

// structValue is a struct or a JSON object for CEL.
type structValue struct {
	variables *variables
	value     connectapi.Value
}

// Get returns a field.
func (s *structValue) Get(index ref.Val) ref.Val { return s.field(index, s.nulls()) }

// nulls returns how nulls are read. Debezium's scripts see defaults in their place.
func (s *structValue) nulls() smt.NullConfig {
	return smt.NullConfig{ReplacesNulls: s.variables.language != CEL}
}

func (s *structValue) field(index ref.Val, nulls smt.NullConfig) ref.Val {
	if s.variables.hasReadTooMuch() {
		return types.WrapErr(errReadsTooMuch)
	}
	name, ok := index.(types.String)
	if !ok {
		return types.NewErr("the name of a field must be a string")
	}

	field, err := nulls.Field(s.value, string(name))
	if err != nil {
		return types.WrapErr(err)
	}
	return s.variables.valueOf(field)
}

// IsSet answers has(): it reports whether there is a field, and it is not null.
func (s *structValue) IsSet(index ref.Val) ref.Val {
	name, isName := index.(types.String)
	field, err := s.nulls().Field(s.value, string(name))
	return types.Bool(isName && err == nil && !field.IsNull())
}

func (s *structValue) Equal(other ref.Val) ref.Val {
	o, ok := other.(*structValue)
	return types.Bool(ok && s.value.Schema().Equal(o.value.Schema()) && bytes.Equal(s.value.Encoded(), o.value.Encoded()))
}

func (s *structValue) ConvertToNative(to reflect.Type) (any, error) {
	return nil, fmt.Errorf("a struct can't be converted to %s", to)
}

func (s *structValue) ConvertToType(to ref.Type) ref.Val {
	if to == types.TypeType {
		return structType
	}
	return types.NewErr("a struct can't be converted to %s", to.TypeName())
}

func (s *structValue) Type() ref.Type { return structType }

func (s *structValue) Value() any { return s.value }
