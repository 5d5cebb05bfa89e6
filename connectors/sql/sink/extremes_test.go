package sink

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

//tier:long These tests run hand-written connectors with real servers.

// What Debezium sends for PostgreSQL's infinities.
const (
	positiveInfinity, negativeInfinity int64 = 9223372036825200000, -9223372036832400000
	infiniteDay, negativeInfiniteDay   int32 = -2147472692, -2147472691
)

// logical returns the schema of one of Debezium's types.
func logical(physical connectapi.Type, name string) *connectapi.Schema {
	return connectapi.NewSchema(physical).Name("io.debezium." + name).MustBuild()
}

// outcome is the text of a cell, and the code of the condition that comes with it.
type outcome struct{ text, code string }

func (r *run) codes() (codes []string) {
	for _, c := range r.conditions {
		codes = append(codes, c.Code)
	}
	return codes
}

func TestExtremeValuesArriveOrAreReplacedWithACondition(t *testing.T) {
	const i32, i64, text = connectapi.TypeInt32, connectapi.TypeInt64, connectapi.TypeString
	date, clock, timestamp := logical(i32, "time.Date"), logical(i64, "time.MicroTime"), logical(i64, "time.MicroTimestamp")
	arrayOf := func(s *connectapi.Schema) *connectapi.Schema { return connectapi.NewArray(s).MustBuild() }
	variable := connectapi.NewStruct("io.debezium.data.VariableScaleDecimal").
		Field("scale", connectapi.Int32Schema).Field("value", connectapi.BytesSchema).MustBuild()
	number := func(digits string) map[string]any {
		d := decimalOf(digits)
		return map[string]any{"scale": int32(d.Scale), "value": connectapi.AppendUnscaled(nil, d.Unscaled)}
	}
	unsigned := connectapi.NewSchema(i64).Parameter("__debezium.source.column.type", "BIGINT UNSIGNED").MustBuild()
	huge := "1" + strings.Repeat("0", 40)

	kept := func(text string) outcome { return outcome{text: text} }
	nearest := func(text string) outcome { return outcome{text, table.CodeDateOutOfRange} }
	notFinite, beyondDay := outcome{"NULL", table.CodeNotFinite}, outcome{"NULL", table.CodeNotTimeOfDay}
	tooLarge := outcome{"NULL", table.CodeTooManyDigits}

	cases := []struct {
		schema                  *connectapi.Schema
		value                   any
		postgres, mysql, sqlite outcome
	}{
		{connectapi.Float64Schema, math.NaN(), kept("NaN"), notFinite, notFinite},
		{connectapi.Float32Schema, float32(math.Inf(-1)), kept("-Infinity"), notFinite, notFinite},
		{connectapi.StringSchema, "ab\x00cd", outcome{"ab\uFFFDcd", table.CodeNULCharacter}, kept("ab\x00cd"), kept("ab\x00cd")},
		{variable, number(huge), kept(huge), tooLarge, kept(huge)},
		{unsigned, int64(-1), tooLarge, tooLarge, tooLarge},

		{clock, int64(86_400_000_000), kept("24:00:00"), kept("24:00:00.000000"), kept("24:00:00")},
		{clock, int64(91_800_000_000), beyondDay, kept("25:30:00.000000"), kept("25:30:00")},
		{clock, int64(-3_020_399_000_000), beyondDay, kept("-838:59:59.000000"), kept("-838:59:59")},

		{date, infiniteDay, kept("infinity"), nearest("9999-12-31"), kept("infinity")},
		{date, negativeInfiniteDay, kept("-infinity"), nearest("0001-01-01"), kept("-infinity")},
		{date, int32(-735_160), kept("0044-03-15 BC"), nearest("0001-01-01"), nearest("0001-01-01")},
		{date, int32(3_000_000), kept("10183-09-21"), nearest("9999-12-31"), nearest("9999-12-31")},
		{logical(text, "time.IsoDate"), "-5877611-06-21Z", kept("infinity"), nearest("9999-12-31"), kept("infinity")},
		{timestamp, positiveInfinity, kept("infinity"), nearest("9999-12-31 23:59:59.999999"), kept("infinity")},
		{logical(i64, "time.NanoTimestamp"), int64(math.MinInt64), kept("-infinity"), nearest("1678-01-01 00:00:00.000000"), kept("-infinity")},
		{logical(text, "time.ZonedTimestamp"), "-infinity", kept("-infinity"), nearest("0001-01-01 00:00:00.000000"), kept("-infinity")},

		{arrayOf(date), []any{int32(19782)}, kept("{2024-02-29}"), kept(`["2024-02-29"]`), kept(`["2024-02-29"]`)},
		{arrayOf(variable), []any{number("2.22")}, kept("[2.22]"), kept("[2.22]"), kept("[2.22]")},
		{arrayOf(connectapi.StringSchema), []any{"\x00"}, outcome{"{\uFFFD}", table.CodeNULCharacter}, kept(`["\u0000"]`), kept(`["\u0000"]`)},
	}

	onEach(t, func(t *testing.T, db *database) {
		for i, c := range cases {
			want, schema, name := c.mysql, c.schema, fmt.Sprint("t", i)
			switch db.Dialect {
			case sqldb.PostgreSQL:
				want = c.postgres
			case sqldb.SQLite: // it can't let a column allow null later
				want, schema = c.sqlite, schema.AsOptional()
			}
			r := db.start(keepsCopy + "table.name.format=" + name)

			r.write(rowOf(structOf("id", integer, "v", schema), 1, c.value))

			_, texts := db.column(name, "v")
			if got := (outcome{texts[0], strings.Join(r.codes(), " ")}); got != want {
				t.Errorf("%q of %s becomes %q, want %q", c.value, c.schema, got, want)
			}
			must(t, r.sink.Close(t.Context()))
		}
	})
}

