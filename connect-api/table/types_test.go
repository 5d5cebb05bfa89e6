package table_test

import (
	"encoding/json"
	"math"
	"math/big"
	"math/rand/v2"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const (
	asInt32  = connectapi.TypeInt32
	asInt64  = connectapi.TypeInt64
	asString = connectapi.TypeString

	// What Debezium sends for PostgreSQL's infinities.
	infiniteDays, negativeInfiniteDays     = int32(-2147472692), int32(-2147472691)
	infiniteMicros, negativeInfiniteMicros = int64(9223372036825200000), int64(-9223372036832400000)
)

var (
	unsigned        = connectapi.NewSchema(asInt64).Parameter("__debezium.source.column.type", "BIGINT UNSIGNED").MustBuild()
	date            = named(asInt32, "time.Date")
	microTime       = named(asInt64, "time.MicroTime")
	microTimestamp  = named(asInt64, "time.MicroTimestamp")
	zonedTimestamp  = named(asString, "time.ZonedTimestamp")
	jsonColumn      = named(asString, "data.Json")
	structuredDate  = structOf("time.StructuredDate", "year", "month", "day")
	variableDecimal = connectapi.NewStruct("io.debezium.data.VariableScaleDecimal").
			Field("scale", connectapi.Int32Schema).Field("value", connectapi.BytesSchema).MustBuild()
)

func structOf(name string, fields ...string) *connectapi.Schema {
	builder := connectapi.NewStruct("io.debezium." + name)
	for _, field := range fields {
		builder.Field(field, connectapi.OptionalInt32Schema)
	}
	return builder.MustBuild()
}

func arrayOf(element *connectapi.Schema) *connectapi.Schema {
	return connectapi.NewArray(element).MustBuild()
}

type values = map[string]any

func TestEachKindHasOneText(t *testing.T) {
	bits := named(connectapi.TypeBytes, "data.Bits").Builder().Parameter("length", "10").MustBuild()
	geometry := connectapi.NewStruct("io.debezium.data.geometry.Geometry").
		Field("wkb", connectapi.BytesSchema).Field("srid", connectapi.OptionalInt32Schema).MustBuild()
	duration := structOf("time.StructuredDuration", "hours", "minutes", "seconds", "nanos")
	huge, _ := new(big.Int).SetString("-123456789012345678901234567890", 10)

	for _, c := range []struct {
		schema *connectapi.Schema
		value  any
		kind   table.Kind
		want   string
	}{
		{connectapi.Int8Schema, int8(-128), table.Int8, "-128"},
		{unsigned, int64(-1), table.Int64, "18446744073709551615"},
		{connectapi.Float32Schema, float32(0.1), table.Float32, "0.1"},
		{connectapi.Float64Schema, math.Inf(-1), table.Float64, "-Inf"},
		{connectapi.NewDecimal(2).MustBuild(), []byte{0xff}, table.Decimal, "-0.01"},
		{connectapi.NewDecimal(-2).MustBuild(), []byte{5}, table.Decimal, "500"},
		{connectapi.NewDecimal(3).MustBuild(), connectapi.AppendUnscaled(nil, huge), table.Decimal, "-123456789012345678901234567.890"},
		{variableDecimal, values{"scale": int32(2), "value": []byte{0, 222}}, table.Decimal, "2.22"},
		{bits, []byte{1, 1}, table.Bits, "0100000001"},
		{geometry, values{"wkb": []byte{1, 171}, "srid": int32(4326)}, table.Geometry, "SRID=4326;01ab"},

		{date, int32(19782), table.Date, "2024-02-29"},
		{date, int32(-719893), table.Date, "-0001-01-01"},
		{date, infiniteDays, table.Date, "infinity"},
		{date, negativeInfiniteDays, table.Date, "-infinity"},
		{named(asString, "time.IsoDate"), "2024-02-29Z", table.Date, "2024-02-29"},
		{named(asString, "time.IsoDate"), "-5877611-06-21Z", table.Date, "infinity"},
		{structuredDate, values{"year": int32(12345), "month": int32(2), "day": int32(3)}, table.Date, "+12345-02-03"},

		{microTime, int64(25*time.Hour+30*time.Minute) / 1000, table.Time, "25:30:00"},
		{microTime, int64(-3020399_000_001), table.Time, "-838:59:59.000001"},
		{named(asString, "time.IsoTime"), "09:30:00.25Z", table.Time, "09:30:00.25"},
		{duration, values{"hours": int32(-1), "minutes": int32(-30)}, table.Duration, "-01:30:00"},

		{microTimestamp, int64(-1), table.Timestamp, "1969-12-31T23:59:59.999999"},
		{microTimestamp, negativeInfiniteMicros, table.Timestamp, "-infinity"},
		{named(asInt64, "time.Timestamp"), infiniteMicros / 1000, table.Timestamp, "infinity"},
		{named(asInt64, "time.NanoTimestamp"), int64(math.MaxInt64), table.Timestamp, "infinity"},
		{named(asString, "time.IsoTimestamp"), "+294247-01-10T04:00:25.2Z", table.Timestamp, "infinity"},
		{connectapi.NewTimestamp().MustBuild(), int64(1500), table.Instant, "1970-01-01T00:00:01.5Z"},
		{zonedTimestamp, "2024-01-01T10:00:00+02:00", table.Instant, "2024-01-01T08:00:00Z"},
		{zonedTimestamp, "-infinity", table.Instant, "-infinity"},

		{arrayOf(date.AsOptional()), []any{int32(19782), nil}, table.Array, `["2024-02-29",null]`},
		{arrayOf(variableDecimal), []any{values{"scale": int32(1), "value": []byte{11}}}, table.Array, `[1.1]`},
		{arrayOf(jsonColumn), []any{"{\"a\": 1,\n\"b\": 2}"}, table.Array, `[{"a":1,"b":2}]`},
		{arrayOf(connectapi.Float64Schema), []any{}, table.Array, `[]`},
		{
			connectapi.NewMap(connectapi.Int32Schema, connectapi.Float64Schema).MustBuild(),
			map[any]any{int32(1): 2.0},
			table.Map,
			`[{"key":1,"value":2.0}]`,
		},
		{structOf("data.VariableScaleDecimal", "other"), values{}, table.Struct, `{"other":null}`},
	} {
		typ := table.TypeOf(c.schema)

		got, err := typ.AppendText(nil, encode(t, c.schema, c.value))

		if string(got) != c.want || typ.Kind != c.kind || err != nil {
			t.Errorf("%v of %s is the %s %q, %v; want the %s %q", c.value, c.schema, typ.Kind, got, err, c.kind, c.want)
		}
	}
}

func TestTimesAreReadBackFromTheirTexts(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for range testenv.Rounds(2000, 200_000) {
		at := time.Unix(random.Int64N(1<<44)-1<<43, random.Int64N(1e9)).UTC()
		clock := time.Duration(random.Int64N(int64(1600*time.Hour))) - 800*time.Hour

		gotTime, _, timeErr := table.ParseTimestamp(string(table.AppendTimestamp(nil, at)))
		gotClock, _, _, clockErr := table.ParseTimeOfDay(string(table.AppendClock(nil, int64(clock), time.Nanosecond)))

		if !gotTime.Equal(at) || gotClock != clock {
			t.Fatalf("%v and %v are read as %v and %v: %v, %v", at, clock, gotTime, gotClock, timeErr, clockErr)
		}
	}
}

func TestRandomBytesAreValidJSONOrAnError(t *testing.T) {
	schema := connectapi.NewStruct("").Field("d", variableDecimal).Field("t", arrayOf(microTimestamp.AsOptional())).
		Field("m", connectapi.NewMap(connectapi.StringSchema, structuredDate).MustBuild()).MustBuild()
	encoder := table.NewJSONEncoder(table.TypeOf(schema), table.JSONOptions{})
	valid := encode(t, schema, values{
		"d": values{"scale": int32(1), "value": []byte{1, 2}},
		"t": []any{int64(1), nil},
		"m": values{"k": values{"year": int32(1), "month": int32(1), "day": int32(1)}},
	}).Encoded()

	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for range testenv.Rounds(5000, 500_000) {
		data := append([]byte{}, valid...)
		for range random.IntN(3) {
			data[random.IntN(len(data))] = byte(random.IntN(256))
		}

		text, err := encoder.Append(nil, connectapi.NewValue(schema, data))

		if err == nil && !json.Valid(text) || err != nil && len(text) > 0 {
			t.Fatalf("%x becomes %s, %v", data, text, err)
		}
	}
}
