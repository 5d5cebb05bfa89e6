package values

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:slowrace These tests mostly compute in one goroutine.

func TestMain(m *testing.M) {
	testenv.Main(m)
}

// optionsOf returns the options for settings such as "decimal.handling.mode=string text.fallback=true".
func optionsOf(t testing.TB, settings string) *Options {
	t.Helper()
	raw := map[string]string{}
	for setting := range strings.FieldsSeq(settings) {
		key, value, _ := strings.Cut(setting, "=")
		raw[key] = value
	}

	cfg, err := cdc.NormalizeModes[Config](raw)
	must(t, err)
	o, err := NewOptions(cfg)
	must(t, err)
	return o
}

// ownTypes makes the types that typeNamed has besides those of PostgreSQL and its extensions.
const ownTypes = `
	CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
	CREATE TYPE comp AS (a int, b text);
	CREATE DOMAIN posint AS int4 CHECK (VALUE > 0);
	CREATE DOMAIN dnum AS numeric(6,3)`

// typeNamed returns a type without a server. TestCatalogGivesTheTypesOfTheGoldenFile checks it against ReadTypes.
func typeNamed(name string) *Type {
	t := &Type{Name: name, Extension: extensionOfType[name], Modifier: noModifier}
	if element, isArray := strings.CutPrefix(name, "_"); isArray {
		t.Element, t.Delimiter = typeNamed(element), ','
	}

	switch name {
	case "money":
		t.currencyDigits = 2
	case "mood":
		t.OID, t.IsEnum, t.Labels = firstAssignedOID, true, []string{"sad", "ok", "happy"}
	case "comp":
		t.OID = firstAssignedOID
	case "posint":
		t.OID, t.Base = firstAssignedOID, typeNamed("int4")
	case "dnum":
		t.OID, t.Base, t.Modifier = firstAssignedOID, typeNamed("numeric"), numericModifier(6, 3)
	}
	return t
}

func numericModifier(precision, scale int32) int32 {
	return precision<<16 | scale + modifierOffset
}

func nullable(typeName string) Column {
	return Column{Name: "c", Type: typeNamed(typeName), Modifier: noModifier, IsNullable: true}
}

func required(typeName string) Column {
	return Column{Name: "c", Type: typeNamed(typeName), Modifier: noModifier}
}

// showField returns the JSON of an encoded field. It fails unless the bytes are exactly one value of the codec's schema.
func showField(t testing.TB, c *Codec, field []byte) string {
	t.Helper()
	row := connectapi.NewSchema(connectapi.TypeStruct).Field("v", c.Describe().Schema).MustBuild()
	_, err := connectapi.DecodeBytes(row, field)
	must(t, err)

	text, err := jsonvalue.Format{}.Append(nil, connectapi.NewValue(row, field))
	must(t, err)
	return string(text[len(`{"v":`) : len(text)-1])
}

