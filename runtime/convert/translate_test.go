package convert

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/schemas"
)

// translationCase is a column x that is written with a latest schema.
type translationCase struct {
	column *connectapi.Schema
	value  any
	latest string // the field in the latest schema
	want   string // a part of the row that comes back, or of the error
}

// check writes the column after two that the latest schema lacks.
func (tc translationCase) check(t *testing.T, class string, latest schemas.Schema) {
	t.Helper()
	cfg := map[string]string{"auto.register.schemas": "false", "use.latest.version": "true"}
	if class == "AvroConverter" {
		cfg["connect.meta.data"] = "false"
	}
	c := registeredConverterFor(t, &lastSchemaRegistry{last: schemas.Version{ID: 1, Schema: latest, Version: 1}}, class, cfg)
	s := connectapi.NewStruct("Row").Field("a", rowMap).Field("b", rowList).Field("x", tc.column).MustBuild()
	row := value(t, s, map[string]any{"a": map[string]any{"k": innerRow}, "b": []any{innerRow}, "x": tc.value})

	record := &kgo.Record{Topic: "t"}
	data, err := c.Encode(t.Context(), record, row)
	if err != nil {
		if !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %s", tc.latest, err, tc.want)
		}
		return
	}

	back, err := c.Decode(t.Context(), record, data)
	if err != nil {
		t.Fatalf("%s: %v", tc.latest, err)
	}
	if got, err := back.AppendText(nil); !strings.Contains(string(got), tc.want) {
		t.Errorf("%s: got %s (%v), want %s", tc.latest, got, err, tc.want)
	}
}

var (
	innerRow = map[string]any{"id": int32(7), "age": int32(50)}
	rowList  = connectapi.NewArray(customer("age", "id")).MustBuild()
	rowMap   = connectapi.NewMap(connectapi.StringSchema, customer("age", "id")).MustBuild()

	millisColumn = connectapi.NewSchema(connectapi.TypeInt64).Name("io.debezium.time.Timestamp").MustBuild()
	microsColumn = connectapi.NewSchema(connectapi.TypeInt64).Name("io.debezium.time.MicroTimestamp").MustBuild()
)

func TestLatestAvroSchemaNeverAltersValues(t *testing.T) {
	long := func(logicalType string) string { return `{"type":"long","logicalType":"` + logicalType + `"}` }
	cents, date := connectapi.NewDecimal(2).MustBuild(), connectapi.NewDate().MustBuild()
	const (
		fixed   = `{"type":"fixed","name":"F","size":16,"logicalType":"decimal","precision":24,"scale":2}`
		inner   = `{"type":"record","name":"I","fields":[{"name":"id","type":"long"}]}`
		aliased = `"long"},{"name":"y","aliases":["x"],"type":`
		added   = `"long"},{"name":"y","type":`
	)

	for _, tc := range []translationCase{
		{millisColumn, int64(1), long("timestamp-micros"), "x is a timestamp in milliseconds"},
		{millisColumn, int64(1), `["string",` + long("timestamp-micros") + `]`, "x is a timestamp in milliseconds"},
		{millisColumn, int64(1), aliased + long("timestamp-micros"), "y is a timestamp in milliseconds"},
		{microsColumn, int64(1), long("timestamp-nanos"), "x is a timestamp in microseconds"},
		{microsColumn, int64(1), long("local-timestamp-millis"), "x is a timestamp in microseconds"},
		{microsColumn, int64(-1 << 63), long("timestamp-micros"), "x=-9223372036854775808"},
		{millisColumn, int64(253402214400000), long("timestamp-millis"), "x=253402214400000"},
		{date, int32(-354285), `{"type":"int","logicalType":"date"}`, "x=-354285"},
		{cents, decimal("-1.28"), fixed, "x=-1.28"},
		{cents, decimal("9999999999999999999999.99"), fixed, "x=9999999999999999999999.99"},
		{cents, decimal("10000000000000000000000.00"), fixed, "does not fit"},
		{connectapi.Float64Schema, 1e300, `"float"`, "does not fit"},
		{connectapi.Int64Schema, int64(1<<53 + 1), `"double"`, "does not fit"},
		{connectapi.Int64Schema, int64(1 << 31), `"int"`, "does not fit"},
		{connectapi.Int32Schema, int32(300), `{"type":"int","connect.type":"int8"}`, "does not fit"},
		{connectapi.OptionalInt64Schema, nil, `"long"`, "is null"},
		{connectapi.OptionalInt64Schema, nil, `["long","null"]`, "Struct{}"},
		{connectapi.StringSchema, "B", `["null",{"type":"enum","name":"E","symbols":["A","B"]}]`, "x=B"},
		{millisColumn, int64(5), aliased + `["null","long"],"default":null`, "y=5"},
		{millisColumn, int64(5), added + `"int"`, "has no field y"},
		{millisColumn, int64(5), added + `{"type":"array","items":` + inner + `},"default":[{"id":3}]`, "{id=3}"},
		{millisColumn, int64(5), added + `{"type":"map","values":["string","null"]},"default":{"k":"é"}`, "{k=é}"},
		{rowList, []any{innerRow}, `{"type":"array","items":["null",` + inner + `]}`, "[Struct{id=7}]"},
		{rowMap, map[string]any{"k": innerRow}, `{"type":"map","values":` + inner + `}`, "k=Struct{id=7}"},
		{rowList, []any{innerRow}, `"int"`, "x is array"},
	} {
		text := `{"type":"record","name":"Row","fields":[{"name":"x","type":` + tc.latest + `}]}`
		tc.check(t, "AvroConverter", schemas.Schema{Type: schemas.Avro, Text: text})
	}
}

