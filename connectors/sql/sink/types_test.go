package sink

import (
	"encoding/hex"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
	"github.com/penstockio/penstock/connectors/sql/sink/internal/offsets"
	"github.com/penstockio/penstock/internal/test/golden"
)

// typeCase is a field with a usual value and one at the edge of its type.
type typeCase struct {
	name        string
	schema      *connectapi.Builder
	usual, edge any
}

func decimalOf(text string) connectapi.Decimal {
	d, _ := connectapi.ParseDecimal(text)
	return d
}

// typeCases returns the table of types.
func typeCases() []typeCase {
	plain := connectapi.NewSchema
	named := func(t connectapi.Type, name string) *connectapi.Builder { return plain(t).Name("io.debezium." + name) }
	decimal := func(precision, scale int) *connectapi.Builder {
		return connectapi.NewDecimal(scale).Parameter("connect.decimal.precision", fmt.Sprint(precision))
	}
	variable := connectapi.NewStruct("io.debezium.data.VariableScaleDecimal").
		Field("scale", connectapi.Int32Schema).Field("value", connectapi.BytesSchema)
	const i32, i64 = connectapi.TypeInt32, connectapi.TypeInt64
	const text, bytes = connectapi.TypeString, connectapi.TypeBytes
	usual, last := time.Date(2024, 2, 29, 13, 14, 15, 123456000, time.UTC), time.Date(9999, 12, 31, 23, 59, 59,
		999999000, time.UTC)
	early := time.Date(1969, 12, 31, 23, 59, 59, 1000, time.UTC)

	return []typeCase{
		{"flag", plain(connectapi.TypeBoolean), true, false},
		{"i8", plain(connectapi.TypeInt8), int8(1), int8(math.MinInt8)},
		{"i16", plain(connectapi.TypeInt16), int16(300), int16(math.MinInt16)},
		{"i32", plain(i32), int32(70000), int32(math.MinInt32)},
		{"i64", plain(i64), int64(math.MaxInt64), int64(math.MinInt64)},
		{"f32", plain(connectapi.TypeFloat32), float32(1.1), float32(-3e38)},
		{"f64", plain(connectapi.TypeFloat64), 0.1 + 1e-16, -math.MaxFloat64},
		{"f64_small", plain(connectapi.TypeFloat64), 1e-7, 2.5e-300},
		{"str", plain(text), "plain", ""},
		{"str_odd", plain(text), "ü😀 '\"\\ \t\n{a,b}", "NULL "},
		{"str_default", plain(text).Default("other"), "given", "other"},
		{"bin", plain(bytes), []byte{0, 1, 0xff, '\\'}, []byte{}},
		{"dec_small", decimal(10, 2), decimalOf("12.50"), decimalOf("-0.05")},
		{"dec_whole", decimal(20, 0), decimalOf("0"), decimalOf("18446744073709551615")},
		{
			"dec_large", decimal(38, 30), decimalOf("1.5"),
			decimalOf("-" + strings.Repeat("9", 8) + "." + strings.Repeat("1", 30)),
		},
		{
			"dec_variable", variable,
			map[string]any{"scale": int32(3), "value": []byte{0x30, 0x39}},
			map[string]any{"scale": int32(0), "value": []byte{0xff}},
		},
		{"connect_date", connectapi.NewDate(), usual, last},
		{"connect_time", connectapi.NewTime(), int32(47655123), int32(0)},
		{"connect_timestamp", connectapi.NewTimestamp(), usual, early},
		{"day", named(i32, "time.Date"), int32(19782), int32(-1)},
		{"time_ms", named(i32, "time.Time"), int32(47655123), int32(86399999)},
		{"time_us", named(i64, "time.MicroTime"), int64(47655123456), int64(1)},
		{"time_ns", named(i64, "time.NanoTime"), int64(47655123456000), int64(0)},
		{"stamp_ms", named(i64, "time.Timestamp"), usual.UnixMilli(), last.UnixMilli()},
		{"stamp_us", named(i64, "time.MicroTimestamp"), usual.UnixMicro(), early.UnixMicro()},
		{"stamp_ns", named(i64, "time.NanoTimestamp"), usual.UnixNano(), early.UnixNano()},
		{
			"zoned_stamp", named(text, "time.ZonedTimestamp"), "2024-02-29T13:14:15.123456Z",
			"2001-01-01T01:00:00+05:30",
		},
		{"zoned_time", named(text, "time.ZonedTime"), "13:14:15.123456Z", "00:00:00Z"},
		{"duration", named(i64, "time.MicroDuration"), int64(90_000_000), int64(-360_000_000_000)},
		{"yr", named(i32, "time.Year"), int32(2024), int32(1901)},
		{"doc", named(text, "data.Json"), `{"a": [1, 2]}`, `"text"`},
		{"markup", named(text, "data.Xml"), "<a>b</a>", "<a/>"},
		{
			"uid", named(text, "data.Uuid"), "123e4567-e89b-12d3-a456-426614174000",
			"00000000-0000-0000-0000-000000000000",
		},
		{"choice", named(text, "data.Enum").Parameter("allowed", "a,b"), "a", "b"},
		{"choices", named(text, "data.EnumSet").Parameter("allowed", "a,b"), "a,b", ""},
		{"bits8", named(bytes, "data.Bits").Parameter("length", "8"), []byte{5}, []byte{0x7f}},
		{"bits12", named(bytes, "data.Bits").Parameter("length", "12"), []byte{1, 2}, []byte{0, 0}},
		{"ints", connectapi.NewArray(connectapi.OptionalInt32Schema), []any{int32(1), nil}, []any{}},
		{"strs", connectapi.NewArray(optionalText), []any{"a", `b,"\}`}, []any{"NULL", nil, ""}},
		{"floats", connectapi.NewArray(connectapi.Float64Schema), []any{1.5}, []any{-1e300, 0.0}},
		{
			"pairs", connectapi.NewMap(connectapi.StringSchema, optionalText),
			map[string]any{"a": "b"},
			map[string]any{},
		},
	}
}

