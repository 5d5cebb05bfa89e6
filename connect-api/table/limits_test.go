package table_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

func TestValueThatTheTargetCannotHoldIsReplacedWithACondition(t *testing.T) {
	finiteDates, years := table.Limits{OnlyFiniteDates: true}, table.Limits{MinYear: 1970, MaxYear: 2037}
	for _, c := range []struct {
		limits     table.Limits
		schema     *connectapi.Schema
		value      any
		want, code string
	}{
		{table.Limits{}, connectapi.Float64Schema, math.NaN(), "NaN", ""},
		{table.Limits{OnlyFiniteNumbers: true}, connectapi.Float64Schema, math.NaN(), "null", table.CodeNotFinite},
		{
			table.Limits{OnlyFiniteNumbers: true},
			arrayOf(connectapi.Float32Schema),
			[]any{float32(1), float32(math.Inf(1))},
			"[1.0,null]", table.CodeNotFinite,
		},

		{table.Limits{NoNULCharacters: true}, connectapi.StringSchema, "ab\x00cd", "ab\uFFFDcd", table.CodeNULCharacter},
		{table.Limits{NoNULCharacters: true}, jsonColumn, `["\u0000","\\u0000"]`, `["\ufffd","\\u0000"]`, table.CodeNULCharacter},
		{table.Limits{NoNULCharacters: true}, jsonColumn, `"\\u0000"`, `"\\u0000"`, ""},

		{table.Limits{OnlyTimesOfDay: true}, microTime, int64(86_400_000_000), "null", table.CodeNotTimeOfDay},
		{table.Limits{OnlyTimesOfDay: true}, microTime, int64(86_399_000_000), "23:59:59", ""},
		{table.Limits{MaxWholeDigits: 2}, variableDecimal, values{"scale": int32(0), "value": []byte{100}}, "null", table.CodeTooManyDigits},
		{table.Limits{MaxWholeDigits: 2}, variableDecimal, values{"scale": int32(1), "value": []byte{100}}, "10.0", ""},
		{table.Limits{OnlySignedIntegers: true}, unsigned, int64(-1), "null", table.CodeTooManyDigits},

		{finiteDates, date, infiniteDays, "9999-12-31", table.CodeDateOutOfRange},
		{finiteDates, date, negativeInfiniteDays, "0001-01-01", table.CodeDateOutOfRange},
		{finiteDates, date, int32(3_000_000), "+10183-09-21", ""},
		{finiteDates, microTimestamp, infiniteMicros, "9999-12-31T23:59:59.999999", table.CodeDateOutOfRange},
		{finiteDates, named(asInt64, "time.NanoTimestamp"), int64(math.MinInt64), "1678-01-01T00:00:00", table.CodeDateOutOfRange},
		{finiteDates, zonedTimestamp, "-infinity", "0001-01-01T00:00:00Z", table.CodeDateOutOfRange},
		{years, date, int32(-1), "1970-01-01", table.CodeDateOutOfRange},
		{years, zonedTimestamp, "2040-01-01T00:00:00Z", "2037-12-31T23:59:59.999999Z", table.CodeDateOutOfRange},
		{table.Limits{}, structuredDate, values{"year": int32(2024)}, "null", table.CodeInvalidDate},
	} {
		w, m := newWorker(t), newMemory()
		w.unfitValues = "warn"
		w.start(m, table.TargetOptions{Limits: c.limits})
		for id := range int32(3) {
			w.produce("t", event(t, envelopeOf(c.schema), "c", id, values{"v": c.value}))
		}

		w.drain()

		if got := m.tables["t"].rows["2"]["v"]; got != c.want || len(w.failed) > 0 {
			t.Errorf("with %+v, %q becomes %q, want %q; failed: %v", c.limits, c.value, got, c.want, w.failed)
		}
		got := w.condition(c.code)
		isRight := got.Count == 3 && got.Subject == connectapi.Subject{Table: "t", Column: "v"} &&
			got.Severity == connectapi.SeverityDataLoss
		if c.code != "" && !isRight || c.code == "" && len(w.status.Conditions) > 0 {
			t.Errorf("with %+v, %q has the conditions %+v, want %q", c.limits, c.value, w.status.Conditions, c.code)
		}
	}
}

func TestKeyIsReplacedInTheSameWayForItsDeleteButNeverByNull(t *testing.T) {
	keyOf := func(s *connectapi.Schema, v any) connectapi.Value {
		return encode(t, connectapi.NewStruct("").Field("k", s).MustBuild(), values{"k": v})
	}
	w, m := newWorker(t), newMemory()
	w.unfitValues = "warn"
	w.start(m, table.TargetOptions{Limits: table.Limits{OnlyFiniteDates: true, OnlyFiniteNumbers: true}})
	row := jsonOf(`{"v":1}`)

	w.produce("t", record{key: keyOf(date, infiniteDays), value: row}, record{key: keyOf(date, negativeInfiniteDays), value: row})
	w.produce("t", record{key: keyOf(date, infiniteDays)})
	w.produce("floats", record{key: keyOf(connectapi.Float64Schema, math.NaN()), value: row})
	w.drain()

	expectRows(t, m, "t", rows{"0001-01-01": {"k": "0001-01-01", "v": "1"}})
	if _, hasFailed := w.failed[connectapi.Origin{Topic: "floats"}]; !hasFailed || len(w.failed) != 1 {
		t.Errorf("these have failed: %v", w.failed)
	}
}

func TestValueThatTheTargetCannotHoldFailsItsRecordByDefault(t *testing.T) {
	for _, c := range []struct {
		limits      table.Limits
		schema      *connectapi.Schema
		fits, unfit any
		want        string
	}{
		{table.Limits{OnlyFiniteNumbers: true}, connectapi.Float64Schema, 1.5, math.NaN(), "holds no NaN"},
		{table.Limits{NoNULCharacters: true}, connectapi.StringSchema, "a", "a\x00", "holds no NUL characters"},
		{table.Limits{MaxYear: 9999}, date, int32(1), int32(3_000_000), "holds no infinite or very distant dates"},
	} {
		w, m := newWorker(t), newMemory()
		w.start(m, table.TargetOptions{Limits: c.limits})
		w.produce("t", event(t, envelopeOf(c.schema), "c", 1, values{"v": c.unfit}))
		w.produce("t", event(t, envelopeOf(c.schema), "c", 2, values{"v": c.fits}))

		w.drain()

		got := fmt.Sprint(w.failed[connectapi.Origin{Topic: "t"}])
		if !strings.Contains(got, "column v of t "+c.want) || !strings.Contains(got, table.UnfitValuesKey+"=warn") {
			t.Errorf("%q fails with %s", c.unfit, got)
		}
		if len(m.tables["t"].rows) != 1 || len(w.status.Conditions) > 0 {
			t.Errorf("%q leaves the rows %v and the conditions %v", c.unfit, m.tables["t"].rows, w.status.Conditions)
		}
	}
}
