package lake

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestExtremeValuesArriveOrAreReplacedWithACondition(t *testing.T) {
	tier.In(t, tier.Full)
	const i32, i64, text = connectapi.TypeInt32, connectapi.TypeInt64, connectapi.TypeString
	date, clock, zoned := debezium(i32, "time.Date"), debezium(i64, "time.MicroTime"), debezium(text, "time.ZonedTimestamp")
	variable := connectapi.NewStruct("io.debezium.data.VariableScaleDecimal").
		Field("scale", connectapi.Int32Schema).Field("value", connectapi.BytesSchema)
	number := map[string]any{"scale": int32(2), "value": []byte{0, 222}}
	unsigned := connectapi.NewSchema(i64).Parameter("__debezium.source.column.type", "BIGINT UNSIGNED")

	cases := []struct {
		schema          *connectapi.Builder
		value           any
		want, code, csv string
	}{
		{connectapi.NewSchema(connectapi.TypeFloat64), math.Inf(-1), "-inf", "", "-Inf"},
		{unsigned, int64(-1), "null", table.CodeTooManyDigits, "18446744073709551615"},
		{variable, number, "2.22", "", "2.22"},
		{connectapi.NewArray(variable.MustBuild()), []any{number}, "[2.22]", "", "[2.22]"},
		{clock, int64(86_400_000_000), "null", table.CodeNotTimeOfDay, "24:00:00"},
		{clock, int64(-3_020_399_000_000), "null", table.CodeNotTimeOfDay, "-838:59:59"},
		{date, int32(-2147472692), "9999-12-31", table.CodeDateOutOfRange, "infinity"},
		{date, int32(3_000_000), "10183-09-21", "", "+10183-09-21"},
		{connectapi.NewArray(date.MustBuild()), []any{int32(-2147472691)}, "[0001-01-01]", table.CodeDateOutOfRange, `"[""-infinity""]"`},
		{debezium(i64, "time.MicroTimestamp"), int64(9223372036825200000), "9999-12-31 23:59:59.999999", table.CodeDateOutOfRange, "infinity"},
		{zoned, "-infinity", "0001-01-01 00:00:00", table.CodeDateOutOfRange, "-infinity"},
		{zoned, "+10000-01-01T00:00:00Z", "10000-01-01 00:00:00", "", "+10000-01-01T00:00:00Z"},
	}

	// Each case is a column of one row, so that DuckDB starts only once.
	builder, values := connectapi.NewStruct("row"), map[string]any{}
	var columns, want, wantCSV, wantCodes []string
	for i, c := range cases {
		name := fmt.Sprint("c", i)
		builder.Field(name, c.schema.MustBuild())
		values[name] = c.value
		columns = append(columns, fmt.Sprintf("coalesce(replace(%s::varchar, '+00', ''), 'null')", name))
		want, wantCSV = append(want, c.want), append(wantCSV, c.csv)
		if c.code != "" {
			wantCodes = append(wantCodes, c.code+" "+name)
		}
	}
	schema := builder.MustBuild()

	for _, format := range []string{"parquet", "avro", "csv"} {
		dir := t.TempDir()
		h := newHarness(t, "location", dir, "format.class", format)

		h.write(rec{topic: "t", schema: schema, value: values})
		h.commit(true)

		h.wantFailures()
		file := filepath.Join(dir, names(t, dir)[0])
		if format == "csv" {
			got, _ := os.ReadFile(file)
			if _, line, _ := strings.Cut(string(got), "\n"); line != strings.Join(wantCSV, ",")+"\n" || h.host.conditions != nil {
				t.Errorf("the line is %q, with the conditions %v", line, h.host.conditions)
			}
			continue
		}

		var codes []string
		for _, c := range h.host.conditions {
			codes = append(codes, c.Code+" "+c.Subject.Column)
		}
		if !slices.Equal(slices.Sorted(slices.Values(codes)), slices.Sorted(slices.Values(wantCodes))) {
			t.Errorf("%s has the conditions %q, want %q", format, codes, wantCodes)
		}
		query := fmt.Sprintf("SELECT concat_ws('|', %s) FROM read_%s('%s')", strings.Join(columns, ", "), format, file)
		wantRows(t, dir, query, strings.Join(want, "|"))
	}
}