func TestLatestProtobufSchemaNeverAltersValues(t *testing.T) {
	for _, tc := range []translationCase{
		{connectapi.Int32Schema, int32(0), "optional int64", "x=0"},
		{connectapi.Int32Schema, int32(5), "google.protobuf.Int64Value", "value=5"},
		{connectapi.Int64Schema, int64(5), "uint64", "x=5"},
		{connectapi.Int64Schema, int64(-1), "uint64", "does not fit"},
		{connectapi.Int64Schema, int64(1<<53 + 1), "double", "does not fit"},
		{connectapi.Float64Schema, 1e300, "float", "does not fit"},
		{connectapi.BooleanSchema, true, "string", "is bool"},
		{connectapi.StringSchema, "B", "E", "x=B"},
		{connectapi.StringSchema, "C", "E", "has no symbol"},
		{connectapi.StringSchema, `{"a":1}`, "google.protobuf.Struct", `x={"a":1}`},
		{connectapi.StringSchema, "2020-01-01T00:00:00Z", "google.protobuf.Timestamp", "x=1577836800000"},
		{connectapi.NewDecimal(0).MustBuild(), decimal("18446744073709551615"), "uint64", "x=18446744073709551615"},
		{connectapi.NewDecimal(2).MustBuild(), decimal("-1.28"), "confluent.type.Decimal", "x=-1.28"},
		{millisColumn, int64(253402214400000), "google.protobuf.Timestamp", "x=253402214400000"},
		{microsColumn, int64(1), "google.protobuf.Timestamp", "x is a timestamp in microseconds"},
		{rowList, []any{innerRow}, "repeated I", "[Struct{id=7}]"},
		{rowMap, map[string]any{"k": innerRow}, "map<string, I>", "k=Struct{id=7}"},
		{rowList, []any{innerRow}, "I", "x is a list"},
	} {
		text := `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/struct.proto";
			import "google/protobuf/wrappers.proto"; import "confluent/type/decimal.proto";
			message Row { ` + tc.latest + ` x = 1; } message I { int64 id = 1; } enum E { A = 0; B = 1; }`
		tc.check(t, "ProtobufConverter", schemas.Schema{Type: schemas.Protobuf, Text: text})
	}
}
