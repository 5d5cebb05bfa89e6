package protorow

import (
	"bytes"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/protobuf"
)

//tier:slowrace These tests mostly compute in one goroutine.

func parse(t testing.TB, text string) *protobuf.Schema {
	t.Helper()
	s, err := protobuf.Parse(text, nil)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

// firstMessage comes before data that has the first message of a schema.
var firstMessage = []byte{0}

var inner = connectapi.NewStruct("shop.orders.Value").Doc("a row").
	Field("id", connectapi.Int32Schema).
	Field("at", connectapi.NewSchema(connectapi.TypeInt64).Name("io.debezium.time.MicroTimestamp").Version(1).Optional().MustBuild()).
	MustBuild()

var everything = connectapi.NewStruct("shop.orders.Envelope").Version(2).
	Field("int8", connectapi.Int8Schema).
	Field("int16", connectapi.OptionalInt16Schema).
	Field("int32", connectapi.NewSchema(connectapi.TypeInt32).Optional().Default(int32(7)).MustBuild()).
	Field("int64", connectapi.Int64Schema).
	Field("float32", connectapi.Float32Schema).
	Field("float64", connectapi.NewSchema(connectapi.TypeFloat64).Default(1.5).MustBuild()).
	Field("boolean", connectapi.OptionalBooleanSchema).
	Field("string", connectapi.NewSchema(connectapi.TypeString).Doc("a \"text\"\nof two lines").Parameter("length", "5").Optional().Default("né").MustBuild()).
	Field("bytes", connectapi.NewSchema(connectapi.TypeBytes).Default([]byte{0, 200, 255}).MustBuild()).
	Field("decimal", connectapi.NewDecimal(3).Parameter("connect.decimal.precision", "10").Optional().MustBuild()).
	Field("date", connectapi.NewDate().MustBuild()).
	Field("time", connectapi.NewTime().Optional().MustBuild()).
	Field("timestamp", connectapi.NewTimestamp().MustBuild()).
	Field("numbers", connectapi.NewArray(connectapi.Int64Schema).MustBuild()).
	Field("rows", connectapi.NewArray(inner).Optional().MustBuild()).
	Field("texts", connectapi.NewMap(connectapi.StringSchema, connectapi.StringSchema).Optional().MustBuild()).
	Field("byNumber", connectapi.NewMap(connectapi.Int32Schema, inner).MustBuild()).
	Field("before", inner.AsOptional()).
	Field("after", inner).
	MustBuild()

// underscores has the names that Debezium gives to the fields that it adds to rows.
var underscores = connectapi.NewStruct("_shop.__orders").
	Field("__deleted", connectapi.StringSchema).
	Field("__op", connectapi.OptionalStringSchema).
	Field("op", connectapi.StringSchema).
	Field("__ts_ms", connectapi.Int64Schema).
	Field("_", connectapi.Int32Schema).
	MustBuild()

func everythingValue() map[string]any {
	row := map[string]any{"id": int32(0), "at": int64(1) << 50}
	return map[string]any{
		"int8": int8(-8), "int16": int16(-16), "int32": int32(0), "int64": int64(-1) << 40, "float32": float32(-0.5), "float64": 2.25,
		"boolean": false, "string": "", "bytes": []byte{1, 2}, "decimal": connectapi.Decimal{Unscaled: big.NewInt(-12345), Scale: 3},
		"date": int32(-20000), "time": int32(86399999), "timestamp": int64(-1796543210123),
		"numbers": []any{int64(5), int64(0), int64(-6)}, "rows": []any{row, row}, "texts": map[string]any{"k": "", "": "v"},
		"byNumber": map[any]any{int32(0): row}, "before": nil, "after": row,
	}
}

func TestSchemasAndValuesSurviveTheWayThroughProtobuf(t *testing.T) {
	withNulls := everythingValue()
	for _, f := range everything.Fields() {
		if isList := f.Schema.Type() == connectapi.TypeArray || f.Schema.Type() == connectapi.TypeMap; f.Schema.Optional() && !isList {
			withNulls[f.Name] = nil
		}
	}

	for _, tc := range []struct {
		name   string
		schema *connectapi.Schema
		value  any
	}{
		{"a struct", everything, everythingValue()},
		{"a struct with nulls", everything, withNulls},
		{"a string", connectapi.StringSchema, "a text"},
		{"an empty string", connectapi.StringSchema, ""},
		{"bytes", connectapi.BytesSchema, []byte{0}},
		{"a number", connectapi.Int64Schema, int64(-5)},
		{"zero", connectapi.Int16Schema, int16(0)},
		{"names with underscores", underscores, map[string]any{"__deleted": "false", "__op": nil, "op": "c", "__ts_ms": int64(5), "_": int32(1)}},
		{"a struct without fields", connectapi.NewStruct("Empty").MustBuild(), map[string]any{}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			encoder, err := NewEncoder(tc.schema, Options{})
			if err != nil {
				t.Fatal(err)
			}
			value, err := connectapi.Encode(tc.schema, tc.value)
			if err != nil {
				t.Fatal(err)
			}
			data, err := encoder.Append(firstMessage, value)
			if err != nil {
				t.Fatal(err)
			}

			schema := parse(t, encoder.SchemaText())
			checkWithGoogle(t, schema, data[1:])
			decoder := NewDecoder(schema)
			var buffer []byte
			decoded, err := decoder.Decode(&buffer, data)
			if err != nil {
				t.Fatal(err)
			}
			if !decoder.Schema().Equal(tc.schema) {
				t.Errorf("the schema came back as another one: %s\n%v", encoder.SchemaText(), decoder.Schema())
			}
			if string(decoded) != string(value.Encoded()) {
				t.Errorf("got %q, want %q", decoded, value.Encoded())
			}
		})
	}
}

