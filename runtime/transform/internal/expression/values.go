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
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// variables holds the parts of a record for an expression, under the names that they have in Debezium's scripts.
type variables struct {
	language Language
	record   *smt.Record
}

// Parent implements [cel.Activation].
func (v *variables) Parent() cel.Activation { return nil }

// ResolveName implements [cel.Activation].
func (v *variables) ResolveName(name string) (any, bool) {
	switch r := v.record; name {
	case "key":
		return v.language.valueOf(r.Key), true
	case "value":
		return v.language.valueOf(r.Value), true
	case "keySchema":
		return describeSchema(r.Key.Schema()), true
	case "valueSchema":
		return describeSchema(r.Value.Schema()), true
	case "topic":
		return types.String(r.Topic), true
	case "header":
		headers := make(map[string]any, len(r.Headers))
		for _, h := range r.Headers {
			headers[h.Name] = map[string]any{"value": v.language.valueOf(h.Value)}
		}
		return headers, true
	}
	return types.NullValue, name == nullVariable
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
func (l Language) valueOf(v connectapi.Value) ref.Val {
	switch s := v.Schema(); {
	case v.IsNull():
		return types.NullValue
	case smt.IsObject(v), s != nil && s.Type() == connectapi.TypeStruct:
		return &structValue{language: l, value: v}
	case s != nil && s.Type() == connectapi.TypeString:
		return types.String(v.Encoded())
	case s != nil && l != CEL && !l.canCompare(v):
		return types.Bytes(v.Encoded()) // which a script can only compare with null
	case s != nil && !s.Type().Primitive():
		return l.collectionOf(v)
	}

	decoded, err := v.Decode()
	if err == nil {
		decoded, err = connectapi.Logical(v.Schema(), decoded)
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
func (l Language) collectionOf(v connectapi.Value) ref.Val {
	s, r := v.Schema(), v.Reader()
	isMap := s.Type() == connectapi.TypeMap
	if isMap && s.Keys().Type() > connectapi.TypeString {
		return types.NewErr("a map whose keys have the type %s can't be used", s.Keys().Type())
	}

	var elements []ref.Val
	entries := map[ref.Val]ref.Val{}
	for n := r.Block(s); n > 0; n = r.Block(s) {
		for range n {
			if isMap {
				key := l.valueOf(r.Value(s.Keys()))
				entries[key] = l.valueOf(r.Value(s.Elem()))
			} else {
				elements = append(elements, l.valueOf(r.Value(s.Elem())))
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
	language Language
	value    connectapi.Value
}

// Get returns a field. Debezium's scripts see defaults in place of nulls.
func (s *structValue) Get(index ref.Val) ref.Val {
	return s.field(index, smt.NullConfig{ReplacesNulls: s.language != CEL})
}

func (s *structValue) field(index ref.Val, nulls smt.NullConfig) ref.Val {
	name, ok := index.(types.String)
	if !ok {
		return types.NewErr("the name of a field must be a string")
	}

	field, err := nulls.Field(s.value, string(name))
	if err != nil {
		return types.WrapErr(err)
	}
	return s.language.valueOf(field)
}

// IsSet answers has(): it reports whether there is a field, and it is not null.
func (s *structValue) IsSet(index ref.Val) ref.Val {
	field := s.Get(index)
	return types.Bool(field != types.NullValue && !types.IsError(field))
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
