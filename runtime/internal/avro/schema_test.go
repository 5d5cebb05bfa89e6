package avro

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/penstockio/penstock/runtime/schemas"
)

//tier:slowrace These tests mostly compute in one goroutine.

// TestCanonicalTextIsThatOfJava has texts that Avro's Java library 1.12 writes for the same schemas.
func TestCanonicalTextIsThatOfJava(t *testing.T) {
	for text, want := range map[string]string{
		` "string" `:      `"string"`,
		`{"type":"int"}`:  `"int"`,
		`["null", "int"]`: `["null","int"]`,
		`{"precision": 4, "type": "bytes", "scale": 2, "logicalType": "decimal"}`: `{"type":"bytes","precision":4,"scale":2,"logicalType":"decimal"}`,
		`{"k": 1, "items": {"values": "int", "type": "map"}, "type": "array"}`:    `{"type":"array","items":{"type":"map","values":"int"},"k":1}`,

		// Names lose the namespace that is around them, and attributes get a fixed order.
		`{"aliases":["Q","c.R"],"x":true,"fields":[{"default":null,"type":["null","P"],"name":"next"}],"doc":"<é>","name":"a.b.P","type":"record"}`:                                      `{"type":"record","name":"P","namespace":"a.b","doc":"<é>","fields":[{"name":"next","type":["null","P"],"default":null}],"x":true,"aliases":["Q","c.R"]}`,
		`{"type":"record","name":"P","namespace":"a","fields":[{"name":"e","type":{"type":"enum","name":"E","namespace":"b","symbols":["X"],"default":"X"}},{"name":"f","type":"b.E"}]}`: `{"type":"record","name":"P","namespace":"a","fields":[{"name":"e","type":{"type":"enum","name":"E","namespace":"b","symbols":["X"],"default":"X"}},{"name":"f","type":"b.E"}]}`,

		// The order "ascending" is left out, and so is what is null.
		`{"type":"record","name":"P","doc":null,"namespace":null,"fields":[{"name":"a","type":"int","order":"ASCENDING","doc":""},{"name":"b","type":"int","order":"Ignore"}]}`: `{"type":"record","name":"P","fields":[{"name":"a","type":"int","doc":""},{"name":"b","type":"int","order":"ignore"}]}`,

		// Needless escapes go away.
		`{"type":"record","name":"P","x":"\u00fc\/","fields":[{"name":"a","type":"string","default":"\u00fc"}]}`: `{"type":"record","name":"P","fields":[{"name":"a","type":"string","default":"ü"}],"x":"ü/"}`,
	} {
		s, err := Parse(text, nil)
		if err != nil {
			t.Errorf("parsing %s: %v", text, err)
			continue
		}
		if got := s.Canonical(); got != want {
			t.Errorf("the canonical text of %s is\n%s, want\n%s", text, got, want)
		}
	}
}

func TestNormalizedTextIgnoresTheOrderOfProperties(t *testing.T) {
	one, err := Parse(`{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`, nil)
	if err != nil {
		t.Fatal(err)
	}
	other, err := Parse(`{"type":"bytes","scale":2,"precision":4,"logicalType":"decimal"}`, nil)
	if err != nil {
		t.Fatal(err)
	}

	if one.Canonical() == other.Canonical() {
		t.Errorf("both have the canonical text %s", one.Canonical())
	}
	if one.Normalized() != other.Normalized() {
		t.Errorf("the normalized texts are\n%s and\n%s", one.Normalized(), other.Normalized())
	}
}

func TestTypesOfReferencedSchemasAreKnownByName(t *testing.T) {
	dependencies := []schemas.Dependency{
		{Name: "City", Text: `{"type":"record","name":"shop.City","fields":[]}`},
		{Name: "Home", Text: `{"type":"record","name":"shop.Home","fields":[{"name":"city","type":"City"}]}`},
	}
	const text = `{"type":"record","name":"Person","namespace":"shop","fields":[{"name":"home","type":"Home"},{"name":"work","type":"shop.Home"}]}`
	s, err := Parse(text, dependencies)
	if err != nil {
		t.Fatal(err)
	}

	if s.Fields[0].Type != s.Fields[1].Type || s.Fields[0].Type.Fields[0].Type.Name != "shop.City" {
		t.Errorf("the fields have the types %+v and %+v", s.Fields[0].Type, s.Fields[1].Type)
	}
	want := strings.Replace(text, "shop.Home", "Home", 1)
	if got := s.Canonical(); got != want {
		t.Errorf("the canonical text is\n%s, want\n%s", got, want)
	}
	want = `{"type":"record","name":"Person","namespace":"shop","fields":[{"name":"home","type":{"type":"record","name":"Home",` +
		`"fields":[{"name":"city","type":{"type":"record","name":"City","fields":[]}}]}},{"name":"work","type":"Home"}]}`
	if got, err := s.Format("resolved"); err != nil || got != want {
		t.Errorf("the resolved text is\n%s, %v, want\n%s", got, err, want)
	}
}

