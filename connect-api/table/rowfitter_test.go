package table

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestRowFitterAgreesWithTheFittersOfItsColumns(t *testing.T) {
	named := func(physical connectapi.Type, name string) *connectapi.Builder {
		return connectapi.NewSchema(physical).Name(debeziumTime + name)
	}
	micros := func(year int) int64 { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro() }
	kinds := []struct {
		schema *connectapi.Builder
		values []any
	}{
		{connectapi.NewSchema(connectapi.TypeInt64), []any{int64(0), int64(-1), int64(math.MinInt64)}},
		{connectapi.NewSchema(connectapi.TypeBoolean), []any{true, false}},
		{connectapi.NewSchema(connectapi.TypeFloat64), []any{1.5, math.NaN()}},
		{connectapi.NewSchema(connectapi.TypeString), []any{"", "a\x00", string(bytes.Repeat([]byte("x"), 200))}},
		{connectapi.NewDecimal(2), []any{[]byte{1}, bytes.Repeat([]byte{0x7f}, 8), bytes.Repeat([]byte{0x7f}, 9)}},
		{connectapi.NewArray(connectapi.OptionalFloat64Schema), []any{[]any{}, []any{1.0, nil}, []any{math.Inf(1)}}},
		{named(connectapi.TypeInt32, "Date"), []any{int32(0), int32(-400_000), int32(math.MaxInt32)}},
		{named(connectapi.TypeInt64, "MicroTime"), []any{int64(-1), int64(0), int64(86_400e6 - 1), int64(86_400e6)}},
		{named(connectapi.TypeInt64, "MicroTimestamp"), []any{micros(1970) - 1, micros(1970), micros(2038) - 1, micros(2038), micros(12000)}},
		{named(connectapi.TypeString, "ZonedTimestamp"), []any{"2024-02-29T10:11:12Z", "2023-02-29T10:11:12Z", "infinity", "1900-01-01T00:00:00Z"}},
	}
	allLimits := []Limits{
		{},
		{OnlyFiniteNumbers: true, OnlyTimesOfDay: true, NoNULCharacters: true, OnlyFiniteDates: true, MaxWholeDigits: 17},
		{MinYear: 1970, MaxYear: 2037, MaxWholeDigits: 16},
	}

	random, usualRows := rand.New(rand.NewPCG(1, 2)), 0
	for range 5000 {
		var fitters []*Fitter
		var row, want []byte
		limits, isUsual := allLimits[random.IntN(len(allLimits))], true
		for range 1 + random.IntN(4) {
			kind := kinds[random.IntN(len(kinds))]
			schema, value := kind.schema.MustBuild(), kind.values[random.IntN(len(kind.values))]
			if random.IntN(2) == 0 {
				if schema = schema.AsOptional(); random.IntN(4) == 0 {
					value = nil
				}
			}
			v, encodeErr := connectapi.Encode(schema, value)
			f, fitterErr := limits.NewFitter("t", "c", TypeOf(schema), random.IntN(3) == 0)
			if encodeErr != nil || fitterErr != nil {
				t.Fatal(encodeErr, fitterErr)
			}

			var conditions []connectapi.Condition
			var err error
			want, conditions, err = f.Append(want, v)
			row, _ = connectapi.AppendNested(row, v)
			fitters, isUsual = append(fitters, f), isUsual && err == nil && conditions == nil && (!f.isRelaxed || value == nil)
		}

		fitter := NewRowFitter(fitters)
		got, rest, ok := fitter.Append(nil, append(row, "next"...))

		if ok != isUsual || ok && (!bytes.Equal(got, want) || string(rest) != "next") {
			t.Fatalf("the row %x within %+v gives %x, %q and %t; want %x and %t", row, limits, got, rest, ok, want, isUsual)
		}
		if _, _, ok := fitter.Append(nil, row[:random.IntN(len(row))]); ok {
			t.Fatalf("a part of the row %x passes", row)
		}
		if ok {
			usualRows++
		}
	}
	if usualRows < 1000 {
		t.Errorf("only %d rows were usual", usualRows)
	}
}

func TestFitterGivesVectorsTheOptionalElementsOfItsSchema(t *testing.T) {
	vector := connectapi.NewArray(connectapi.Float32Schema).MustBuild()
	v, encodeErr := connectapi.Encode(vector, []any{float32(1), float32(2)})
	f, fitterErr := Limits{OnlyFiniteNumbers: true}.NewFitter("t", "c", TypeOf(vector), false)
	if encodeErr != nil || fitterErr != nil {
		t.Fatal(encodeErr, fitterErr)
	}

	field, conditions, err := f.Append(nil, v)

	in := connectapi.NewReader(field)
	got, decodeErr := in.Value(f.Schema).Decode()
	if err != nil || decodeErr != nil || conditions != nil || fmt.Sprint(got) != "[1 2]" {
		t.Errorf("got %v with %v (%v, %v), want [1 2]", got, conditions, err, decodeErr)
	}
}

func TestUsualTimestampsAreReadAsByTheStandardLibrary(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 50_000 {
		at := time.Unix(random.Int64N(9999*365*86400)-1969*365*86400, random.Int64N(1e9)/1000*random.Int64N(2)*1000).UTC()
		text := []byte(at.Format(time.RFC3339Nano))
		isDamaged := random.IntN(2) == 0
		if isDamaged {
			text[random.IntN(len(text))] = "0123456789:-.Z /"[random.IntN(16)]
		}

		got, ok := parseUsualTimestamp(text)

		want, err := time.Parse(time.RFC3339Nano, string(text))
		if ok && (err != nil || !got.Equal(want)) || !ok && !isDamaged {
			t.Fatalf("%s gives %v and %t; want %v (%v)", text, got, ok, want, err)
		}
	}
}
