package iceberg

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func named(t connectapi.Type, name string) *connectapi.Schema {
	return connectapi.NewSchema(t).Name(name).Optional().MustBuild()
}

func decimalSchema(precision string, scale int) *connectapi.Schema {
	return connectapi.NewDecimal(scale).Parameter("connect.decimal.precision", precision).Optional().MustBuild()
}

func decimal(text string) connectapi.Decimal {
	d, _ := connectapi.ParseDecimal(text)
	return d
}

// typeCases have a column of each type, a value, and how the readers show it.
var typeCases = []struct {
	name, column string
	schema       *connectapi.Schema
	value        any
	shown        string
	partitions   string
}{
	{"flag", "boolean", connectapi.OptionalBooleanSchema, true, "true", "flag"},
	{"tiny", "int", connectapi.OptionalInt8Schema, -128, "-128", "tiny"},
	{"small", "int", connectapi.OptionalInt16Schema, -32768, "-32768", ""},
	{"micros", "time", named(connectapi.TypeInt64, "io.debezium.time.MicroTime"), 86_399_999_999, "23:59:59.999999", ""},
	{"big", "long", connectapi.OptionalInt64Schema, math.MinInt64 + 100, "-9223372036854775708", "truncate(big, 10)"},
	{"single", "float", connectapi.OptionalFloat32Schema, float32(1.5), "1.5", ""},
	{"double", "double", connectapi.OptionalFloat64Schema, math.Inf(-1), "-inf", ""},
	{"odd name.é", "string", text, strings.Repeat("ü", 100), strings.Repeat("ü", 100), ""},
	{"word", "string", text, "äöü", "äöü", "truncate(word, 2)"},
	{"empty", "string", text, "", "", "bucket(empty, 3)"},
	{"data", "binary", connectapi.OptionalBytesSchema, []byte{0, 255}, "0x00ff", ""},
	{"cents", "decimal(9, 2)", decimalSchema("9", 2), decimal("-1.28"), "-1.28", "cents"},
	{"price", "decimal(18, 6)", decimalSchema("18", 6), decimal("-0.000001"), "-0.000001", "bucket(price, 4)"},
	{"wide", "decimal(38, 0)", decimalSchema("38", 0), decimal(strings.Repeat("9", 38)), strings.Repeat("9", 38), ""},
	{"huge", "string", decimalSchema("65", 30), decimal("1." + strings.Repeat("1", 30)), "1." + strings.Repeat("1", 30), ""},
	{"born", "date", named(connectapi.TypeInt32, "io.debezium.time.Date"), -1, "1969-12-31", "year(born)"},
	{"due", "date", connectapi.NewDate().Optional().MustBuild(), 11512, "2001-07-09", "due"},
	{"noon", "time", connectapi.NewTime().Optional().MustBuild(), 43_200_001, "12:00:00.001000", ""},
	{"wall", "timestamp", named(connectapi.TypeInt64, "io.debezium.time.MicroTimestamp"), 1709208000000500, "2024-02-29 12:00:00.000500", "days(wall)"},
	{"moment", "timestamptz", connectapi.NewTimestamp().Optional().MustBuild(), -1, "1969-12-31 23:59:59.999000+00:00", "hour(moment)"},
	{"zoned", "timestamptz", named(connectapi.TypeString, "io.debezium.time.ZonedTimestamp"), "2024-02-29T13:00:00.5+01:00", "2024-02-29 12:00:00.500000+00:00", "month(zoned)"},
	{"nanos", "long", named(connectapi.TypeInt64, "io.debezium.time.NanoTimestamp"), 1001, "1001", ""},
	{"guid", "uuid", named(connectapi.TypeString, "io.debezium.data.Uuid"), "f47ac10b-58cc-4372-a567-0e02b2c3d400", "f47ac10b-58cc-4372-a567-0e02b2c3d400", "bucket(guid, 2)"},
	{"list", "list<string>", connectapi.NewArray(text).Optional().MustBuild(), []any{"a", nil}, "[a NULL]", ""},
	{"map", "map<int, list<long>>", connectapi.NewMap(integer, connectapi.NewArray(long).MustBuild()).Optional().MustBuild(), map[any]any{7: []any{}}, "[7:[]]", ""},
	{"point", "struct", structOf("", "x", integer, "label", text).AsOptional(), map[string]any{"x": 3}, "{x=3 label=NULL}", "point.x"},
}

