package jsonfields

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

func read(t *testing.T, document, path, typeName string) string {
	t.Helper()
	f, err := New(path, typeName)
	if err != nil {
		t.Fatal(err)
	}

	switch value, fits := f.Append([]byte{}, []byte(document)); {
	case !fits:
		return "misfit"
	case value == nil:
		return "null"
	default:
		return string(tablescan.AppendValue(nil, f.Type.Type, connectapi.NewValue(f.Type.Schema, value)))
	}
}

func TestAFieldIsConvertedOnlyWithoutALoss(t *testing.T) {
	for _, c := range []struct{ value, typeName, want string }{
		{`"K\u00f6ln"`, "text", "Köln"},
		{`""`, "text", ""},
		{`null`, "json", "null"},
		{`7.50`, "text", "7.50"},
		{`"7"`, "int", "7"},
		{`"19.90"`, "decimal(9,2)", "19.9"},
		{`"0.1"`, "double", "0.1"},
		{`"0.12345678901234567890123"`, "double", "misfit"},
		{`"007"`, "int", "misfit"},
		{`"7.5"`, "int", "misfit"},
		{`"\"7\""`, "int", "misfit"},
		{`"null"`, "int", "misfit"},
		{`""`, "int", "misfit"},
		{`"true"`, "boolean", "true"},
		{`false`, "text", "false"},
		{`{"a": 1}`, "text", `{"a": 1}`},
		{`{}`, "int", "misfit"},
		{`[1, 2]`, "json", "[1,2]"},
		{`true`, "boolean", "true"},
		{`1`, "boolean", "true"},
		{`2`, "boolean", "misfit"},
		{`3.0`, "int", "3"},
		{`3.5`, "int", "misfit"},
		{`9007199254740993`, "bigint", "9007199254740993"},
		{`0.10000000000000001`, "double", "0.1"},
		{`1.005`, "decimal(9,2)", "misfit"},
		{`1e9999`, "numeric", "misfit"},
		{`"2024-02-29"`, "date", "2024-02-29"},
		{`{"$oid":"65f000000000000000000001"}`, "text", "65f000000000000000000001"},
		{`{"$numberDecimal":"1.25E+3"}`, "decimal(9,2)", "1250"},
		{`{"$numberLong":"5"}`, "bigint", "5"},
		{`{"$numberDouble":"-Infinity"}`, "double", "-Inf"},
		{`{"$date":"2024-02-29T10:00:00.5Z"}`, "timestamptz", "2024-02-29T10:00:00.5Z"},
		{`{"$date":{"$numberLong":"-1"}}`, "timestamptz", "1969-12-31T23:59:59.999Z"},
		{`{"$date": 86400000}`, "date", "1970-01-02"},
		{`{"$binary":{"base64":"ASNFZ4mrze8BI0VniavN7w==","subType":"04"}}`, "uuid", "01234567-89ab-cdef-0123-456789abcdef"},
		{`{"$binary":"AQI=","$type":"00"}`, "binary", "0102"},
	} {
		if got := read(t, `{"a": [0, {"b": `+c.value+`}]}`, "a.1.b", c.typeName); got != c.want {
			t.Errorf("%s as %s is %s, want %s", c.value, c.typeName, got, c.want)
		}
	}
}

func TestAPathLeadsToOneField(t *testing.T) {
	const document = `{"a": [{"b": 1}], "a.b": 2, "text": "{\"b\": 3}"}`
	for path, want := range map[string]string{"$.a[0].b": "1", `a\.b`: "2", "a.b": "null", "text.b": "null", "a.#": "null", "*": "null"} {
		if got := read(t, document, path, "int"); got != want {
			t.Errorf("%s gives %s, want %s", path, got, want)
		}
	}
	for _, path := range []string{"", "a..b", "a.", "a[*]", `a\`} {
		if _, err := New(path, "int"); err == nil {
			t.Errorf("the path %q is accepted", path)
		}
	}
}

func TestProposedPathsFindFieldsWithAnyNames(t *testing.T) {
	random, letters := rand.New(rand.NewPCG(1, 1)), []rune(`a0.*?#@|\[]{}!:$" é`)
	name := func() string {
		return string([]rune{letters[random.IntN(len(letters))], letters[random.IntN(len(letters))]}[:1+random.IntN(2)])
	}

	for range 2000 {
		document, _ := json.Marshal(map[string]any{name(): map[string]int{name(): 7}})
		var s Survey
		s.Add(document)

		if f := s.Fields(); len(f) != 1 || read(t, string(document), f[0].Path, f[0].Type) != "7" {
			t.Fatalf("%s has the fields %v", document, f)
		}
	}
}

func TestASurveyProposesUsualFieldsWithTheirUsualTypes(t *testing.T) {
	var s Survey
	for i := range 20 {
		s.Add(fmt.Appendf(nil, `{"n": 1, "price": 2, "tags": [], "seen": {"user%d": true}}`, i))
	}
	s.Add([]byte(`{"n": "none", "price": {"$numberDecimal": "0.5"}}`))

	if got, want := fmt.Sprint(s.Fields()), "[{n bigint} {price decimal(38,9)} {tags json}]"; got != want {
		t.Errorf("the fields are %s, want %s", got, want)
	}
}
