package convert

import (
	"math"
	"math/big"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The bytes of a key choose its partition. The expected ones are those of Kafka Connect 4.3.1.

func wantEncoded(t *testing.T, c Converter, v connectapi.Value, want string) {
	t.Helper()
	if got, err := c.Encode(t.Context(), testRecord, v); err != nil || string(got) != want {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func TestNumbersAreWrittenAsInJava(t *testing.T) {
	double := func(f float64) connectapi.Value { return value(t, connectapi.Float64Schema, f) }
	float := func(f float32) connectapi.Value { return value(t, connectapi.Float32Schema, f) }
	scaled := func(unscaled int64, scale int) connectapi.Value {
		return value(t, connectapi.NewDecimal(scale).MustBuild(), connectapi.Decimal{Unscaled: big.NewInt(unscaled), Scale: scale})
	}
	asJSON := converter(t, jsonClass, map[string]string{"schemas.enable": "false", "decimal.format": "NUMERIC"})
	asString := converter(t, "StringConverter", nil)

	for want, v := range map[string]connectapi.Value{
		"0.0":                    double(0),
		"-0.0":                   double(math.Copysign(0, -1)),
		"9999999.0":              double(9999999),
		"1.0E7":                  double(1e7),
		"-1.23456789E7":          double(-12345678.9),
		"0.001":                  double(1e-3),
		"1.0E-4":                 double(1e-4),
		"1.0E21":                 double(1e21),
		"1.0E100":                double(1e100),
		"4.9E-324":               double(math.SmallestNonzeroFloat64),
		"1.7976931348623157E308": double(math.MaxFloat64),

		"1.1":     float(1.1),
		"1.0E10":  float(1e10),
		"1.4E-45": float(math.SmallestNonzeroFloat32),

		"1.50":                      scaled(150, 2),
		"0.000001":                  scaled(1, 6),
		"0.00000100":                scaled(100, 8),
		"1E-7":                      scaled(1, 7),
		"-1.2E-7":                   scaled(-12, 8),
		"0E-8":                      scaled(0, 8),
		"1.2E+3":                    scaled(12, -2),
		"0E+2":                      scaled(0, -2),
		"9.223372036854775807E-12":  scaled(math.MaxInt64, 30),
		"-9.223372036854775807E+19": scaled(-math.MaxInt64, -1),
	} {
		wantEncoded(t, asJSON, v, want)
		wantEncoded(t, asString, v, want)
	}
	wantEncoded(t, asJSON, double(math.Inf(-1)), `"-Infinity"`)
}

func TestJSONStringsAreEscapedAsInJava(t *testing.T) {
	const text, quoted = "b😀\x1f\v\n\x7f/é\u2028", `"b\uD83D\uDE00\u001F\u000B\n` + "\x7f/é\u2028\""
	texts := connectapi.NewMap(connectapi.StringSchema, connectapi.StringSchema).
		Name(text).Doc(text).Parameter(text, text).MustBuild()
	s := connectapi.NewStruct("s").Field(text, texts).MustBuild()

	wantEncoded(t, converter(t, jsonClass, nil), value(t, s, map[string]any{text: map[string]any{text: text}}),
		`{"schema":{"type":"struct","fields":[{"type":"map","keys":{"type":"string","optional":false},`+
			`"values":{"type":"string","optional":false},"optional":false,"name":`+quoted+`,"doc":`+quoted+
			`,"parameters":{`+quoted+`:`+quoted+`},"field":`+quoted+`}],"optional":false,"name":"s"},`+
			`"payload":{`+quoted+`:{`+quoted+`:`+quoted+`}}}`)
}

func TestJSONKeysWithoutSchemaAreWrittenAsInJava(t *testing.T) {
	c, err := New(jsonClass, Options{Kind: Key}, map[string]string{"schemas.enable": "false"})
	if err != nil {
		t.Fatal(err)
	}

	for text, want := range map[string]string{
		`"b😀"`:                             `"b\uD83D\uDE00"`,
		`"\u00e9\/\u001f \"1.50\\"`:        `"é/\u001F \"1.50\\"`,
		`{ "😀" : [true, false, null] }`:    `{"\uD83D\uDE00":[true,false,null]}`,
		`[1.50,1e2,12345678.9,-123456789]`: `[1.5,100.0,1.23456789E7,-123456789]`,
	} {
		wantEncoded(t, c, connectapi.NewValue(nil, []byte(text)), want)
	}
}

func TestJSONSchemaConverterWritesAsJackson(t *testing.T) {
	c := registeredConverterFor(t, newRegistry(t), "JsonSchemaConverter", map[string]string{})
	s := connectapi.NewStruct("s").Field("a", connectapi.StringSchema).Field("b", connectapi.Float64Schema).MustBuild()

	got, err := c.Encode(t.Context(), &kgo.Record{Topic: "t"}, value(t, s, map[string]any{"a": "😀", "b": 1e7}))

	if want := `{"a":"\uD83D\uDE00","b":1.0E7}`; err != nil || !strings.HasSuffix(string(got), want) {
		t.Errorf("got %q (%v), want %s", got, err, want)
	}
}

func TestParametersKeepTheirOrderAsInJava(t *testing.T) {
	schema := connectapi.NewDecimal(0).Parameter("connect.decimal.precision", "10").MustBuild()
	key := value(t, schema, connectapi.Decimal{Unscaled: big.NewInt(1)})

	wantEncoded(t, converter(t, jsonClass, nil), key, `{"schema":{"type":"bytes","optional":false,`+
		`"name":"org.apache.kafka.connect.data.Decimal","version":1,`+
		`"parameters":{"scale":"0","connect.decimal.precision":"10"}},"payload":"AQ=="}`)
}

func TestAnotherEncodingIsRefusedUnderEachOfItsNames(t *testing.T) {
	for _, key := range []string{"converter.encoding", "key.serializer.encoding", "value.deserializer.encoding"} {
		for encoding, isRefused := range map[string]bool{"UTF-8": false, "ISO-8859-1": true} {
			_, err := New("StringConverter", Options{}, map[string]string{key: encoding})

			if (err != nil) != isRefused {
				t.Errorf("%s=%s: got %v", key, encoding, err)
			}
		}
	}
}