func TestAllTypesKeepTheirValues(t *testing.T) {
	newLake(t, nil).writeAllTypes()
}

// writeAllTypes fills a table that is partitioned by many of its columns. Rows are read again after updates and a compaction.
func (l *lake) writeAllTypes() {
	fields, values, nulls := []any{"id", integer}, []any{1}, []any{2}
	var partitions []string
	shown := ""
	for _, c := range typeCases {
		fields, values, nulls = append(fields, c.name, c.schema), append(values, c.value), append(nulls, nil)
		shown, partitions = shown+"|"+c.shown, append(partitions, c.partitions)
	}
	want := []string{"1" + shown, "2" + strings.Repeat("|NULL", len(typeCases))}
	l.config["iceberg.tables.default-partition-by"] = strings.Join(partitions, ",")
	s := newSource(1, fields...)
	task := l.start()

	task.commit(numbered(0, s.insert(values...), s.insert(nulls...))...)
	l.wantRows(want...)
	for i, c := range typeCases {
		if got := l.table(tableName).Schema().Field(i + 1).Type.String(); !strings.HasPrefix(got, c.column) {
			l.Errorf("column %s has the type %s, want %s", c.name, got, c.column)
		}
	}

	task.commit(numbered(2, s.update(values...), s.update(nulls...))...)
	l.compact()
	l.wantRows(want...)
	if contents := l.contents(); len(contents.Data) != 2 || len(contents.PositionDeletes) != 0 {
		l.Fatalf("%d data files and %d delete files are left, want 2 and 0", len(contents.Data), len(contents.PositionDeletes))
	}
}

