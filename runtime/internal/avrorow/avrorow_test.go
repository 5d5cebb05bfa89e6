package avrorow

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"math/big"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/avro"
)

//tier:slowrace These tests mostly compute in one goroutine.

func encode(t testing.TB, s *connectapi.Schema, v any) connectapi.Value {
	t.Helper()
	encoded, err := connectapi.Encode(s, v)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

func newEncoder(t testing.TB, s *connectapi.Schema) *Encoder {
	t.Helper()
	e, err := NewEncoder(s, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func newDecoder(t testing.TB, text string) *Decoder {
	t.Helper()
	parsed, err := avro.Parse(text, nil)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	d, err := NewDecoder(parsed)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestSchemasAreWrittenLikeConfluents has schemas as Confluent's AvroConverter registers them.
func TestSchemasAreWrittenLikeConfluents(t *testing.T) {
	snapshot := connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Enum").Version(1).
		Parameter("allowed", "true,last,false,incremental").Optional().Default("false").MustBuild()
	value := connectapi.NewStruct("dbserver1.inventory.customers.Value").
		Field("id", connectapi.Int32Schema).
		Field("price", connectapi.NewDecimal(2).Optional().MustBuild()).
		Optional().MustBuild()
	envelope := connectapi.NewStruct("dbserver1.inventory.customers.Envelope").
		Field("before", value).
		Field("after", value).
		Field("snapshot", snapshot).
		Field("day", connectapi.NewDate().MustBuild()).
		Field("small", connectapi.Int16Schema).
		MustBuild()

	const want = `{"type":"record","name":"Envelope","namespace":"dbserver1.inventory.customers","fields":[` +
		`{"name":"before","type":["null",{"type":"record","name":"Value","fields":[{"name":"id","type":"int"},` +
		`{"name":"price","type":["null",{"type":"bytes","scale":2,"precision":64,"connect.version":1,` +
		`"connect.parameters":{"scale":"2"},"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}],"default":null}],` +
		`"connect.name":"dbserver1.inventory.customers.Value"}],"default":null},` +
		`{"name":"after","type":["null","Value"],"default":null},` +
		`{"name":"snapshot","type":[{"type":"string","connect.version":1,"connect.parameters":{"allowed":"true,last,false,incremental"},` +
		`"connect.default":"false","connect.name":"io.debezium.data.Enum"},"null"],"default":"false"},` +
		`{"name":"day","type":{"type":"int","connect.version":1,"connect.name":"org.apache.kafka.connect.data.Date","logicalType":"date"}},` +
		`{"name":"small","type":{"type":"int","connect.type":"int16"}}],` +
		`"connect.name":"dbserver1.inventory.customers.Envelope"}`

	parsed, err := avro.Parse(newEncoder(t, envelope).SchemaText(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := parsed.Canonical(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

var everything = connectapi.NewStruct("com.example.Everything").Version(3).Doc("all types").
	Field("int8", connectapi.Int8Schema).
	Field("int16", connectapi.OptionalInt16Schema).
	Field("int32", connectapi.NewSchema(connectapi.TypeInt32).Optional().Default(int32(7)).MustBuild()).
	Field("int64", connectapi.Int64Schema).
	Field("float32", connectapi.Float32Schema).
	Field("float64", connectapi.NewSchema(connectapi.TypeFloat64).Default(1.5).MustBuild()).
	Field("boolean", connectapi.OptionalBooleanSchema).
	Field("string", connectapi.NewSchema(connectapi.TypeString).Doc("a text").Optional().Default("né").MustBuild()).
	Field("bytes", connectapi.NewSchema(connectapi.TypeBytes).Default([]byte{0, 200, 255}).MustBuild()).
	Field("decimal", connectapi.NewDecimal(3).Parameter("connect.decimal.precision", "10").Optional().MustBuild()).
	Field("date", connectapi.NewDate().MustBuild()).
	Field("time", connectapi.NewTime().MustBuild()).
	Field("timestamp", connectapi.NewTimestamp().Optional().MustBuild()).
	Field("numbers", connectapi.NewArray(connectapi.NewSchema(connectapi.TypeInt64).Optional().Default(int64(1)).MustBuild()).MustBuild()).
	Field("texts", connectapi.NewMap(connectapi.StringSchema, connectapi.OptionalStringSchema).Optional().MustBuild()).
	Field("byNumber", connectapi.NewMap(connectapi.Int32Schema, connectapi.StringSchema).MustBuild()).
	Field("inner", connectapi.NewStruct("").Field("a", connectapi.Int32Schema).MustBuild()).
	Field("otherInner", connectapi.NewStruct("").Field("b", connectapi.StringSchema).Optional().MustBuild()).
	MustBuild()

func everythingValue() map[string]any {
	return map[string]any{
		"int8": int8(-8), "int16": int16(-16), "int32": int32(32), "int64": int64(1) << 40, "float32": float32(0.5), "float64": 2.25,
		"boolean": true, "string": "text", "bytes": []byte{1, 2}, "decimal": connectapi.Decimal{Unscaled: big.NewInt(-12345), Scale: 3},
		"date": int32(20000), "time": int32(1000), "timestamp": int64(1796543210123),
		"numbers": []any{int64(5), nil, int64(6)}, "texts": map[string]any{"k": "v"}, "byNumber": map[any]any{int32(1): "one"},
		"inner": map[string]any{"a": int32(1)}, "otherInner": map[string]any{"b": "x"},
	}
}

func TestSchemasAndValuesSurviveTheWayThroughAvro(t *testing.T) {
	withNulls := everythingValue()
	for _, f := range everything.Fields() {
		if f.Schema.Optional() {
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
		{"an optional struct", everything.AsOptional(), everythingValue()},
		{"a string", connectapi.StringSchema, "a text"},
		{"an empty string", connectapi.OptionalStringSchema, ""},
		{"bytes", connectapi.BytesSchema, []byte{0, 1}},
		{"no bytes", connectapi.BytesSchema, []byte{}},
		{"optional bytes", connectapi.OptionalBytesSchema, []byte{}},
		{"a number", connectapi.Int64Schema, int64(-5)},
		{"an optional number with a default", connectapi.NewSchema(connectapi.TypeInt32).Optional().Default(int32(9)).MustBuild(), int32(0)},
		{"an array", connectapi.NewArray(connectapi.StringSchema).MustBuild(), []any{"a", "b"}},
		{"an empty map", connectapi.NewMap(connectapi.StringSchema, connectapi.Int32Schema).MustBuild(), map[string]any{}},
		{"a decimal", connectapi.NewDecimal(2).MustBuild(), connectapi.Decimal{Unscaled: big.NewInt(7), Scale: 2}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			encoder := newEncoder(t, tc.schema)
			value := encode(t, tc.schema, tc.value)
			data, err := encoder.Append([]byte{}, value)
			if err != nil {
				t.Fatal(err)
			}

			decoder := newDecoder(t, encoder.SchemaText())
			if !decoder.Schema().Equal(tc.schema) {
				t.Errorf("the schema %s came back as another one: %s", encoder.SchemaText(), newEncoder(t, decoder.Schema()).SchemaText())
			}
			var buffer []byte
			decoded, err := decoder.Decode(&buffer, data)
			if err != nil || decoded == nil || !bytes.Equal(decoded, value.Encoded()) {
				t.Errorf("%x came back as %x, %v", value.Encoded(), decoded, err)
			}
		})
	}
}

// Only the type bytes itself has no length, and only if it is not part of another type.
func TestWholeBytesAreWrittenLikeConfluents(t *testing.T) {
	for _, tc := range []struct {
		schema *connectapi.Schema
		want   []byte
	}{
		{connectapi.BytesSchema, []byte("ab")},
		{connectapi.OptionalBytesSchema, []byte("\x02\x04ab")},
		{connectapi.StringSchema, []byte("\x04ab")},
	} {
		value := connectapi.NewValue(tc.schema, []byte("ab"))
		got, err := newEncoder(t, tc.schema).Append(nil, value)
		if err != nil || !bytes.Equal(got, tc.want) {
			t.Errorf("%s is written as %q (%v), want %q", tc.schema, got, err, tc.want)
		}
	}
}

// TestTypesThatOnlyAvroHas reads data that other programs write.
func TestTypesThatOnlyAvroHas(t *testing.T) {
	const schema = `{"type":"record","name":"R","namespace":"n","fields":[
		{"name":"color","type":{"type":"enum","name":"Color","symbols":["RED","GREEN"]}},
		{"name":"hash","type":{"type":"fixed","name":"Hash","size":3}},
		{"name":"choice","type":["null","string","long",{"type":"record","name":"Inner","fields":[{"name":"x","type":"Color"}]}]},
		{"name":"nullLast","type":["int","null"]},
		{"name":"only","type":["string"]},
		{"name":"colors","type":{"type":"array","items":"Color"}}]}`
	decoder := newDecoder(t, schema)

	for _, tc := range []struct{ data, want string }{
		{
			"\x02" + "abc" + "\x02\x04hi" + "\x00\x0a" + "\x00\x02z" + "\x03\x04\x02\x00" + "\x00",
			`{"color":"GREEN","hash":"YWJj","choice":{"string":"hi","long":null,"Inner":null},"nullLast":5,` +
				`"only":{"string":"z"},"colors":["GREEN","RED"]}`,
		},
		{
			"\x00" + "xyz" + "\x06\x02" + "\x02" + "\x00\x00" + "\x00",
			`{"color":"RED","hash":"eHl6","choice":{"string":null,"long":null,"Inner":{"x":"GREEN"}},"nullLast":null,` +
				`"only":{"string":""},"colors":[]}`,
		},
		{
			"\x00" + "xyz" + "\x00" + "\x02" + "\x00\x00" + "\x00",
			`{"color":"RED","hash":"eHl6","choice":null,"nullLast":null,"only":{"string":""},"colors":[]}`,
		},
	} {
		var buffer []byte
		decoded, err := decoder.Decode(&buffer, []byte(tc.data))
		if err != nil {
			t.Errorf("%q: %v", tc.data, err)
			continue
		}
		value, err := connectapi.NewValue(decoder.Schema(), decoded).Decode()
		if err != nil {
			t.Errorf("%q: %v", tc.data, err)
			continue
		}
		if got := asJSON(t, value); got != tc.want {
			t.Errorf("got  %s\nwant %s", got, tc.want)
		}
	}
}

func asJSON(t testing.TB, value any) string {
	t.Helper()
	switch v := value.(type) {
	case *connectapi.Struct:
		var members []string
		for i, f := range v.Schema().Fields() {
			members = append(members, `"`+f.Name+`":`+asJSON(t, v.At(i)))
		}
		return "{" + strings.Join(members, ",") + "}"
	case []any:
		var elements []string
		for _, element := range v {
			elements = append(elements, asJSON(t, element))
		}
		return "[" + strings.Join(elements, ",") + "]"
	}
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestDamagedDataIsRefused(t *testing.T) {
	decoder := newDecoder(t, `{"type":"record","name":"R","fields":[
		{"name":"color","type":{"type":"enum","name":"Color","symbols":["RED","GREEN"]}},
		{"name":"colors","type":{"type":"array","items":"Color"}},
		{"name":"hash","type":{"type":"fixed","name":"Hash","size":3}}]}`)
	for _, data := range []string{
		"", "\x04\x00abc", "\x01\x00abc", "\x00\x00ab", "\x00\x00abcd", "\x00\xff\xff\xff\xff\x0fabc", "\x00\x02\x04\x00abc", "\x00\x01\xff",
	} {
		var buffer []byte
		if decoded, err := decoder.Decode(&buffer, []byte(data)); err == nil {
			t.Errorf("%q was decoded as %x", data, decoded)
		}
	}
}

// TestSmallSchemasThatDescribeHugeOnesAreRefused has 40 records, each of which uses the one before twice.
func TestSmallSchemasThatDescribeHugeOnesAreRefused(t *testing.T) {
	text := `{"type":"record","name":"R0","fields":[{"name":"a","type":"int"}]}`
	for i := 1; i <= 40; i++ {
		name := "R" + strings.Repeat("x", i)
		previous := "R" + strings.Repeat("x", i-1)
		if i == 1 {
			previous = "R0"
		}
		text = `{"type":"record","name":"` + name + `","fields":[{"name":"a","type":` + text + `},` +
			`{"name":"b","type":"` + previous + `","doc":"again"}]}`
	}
	parsed, err := avro.Parse(text, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := NewDecoder(parsed); err == nil {
		t.Error("a schema that stands for 2^40 others is accepted")
	}
}

// TestShortDataWithLongSymbolsIsRefused has 100,000 elements of one byte, each of which stands for a name with 1000 letters.
func TestShortDataWithLongSymbolsIsRefused(t *testing.T) {
	decoder := newDecoder(t, `{"type":"array","items":{"type":"enum","name":"E","symbols":["`+strings.Repeat("a", 1000)+`"]}}`)
	data := append(binary.AppendVarint(nil, 100_000), make([]byte, 100_001)...)
	var buffer []byte
	if decoded, err := decoder.Decode(&buffer, data); err == nil || !strings.Contains(err.Error(), "longer than") {
		t.Errorf("%d bytes were decoded, %v", len(decoded), err)
	}
}

func TestRecordsThatContainThemselvesAreRefused(t *testing.T) {
	parsed, err := avro.Parse(`{"type":"record","name":"List","fields":[{"name":"next","type":["null","List"]}]}`, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := NewDecoder(parsed); err == nil || !strings.Contains(err.Error(), "List") {
		t.Errorf("got the error %v", err)
	}
}

func TestNamesThatAvroForbids(t *testing.T) {
	s := connectapi.NewStruct("a-b").Field("1st name", connectapi.StringSchema).MustBuild()
	if _, err := NewEncoder(s, Options{}); err == nil || !strings.Contains(err.Error(), `"a-b"`) {
		t.Errorf("got the error %v", err)
	}
	e, err := NewEncoder(s, Options{ScrubNames: true})
	if err != nil || !strings.Contains(e.SchemaText(), `"name":"x1st_name"`) || !strings.Contains(e.SchemaText(), `"name":"a_b"`) {
		t.Errorf("the scrubbed schema is %s, %v", e.SchemaText(), err)
	}
}

func FuzzDecode(f *testing.F) {
	encoder, err := NewEncoder(everything, Options{})
	if err != nil {
		f.Fatal(err)
	}
	encoded, err := connectapi.Encode(everything, everythingValue())
	if err != nil {
		f.Fatal(err)
	}
	data, err := encoder.Append(nil, encoded)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(data)
	decoder := newDecoder(f, encoder.SchemaText())
	f.Fuzz(func(t *testing.T, data []byte) {
		var buffer []byte
		decoded, err := decoder.Decode(&buffer, data)
		if err != nil {
			return
		}
		if err := connectapi.NewValue(decoder.Schema(), decoded).Check(); err != nil {
			t.Fatalf("%x was decoded as malformed bytes: %v", data, err)
		}
	})
}