func TestDefaultsMustFitTheirTypes(t *testing.T) {
	for _, c := range []struct {
		fieldType, value string
		fits             bool
	}{
		{`"int"`, `1`, true},
		{`"int"`, `1.0`, false},
		{`"int"`, `3000000000`, false},
		{`"long"`, `3000000000`, true},
		{`"int"`, `"1"`, false},
		{`"double"`, `1`, true},
		{`"double"`, `"NaN"`, true},
		{`"boolean"`, `0`, false},
		{`"string"`, `null`, false},
		{`"bytes"`, `"\u00ff"`, true},
		{`["null","int"]`, `null`, true},
		{`["null","int"]`, `1`, false},
		{`["int","null"]`, `null`, false},
		{`["int","null"]`, `1`, true},
		{`["null","int"]`, `"1"`, false},
		{`{"type":"array","items":"int"}`, `[]`, true},
		{`{"type":"array","items":"int"}`, `[1,null]`, false},
		{`{"type":"array","items":"int"}`, `{}`, false},
		{`{"type":"map","values":"int"}`, `{"a":1}`, true},
		{`{"type":"map","values":"int"}`, `{"a":"1"}`, false},
		{`{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}`, `{"a":1}`, true},
		{`{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}`, `{}`, false},
		{`{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":1}]}`, `{}`, true},
	} {
		text := `{"type":"record","name":"P","fields":[{"name":"f","type":` + c.fieldType + `,"default":` + c.value + `}]}`
		s, err := Parse(text, nil)
		if err != nil {
			t.Errorf("parsing %s: %v", text, err)
			continue
		}
		if err := s.Validate(); (err == nil) != c.fits {
			t.Errorf("the default %s for %s: want fits %t, got the error %v", c.value, c.fieldType, c.fits, err)
		}
	}
}