// It holds case C061, with values of the cases C010 and C015.
func TestParquetFilesHaveTheTypesOfTheTable(t *testing.T) {
	const huge = "-12345678901234567890123456789012345.123456789012345678901234567890"
	l := newLake(t, nil)
	s := newSource(1, "id", integer,
		"d3", named(connectapi.TypeInt64, "io.debezium.time.Timestamp"), "dt", named(connectapi.TypeInt64, "io.debezium.time.MicroTimestamp"),
		"ts", named(connectapi.TypeString, "io.debezium.time.ZonedTimestamp"), "d", named(connectapi.TypeInt32, "io.debezium.time.Date"),
		"a", decimalSchema("18", 6), "c", decimalSchema("65", 30), "nothing", text)

	l.start().commit(numbered(0,
		s.insert(1, 1709208000005, 1709208000000500, "2024-02-29T12:00:00.0005Z", 11512, decimal("-0.000001"), decimal(huge), nil),
		s.insert(2, -62135596800000, 253402300799999999, nil, -719162, decimal("888888888888.777776"), nil, nil))...)

	l.wantColumns("id int!, d3 timestamp, dt timestamp, ts timestamptz, d date, a decimal(18, 6), c string, nothing string")
	l.wantRows(
		"1|2024-02-29 12:00:00.005000|2024-02-29 12:00:00.000500|2024-02-29 12:00:00.000500+00:00|2001-07-09|-0.000001|"+huge+"|NULL",
		"2|0001-01-01 00:00:00|9999-12-31 23:59:59.999999|NULL|0001-01-01|888888888888.777776|NULL|NULL")

	result, err := testenv.DuckDB(fmt.Sprintf("SELECT field_id, name, type, logical_type FROM parquet_schema('%s') "+
		"WHERE field_id > 1", l.dataFiles()[0]))
	must(t, err)
	const micros = "unit=TimeUnit(MILLIS=<null>, MICROS=MicroSeconds(), NANOS=<null>))"
	want := []string{
		"2|d3|INT64|TimestampType(isAdjustedToUTC=0, " + micros,
		"3|dt|INT64|TimestampType(isAdjustedToUTC=0, " + micros,
		"4|ts|INT64|TimestampType(isAdjustedToUTC=1, " + micros,
		"5|d|INT32|DateType()",
		"6|a|INT64|DecimalType(scale=6, precision=18)",
		"7|c|BYTE_ARRAY|StringType()",
		"8|nothing|BYTE_ARRAY|StringType()",
	}
	if got := result.Lines(); !slices.Equal(got, want) {
		t.Fatalf("the file has the columns\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestDefaultDoesNotReplaceNull(t *testing.T) {
	l := newLake(t, nil)
	s := newSource(1, "id", integer, "n", connectapi.NewSchema(connectapi.TypeInt32).Optional().Default(5).MustBuild())

	l.start().commit(numbered(0, s.insert(1, nil), s.insert(2, 5))...)

	l.wantRows("1|NULL", "2|5")
}

func TestHalfASurrogatePairBecomesTheReplacementCharacter(t *testing.T) {
	l := newLake(t, nil)

	l.start().commit(jsonRecord(`{"word":"a\ud800b"}`))

	l.wantRows("a\ufffdb")
}

func TestValuesThatAColumnCannotHoldFailAlone(t *testing.T) {
	l := newLake(t, nil)
	s := newSource(1, "id", integer, "price", decimalSchema("4", 2), "took", named(connectapi.TypeInt64, "io.debezium.time.MicroTime"),
		"note", text, "at", named(connectapi.TypeString, "io.debezium.time.ZonedTimestamp"))
	task := l.start()
	task.write(s.insert(1, decimal("99.99"), 0, "", nil))

	task.refuse(s.update(1, decimal("100.00"), 0, "", nil).at(0, 1, 0), "table shop.fruit", "column price", "100.00", "decimal(4, 2)")
	task.refuse(s.update(1, nil, 0, "\xff", nil).at(0, 3, 0), "column note", "UTF-8")
	task.refuse(s.update(1, nil, 0, "", "yesterday").at(0, 4, 0), "column at", "yesterday")
	task.refuse(record{offset: 5, value: encode(text, "word")}, "HoistField")
	offsets := task.commit()

	l.wantRows("1|99.99|00:00:00||NULL")
	if got := offsets[connectapi.TopicPartition{Topic: topic}]; got != 6 {
		t.Fatalf("the offset is %d, want 6", got)
	}
}

func TestValuesBeyondTheLimitsOfIcebergAreReplaced(t *testing.T) {
	l := newLake(t, config{"errors.tolerance": "none"})
	s := newSource(1, "id", integer, "closes", named(connectapi.TypeInt64, "io.debezium.time.MicroTime").AsRequired(),
		"until", named(connectapi.TypeInt64, "io.debezium.time.MicroTimestamp"), "at", named(connectapi.TypeString, "io.debezium.time.ZonedTimestamp"))
	task := l.start()

	task.commit(numbered(0,
		s.insert(1, 0, 0, "2024-02-29T00:00:00Z"),
		s.insert(2, int64(25*3600_000_000), int64(9223372036825200000), "-infinity"))...)

	l.wantRows("1|00:00:00|1970-01-01 00:00:00|2024-02-29 00:00:00+00:00", "2|NULL|9999-12-31 23:59:59.999999|0001-01-01 00:00:00+00:00")
	task.wantWarning(dataLoss + "column closes of shop.fruit holds no times that are negative or have 24 hours or more")
	task.wantWarning("time-type=micros")
	task.wantWarning(dataLoss + "column until of shop.fruit holds no infinite")
}

func TestDecimalsWithTheirOwnScalesAreText(t *testing.T) {
	l := newLake(t, nil)
	number := structOf("io.debezium.data.VariableScaleDecimal", "scale", integer, "value", connectapi.BytesSchema)
	s := newSource(1, "id", integer, "n", number, "all", connectapi.NewArray(number).MustBuild())
	first, second := map[string]any{"scale": 1, "value": []byte{11}}, map[string]any{"scale": 2, "value": []byte{0, 222}}

	l.start().commit(s.insert(1, first, []any{first, second}))

	l.wantRows("1|1.1|[1.1 2.22]")
}

func TestColumnsAreAddedAndWidened(t *testing.T) {
	l := newLake(t, nil)
	narrow := newSource(1, "id", integer, "weight", connectapi.Float32Schema, "price", decimalSchema("5", 2),
		"box", structOf("", "n", integer))
	wide := newSource(1, "id", long, "weight", connectapi.OptionalFloat64Schema, "price", decimalSchema("20", 2),
		"box", structOf("", "n", long, "tag", text), "note", text)
	task := l.start()
	box := map[string]any{"n": 1}
	task.commit(numbered(0, narrow.insert(1, float32(0.5), decimal("1.50"), box), narrow.insert(2, float32(2), decimal("-2.50"), box))...)

	task.commit(numbered(2, wide.update(1, nil, decimal("100000.00"), map[string]any{"n": 1 << 40, "tag": "t"}, "x"))...)

	want := []string{"1|NULL|100000.00|{n=1099511627776 tag=t}|x", "2|2.0|-2.50|{n=1 tag=NULL}|NULL"}
	l.wantRows(want...)
	l.compact()
	l.wantRows(want...)
}

func TestColumnsAreRenamedAndDropped(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.write(newSource(1, "id", integer, "name", text, "color", text, "size", text).insert(1, "kiwi", "green", "S"))

	task.commit(newSource(1, "id", integer, "title", text, "color", text, "size", text).insert(2, "plum", "blue", "M").at(0, 1, 0))
	l.wantRows("1|kiwi|green|S", "2|plum|blue|M")
	task.wantWarning("column name was taken to be renamed to title")

	task.commit(newSource(1, "code", integer, "title", text, "size", text).update(2, "fig", "L").at(0, 2, 0))
	l.wantColumns("code int!, title string, size string")
	l.wantRows("1|kiwi|S", "2|fig|L")

	// A last column may as well have been dropped while another was added. No value is better than a wrong one.
	task.commit(newSource(1, "code", integer, "title", text, "origin", text).insert(3, "lime", "IT").at(0, 3, 0))
	l.wantRows("1|kiwi|NULL", "2|fig|NULL", "3|lime|IT")
	task.wantWarning("column origin was added, and is null in older rows")
}

func TestColumnsThatAreRenamedOnlyInCaseKeepTheirValues(t *testing.T) {
	l := newLake(t, nil)
	before, after := newSource(1, "id", integer, "name", text, "color", text), newSource(1, "id", integer, "Name", text, "COLOR", text)
	kiwi, late := before.insert(1, "kiwi", "green"), before.insert(3, "fig", "brown")

	l.start().commit(numbered(0, kiwi, after.insert(2, "plum", "blue"), late)...)

	l.wantColumns("id int!, Name string, COLOR string")
	l.wantRows("1|kiwi|green", "2|plum|blue", "3|fig|brown")
}

func TestColumnOfTheKeyIsNotReplaced(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.on-type-change": "replace"})
	task := l.start()
	task.commit(fruit.insert(1, "kiwi"))

	task.refuse(newSource(1, "id", text, "name", text).update("1", "plum").at(0, 1, 0), "column id", "type int", "type string")

	l.wantColumns("id int!, name string")
	l.wantRows("1|kiwi")
}

func TestStringColumnDoesNotBecomeBinary(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(fruit.insert(1, "kiwi"))

	binary := newSource(1, "id", integer, "name", connectapi.OptionalBytesSchema)
	task.refuse(binary.update(1, []byte{255}).at(0, 1, 0), "column name", "type string", "type binary")

	l.wantColumns("id int!, name string")
}

func TestColumnOfNumbersTakesTimesOnlyIfTheyAreStoredAsNumbers(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(newSource(1, "id", integer, "took", long).insert(1, 123456))
	asTime := newSource(1, "id", integer, "took", named(connectapi.TypeInt64, "io.debezium.time.MicroTime")).update(1, 5).at(0, 1, 0)

	task.refuse(asTime, "column took", "type long", "time-type=micros")
	task.crash()
	l.start(config{"iceberg.tables.time-type": "micros"}).commit(asTime)

	l.wantRows("1|5")
}

func TestEqualityDeletesRefuseAKeyOfFloats(t *testing.T) {
	task := newLake(t, config{"iceberg.tables.delete-mode": "equality"}).start()

	task.refuse(newSource(1, "id", connectapi.Float64Schema).insert(1.5), "column id", "delete-mode=position")
}

func TestLateRecordsDoNotTakeTheSchemaBack(t *testing.T) {
	l := newLake(t, nil)
	before := newSource(1, "id", integer, "name", text, "kept", text, "dropped", text)
	after := newSource(1, "id", integer, "title", text, "kept", text, "added", integer)
	kiwi, fig := before.insert(1, "kiwi", "k", "d"), before.insert(3, "fig", "k", "d")
	plum, lime := after.insert(2, "plum", "k", 5), after.insert(4, "lime", "k", 6)
	l.start().commit(kiwi.at(0, 0, 0), plum.at(0, 1, 0))

	l.start().commit(fig.at(1, 0, 0), lime.at(1, 1, 0))

	l.wantColumns("id int!, title string, kept string, added int")
	l.wantRows("1|kiwi|k|NULL", "2|plum|k|5", "3|fig|k|NULL", "4|lime|k|6")
}

// A source repeats events after a crash, and dead letters are replayed. They come late in the topic, and are no new schema.
func TestRepeatedEventsDropNoColumn(t *testing.T) {
	withPhone := newSource(1, "id", integer, "name", text, "phone", text)
	old, first, second := fruit.insert(1, "kiwi"), withPhone.insert(2, "plum", "p2"), withPhone.insert(3, "fig", "p3")
	flattened := func(r record) record {
		r.value = must1(r.value.Field("after"))
		return r
	}

	for name, records := range map[string][]record{
		"after its own time": {old, first, old, second},
		"never seen before":  {first, old, second},
		"without a place":    {flattened(old), flattened(first), flattened(old), flattened(second)},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t, nil)

			l.start().commit(numbered(0, records...)...)

			l.wantRows("1|kiwi|NULL", "2|plum|p2", "3|fig|p3")
		})
	}
}