// checkWithGoogle lets Google's library read the data and write it again. The result must be the same, except for entries of
// maps, whose order is not defined.
func checkWithGoogle(t *testing.T, schema *protobuf.Schema, data []byte) {
	t.Helper()
	message := dynamicpb.NewMessage(schema.File.Messages().Get(0))
	if err := proto.Unmarshal(data, message); err != nil {
		t.Fatal(err)
	}
	if len(message.GetUnknown()) > 0 {
		t.Errorf("Google's library does not know some fields of %s", prototext.Format(message))
	}
	again, err := proto.MarshalOptions{Deterministic: true}.Marshal(message)
	if err != nil {
		t.Fatal(err)
	}
	if len(again) != len(data) {
		t.Errorf("Google's library writes %d bytes and not %d: %s", len(again), len(data), prototext.Format(message))
	}
}

func TestScrubbedNames(t *testing.T) {
	for name, want := range map[string]string{"__deleted": "__deleted", "_a b": "_a_b", "1a": "x1a", "é": "x_", "": "x", "a-b": "a_b"} {
		if got := scrub(name); got != want {
			t.Errorf("%q became %q, want %q", name, got, want)
		}
	}
}

func TestForeignSchemas(t *testing.T) {
	schema := parse(t, `syntax = "proto3"; package a;
		message Unused {}
		message Order {
			oneof payment { string card = 5; int32 cash = 4; }
			uint32 count = 1; sint64 change = 2; sfixed64 big = 3; Color color = 6; repeated Color colors = 7;
			enum Color { NONE = 0; RED = 1; }
			message Inner { string name = 1; }
		}`)
	order := dynamicpb.NewMessage(schema.File.Messages().Get(1))
	if err := prototext.Unmarshal([]byte(`cash: 0 count: 4294967295 change: -3 big: 5 colors: [RED, 9]`), order); err != nil {
		t.Fatal(err)
	}
	data, err := proto.Marshal(order)
	if err != nil {
		t.Fatal(err)
	}

	decoder := NewDecoder(schema)
	var buffer []byte
	decoded, err := decoder.Decode(&buffer, append([]byte{2, 2}, data...)) // one index: 1
	if err != nil {
		t.Fatal(err)
	}
	got, err := jsonvalue.Format{}.Append(nil, connectapi.NewValue(decoder.Schema(), decoded))
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"card":null,"cash":0,"count":4294967295,"change":-3,"big":5,"color":"NONE","colors":["RED","9"]}`
	if string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}

	if _, err := decoder.Decode(&buffer, []byte{4, 2, 0}); err != nil {
		t.Errorf("a message in another one: %v", err)
	}
	for _, bad := range [][]byte{nil, {2}, {2, 100}, {1}, append([]byte{2, 2}, data[:len(data)-1]...)} {
		if _, err := decoder.Decode(&buffer, bad); err == nil {
			t.Errorf("%x was read without an error", bad)
		}
	}
}

// TestShortDataWithManyFieldsIsRefused has 100,000 messages of two bytes, which stand for 1000 fields each.
func TestShortDataWithManyFieldsIsRefused(t *testing.T) {
	text := `syntax = "proto3"; message List { repeated Row rows = 1; } message Row {`
	for i := range 1000 {
		text += fmt.Sprintf("int32 f%d = %d;", i, i+1)
	}
	decoder := NewDecoder(parse(t, text+`}`))
	var buffer []byte
	decoded, err := decoder.Decode(&buffer, append([]byte{0}, bytes.Repeat([]byte{10, 0}, 100_000)...))
	if err == nil || !strings.Contains(err.Error(), "longer than") {
		t.Errorf("%d bytes were decoded, %v", len(decoded), err)
	}
}

func TestSchemasThatProtobufCantHave(t *testing.T) {
	field := func(name string, s *connectapi.Schema) *connectapi.Schema {
		return connectapi.NewStruct("A").Field(name, s).MustBuild()
	}
	numbers := connectapi.NewArray(connectapi.Int32Schema).MustBuild()
	for _, tc := range []struct {
		schema *connectapi.Schema
		want   string
	}{
		{numbers, "put it into a struct"},
		{field("a", connectapi.NewArray(numbers).MustBuild()), "no lists of lists"},
		{field("a b", connectapi.Int32Schema), "scrub.invalid.names"},
		{field("1a", connectapi.Int32Schema), "scrub.invalid.names"},
		{field("m", connectapi.NewMap(connectapi.Float64Schema, connectapi.Int32Schema).MustBuild()), "keys of a map"},
	} {
		if _, err := NewEncoder(tc.schema, Options{}); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want an error with %q", tc.schema, err, tc.want)
		}
	}
}

// Only Kafka Connect says in the schema how many digits its decimals have after the point.
func TestDecimalsOfOtherClientsAreText(t *testing.T) {
	schema := parse(t, `syntax = "proto3"; import "confluent/type/decimal.proto";
		message Order { confluent.type.Decimal price = 1; repeated confluent.type.Decimal parts = 2; }`)
	order := dynamicpb.NewMessage(schema.File.Messages().Get(0))
	text := `price: {value: "\373\036" scale: 2} parts: {value: "\005" scale: 1} parts: {value: "\005" scale: -1} parts: {}`
	if err := prototext.Unmarshal([]byte(text), order); err != nil {
		t.Fatal(err)
	}
	data, err := proto.Marshal(order)
	if err != nil {
		t.Fatal(err)
	}

	decoder := NewDecoder(schema)
	var buffer []byte
	decoded, err := decoder.Decode(&buffer, append(firstMessage, data...))
	if err != nil {
		t.Fatal(err)
	}
	got, err := jsonvalue.Format{}.Append(nil, connectapi.NewValue(decoder.Schema(), decoded))
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"price":"-12.50","parts":["0.5","50","0"]}`
	if string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestTheLastMemberOfAOneofAndTheLastValueOfAKeyWin(t *testing.T) {
	decoder := NewDecoder(parse(t, `syntax = "proto3"; message M { oneof o { int32 a = 1; int32 b = 2; } map<int32, int32> m = 3; }`))
	const members, entries = "\x10\x01\x08\x02", "\x1a\x04\x08\x01\x10\x01" + "\x1a\x04\x08\x05\x10\x06" + "\x1a\x04\x08\x01\x10\x02"

	decoded, err := decoder.Decode(new([]byte), []byte("\x00"+members+entries))
	if err != nil {
		t.Fatal(err)
	}

	got, err := jsonvalue.Format{}.Append(nil, connectapi.NewValue(decoder.Schema(), decoded))
	if want := `{"a":2,"b":null,"m":[[1,2],[5,6]]}`; string(got) != want {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}