// Following each default to the defaults of its fields would take 2^50 steps.
func TestDefaultsThatUseOtherDefaultsAreCheckedOnce(t *testing.T) {
	text := `{"type":"record","name":"R0","fields":[]}`
	for i := range 50 {
		text = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s,"default":{}},`+
			`{"name":"b","type":"R%d","default":{}}]}`, i+1, text, i)
	}
	s, err := Parse(text, nil)
	if err != nil {
		t.Fatal(err)
	}

	if err := s.Validate(); err != nil {
		t.Error(err)
	}
}

func TestBadSchemasAreRefusedWithTheirMistake(t *testing.T) {
	for text, want := range map[string]string{
		``:       "not JSON",
		`{`:      "not JSON",
		`5`:      "must be a name, an array or an object",
		`{}`:     `without "type"`,
		`"Home"`: `"Home" is not defined`,

		`["int","int"]`:    "int twice",
		`["int",["null"]]`: "can't directly contain another",
		`[{"type":"array","items":"int"},{"type":"array","items":"string"}]`: "array twice",
		`{"type":"array"}`: `without "items"`,
		`{"type":"map"}`:   `without "values"`,

		`{"type":"record","fields":[]}`:                                                                        "without a name",
		`{"type":"record","name":"my-table","fields":[]}`:                                                      `"my-table" is not possible`,
		`{"type":"record","name":"int","fields":[]}`:                                                           `"int"`,
		`{"type":"record","name":"P"}`:                                                                         `"fields" must be an array`,
		`{"type":"record","name":"P","fields":[{"name":"a"}]}`:                                                 "a has no type",
		`{"type":"record","name":"P","fields":[{"name":"1a","type":"int"}]}`:                                   `"1a" is not possible`,
		`{"type":"record","name":"P","fields":[{"name":"a","type":"int","order":"up"}]}`:                       "the order must be",
		`{"type":"record","name":"P","fields":[{"name":"a","type":"int","aliases":"b"}]}`:                      `"aliases" must be an array`,
		`{"type":"record","name":"P","fields":[{"name":"a","type":"int"},{"name":"a","type":"int"}]}`:          "a is there twice",
		`{"type":"record","name":"P","fields":[{"name":"a","type":{"type":"record","name":"P","fields":[]}}]}`: "P is defined twice",

		`{"type":"enum","name":"E","symbols":["A","A"]}`:                                     "A is there twice",
		`{"type":"enum","name":"E","symbols":["a b"]}`:                                       `"a b" is not possible`,
		`{"type":"enum","name":"E","symbols":["A"],"default":"B"}`:                           "B is no symbol",
		`{"type":"fixed","name":"F","size":-1}`:                                              `"size" must be`,
		strings.Repeat(`{"type":"array","items":`, 300) + `"int"` + strings.Repeat(`}`, 300): "deeper than",

		// A namespace counts for every alias.
		`{"type":"fixed","name":"F","size":1,"namespace":"` + strings.Repeat("a", 2000) + `"}`: "more than 1000 letters",
		`{"type":"fixed","name":"F","size":1,"namespace":"` + strings.Repeat("a", 900) + `","aliases":["b"` +
			strings.Repeat(`,"b"`, 10_000) + `]}`: "8 MB together",
	} {
		s, err := Parse(text, nil)
		if err == nil {
			t.Errorf("%s is accepted as %s", text, s.Canonical())
			continue
		}
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the error for %s is %q, want one with %q", text, err, want)
		}
	}
}

// TestAmbiguousAliasesAreIncompatible has a field that could be read from two. Avro's Java library refuses that.
func TestAmbiguousAliasesAreIncompatible(t *testing.T) {
	reader, err := Parse(`{"type":"record","name":"P","fields":[{"name":"town","type":"string","aliases":["city"]}]}`, nil)
	if err != nil {
		t.Fatal(err)
	}
	writer, err := Parse(`{"type":"record","name":"P","fields":[{"name":"town","type":"string"},{"name":"city","type":"string"}]}`, nil)
	if err != nil {
		t.Fatal(err)
	}

	problems := reader.CheckReads(writer)
	if len(problems) != 1 || problems[0].Kind != "READER_FIELD_AMBIGUOUS" {
		t.Errorf("the problems are %v", problems)
	}
}

func TestDataThatStandsForEndlessValuesIsRefused(t *testing.T) {
	for _, c := range []struct {
		fieldType, data string
		isValid         bool
	}{
		{`"N"`, "", false},
		{`{"type":"map","values":"N"}`, strings.Repeat("\x80\x80\x80\x01\x00", 100), false},
		{`{"type":"array","items":"null"}`, "\x80\x80\x80\x80\x80\x01\x00", false},
		{`["null","N"]`, "\x04", false},
		{`"string"`, "\x04a", false},
		{`{"type":"map","values":"N"}`, "\x02\x02k\x00\x00", true},
	} {
		s, err := Parse(`{"type":"record","name":"N","fields":[{"name":"n","type":`+c.fieldType+`}]}`, nil)
		if err != nil {
			t.Fatal(err)
		}

		if _, err := s.DataAsJSON([]byte(c.data), 1<<20); (err == nil) != c.isValid {
			t.Errorf("%s with %.20q: got %v", c.fieldType, c.data, err)
		}
	}
}

func TestDataIsShownInAvrosJSONEncoding(t *testing.T) {
	for _, c := range []struct{ schema, data, want string }{
		{`"boolean"`, "\x01", `true`},
		{`"long"`, "\x03", `-2`},
		{`"float"`, "\xcd\xcc\xcc\x3d", `0.1`},
		{`"double"`, "\x00\x00\x00\x00\x00\x00\xf0\x7f", `"+Inf"`},
		{`"bytes"`, "\x04a\xff", `"aÿ"`},
		{`{"type":"enum","name":"E","symbols":["A","B"]}`, "\x02", `"B"`},
		{`{"type":"array","items":["null","string"]}`, "\x02\x00\x01\x06\x02\x02a\x00", `[null,{"string":"a"}]`},
		{`{"type":"map","values":"int"}`, "\x04\x02a\x02\x02b\x04\x00", `{"a":1,"b":2}`},
		{ // two types have the simple name X
			`{"type":"record","name":"X","fields":[{"name":"a","type":{"type":"fixed","name":"n.X","size":1}},` +
				`{"name":"b","type":["X","n.X"]}]}`,
			"p\x02q", `{"a":"p","b":{"n.X":"q"}}`,
		},
	} {
		s, err := Parse(c.schema, nil)
		if err != nil {
			t.Fatal(err)
		}

		if got, err := s.DataAsJSON([]byte(c.data), 100); string(got) != c.want {
			t.Errorf("%s: got %s, %v", c.schema, got, err)
		}
		if got, err := s.DataAsJSON([]byte(c.data[:len(c.data)-1]), 100); err == nil {
			t.Errorf("%s: got %s for data that is cut short", c.schema, got)
		}
	}
}

func TestAChangedTypeIsReportedWithTheNameOfItsField(t *testing.T) {
	withPrice := func(kind string) *Schema {
		row := `{"type":"record","name":"Row","fields":[{"name":"price","type":"` + kind + `"}]}`
		schema, err := Parse(`{"type":"record","name":"Envelope","fields":[{"name":"before","type":["null",`+row+`]}]}`, nil)
		if err != nil {
			t.Fatal(err)
		}
		return schema
	}

	problems := withPrice("int").CheckReads(withPrice("string"))

	if len(problems) != 2 || !strings.Contains(problems[0].Describe("new", "old"), "(in the field before.price)") {
		t.Errorf("the problems are %+v", problems)
	}
}

// A default must cost what its own text does, however many fields it leaves out. The record here loses its list of
// fields but for a nil, so a check that goes through this list panics.
func TestCheckOfADefaultDoesNotVisitTheFieldsThatItLeavesOut(t *testing.T) {
	s, err := Parse(`{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":1},`+
		`{"name":"b","type":"int"}]}`, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.Fields = []*Field{nil}

	for value, fits := range map[string]bool{`{"b":1}`: true, `{"b":1,"c":1}`: true, `{"a":1}`: false, `{"c":1}`: false} {
		if err := (&Field{Type: s, Default: []byte(value)}).checkDefault(); (err == nil) != fits {
			t.Errorf("the default %s: want fits %t, got the error %v", value, fits, err)
		}
	}
}

func TestNestedSchemasAreNotCopiedAtEachLevel(t *testing.T) {
	long, name := strings.Repeat("x", 50<<10), strings.Repeat("n", 900)
	levels := map[string]string{ // # is the number of the level, and @ what it contains
		"arrays":  `{"type":"array","items":@}`,
		"types":   `{"type":@}`,
		"unions":  `["null",{"type":"map","values":@}]`,
		"records": `{"type":"record","name":"` + name + `#","fields":[{"name":"` + name + `","type":@}]}`,
	}
	innermost := map[string]string{
		"a property":        `{"type":"int","p":"\u00fc` + long + `"}`,
		"an unknown type":   `"` + long + `"`,
		"a wrong name":      `{"type":"fixed","name":"-` + long + `"}`,
		"a wrong order":     `{"type":"record","name":"R","fields":[{"name":"a","order":"` + long + `"}]}`,
		"a repeated symbol": `{"type":"enum","name":"E","symbols":["` + long + `","` + long + `"]}`,
		"a wrong default":   `{"type":"enum","name":"E","symbols":[],"default":"` + long + `"}`,
	}

	for nesting, level := range levels {
		for content, text := range innermost {
			isValid := content == "a property"
			if !isValid && nesting != "records" { // only records add to errors
				continue
			}
			for i := range maxDepth/2 - 2 {
				text = strings.NewReplacer("#", fmt.Sprint(i), "@", text).Replace(level)
			}

			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := Parse(text, nil)
			runtime.ReadMemStats(&after)

			if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 10<<20 {
				t.Errorf("%s around %s allocated %d MiB", nesting, content, allocated>>20)
			}
			if (err == nil) != isValid {
				t.Errorf("%s around %s: %.200v", nesting, content, err)
			}
		}
	}
}