func TestColumnThatWasJustAddedIsDroppedAgain(t *testing.T) {
	l := newLake(t, nil)
	withPhone := newSource(1, "id", integer, "name", text, "phone", text)
	old, added, dropped := fruit.insert(1, "kiwi"), withPhone.insert(2, "plum", "p2"), fruit.insert(3, "fig")

	l.start().commit(numbered(0, old, added, old, dropped, added)...)

	l.wantRows("1|kiwi", "2|plum", "3|fig")
}

func TestDeletesAroundARenameOfTheKey(t *testing.T) {
	l := newLake(t, nil)
	renamed := newSource(1, "code", integer, "name", text)
	task := l.start()
	task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "plum"), fruit.insert(3, "fig"))...)
	earlier := fruit.delete(1, "kiwi")

	task.commit(numbered(3, renamed.delete(2, "plum"), renamed.tombstone(2), earlier, fruit.tombstone(1))...)

	l.wantColumns("code int!, name string")
	l.wantRows("3|fig")
}

func TestJavaClassNameAppendsAndLeavesTablesAlone(t *testing.T) {
	l := newLake(t, config{"connector.class": "org.apache.iceberg.connect.IcebergSinkConnector"})
	flat := func(s source, row ...any) record {
		return record{key: valueOf(s.key, row...), value: valueOf(s.row, row...)}
	}
	l.start(config{"iceberg.tables.auto-create-enabled": "true"}).commit(flat(fruit, 1, "kiwi"))
	task := l.start()

	task.commit(flat(fruit, 1, "plum").at(0, 1, 0))
	task.refuse(flat(newSource(1, "id", integer, "name", text, "z", integer), 1, "fig", 1).at(0, 2, 0), "column z")

	l.wantRows("1|kiwi", "1|plum")
}