func TestColumnAllowsNullWhenThatOfTheSourceDoes(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		r := db.start(keepsCopy)
		r.write(inEnvelope("c", rowOf(structOf("id", integer, "v", connectapi.StringSchema), 1, "a")))

		r.writeWithFailures([]int{0}, row(2, nil)) // nothing says that it is the row of a table
		r.write(inEnvelope("c", row(3, nil)))

		db.Expect(allRows, "1,a 3,NULL")
	}, sqldb.PostgreSQL, sqldb.MySQL, sqldb.MariaDB)
}

func TestTimesBeyondADayAreKeptAsIntervals(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	schema := structOf("id", integer, "v", logical(connectapi.TypeInt64, "time.MicroTime"))

	db.start(keepsCopy+"time.column.type=interval").write(rowOf(schema, 1, int64(91_800_000_000)), rowOf(schema, 2, int64(-1_000_000)))

	db.Expect("SELECT v::text FROM t ORDER BY id", "25:30:00 -00:00:01")
}

func TestValuesTakeTheFormOfTheirColumns(t *testing.T) {
	const id = "00000000-0000-4000-8000-000000000001"
	idBytes, asJSON := uuid.MustParse(id), logical(connectapi.TypeString, "data.Json")
	structured := connectapi.NewStruct("io.debezium.time.StructuredDate").Field("year", connectapi.Int32Schema).
		Field("month", connectapi.Int8Schema).Field("day", connectapi.Int8Schema).MustBuild()

	onEach(t, func(t *testing.T, db *database) {
		for _, c := range []struct {
			dialect sqldb.Dialect
			column  string
			schema  *connectapi.Schema
			value   any
			want    string
		}{
			{sqldb.PostgreSQL, "uuid", connectapi.BytesSchema, idBytes[:], id},
			{sqldb.MariaDB, "UUID", connectapi.BytesSchema, idBytes[:], id},
			{sqldb.MariaDB, "BINARY(16)", logical(connectapi.TypeString, "data.Uuid"), id, strings.ReplaceAll(id, "-", "")},
			{sqldb.PostgreSQL, "bigint[]", asJSON, "[[1,2],[3,null]]", "{{1,2},{3,NULL}}"},
			{sqldb.PostgreSQL, "jsonb", asJSON, `["\u0000","\\u0000"]`, `["` + "\uFFFD" + `", "\\u0000"]`},
			{sqldb.PostgreSQL, "date", structured, map[string]any{"year": int32(2024), "month": int8(2), "day": int8(29)}, "2024-02-29"},
		} {
			if c.dialect != db.Dialect {
				continue
			}
			db.MustExec("DROP TABLE IF EXISTS t", "CREATE TABLE t (id BIGINT PRIMARY KEY, v "+c.column+")")

			db.start(keepsCopy).write(rowOf(structOf("id", integer, "v", c.schema), 1, c.value))

			if _, texts := db.column("t", "v"); texts[0] != c.want {
				t.Errorf("%s: got %q, want %q", c.column, texts[0], c.want)
			}
		}
	}, sqldb.PostgreSQL, sqldb.MariaDB)
}

func TestFieldsWithCapitalsGetNoTwinsInATableMadeWithoutQuotes(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (Id int PRIMARY KEY, FirstName text, CITY text)")

	db.start(keepsCopy).write(rowOf(structOf("id", integer, "FirstName", optionalText, "CITY", optionalText), 1, "Ann", "Oslo"))

	db.Expect("SELECT * FROM t", "1,Ann,Oslo")
}

func TestIntervalsKeepTheirMonths(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	interval := connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.time.Interval").Optional().MustBuild()
	schema := structOf("id", integer, "v", interval, "list", connectapi.NewArray(interval).MustBuild())
	db.MustExec("CREATE TABLE old (id BIGINT PRIMARY KEY, v TEXT, list TEXT[])")
	const mixed = "P1Y-2M3DT-4H-5M-6.5S"
	r := rowOf(schema, 1, "P0Y1M0DT0H0M0S", []any{mixed})
	forOld := r
	forOld.topic = "old"

	db.start(keepsCopy).write(r, forOld)

	db.Expect("SELECT pg_typeof(v)::text, v::text, list[1]::text FROM t", "interval,1 mon,10 mons 3 days -04:05:06.5")
	db.Expect("SELECT v, list[1] FROM old", "P0Y1M0DT0H0M0S,"+mixed)
}
