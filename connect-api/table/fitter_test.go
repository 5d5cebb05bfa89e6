package table

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// fitOne returns a value as a fitter copies it, and the codes of its conditions.
func fitOne(t *testing.T, limits Limits, schema *connectapi.Schema, value any) (fitted connectapi.Value, codes string) {
	t.Helper()
	v, err := connectapi.Encode(schema, value)
	if err != nil {
		t.Fatal(err)
	}
	f, err := limits.NewFitter("t", "c", TypeOf(schema), false)
	if err != nil {
		t.Fatal(err)
	}
	field, conditions, err := f.Append(nil, v)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range conditions {
		codes += c.Code
	}
	row, _ := connectapi.AppendNested(nil, v)
	if copied, _, isUsual := NewRowFitter([]*Fitter{f}).Append(nil, row); isUsual && (codes != "" || !bytes.Equal(copied, field)) {
		t.Errorf("a row fitter takes %v for usual", value)
	}
	in := connectapi.NewReader(field)
	return in.Value(f.Schema), codes
}

func TestShapesBecomePlain(t *testing.T) {
	const one, two, nan = "000000000000f03f", "0000000000000040", "000000000000f87f"
	const point = "0101000000" + one + two
	schema := connectapi.NewStruct("io.debezium.data.geometry.Geometry").
		Field("wkb", connectapi.BytesSchema).Field("srid", connectapi.OptionalInt32Schema).MustBuild()

	for name, c := range map[string]struct{ wkb, want, code string }{
		"plain":            {point, point, ""},
		"with an SRID":     {"0101000020e6100000" + one + two, point, ""},
		"big-endian":       {"0000000001" + "3ff0000000000000" + "4000000000000000", point, ""},
		"empty collection": {"010700000000000000", "010700000000000000", ""},
		"Z in a member":    {"01040000a0e610000001000000" + "0101000080" + one + two + two, "010400000001000000" + point, CodeShapeChanged},
		"ZM of ISO":        {"01b90b0000" + one + two + two + two, point, CodeShapeChanged},
		"empty point":      {"0101000000" + nan + nan, "", CodeShapeChanged},
		"curve":            {"010800000000000000", "", CodeShapeChanged},
		"cut off":          {"0102000000ffffffff" + one, "", CodeShapeChanged},
		"too deep":         {strings.Repeat("010700000001000000", 100) + point, "", CodeShapeChanged},
	} {
		wkb, _ := hex.DecodeString(c.wkb)

		v, code := fitOne(t, Limits{OnlyPlainShapes: true}, schema, map[string]any{"wkb": wkb, "srid": int32(4326)})

		got, srid := []byte(nil), int64(4326)
		if !v.IsNull() {
			got, srid, _ = TypeOf(v.Schema()).Geometry(v)
		}
		if hex.EncodeToString(got) != c.want || srid != 4326 || code != c.code {
			t.Errorf("%s: got %x with the SRID %d and the condition %q", name, got, srid, code)
		}
	}

	plain, _ := hex.DecodeString(point)
	v, code := fitOne(t, Limits{NoReferenceSystems: true}, schema, map[string]any{"wkb": plain, "srid": int32(4326)})
	if got, _, _ := TypeOf(v.Schema()).Geometry(v); hex.EncodeToString(got) != "0101000020e6100000"+point[10:] || code != "" {
		t.Errorf("a column without reference systems gets %x, with the condition %q", got, code)
	}

	for srid, want := range map[int32]string{0: "", 4326: "", 3857: "", 4269: CodeShapeChanged} {
		limits := Limits{OnlyPlainShapes: true, OnlyWGS84: true}
		if _, code := fitOne(t, limits, schema, map[string]any{"wkb": plain, "srid": srid}); code != want {
			t.Errorf("GeoJSON for the SRID %d has the condition %q", srid, code)
		}
	}
}

func TestValuesThatATargetRoundsAreReported(t *testing.T) {
	named := func(physical connectapi.Type, name string) *connectapi.Schema {
		return connectapi.NewSchema(physical).Name("io.debezium." + name).MustBuild()
	}
	document, nanos := named(connectapi.TypeString, "data.Json"), named(connectapi.TypeInt64, "time.NanoTimestamp")
	nearest, misread := Limits{RoundsJSONNumbers: true}, Limits{RoundsJSONNumbers: true, MisreadsJSONNumbers: true}

	for _, c := range []struct {
		limits Limits
		schema *connectapi.Schema
		value  any
		code   string
	}{
		{nearest, document, `[18446744073709551615, -9223372036854775808, 1.50, 1e300, 0e0, "\"12345678901234567890123"]`, ""},
		{nearest, document, `{"wei": 12345678901234567890123}`, CodeValueRounded},
		{nearest, document, `1234567890123456.78`, CodeValueRounded},
		{nearest, document, `1e-400`, CodeValueRounded},
		{nearest, document, `[1e400]`, CodeTooManyDigits},
		{nearest, document, `913.7018079871985`, ""},
		{misread, document, `913.7018079871985`, CodeValueRounded},
		{misread, document, `0.30000000000000004`, ""},
		{Limits{OnlyMicroseconds: true}, nanos, int64(1000), ""},
		{Limits{OnlyMicroseconds: true}, nanos, int64(1001), CodeValueRounded},
		{Limits{MinYear: 1900, MaxYear: 2299, OnlyShowsYears: true}, named(connectapi.TypeInt32, "time.Date"), int32(2932896), CodeDateOutOfRange},
	} {
		v, code := fitOne(t, c.limits, c.schema, c.value)

		if got, _ := v.Decode(); code != c.code || (got == c.value) == (code == CodeTooManyDigits) {
			t.Errorf("%v becomes %v, with the condition %q", c.value, got, code)
		}
	}
}

func TestJSONThatATargetCannotParseIsReplaced(t *testing.T) {
	document := connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Json").MustBuild()
	limits := Limits{JSON: JSONLimits{MaxDepth: 2, NoLoneSurrogates: true, NoRepeatedKeys: true, OnlyDoubles: true}}
	const usual = `{"a": {"a": "[[\"a\":"}, "b": {"a": "\ud83d\uDE00 \\ud800"}}`

	for _, c := range []struct {
		value string
		want  any
		code  string
	}{
		{usual, usual, ""},
		{`]}"\`, `]}"\`, ""},
		{`[{"a": []}]`, nil, CodeJSONChanged},
		{`["\ud800\ud83d\ude00", "\uDC00"]`, `["\ufffd\ud83d\ude00", "\ufffd"]`, CodeJSONChanged},
		{`{"a": 1, "b": {}, "\u0061": 2}`, `{"a": 1, "b": {}, "\u0061": 2}`, CodeJSONChanged},
		{`["\ud800", 1e400]`, nil, CodeTooManyDigits},
	} {
		v, code := fitOne(t, limits, document, c.value)

		if got, _ := v.Decode(); got != c.want || code != c.code {
			t.Errorf("%s becomes %v, with the condition %q", c.value, got, code)
		}
	}
}