func TestTasksAddColumnsSideBySide(t *testing.T) {
	l := newLake(t, nil)
	first, second := l.start(), l.start()

	first.write(jsonRecord(`{"a":1}`).at(0, 0, 0))
	second.write(jsonRecord(`{"a":2,"b":"x"}`).at(1, 0, 0))
	first.commit(jsonRecord(`{"b":"y","c":[1.5]}`).at(0, 1, 0))
	second.commit()

	l.wantRows("1|NULL|NULL", "2|x|NULL", "NULL|y|[1.5]")
}

func TestColumnsStayIfSeveralTopicsFillTheTable(t *testing.T) {
	l := newLake(t, config{"iceberg.tables": tableName})
	migrated := newSource(1, "id", integer, "name", text, "color", text)

	l.start().commit(migrated.insert(1, "kiwi", "green").in("shard1"), fruit.insert(2, "plum").in("shard2").at(0, 0, 99))

	l.wantRows("1|kiwi|green", "2|plum|NULL")
}

func TestChangeOfATypeFailsRecordsOrReplacesTheColumn(t *testing.T) {
	l := newLake(t, nil)
	old := fruit.insert(1, "kiwi")
	changed := newSource(1, "id", integer, "name", integer, "note", text).insert(2, 7, "n").at(0, 1, 0)
	task := l.start()
	task.commit(old)

	task.refuse(changed, "column name", "type string", "type int", "on-type-change=replace")
	l.wantColumns("id int!, name string")

	task = l.start(config{"iceberg.tables.on-type-change": "replace"})
	task.commit(changed, old.at(0, 2, 0))
	l.wantRows("1|NULL|NULL", "2|7|n")
	task.wantWarning("column name was replaced")
}