// moreTypeCases returns types that Debezium's sink can't write, or only with PostGIS.
func moreTypeCases() []typeCase {
	wkb, _ := hex.DecodeString("0101000000000000000000f03f0000000000000040")
	shape := func(name string) *connectapi.Builder {
		return connectapi.NewStruct("io.debezium.data.geometry."+name).
			Field("wkb", connectapi.OptionalBytesSchema).Field("srid", connectapi.OptionalInt32Schema)
	}
	point := shape("Point").Field("x", connectapi.Float64Schema).Field("y", connectapi.Float64Schema)
	iso := func(name string) *connectapi.Builder {
		return connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.time.Iso" + name)
	}

	return []typeCase{
		{"spot", point, map[string]any{"wkb": wkb, "x": 1.0, "y": 2.0}, nil},
		{"area", shape("Geometry"), map[string]any{"wkb": wkb}, map[string]any{"wkb": wkb, "srid": int32(4326)}},
		{"nested", rowSchema.Builder(), map[string]any{"id": int64(1), "v": "a"}, map[string]any{"id": int64(2)}},
		{"blobs", connectapi.NewArray(connectapi.BytesSchema), []any{[]byte{0, '"'}}, []any{[]byte{}}},
		{"days", connectapi.NewArray(connectapi.NewDate().MustBuild()), []any{int32(1)}, nil},
		{"iso_date", iso("Date"), "2024-02-29Z", nil},
		{"iso_time", iso("Time"), "13:14:15.123Z", nil},
		{"iso_stamp", iso("Timestamp"), "2024-02-29T13:14:15.123Z", nil},
	}
}

// recordsOfTypes returns three rows: with the usual values, with those at the edge, and with nulls.
func recordsOfTypes(cases []typeCase) []record {
	fields := []any{"id", integer}
	var usual, edge []any
	for _, c := range cases {
		fields = append(fields, c.name, c.schema.Optional().MustBuild())
		usual, edge = append(usual, c.usual), append(edge, c.edge)
	}

	schema := structOf(fields...)
	return []record{
		rowOf(schema, 1, usual...), rowOf(schema, 2, edge...),
		rowOf(schema, 3, make([]any, len(cases))...),
	}
}

// column returns the type of a column, and its cells as the database prints them.
func (db *database) column(tableName, name string) (declaration string, texts []string) {
	description, err := db.Describe(db.T.Context(), db, sqldb.TableName{Table: tableName})
	must(db.T, err)
	c := description.Column(name)

	expression := "CAST(" + name + " AS TEXT)"
	switch k := cells.NewColumn(db.Dialect, *c).Kind; {
	case db.Dialect != sqldb.PostgreSQL && (k == table.Bytes || k == table.Bits || k == table.Geometry):
		expression = "CASE WHEN " + name + " IS NOT NULL THEN hex(" + name + ") END"
	case db.Dialect.IsMySQL():
		expression = "CAST(" + name + " AS CHAR)"
	}
	for _, row := range db.Cells("SELECT " + expression + " FROM " + tableName + " ORDER BY id") {
		texts = append(texts, row[0])
	}
	return c.Declaration, texts
}

