package jsonvalue_test

import (
	"bytes"
	"encoding/json"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

//tier:slowrace These tests mostly compute in one goroutine.

var person = connectapi.NewStruct("person").
	Field("id", connectapi.Int32Schema).
	Field("name", connectapi.OptionalStringSchema).
	Field("city", connectapi.NewSchema(connectapi.TypeString).Default("Oslo").MustBuild()).
	Field("tags", connectapi.NewArray(connectapi.StringSchema).Optional().MustBuild()).
	MustBuild()

func parse(t *testing.T, s *connectapi.Schema, text string) (string, error) {
	t.Helper()
	format := jsonvalue.Format{NullsToDefaults: true}
	parser := jsonvalue.Parser{Format: format}
	encoded, err := parser.Parse([]byte{}, s, []byte(text))
	if err != nil {
		return "", err
	}

	v := connectapi.NewValue(s, encoded)
	if err := v.Check(); err != nil {
		t.Fatalf("%s was encoded wrongly: %v", text, err)
	}
	written, err := format.Append(nil, v)
	if err != nil {
		t.Fatal(err)
	}
	return string(written), nil
}

func TestMembersInAnyOrderMakeTheSameStruct(t *testing.T) {
	const want = `{"id":1,"name":"Ann","city":"Rome","tags":["a","b"]}`
	for _, text := range []string{
		want,
		" { \"id\" : 1 ,\n\t\"name\":\"Ann\", \"city\":\"Rome\",\"tags\":[ \"a\" , \"b\" ] } ",
		`{"tags":["a","b"],"city":"Rome","name":"Ann","id":1}`,
		`{"id":1,"other":{"id":2,"x":["}",{}]},"name":"Ann","city":"Rome","tags":["a","b"]}`,
		`{"id":1,"name":"Ann","city":"Rome","tags":["a","b"],"more":"\"}"}`,
		`{"id":0,"name":"Ann","city":"Rome","tags":["a","b"],"id":1}`,
		`{"\u0069d":1,"name":"\u0041nn","city":"R\u006fme","tags":["a","b"]}`,
	} {
		if got, err := parse(t, person, text); err != nil || got != want {
			t.Errorf("%s became %s, %v", text, got, err)
		}
	}
}

func TestMissingMembersAreNullOrDefault(t *testing.T) {
	if got, err := parse(t, person, `{"id":7}`); err != nil || got != `{"id":7,"name":null,"city":"Oslo","tags":null}` {
		t.Errorf("got %s, %v", got, err)
	}
	if _, err := parse(t, person, `{"name":"Ann"}`); err == nil || !strings.Contains(err.Error(), "field id") {
		t.Errorf("a missing id gives the error %v", err)
	}
}

func TestStringsWithEscapes(t *testing.T) {
	for text, want := range map[string]string{
		`""`:                                 "",
		`"plain"`:                            "plain",
		`"a\"b\\c\/d\b\f\n\r\t"`:             "a\"b\\c/d\b\f\n\r\t",
		`"\u00e9\u20AC"`:                     "é€",
		`"\ud83d\ude80"`:                     "🚀",
		`"\ud83d and \ude80"`:                "\ufffd and \ufffd",
		`"číslo 数据 🚀"`:                       "číslo 数据 🚀",
		"\"not UTF-8: \xff\xfe, é\"":         "not UTF-8: \ufffd\ufffd, é",
		`"` + strings.Repeat("x", 300) + `"`: strings.Repeat("x", 300),
	} {
		var parser jsonvalue.Parser
		got, err := parser.Parse([]byte{}, connectapi.StringSchema, []byte(text))
		if err != nil || string(got) != want {
			t.Errorf("%s was read as %q, %v", text, got, err)
		}
	}
}

func TestMalformedJSONIsRefusedWithItsPlace(t *testing.T) {
	number := connectapi.Int64Schema
	for text, s := range map[string]*connectapi.Schema{
		``: number, `1 2`: number, `01`: number, `+1`: number, `1,`: number, `nul`: number,
		`1.`: connectapi.Float64Schema, `.5`: connectapi.Float64Schema, `1e`: connectapi.Float64Schema,
		`"`: connectapi.StringSchema, `"\x"`: connectapi.StringSchema, `"\u12"`: connectapi.StringSchema, "\"\n\"": connectapi.StringSchema,
		`{"id":1`: person, `{"id":1,}`: person, `{"id" 1}`: person, `{`: person, `{"name":"x","id":1,"x":tru}`: person,
	} {
		if got, err := parse(t, s, text); err == nil {
			t.Errorf("%q was read as %s", text, got)
		} else if !strings.Contains(err.Error(), "not JSON") {
			t.Errorf("%q gives the error %v", text, err)
		}
	}
}

func TestMismatchesNameTheFieldAndTheValue(t *testing.T) {
	for text, want := range map[string]string{
		`{"id":"one"}`:               `field id: "one" is no value of Schema{int32}`,
		`{"id":3000000000}`:          `field id: 3000000000 is no value of Schema{int32}`,
		`{"id":1.5}`:                 `field id: 1.5 is no value of Schema{int32}`,
		`{"id":1,"name":["a"]}`:      `field name: an array is no value of Schema{string}`,
		`{"id":1,"tags":["a",true]}`: `field tags: element 1: true is no value of Schema{string}`,
		`[1]`:                        `an array is no value of Schema{person:struct}`,
	} {
		if _, err := parse(t, person, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives the error %v, want %s", text, err, want)
		}
	}
}

func TestMapsWithOptionalStringKeysAreObjects(t *testing.T) {
	s := connectapi.NewMap(connectapi.OptionalStringSchema, connectapi.Int32Schema).MustBuild()

	for text, want := range map[string]string{
		`{"a":1,"b":2}`:       `{"a":1,"b":2}`,
		` [["a",1],[null,2]]`: `{"a":1,"null":2}`,
	} {
		if got, err := parse(t, s, text); err != nil || got != want {
			t.Errorf("%s was written as %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestAnEmptyStringIsNoDecimal(t *testing.T) {
	decimal := connectapi.NewDecimal(2).MustBuild()

	for text, isValid := range map[string]bool{`""`: false, `"\n"`: false, `"AA=="`: true} {
		if _, err := parse(t, decimal, text); (err == nil) != isValid {
			t.Errorf("%s gives the error %v", text, err)
		}
	}
}

// TestShuffledMembersChangeNothing compares how a value is read from JSON in the order of its fields and in others.
func TestShuffledMembersChangeNothing(t *testing.T) {
	inner := connectapi.NewStruct("inner").Field("a", connectapi.Int64Schema).Field("b", person).MustBuild()
	outer := connectapi.NewStruct("outer").
		Field("x", inner).
		Field("y", connectapi.NewMap(connectapi.StringSchema, person).MustBuild()).
		Field("z", connectapi.NewMap(connectapi.Int32Schema, inner).MustBuild()).
		MustBuild()
	const ann = `{"id":1,"name":"Ann","city":"Rome","tags":[]}`
	const pair = `{"a":5,"b":` + ann + `}`
	const want = `{"x":` + pair + `,"y":{"k":` + ann + `},"z":[[7,` + pair + `]]}`

	random := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		var value any
		if err := json.Unmarshal([]byte(want), &value); err != nil {
			t.Fatal(err)
		}
		text := shuffled(random, value)
		if got, err := parse(t, outer, text); err != nil || got != want {
			t.Fatalf("%s became %s, %v", text, got, err)
		}
	}
}

// shuffled returns a value as JSON, with the members of objects in a random order.
func shuffled(random *rand.Rand, value any) string {
	switch v := value.(type) {
	case map[string]any:
		var members []string
		for name, member := range v {
			members = append(members, `"`+name+`":`+shuffled(random, member))
		}
		random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		return "{" + strings.Join(members, ",") + "}"
	case []any:
		var elements []string
		for _, element := range v {
			elements = append(elements, shuffled(random, element))
		}
		return "[" + strings.Join(elements, ",") + "]"
	}
	text, _ := json.Marshal(value)
	return string(text)
}

func TestLongArraysKeepAllElements(t *testing.T) {
	numbers := connectapi.NewArray(connectapi.Int64Schema).MustBuild()
	for _, length := range []int{0, 1, 63, 64, 8191, 8192, 100_000} {
		text := "[" + strings.TrimSuffix(strings.Repeat("3,", length), ",") + "]"
		if got, err := parse(t, numbers, text); err != nil || got != text {
			t.Errorf("an array of %d elements became %.60s, %v", length, got, err)
		}
	}
}

// TestLargeDefaultsAreBounded has many nulls that each stand for a large default.
func TestLargeDefaultsAreBounded(t *testing.T) {
	large := connectapi.NewSchema(connectapi.TypeString).Optional().Default(strings.Repeat("x", 1<<20)).MustBuild()
	numbers := connectapi.NewArray(large).MustBuild()
	text := "[" + strings.TrimSuffix(strings.Repeat("null,", 10_000), ",") + "]"
	parser := jsonvalue.Parser{Format: jsonvalue.Format{NullsToDefaults: true}}
	if _, err := parser.Parse(nil, numbers, []byte(text)); err == nil {
		t.Error("10 GB were made from 50 KB")
	}
}

// FuzzParse checks that whatever is accepted is valid JSON, and is encoded correctly.
func FuzzParse(f *testing.F) {
	f.Add(`{"id":1,"name":"Ann","city":"Rome","tags":["a","b"]}`)
	f.Add(`{"tags":null,"x":[{}],"id":-5}`)
	f.Fuzz(func(t *testing.T, text string) {
		var parser jsonvalue.Parser
		encoded, err := parser.Parse([]byte{}, person, []byte(text))
		if err != nil {
			return
		}
		if !json.Valid([]byte(text)) {
			t.Fatalf("%q is no JSON", text)
		}
		if err := connectapi.NewValue(person, encoded).Check(); err != nil {
			t.Fatalf("%q was encoded wrongly: %v", text, err)
		}
	})
}

func TestNumbersKeepTheirValueOrAreRefused(t *testing.T) {
	for _, c := range []struct {
		schema     *connectapi.Schema
		text, want string // want is empty for an error
	}{
		{connectapi.Int64Schema, "9223372036854775807", "9223372036854775807"},
		{connectapi.Int64Schema, "-9223372036854775808", "-9223372036854775808"},
		{connectapi.Int64Schema, "9223372036854775808", ""},
		{connectapi.Int64Schema, "18446744073709551617", ""},
		{connectapi.Int64Schema, "-1.0", "-1"},
		{connectapi.Int64Schema, "1.5e3", "1500"},
		{connectapi.Int64Schema, "1e999999999", ""},
		{connectapi.Int64Schema, "-", ""},
		{connectapi.Float32Schema, "1e300", ""},
		{connectapi.Float32Schema, "3.4028235e+38", "3.4028235e+38"},
		{connectapi.NewDecimal(8).MustBuild(), "1E-8", `"AQ=="`},
		{connectapi.NewDecimal(1).MustBuild(), "0.25", ""},
	} {
		if got, err := parse(t, c.schema, c.text); got != c.want {
			t.Errorf("%s became %q (%v), want %q", c.text, got, err, c.want)
		}
	}
}

func TestSmallDecimalsAreConvertedLikeBigNumbers(t *testing.T) {
	format := jsonvalue.Format{NumericDecimals: true}
	var parser jsonvalue.Parser
	for scale := -1; scale < 22; scale++ {
		s := connectapi.NewDecimal(scale).MustBuild()
		for bit := range 64 {
			for _, n := range []int64{1<<bit - 1, 1 << bit, -1 << bit, -1<<bit - 1} {
				want := connectapi.Decimal{Unscaled: big.NewInt(n), Scale: scale}
				encoded := connectapi.AppendUnscaled(nil, want.Unscaled)

				text, appendErr := format.Append(nil, connectapi.NewValue(s, encoded))
				back, parseErr := parser.Parse(nil, s, text)

				if string(text) != want.String() || !bytes.Equal(back, encoded) {
					t.Fatalf("%s (%x) became %s (%v) and then %x (%v)", want, encoded, text, appendErr, back, parseErr)
				}
			}
		}
	}
}

// Reading each object a second time, when its last member turns out to be no field, would take 2^50 steps.
func TestNestedObjectsWithOtherMembersAreReadQuickly(t *testing.T) {
	s, text := connectapi.Int32Schema, "1"
	for range 50 {
		s, text = connectapi.NewStruct("").Field("a", s).MustBuild(), `{"a":`+text+`,"other":0}`
	}

	if _, err := parse(t, s, text); err != nil {
		t.Error(err)
	}
}
