package tablescan

import (
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

func logical(physical connectapi.Type, name string) *connectapi.Schema {
	return connectapi.NewSchema(physical).Name("io.debezium." + name).MustBuild()
}

var (
	price = connectapi.NewSchema(connectapi.TypeBytes).Name(connectapi.DecimalName).
		Parameter("scale", "2").Parameter("connect.decimal.precision", "5").MustBuild()
	date      = logical(connectapi.TypeInt32, "time.Date")
	timestamp = logical(connectapi.TypeInt64, "time.MicroTimestamp")
	instant   = logical(connectapi.TypeString, "time.ZonedTimestamp")
	clock     = logical(connectapi.TypeInt64, "time.MicroTime")
	document  = logical(connectapi.TypeString, "data.Json")
	id        = logical(connectapi.TypeString, "data.Uuid")
	small     = connectapi.NewSchema(connectapi.TypeInt16).MustBuild()
)

func TestTheFormsOfAValueHaveOneText(t *testing.T) {
	for _, c := range []struct {
		schema *connectapi.Schema
		want   string
		forms  []string
	}{
		{price, "100", []string{"100.00", "1e+02"}},
		{connectapi.NewSchema(connectapi.TypeFloat32).MustBuild(), "0.1", []string{"0.10000000149011612"}},
		{connectapi.NewSchema(connectapi.TypeFloat64).MustBuild(), "0", []string{"-0", "0.0"}},
		{connectapi.NewSchema(connectapi.TypeBoolean).MustBuild(), "true", []string{"t", "1"}},
		{date, "-0043-03-15", []string{"0044-03-15 BC"}},
		{timestamp, "2024-02-29T10:00:00", []string{"2024-02-29 10:00:00.000000"}},
		{instant, "2024-02-29T10:00:00.5Z", []string{"2024-02-29 10:00:00.50+00", "2024-02-29 12:00:00.5+02"}},
		{clock, "-838:59:59", []string{"-838:59:59.000000", "-3020399000000"}},
		{logical(connectapi.TypeString, "time.Interval"), "P10M3DT-3600.5S", []string{"P1Y-2M3DT-1H0M-0.5S", "10 mons 3 days -01:00:00.5"}},
		{document, `{"a":[100,1.5],"b":"é"}`, []string{`{"b": "\u00e9", "a": [1e2, 1.50]}`}},
		{connectapi.NewArray(price.AsOptional()).MustBuild(), `["1.5",null]`, []string{`[1.50, null]`, `["1.50",null]`}},
		{
			connectapi.NewMap(small, small.AsOptional()).MustBuild(), `{"1":"2","3":null}`,
			[]string{`[[3,null],[1,2]]`, `[{"key":1,"value":2},{"key":3,"value":null}]`},
		},
		{date, "soon", nil},
		{document, `{} {}`, nil},
	} {
		for _, form := range append(c.forms, c.want) {
			if got := AppendText(nil, table.TypeOf(c.schema), []byte(form)); string(got) != c.want {
				t.Errorf("%s becomes %s, want %s", form, got, c.want)
			}
		}
	}
}

func definitionWithKey(t *testing.T, key *connectapi.Schema) *tablestream.Definition {
	d := &tablestream.Definition{Name: tablestream.Name{Table: "t"}, Key: []int{0}, Columns: []tablestream.Column{
		{ID: "1", Name: "id", Schema: tablestream.Schema{Schema: key}},
		{ID: "2", Name: "note", Schema: tablestream.Schema{Schema: connectapi.OptionalStringSchema}},
	}}
	if err := d.Seal(); err != nil {
		t.Fatal(err)
	}
	return d
}

func TestOnlyKeysThatARowCanHaveAreEncodedOrLookedUp(t *testing.T) {
	for _, c := range []struct {
		schema         *connectapi.Schema
		valid, invalid string
	}{
		{small, "-32768", "32768"},
		{small, "7", "7) OR (1"},
		{price, "-999.5", "1000"},
		{price, "0.01", "0.001"},
		{date, "1969-12-31", "1969-12-32"},
		{timestamp, "1969-12-31T23:59:59.25", "1969-12-31 23:59:59"},
		{instant, "2024-02-29T10:00:00Z", "2024-02-29T1':00:00Z"},
		{id, "00000000-0000-4000-8000-000000000001", "1"},
		{connectapi.BytesSchema, "00ff", "0'"},
		{connectapi.StringSchema, "", "\xff"},
	} {
		d := definitionWithKey(t, c.schema)
		encoder, _ := NewEncoder(d, nil)
		encoded, _ := EncodeKey(d, TupleOf([]byte(c.valid)))
		if row, err := encoder.Key(encoded); err != nil || row.Text(0) == nil || string(row.Text(0)) != c.valid {
			t.Errorf("the key %q does not survive its encoding: %v", c.valid, err)
		}
		if _, ok := EncodeKey(d, TupleOf([]byte(c.invalid))); ok {
			t.Errorf("the key %q was encoded", c.invalid)
		}

		for text, want := range map[string]bool{c.valid: true, c.invalid: false} {
			f, _ := NewFilter(d, &Match{Values: []Tuple{TupleOf([]byte(text))}})
			if got := f.Lookup(func(int, *table.Type) bool { return true }) != nil; got != want {
				t.Errorf("that %q is looked up is %t", text, got)
			}
		}
	}
}

func TestFoldedTextsIgnoreCaseAccentsAndLastSpaces(t *testing.T) {
	folded := func(text string) Tuple { return TupleOf([]byte(text), nil).Fold() }

	for _, pair := range [][2]string{{"Müller ", "muller"}, {"STRASSE", "Straße"}, {"", "  "}, {"ßs", "sss"}} {
		if folded(pair[0]) != folded(pair[1]) {
			t.Errorf("%q differs from %q", pair[0], pair[1])
		}
	}
	if folded(" a") == folded("a") || folded("") == TupleOf(nil, nil).Fold() {
		t.Error("a first space is ignored, or an empty text is null")
	}
	if folded("🍎") == folded("🍏") || folded("Jo") == folded("Joe") {
		t.Error("different words are folded alike")
	}
}

func TestJSONStringsAreReadAsByTheStandardLibrary(t *testing.T) {
	for _, text := range []string{`""`, `"plain é"`, `"a\"b\u00e9\n"`, "\"\xff\"", "\"a\nb\"", `"a"b"`, `"open`, `"`, `"a" `, `12`} {
		want := text
		_ = json.Unmarshal([]byte(text), &want) // anything else stays as it is

		if got := AppendJSON(nil, table.TypeOf(connectapi.StringSchema), []byte(text)); string(got) != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestTheTextOfADoubleIsThatOfItsValue(t *testing.T) {
	double := table.TypeOf(connectapi.NewSchema(connectapi.TypeFloat64).MustBuild())
	random := rand.New(rand.NewPCG(1, 2))
	for range 100_000 {
		text := make([]byte, 1+random.IntN(19))
		for i := range text {
			text[i] = "0001234567899999.-"[random.IntN(18)]
		}

		want := text
		if f, err := strconv.ParseFloat(string(text), 64); err == nil {
			want = AppendFloat(nil, double, f)
		}
		if got := AppendText(nil, double, text); string(got) != string(want) {
			t.Fatalf("%s becomes %s, want %s", text, got, want)
		}
	}
}