//tier:long It runs a hand-written connector with real servers.
func TestTypes(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		cases := append(typeCases(), moreTypeCases()...)

		for _, mode := range []string{"insert", "upsert"} {
			db.start(keepsCopy + "insert.mode=" + mode + " table.name.format=by_" + mode).write(recordsOfTypes(cases)...)

			var got []byte
			for _, c := range cases {
				declaration, cells := db.column("by_"+mode, c.name)
				got = fmt.Appendf(got, "%-18s %-28s %q\n", c.name, declaration, cells)
			}
			golden.Compare(t, "types-"+strings.ToLower(db.Dialect.String())+".txt", got)
		}
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestValuesForColumnsThatTheUserHasChosen(t *testing.T) {
	debezium := func(t connectapi.Type, name string) *connectapi.Builder {
		return connectapi.NewSchema(t).Name("io.debezium.time." + name)
	}
	local, text := debezium(connectapi.TypeInt64, "MicroTimestamp"), connectapi.NewSchema(connectapi.TypeString)
	const postgres, mysql, sqlite = sqldb.PostgreSQL, sqldb.MySQL, sqldb.SQLite

	onEach(t, func(t *testing.T, db *database) {
		if db.Dialect == postgres {
			db.MustExec(`CREATE TYPE "Mood (of the day)" AS ENUM ('good')`, "CREATE DOMAIN short AS varchar(3)")
		}
		for _, c := range []struct {
			dialect sqldb.Dialect
			column  string
			schema  *connectapi.Builder
			value   any
			want    string
		}{
			{postgres, "timestamp", connectapi.NewTimestamp(), int64(0), "1970-01-01 09:00:00"},
			{postgres, "timestamptz", connectapi.NewTimestamp(), int64(0), "1970-01-01 00:00:00+00"},
			{postgres, "timestamp(3)", local, int64(0), "1970-01-01 00:00:00"},
			{postgres, "timestamptz", local, int64(0), "1969-12-31 15:00:00+00"},
			{postgres, "timestamp", local, positiveInfinity, "infinity"},
			{postgres, "timestamp", debezium(connectapi.TypeInt64, "Timestamp"), int64(9223372036825200), "infinity"},
			{postgres, "timestamp", debezium(connectapi.TypeInt64, "Timestamp"), int64(-9223372036832400), "-infinity"},
			{postgres, "timestamptz", debezium(connectapi.TypeString, "ZonedTimestamp"), "-infinity", "-infinity"},
			{postgres, "date", connectapi.NewDate(), int32(-719163), "0001-12-31 BC"},
			{postgres, "timestamp", text, "2024-01-01T10:00:00-08:00", "2024-01-02 03:00:00"},
			{postgres, "timestamp", text, "2024-01-01 18:00:00.5+00", "2024-01-02 03:00:00.5"},
			{postgres, "timestamp", text, "2024-01-01T10:00", "2024-01-01 10:00:00"},
			{postgres, "timestamptz", text, "2024-01-01 10:00:00", "2024-01-01 01:00:00+00"},
			{mysql, "DATETIME", text, "2024-01-01T18:00:00Z", "2024-01-02 03:00:00"},
			{postgres, "bigint", local, int64(5), "5"},
			{postgres, "boolean", connectapi.NewSchema(connectapi.TypeInt16), int16(1), "true"},
			{postgres, "char(3)[]", connectapi.NewArray(connectapi.StringSchema), []any{"abc"}, "{abc}"},
			{
				postgres, "int[][]", connectapi.NewArray(connectapi.NewArray(integer).MustBuild()),
				[]any{[]any{int64(1)}},
				"{{1}}",
			},
			{
				postgres, "hstore", connectapi.NewMap(connectapi.StringSchema, optionalText),
				map[string]any{`"`: nil},
				`"\""=>NULL`,
			},
			{postgres, `"Mood (of the day)"`, text, "good", "good"},
			{postgres, "short", text, "abc", "abc"},
			{postgres, "inet", text, "127.0.0.1", "127.0.0.1/32"},
			{postgres, "float8", connectapi.NewSchema(connectapi.TypeFloat64), math.Inf(1), "Infinity"},
			{mysql, "DATETIME", connectapi.NewTimestamp(), int64(1000), "1970-01-01 09:00:01"},
			{mysql, "TIMESTAMP", connectapi.NewTimestamp(), int64(1000), "1970-01-01 00:00:01"},
			{mysql, "TIME", debezium(connectapi.TypeInt64, "MicroTime"), int64(-3020399000000), "-838:59:59"},
			{
				mysql, "BIGINT UNSIGNED", connectapi.NewDecimal(0), decimalOf("18446744073709551615"),
				"18446744073709551615",
			},
			{mysql, "BIT(1)", connectapi.NewSchema(connectapi.TypeBoolean), true, "1"},
			{mysql, "ENUM('a','b)')", text, "b)", "b)"},
			{mysql, "FLOAT", connectapi.NewSchema(connectapi.TypeFloat32), float32(math.MaxFloat32), "3.40282e38"},
			{sqlite, "NUMERIC", connectapi.NewDate(), int32(1), "86400000"},
			{sqlite, "NUMERIC", connectapi.NewTimestamp(), int64(1000), "1000"},
		} {
			if c.dialect != db.Dialect {
				continue
			}
			db.MustExec("DROP TABLE IF EXISTS t", "CREATE TABLE t (id BIGINT PRIMARY KEY, v "+c.column+")")
			schema := structOf("id", integer, "v", c.schema.MustBuild())

			db.start("db.timezone=Asia/Tokyo").write(rowOf(schema, 1, c.value))
			db.start("db.timezone=Asia/Tokyo " + keepsCopy).write(rowOf(schema, 2, c.value))

			if _, cells := db.column("t", "v"); cells[0] != c.want || cells[1] != c.want {
				t.Errorf("%s: got %q, want %q", c.column, cells, c.want)
			}
		}
	}, postgres, mysql, sqlite)
}

// For SQL Server and Oracle this is the only test.
func TestStatements(t *testing.T) {
	for _, d := range sqldb.Dialects {
		db := &sqldb.DB{Dialect: d, Zone: time.UTC}
		fields := []cells.Field{cells.NewField("id", integer), cells.NewField("name", connectapi.StringSchema)}
		fields[0].IsKey, fields[1].IsKey = true, true
		for _, c := range append(typeCases(), moreTypeCases()...) {
			fields = append(fields, cells.NewField(c.name, c.schema.Optional().MustBuild()))
		}

		target := catalog.NewTable(sqldb.TableName{Table: "t"})
		target.SetDescription(d, &sqldb.Table{})
		var columns []*cells.Column
		for _, f := range append(fields[:3:3], cells.NewField("at", connectapi.NewTimestamp().MustBuild())) {
			columns = append(columns, cells.Declare(d, f.Name, cells.NewType(d, f, 2)))
		}
		whole := target.ShapeOf(columns, 2)

		lines := []string{
			strings.ReplaceAll(catalog.CreateTable(db, target.Name, fields, "utf8mb4_0900_bin"), ", ", ",\n\t"),
			catalog.AddColumn(db, target.Name, cells.NewField("n", integer)),
			catalog.AddColumn(db, target.Name, cells.NewField("s",
				connectapi.NewSchema(connectapi.TypeString).Default(`it's \`).MustBuild())),
		}
		for _, s := range []statements.Statement{
			{Verb: statements.Insert, Shape: whole},
			{Verb: statements.Upsert, Shape: whole},
			{Verb: statements.Upsert, Shape: whole.KeyShape},
			{Verb: statements.Update, Shape: whole},
			{Verb: statements.Update, Shape: whole.KeyShape},
			{Verb: statements.Remove, Shape: whole.KeyShape},
			{Verb: statements.Truncate, Shape: whole},
		} {
			lines = append(lines, s.SQL(d, 1))
		}
		set, undo, _ := statements.Savepoint(d)
		lines = append(lines, set, undo, offsets.NewStore(offsets.Options{DB: db, Table: target.Name}).SQL("DELETE FROM TABLE"+offsets.OfPartition))

		name := strings.ToLower(strings.ReplaceAll(d.String(), " ", ""))
		golden.Compare(t, "statements-"+name+".sql", []byte(strings.Join(lines, "\n\n")+"\n"))
	}
}
