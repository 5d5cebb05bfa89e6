package connectapi

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"math/big"
	"strings"
	"testing"
	"time"
)

func TestValueFieldReturnsNestedFields(t *testing.T) {
	v, err := Encode(everySchema, everyValue)
	if err != nil {
		t.Fatal(err)
	}

	x, err := v.Field("p", "x")
	if err != nil {
		t.Fatal(err)
	}
	if n, err := x.Int64(); n != 1 || err != nil {
		t.Errorf("p.x is %d, %v", n, err)
	}
	if y, err := v.Field("p", "y"); err != nil || !y.IsNull() || y.Schema() != OptionalFloat64Schema {
		t.Errorf("p.y, which is null, is %v, %v", y, err)
	}
	if s, err := v.Field("s"); err != nil || string(s.Encoded()) != "é" {
		t.Errorf("s is %q, %v", s.Encoded(), err)
	}
	if _, err := v.Field("p", "z"); err == nil || !strings.HasPrefix(err.Error(), "field p.z: no such field") {
		t.Errorf("p.z, which does not exist: %v", err)
	}
	if x, err := NewValue(everySchema, nil).Field("p", "x"); err != nil || !x.IsNull() {
		t.Errorf("a field of null is %v, %v", x, err)
	}
}

func TestValueFieldReturnsMembersOfJSON(t *testing.T) {
	v := NewValue(nil, []byte(`{"a":{"b":[1,2],"c":null},"n":5}`))

	if b, err := v.Field("a", "b"); err != nil || string(b.Encoded()) != "[1,2]" {
		t.Errorf("a.b is %q, %v", b.Encoded(), err)
	}
	if d, err := v.Field("a", "c", "d"); err != nil || !d.IsNull() {
		t.Errorf("a member of null is %q, %v", d.Encoded(), err)
	}
	n, err := v.Field("n")
	if err != nil {
		t.Fatal(err)
	}
	if i, err := n.Int64(); i != 5 || err != nil {
		t.Errorf("n is %d, %v", i, err)
	}
}

func TestSpansCoverAllFields(t *testing.T) {
	v, err := Encode(everySchema, everyValue)
	if err != nil {
		t.Fatal(err)
	}

	spans, err := v.Spans(nil)

	if err != nil || len(spans) != len(everySchema.Fields()) || spans[len(spans)-1].To != len(v.Encoded()) {
		t.Fatalf("the spans are %v, %v", spans, err)
	}
	for i, span := range spans {
		field, err := v.FieldAt(i)
		if err != nil {
			t.Fatal(err)
		}
		nested, err := AppendNested(nil, field)
		if want := v.Encoded()[span.From:span.To]; err != nil || !bytes.Equal(nested, want) {
			t.Errorf("field %d is %x, and its span %x, %v", i, nested, want, err)
		}
	}
}

func TestDecimalsKeepTheirDigits(t *testing.T) {
	for _, text := range []string{
		"0", "0.00", "-0.01", "1.5", "-128", "127", "128", "-129", "123456789012345678901234567890.12",
	} {
		d, err := ParseDecimal(text)
		if err != nil || d.String() != text {
			t.Errorf("%s became %s, %v", text, d, err)
		}
		if n := ParseUnscaled(AppendUnscaled(nil, d.Unscaled)); n.Cmp(d.Unscaled) != 0 {
			t.Errorf("%s without its point became %s", text, n)
		}
	}
	if _, err := Append(nil, NewDecimal(1).MustBuild(), Decimal{big.NewInt(125), 2}); err == nil {
		t.Error("1.25 was encoded with one digit after the point")
	}
}

func TestZeroDecimalIsZero(t *testing.T) {
	zero := Decimal{Unscaled: big.NewInt(0), Scale: 2}

	rescaled, isExact := Decimal{}.Rescale(2)

	if !isExact || !EqualValues(rescaled, zero) {
		t.Errorf("the zero Decimal with two digits after the point is %s, %v", rescaled, isExact)
	}
	if !EqualValues(Decimal{Scale: 2}, zero) {
		t.Error("a Decimal without Unscaled is not equal to 0")
	}
}

// A plugin can send any bytes, so these must not panic in the worker.
func TestEmptyValueWithoutSchemaHasEmptyText(t *testing.T) {
	v := NewValue(nil, []byte{})

	if text, err := v.AppendText(nil); len(text) > 0 || err != nil {
		t.Errorf("the text is %q, %v", text, err)
	}
	if text, err := v.Text(); err == nil {
		t.Errorf("it is the JSON string %q", text)
	}
}

func TestUnscaledIsTheShortestTwosComplement(t *testing.T) {
	for n, want := range map[int64]string{
		0: "00", 127: "7f", 128: "0080", 256: "0100", -1: "ff", -128: "80", -129: "ff7f", -256: "ff00",
	} {
		if got := hex.EncodeToString(AppendUnscaled(nil, big.NewInt(n))); got != want {
			t.Errorf("%d is %s, want %s", n, got, want)
		}
	}
}