func TestKeyWithANewColumnIsRefused(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(fruit.insert(1, "kiwi"))

	rekeyed := newSource(1, "serial", long, "id", integer, "name", text)
	task.refuse(rekeyed.update(1, 1, "kiwi").at(0, 1, 0), "new column serial", "Drop the table")
}

func TestWithoutEvolutionRecordsMustFit(t *testing.T) {
	l := newLake(t, nil)
	schema := structOf("", "id", integer, "day", connectapi.NewDate().MustBuild(), "price", decimalSchema("9", 2))
	l.start().commit(record{value: valueOf(schema, 1, 0, nil)})
	task := l.start(config{"connector.class": "org.apache.iceberg.connect.IcebergSinkConnector"})

	task.refuse(jsonRecord(`{"id":2,"day":"2024-02-29","other":1}`).at(0, 1, 0), "column other", "evolve-schema-enabled")
	task.refuse(jsonRecord(`{"id":null,"day":"2024-02-29"}`).at(0, 2, 0), "column id", "required")
	task.refuse(jsonRecord(`{"id":2147483648,"day":"2024-02-29"}`).at(0, 3, 0), "2147483648 does not fit into the type int")
	task.refuse(jsonRecord(`{"id":2,"day":"2024-02-29","price":0.125}`).at(0, 4, 0), "0.125 does not fit")
	task.refuse(jsonRecord(`{"id":2}`).in("shop.other"), "table shop.other", "auto-create-enabled")
	task.commit(jsonRecord(`{"id":2,"day":"2024-02-29","price":19.9}`).at(0, 5, 0))

	l.wantRows("1|1970-01-01|NULL", "2|2024-02-29|19.90")
}

func TestNamesThatDifferOnlyInCase(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(jsonRecord(`{"name":"a"}`))

	task.refuse(jsonRecord(`{"NAME":"b"}`).at(0, 1, 0), "column NAME", "schema-case-insensitive")
	l.start(config{"iceberg.tables.schema-case-insensitive": "true"}).commit(jsonRecord(`{"NAME":"b"}`).at(0, 1, 0))

	l.wantRows("a", "b")
}

func TestEmptyJSONValuesAreKeptOnceTheyHaveAColumn(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()

	task.write(jsonRecord(`{"a":[],"id":1,"o":{"k":1,"p":{}}}`))
	task.wantWarning("no column for a, o.p, which is empty at offset 0")
	task.commit(numbered(1,
		jsonRecord(`{"a":[1],"id":2,"l":[[1]],"m":[{"k":1}]}`),
		jsonRecord(`{"a":[],"id":3,"l":[[]],"m":[{}],"o":{}}`),
		jsonRecord(`{"a":[null],"id":4,"l":[null,[]],"m":[],"o":{"k":null}}`))...)
	task.refuse(jsonRecord(`{"id":[]}`).at(0, 4, 0), "column id", "long")

	result, err := testenv.DuckDB(fmt.Sprintf("SELECT id, a::text, l::text, m::text, o::text FROM iceberg_scan('%s')",
		l.table(tableName).MetadataLocation()))
	must(t, err)
	want := []string{
		"1|NULL|NULL|NULL|{'k': 1}",
		"2|[1]|[[1]]|[{'k': 1}]|NULL",
		"3|[]|[[]]|[{'k': NULL}]|{'k': NULL}",
		"4|[NULL]|[NULL, []]|[]|{'k': NULL}",
	}
	if got := result.Lines(); !slices.Equal(got, want) {
		t.Errorf("the table has %q, want %q", got, want)
	}
}

// withoutSchema returns a change event as JsonConverter reads it with schemas.enable=false. Its key is the id.
func withoutSchema(id int, qty string) record {
	r := jsonRecord(fmt.Sprintf(`{"op":"u","after":{"id":%d,"qty":%s},"source":{"ts_ms":1700000000000,"file":"log.000001","pos":%d}}`,
		id, qty, logPosition.Add(1)))
	r.key = jsonRecord(fmt.Sprintf(`{"id":%d}`, id)).value
	return r
}