// show returns the JSON of the value that a text becomes. It also checks that the start of the row stays as it is.
func show(t testing.TB, c *Codec, text string) (string, error) {
	t.Helper()
	const start = "before 0.0"
	row, err := c.Append(append(make([]byte, 0, 32), start...), []byte(text))

	field, hasStart := bytes.CutPrefix(row, []byte(start))
	if !hasStart {
		t.Fatalf("%q has changed the start of the row: %q", text, row)
	}
	return showField(t, c, field), err
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestValuesAtTheEdges(t *testing.T) {
	const (
		asString = "decimal.handling.mode=string"
		iso      = "time.precision.mode=isostring"
		fallback = "text.fallback=true"
	)

	for _, c := range []struct {
		settings, typeName, text, want string
		wantErr                        error
	}{
		{"", "int2", "32768", "null", errMalformed},
		{"", "int8", "9223372036854775808", "null", errMalformed},
		{"", "int4", "", "null", errMalformed},
		{"", "float8", "5e-324", "5e-324", nil},
		{"", "numeric", "-Infinity", "null", ErrNotFinite},
		{asString, "numeric", "-Infinity", `"NEGATIVE_INFINITY"`, nil},
		{"decimal.handling.mode=double", "numeric", "1" + strings.Repeat("0", 400), "null", ErrNoDouble},
		{"", "numeric", strings.Repeat("9", maxNumericSize+1), "null", errMalformed},
		{asString, "money", "-$92,233,720,368,547,758.08", `"-92233720368547758.08"`, nil},
		{asString, "money", "(1.234,50 €)", `"-1234.50"`, nil},
		{asString + " money.fraction.digits=4", "money", "$12.34", `"12.3400"`, nil},
		{asString + " money.fraction.digits=0", "money", "-$12.50", `"-13"`, nil},
		{asString + " money.fraction.digits=0", "money", "-$0.01", `"0"`, nil},

		{"", "text", "a\xff\xfeb", "\"a\uFFFDb\"", errInvalidUTF8},
		{"", "_text", "{a,\xff}", "[\"a\",\"\uFFFD\"]", errInvalidUTF8},
		{"", "hstore", "\"\xff\"=>NULL", "\"{\\\"\uFFFD\\\":null}\"", errInvalidUTF8},
		{"", "mood", "new", `"new"`, ErrUnknownLabel},
		{"", "_mood", "{new,ok}", `["new","ok"]`, ErrUnknownLabel},
		{"", "bytea", `\xf`, "null", errMalformed},
		{"binary.handling.mode=base64-url-safe", "bytea", `\xfbff`, `"-_8="`, nil},

		{"", "date", "2023-02-29", "null", errMalformed},
		{iso, "date", "0001-02-29 BC", `"0000-02-29Z"`, nil},
		{iso, "date", "10000-01-01", `"+10000-01-01Z"`, nil},
		{"date.infinity.mode=null", "date", "infinity", "null", nil},
		{"date.infinity.mode=null", "_timestamptz", `{infinity,"2000-01-01 00:00:00+00"}`, `[null,"2000-01-01T00:00:00.000000Z"]`, nil},
		{"date.infinity.mode=fail", "date", "-infinity", "null", ErrInfiniteDate},
		{"date.infinity.mode=fail", "timestamptz", "infinity", "null", ErrInfiniteDate},
		{"date.infinity.mode=fail", "_timestamp", "{infinity}", "null", ErrInfiniteDate},
		{"time.precision.mode=nanoseconds", "timestamp", "2263-01-01 00:00:00", "null", types.ErrOutOfRange},
		{"time.precision.mode=connect", "timestamp", "1969-12-31 23:59:59.9999", "-1", nil},
		{"", "time", "24:00:00.1", "null", errMalformed},
		{"", "timetz", "00:00:00+15:59:59", `"08:00:01Z"`, nil},
		{"", "timestamptz", "1880-01-01 00:00:00+00:53:28", `"1879-12-31T23:06:32.000000Z"`, nil},
		{"", "interval", "178000000 years", "null", ErrLongInterval},
		{"", "interval", "-infinity", "null", errInfiniteInterval},
		{"interval.handling.mode=string", "interval", "-1 days +100:00:10", `"P0Y0M-1DT100H0M10S"`, nil},

		{"", "_int4", "[0:1]={1,2}", "[1,2]", nil},
		{"", "_int4", "{{1},{2}}", "null", ErrDimensions},
		{"", "_text", `{"","{",NULL,"NULL","a\\\"b"}`, `["","{",null,"NULL","a\\\"b"]`, nil},
		{"", "_text", `{"a}`, "null", errMalformed},
		{"", "_bit", "{101}", "null", ErrBitArray},
		{fallback, "_bit", "{101}", `["101"]`, nil},
		{fallback, "_interval", `{"1 day"}`, `["1 day"]`, nil},
		{fallback, "int4multirange", "{[1,3)}", `"{[1,3)}"`, nil},
		{"", "geometry", "0020000001000010E600", `{"wkb":"ACAAAAEAABDmAA==","srid":4326}`, nil}, // big-endian
		{"", "geometry", "0101", "null", errMalformed},
		{"", "sparsevec", "{}/3", `{"dimensions":3,"vector":[]}`, nil},
		{"", "sparsevec", "{1:1}/40000", "null", errLargeVector},
	} {
		got, err := show(t, optionsOf(t, c.settings).NewCodec(nullable(c.typeName)), c.text)

		if got != c.want || !errors.Is(err, c.wantErr) {
			t.Errorf("%s %.40q with %q: got %s and %v, want %s and %v",
				c.typeName, c.text, c.settings, got, err, c.want, c.wantErr)
		}
	}
}

func TestMoneyHasTheDigitsOfItsCurrency(t *testing.T) {
	o := optionsOf(t, "decimal.handling.mode=string")
	for digits, c := range map[int]struct{ text, want string }{
		0: {"￥-1,234", `"-1234.00"`},
		3: {"د.ك. 1,234.567-", `"-1234.57"`},
	} {
		column := nullable("money")
		column.Type.currencyDigits = digits

		if got, err := show(t, o.NewCodec(column), c.text); got != c.want || err != nil {
			t.Errorf("%s: got %s and %v, want %s", c.text, got, err, c.want)
		}
	}
}

func TestRequiredColumnsGetZeroForMissingValues(t *testing.T) {
	for _, c := range []struct{ settings, typeName, want string }{
		{"", "int4", "0"},
		{"", "bool", "false"},
		{"", "text", `""`},
		{"", "numeric", `{"scale":0,"value":"AA=="}`},
		{"", "dnum", `"AA=="`},
		{"decimal.handling.mode=string", "dnum", `"0.000"`},
		{"decimal.handling.mode=string", "money", `"0.00"`},
		{"time.precision.mode=isostring", "date", `"1970-01-01Z"`},
		{"", "timestamptz", `"1970-01-01T00:00:00Z"`},
		{"", "hstore", `"{}"`},
		{"", "_text", "[]"},
		{"", "geography", `{"wkb":"AQcAAAAAAAAA","srid":null}`},
	} {
		codec := optionsOf(t, c.settings).NewCodec(required(c.typeName))

		forNull, err := codec.Append(nil, nil)
		absent := codec.AppendAbsent(nil)

		if got := showField(t, codec, absent); got != c.want || !bytes.Equal(forNull, absent) || err == nil {
			t.Errorf("%s: got %s if absent, and %q and %v for NULL; want %s", c.typeName, got, forNull, err, c.want)
		}
	}
}

func TestAbsentColumnsGetTheirDefaultOnlyIfRequired(t *testing.T) {
	for isNullable, want := range map[bool]string{true: "null", false: `"new"`} {
		column := Column{Type: typeNamed("text"), IsNullable: isNullable, Default: "'new'::text"}
		codec := optionsOf(t, "").NewCodec(column)

		if got := showField(t, codec, codec.AppendAbsent(nil)); got != want {
			t.Errorf("nullable is %v: got %s, want %s", isNullable, got, want)
		}
	}
}

func TestInfiniteDateThatCannotBeNullIsAnError(t *testing.T) {
	codec := optionsOf(t, "date.infinity.mode=null").NewCodec(required("date"))

	if got, err := show(t, codec, "infinity"); got != "0" || err == nil {
		t.Errorf("got %s and %v, want 0 and an error", got, err)
	}
}

func TestPlaceholdersStandForUnchangedLargeValues(t *testing.T) {
	const short = "unavailable.value.placeholder=ab"
	for _, c := range []struct{ settings, typeName, want string }{
		{"", "text", `"__debezium_unavailable_value"`},
		{"", "_uuid", `["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]`},
		{short, "jsonb", `"ab"`},
		{short, "bytea", `"YWI="`},
		{short + " binary.handling.mode=hex", "bytea", `"ab"`},
		{"unavailable.value.placeholder=hex:ff00", "bytea", `"/wA="`},
		{short, "_varchar", `["ab"]`},
		{short, "_bytea", `["YWI="]`},
		{short, "_int4", "[97,98]"},
		{short, "_int8", "[97,98]"},
		{short, "_date", "[97,98]"},
		{short, "hstore", `"{\"ab\":\"ab\"}"`},
		{short + " hstore.handling.mode=map", "hstore", `{"ab":"ab"}`},
		{short, "numeric", "null"},
		{short, "dnum", "null"},
		{short, "_float8", "null"},
		{short, "vector", "null"},
		{short, "geometry", "null"},
		{"unavailable.value.placeholder=hex:", "text", "null"},
	} {
		codec := optionsOf(t, c.settings).NewCodec(nullable(c.typeName))

		field, isRecognizable := codec.AppendUnavailable(nil)

		if got := showField(t, codec, field); got != c.want || isRecognizable != (c.want != "null") {
			t.Errorf("%s with %q: got %s and %v, want %s", c.typeName, c.settings, got, isRecognizable, c.want)
		}
	}
}

func TestDroppedTypesAreMappedByName(t *testing.T) {
	for _, c := range []struct {
		name, text, want string
		isText           bool
	}{
		{"int4", "5", "5", false},
		{"_int4", "{5}", "[5]", false},
		{"citext", "A", `"A"`, true},
		{"hstore", `"a"=>"1"`, `"{\"a\":\"1\"}"`, false},
		{"mood", "ok", `"ok"`, true},
		{"_mood", "{ok}", `"{ok}"`, true},
		{"money", "$1.00", `"$1.00"`, true},
		{"", "x", `"x"`, true},
	} {
		o, dropped := optionsOf(t, ""), DroppedType(20000, c.name)
		codec := o.NewCodec(Column{Type: dropped, Modifier: noModifier})

		got, err := show(t, codec, c.text)

		if got != c.want || err != nil || !o.Supports(dropped) || codec.Describe().IsText != c.isText {
			t.Errorf("%s: got %s and %v from %+v, want %s", c.name, got, err, codec.Describe(), c.want)
		}
	}
}

func TestHugeTextsAreLeftOutOfSchemas(t *testing.T) {
	huge := strings.Repeat("x", connectapi.MaxSchemaSize)
	column := nullable("mood")
	column.Type.Labels, column.Comment, column.Default = []string{huge}, huge, "'"+huge+"'"

	schema := optionsOf(t, "").NewCodec(column).Describe().Schema

	if schema.Doc() != "" || schema.HasDefault() || len(schema.Parameters()) > 0 {
		t.Errorf("got %.200v", schema)
	}
}

func TestWrongSettingsAreNamed(t *testing.T) {
	for key, cfg := range map[string]Config{
		"decimal.handling.mode":         {Decimal: "exact"},
		"time.precision.mode":           {TimePrecision: "structured"},
		"binary.handling.mode":          {Binary: "base32"},
		"hstore.handling.mode":          {Hstore: "text"},
		"interval.handling.mode":        {Interval: "iso"},
		"date.infinity.mode":            {DateInfinity: "max"},
		"money.fraction.digits":         {MoneyDigits: -1},
		"unavailable.value.placeholder": {Placeholder: "hex:f"},
	} {
		if _, err := NewOptions(cfg); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("got %v, want an error about %s", err, key)
		}
	}
}