func TestGoStructsAreEncoded(t *testing.T) {
	type inner struct {
		X int32
		Y float64
	}
	type outer struct {
		ID   uint32            `connect:"id"`
		Name string            `connect:"name,optional"`
		At   time.Time         `connect:"at"`
		Tags []string          `connect:"tags"`
		Sub  *inner            `connect:"sub"`
		M    map[string]int    `connect:"m"`
		Raw  []byte            `connect:"raw"`
		Skip map[string]string `connect:"-"`
	}
	schema, err := SchemaOf[outer]("outer")
	if err != nil {
		t.Fatal(err)
	}

	encoded, err := Encode(schema, outer{
		ID:   7,
		At:   time.UnixMilli(5),
		Tags: []string{"a"},
		Sub:  &inner{1, 2},
		M:    map[string]int{"k": 1},
		Raw:  []byte{1},
	})
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := encoded.Decode()
	if err != nil {
		t.Fatal(err)
	}

	got := decoded.(*Struct)
	for name, want := range map[string]any{
		"id":   int64(7),
		"name": nil,
		"at":   int64(5),
		"tags": []any{"a"},
		"m":    map[string]any{"k": int64(1)},
		"raw":  []byte{1},
	} {
		if !EqualValues(got.Get(name), want) {
			t.Errorf("%s is %v, want %v", name, got.Get(name), want)
		}
	}
	if x := got.Get("sub").(*Struct).Get("X"); x != int32(1) {
		t.Errorf("sub.X is %v", x)
	}
	if _, exists := schema.Field("Skip"); exists {
		t.Error(`a field with the tag "-" is in the schema`)
	}
}

// TestSchemaOfFitsTheValuesOfItsType encodes a value of each kind of Go type with the schema that SchemaOf
// has made for the type.
func TestSchemaOfFitsTheValuesOfItsType(t *testing.T) {
	type (
		id    uint32
		name  string
		ratio float32
		flag  bool
		raw   []byte
	)
	type all struct {
		Int    int
		Int8   int8
		Int16  int16
		Int32  int32
		Int64  int64
		Uint   uint
		Uint8  uint8
		Uint16 uint16
		Uint32 uint32
		Uint64 uint64
		ID     id
		Name   name
		Ratio  ratio
		Flag   flag
		Raw    raw
		JSON   json.RawMessage
		Bytes  []byte
		Names  []name
		IDs    map[string]id
		At     time.Time
		Other  *id
	}
	other := id(7)
	value := all{
		Int: 1, Int8: -2, Int16: 3, Int32: 4, Int64: 5, Uint: 6, Uint8: 200, Uint16: 60000, Uint32: 4e9, Uint64: 10,
		ID: 11, Name: "n", Ratio: 0.5, Flag: true, Raw: raw("r"), JSON: json.RawMessage("{}"), Bytes: []byte("b"),
		Names: []name{"a", "b"}, IDs: map[string]id{"x": 1}, At: time.UnixMilli(12), Other: &other,
	}

	schema, err := SchemaOf[all]("all")
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := Encode(schema, value)
	if err != nil {
		t.Fatalf("the schema %s does not fit a value of its type: %v", schema, err)
	}
	if id, err := encoded.Field("ID"); err != nil {
		t.Error(err)
	} else if n, err := id.Int64(); n != 11 || err != nil {
		t.Errorf("ID is %d, %v", n, err)
	}
}

func TestStructOfAnotherSchemaIsRefused(t *testing.T) {
	xy := NewStruct("xy").Field("x", Int64Schema).Field("y", Int64Schema).MustBuild()
	yx := NewStruct("yx").Field("y", Int64Schema).Field("x", Int64Schema).MustBuild()
	value := NewStructValue(xy)
	if err := errors.Join(value.Put("x", int64(1)), value.Put("y", int64(2))); err != nil {
		t.Fatal(err)
	}

	if encoded, err := Encode(yx, value); err == nil {
		t.Errorf("a struct of x and y was encoded as one of y and x: %x", encoded.Encoded())
	}
}

func TestErrorsNameTheValueThatHasTheWrongType(t *testing.T) {
	_, nullStruct := NewValue(everySchema, nil).Spans(nil)
	_, text := NewValue(nil, []byte(`"abc"`)).Int64()

	for want, err := range map[string]error{
		"null where a struct is wanted":                   nullStruct,
		`the JSON value "abc" where an integer is wanted`: text,
	} {
		if err == nil || err.Error() != want {
			t.Errorf("the error is %v, want %s", err, want)
		}
	}
}

func TestSchemaOfRefusesTypesWhoseContentIsHidden(t *testing.T) {
	if s, err := SchemaOf[struct{ Amount big.Int }]("s"); err == nil {
		t.Errorf("got %s", s)
	}
}