func TestColumnIsReplacedForChangeEventsWithoutASchema(t *testing.T) {
	l := newLake(t, nil)
	old := withoutSchema(1, `"few"`)
	changed := withoutSchema(2, "1.75").at(0, 1, 0)
	task := l.start()
	task.commit(old)
	task.refuse(changed, "column qty", "Set iceberg.tables.on-type-change=replace")

	task = l.start(config{"iceberg.tables.on-type-change": "replace"})
	task.commit(numbered(1, changed, old, withoutSchema(3, "null"), withoutSchema(4, "2"))...)

	// Neither the old event, nor the null, nor the whole number has replaced the column again.
	l.wantColumns("id long, qty double")
	l.wantRows("1|NULL", "2|1.75", "3|NULL", "4|2.0")
	task.wantWarning("column qty was replaced")
}

func TestClashOfTypesNamesOnlyRemediesThatApply(t *testing.T) {
	const replace, cast, latest = "on-type-change=replace", "Cast", "offsets set"
	textKey := newSource(1, "id", connectapi.StringSchema, "name", text)
	for name, c := range map[string]struct {
		config        config
		first, second record
		want, wantNot string
	}{
		"key":      {nil, fruit.insert(1, "a"), textKey.insert("x", "b"), latest, replace},
		"nested":   {nil, withoutSchema(1, `{"a":1}`), withoutSchema(2, `{"a":1.5}`), latest, replace},
		"fraction": {nil, jsonRecord(`{"qty":1}`), jsonRecord(`{"qty":1.5}`), "spec=qty:float64, stop the connector", replace},
		"text":     {nil, jsonRecord(`{"qty":"a"}`), jsonRecord(`{"qty":1}`), "spec=qty:string]", replace},
		"appended": {config{"iceberg.tables.write-mode": "append"}, withoutSchema(1, "1"), withoutSchema(2, "1.5"), "Rename", cast},
	} {
		t.Run(name, func(t *testing.T) {
			task := newLake(t, c.config).start()
			task.commit(c.first)

			must(t, task.tryWrite(c.second.at(0, 1, 0)))

			if got := fmt.Sprint(task.failures); !strings.Contains(got, c.want) || strings.Contains(got, c.wantNot) {
				t.Errorf("got %s, want %q and not %q", got, c.want, c.wantNot)
			}
		})
	}
}

func TestRenamingTheColumnMendsAClashWithinOneCommit(t *testing.T) {
	l := newLake(t, config{"errors.tolerance": "none"})
	records := numbered(0, jsonRecord(`{"qty":1}`), jsonRecord(`{"qty":1.5}`), jsonRecord(`{"qty":2}`))
	task := l.start()
	task.write(records[0])
	task.refuse(records[1], "Rename the table's column")
	task.crash()

	table := l.table(tableName)
	column := table.Schema().Field(0)
	column.Name = "old"
	must(t, table.Alter(t.Context(), iceberg.NewSchema(0, column), nil))
	l.start().commit(records...)

	l.wantRows("1|NULL", "NULL|1.5", "NULL|2.0")
}

func TestJSONWithOnlyNullsIsARowOnceTheTableExists(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.refuse(jsonRecord(`{"a":null}`), "a table needs a column")

	task.commit(numbered(1, jsonRecord(`{"a":1}`), jsonRecord(`{"a":null}`), jsonRecord(`{}`))...)
	keyed := l.start(config{"iceberg.tables.default-id-columns": "a"})
	keyed.refuse(jsonRecord(`{"a":null}`).at(0, 4, 0), "no field a", "key")

	l.wantRows("1", "NULL", "NULL")
}

func TestColumnThatIsLeftOutAfterAResetOfTheLogIsReported(t *testing.T) {
	withPhone := newSource(1, "id", integer, "name", text, "phone", text)
	old := withPhone.insert(1, "kiwi", "p1")
	place := map[string]any{"ts_ms": 1700000005000, "file": "log.000001", "pos": 0}
	afterReset := record{key: old.key, value: valueOf(withPhone.envelope,
		nil, namedValues(withPhone.row, []any{1, "kiwi", "new"}), place, "u")}
	task := newLake(t, nil).start()

	task.commit(numbered(0, old, fruit.insert(2, "plum"), old)...)
	if strings.Contains(task.worker.activity, "left out phone") {
		t.Fatalf("an event that was only repeated has caused the warning %q", task.worker.activity)
	}

	task.commit(afterReset.at(0, 3, 0))
	task.wantWarning("left out phone")
}