// commonValues has a text for each of the types that most tables consist of.
var commonValues = [][2]string{
	{"bool", "t"},
	{"int8", "1234567890123"},
	{"float8", "-1234.5678901234567"},
	{"numeric", "12345678901234567890.123456789012345678"},
	{"dnum", "123.450"},
	{"money", "$1,234.56"},
	{"text", "The quick brown fox jumps over the lazy dog"},
	{"jsonb", `{"a": [1, 2, 3], "b": "text"}`},
	{"uuid", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"},
	{"mood", "happy"},
	{"bytea", `\xdeadbeefdeadbeefdeadbeefdeadbeef`},
	{"date", "2018-06-30"},
	{"time", "17:51:04.777"},
	{"timestamp", "2018-06-20 06:37:03.123456"},
	{"timestamptz", "2018-06-20 06:37:03.123456+00"},
	{"interval", "1 year 2 mons 3 days 04:05:06.78"},
	{"hstore", `"a"=>"1", "b"=>NULL`},
	{"_int4", "{1,2,3,NULL}"},
	{"_text", `{a,"b c"}`},
	{"vector", "[1,2.5,-3]"},
}

func TestCommonValuesNeedNoAllocation(t *testing.T) {
	row := make([]byte, 0, 1024)
	for mode, settings := range goldenModes {
		for _, value := range commonValues {
			codec, text := optionsOf(t, settings).NewCodec(nullable(value[0])), []byte(value[1])
			if value[0] == "numeric" && mode == "iso" {
				text = text[:32] // a longer text is copied for package strconv
			}

			var err error
			count := testing.AllocsPerRun(10, func() { _, err = codec.Append(row, text) })

			if count > 0 || err != nil {
				t.Errorf("%s in mode %s: %v allocations, error %v", value[0], mode, count, err)
			}
		}
	}
}

func TestCodecsCanBeSharedByGoroutines(t *testing.T) {
	for _, value := range commonValues {
		codec, text := optionsOf(t, "").NewCodec(nullable(value[0])), []byte(value[1])

		rows := make([][]byte, 4)
		var group sync.WaitGroup
		for i := range rows {
			group.Go(func() {
				for range 500 {
					rows[i], _ = codec.Append(rows[i], text)
				}
			})
		}
		group.Wait()

		if len(slices.CompactFunc(rows, bytes.Equal)) != 1 {
			t.Errorf("%s: the goroutines have different rows", value[0])
		}
	}
}

func BenchmarkAppend(b *testing.B) {
	for _, value := range commonValues {
		b.Run(value[0], func(b *testing.B) {
			codec, text := optionsOf(b, "").NewCodec(nullable(value[0])), []byte(value[1])
			b.ReportAllocs()

			var row []byte
			for b.Loop() {
				row, _ = codec.Append(row[:0], text)
			}
		})
	}
}
