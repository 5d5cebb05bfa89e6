package lake

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// duckDB runs a query in which DIR stands for a folder.
func duckDB(t *testing.T, dir, query string) testenv.Result {
	t.Helper()
	result, err := testenv.DuckDB(strings.ReplaceAll(query, "DIR", dir))
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return result
}

// wantRows checks the rows that DuckDB returns, in sorted order.
func wantRows(t *testing.T, dir, query string, want ...string) {
	t.Helper()
	if d := cmp.Diff(want, duckDB(t, dir, query).Lines()); d != "" {
		t.Errorf("%s (-want +got):\n%s", query, d)
	}
}

// structOf returns a struct with the values of its fields.
func structOf(s *connectapi.Schema, values ...any) *connectapi.Struct {
	v := connectapi.NewStructValue(s)
	for i, value := range values {
		if nested, isStruct := value.(*connectapi.Struct); isStruct { // it needs the schema of the field, which is optional
			fields := make([]any, nested.Len())
			for j := range fields {
				fields[j] = nested.At(j)
			}
			value = structOf(s.Fields()[i].Schema, fields...)
		}
		v.SetAt(i, value)
	}
	return v
}

// TestDuckDBReadsEveryTypeInEveryFormat writes a row with values and one with nulls. The golden files have the type that
// DuckDB finds for each column, and both values.
func TestDuckDBReadsEveryTypeInEveryFormat(t *testing.T) {
	schema, values := everyType()
	nulls := make([]any, len(values))
	nulls[len(nulls)-1] = int32(0)

	for format, table := range map[string]string{
		"parquet": "read_parquet('DIR/t/*/*.parquet', hive_partitioning=false)",
		"avro":    "read_avro('DIR/t/*/*.avro', hive_partitioning=false)",
		"csv":     "read_csv('DIR/t/*/*.csv', hive_partitioning=false, header=true, allow_quoted_nulls=false)",
		"json":    "read_json('DIR/t/*/*.json', hive_partitioning=false)",
	} {
		t.Run(format, func(t *testing.T) {
			dir := t.TempDir()
			h := newHarness(t, "location", dir, "format.class", format)

			h.write(
				rec{topic: "t", offset: 0, schema: schema, value: structOf(schema, values...)},
				rec{topic: "t", offset: 1, schema: schema, value: structOf(schema, nulls...)},
			)
			h.commit(true)

			if len(h.failed) > 0 {
				t.Fatal(h.failed)
			}
			rows := duckDB(t, dir, "SELECT COLUMNS(*)::VARCHAR FROM "+table).Rows
			var got strings.Builder
			for i, column := range duckDB(t, dir, "DESCRIBE FROM "+table).Rows {
				fmt.Fprintf(&got, "%s | %s | %q | %q\n", column[0], column[1], rows[0][i], rows[1][i])
			}
			golden(t, "duckdb_"+format+".golden", got.String())

			if format == "csv" || format == "json" {
				wantPythonAgrees(t, dir, format)
			}
			if format == "avro" {
				golden(t, "fastavro.golden", runPython(t, "testdata/read_avro.py", dir+"/t/partition=0/t+0+0000000000.avro"))
			}
		})
	}
}

// wantPythonAgrees has a second reader for the formats of text. Its golden files have each column with both values.
func wantPythonAgrees(t *testing.T, dir, format string) {
	t.Helper()
	golden(t, "python_"+format+".golden", runPython(t, "testdata/read_text.py", dir+"/t/partition=0/t+0+0000000000."+format))
}

// TestNullStaysNullWhereAFieldHasADefault has a null in an optional field with a default, which is no absent value.
func TestNullStaysNullWhereAFieldHasADefault(t *testing.T) {
	seven := connectapi.NewSchema(connectapi.TypeInt32).Optional().Default(int32(7)).MustBuild()
	schema := connectapi.NewStruct("v").Field("id", connectapi.Int32Schema).Field("n", seven).MustBuild()

	for _, format := range []string{"parquet", "avro", "csv", "json"} {
		dir := t.TempDir()
		h := newHarness(t, "location", dir, "format.class", format)

		h.write(
			rec{topic: "t", offset: 0, schema: schema, value: structOf(schema, int32(0), nil)},
			rec{topic: "t", offset: 1, schema: schema, value: structOf(schema, int32(1), int32(7))},
		)
		h.commit(true)

		wantRows(t, dir, "SELECT id, n FROM read_"+format+"('DIR/t/*/*')", "0|NULL", "1|7")
	}
}

// TestAbsentFieldsGetTheirDefaultOrNull projects a record that has none of the fields of every type.
func TestAbsentFieldsGetTheirDefaultOrNull(t *testing.T) {
	all, values := everyType()
	older := connectapi.NewStruct(all.Name()).Version(1).Field("required", connectapi.Int32Schema).MustBuild()
	nulls := make([]any, len(values))
	nulls[len(nulls)-1] = values[len(values)-1]

	withDefaults := connectapi.NewStruct(all.Name()).Version(2)
	for i, field := range all.Fields() {
		withDefaults.Field(field.Name, field.Schema.Builder().Default(structOf(all, values...).At(i)).MustBuild())
	}

	for _, format := range []string{"parquet", "avro", "csv"} { // JSON has no columns that a record could lack
		for newer, want := range map[*connectapi.Schema][]any{all.Builder().Version(2).MustBuild(): nulls, withDefaults.MustBuild(): values} {
			dir := t.TempDir()
			h := newHarness(t, "location", dir, "format.class", format, "schema.compatibility", "BACKWARD")

			h.write(
				rec{topic: "t", offset: 0, schema: newer, value: structOf(newer, want...)},
				rec{topic: "t", offset: 1, schema: older, value: structOf(older, want[len(want)-1])},
			)
			h.commit(true)

			h.wantFailures()
			wantNames(t, dir, "t/partition=0/t+0+0000000000."+format)
			rows := duckDB(t, dir, "SELECT COLUMNS(lambda c: c != '__offset')::VARCHAR FROM read_"+format+"('DIR/t/*/*')").Rows
			if d := cmp.Diff(rows[0], rows[1]); d != "" {
				t.Errorf("%s (-written +absent):\n%s", format, d)
			}
		}
	}
}

func TestDuckDBReadsEveryCodec(t *testing.T) {
	type codecCase struct{ format, key, codec, extension string }
	cases := []codecCase{
		{"avro", "avro.codec", "null", ".avro"},
		{"avro", "avro.codec", "deflate", ".avro"},
		{"avro", "avro.codec", "snappy", ".avro"},
		{"csv", "s3.compression.type", "gzip", ".csv.gz"},
		{"json", "s3.compression.type", "zstd", ".json.zst"},
	}
	for _, codec := range []string{"snappy", "zstd", "gzip", "lz4", "brotli", "none"} {
		cases = append(cases, codecCase{"parquet", "parquet.codec", codec, ".parquet"})
	}

	for _, c := range cases {
		dir := t.TempDir()
		h := newHarness(t, "location", dir, "format.class", c.format, c.key, c.codec)

		h.write(numbered(0, 300)...)
		h.commit(true)

		path := filepath.Join(dir, "t/partition=0/t+0+0000000000"+c.extension)
		wantRows(t, dir, fmt.Sprintf("SELECT count(*), sum(n) FROM read_%s('%s')", c.format, path), "300|44850")
	}
}

var numberedSchema = connectapi.NewStruct("Numbered").
	Field("n", connectapi.Int64Schema).
	Field("parity", connectapi.StringSchema).
	MustBuild()

// numbered returns records of the topic t whose field n and whose key have their offset.
func numbered(from, to int64) (records []rec) {
	for n := from; n < to; n++ {
		value := structOf(numberedSchema, n, []string{"even", "odd"}[n%2])
		records = append(records, rec{topic: "t", offset: n, key: fmt.Sprint("k", n), schema: numberedSchema, value: value})
	}
	return records
}

func TestAvroFailsOnlyTheRecordsThatItCannotHold(t *testing.T) {
	dir := t.TempDir()
	h := newHarness(t, "location", dir, "format.class", "AvroFormat")
	schema := connectapi.NewStruct("shop.order-lines.Value").
		Field("unit-price", decimal(2, "4").MustBuild()).
		Field("note", connectapi.StringSchema).
		MustBuild()
	clashing := connectapi.NewStruct("v").Field("a-b", connectapi.Int32Schema).Field("a.b", connectapi.Int32Schema).MustBuild()

	h.write(
		rec{topic: "t", offset: 0, schema: schema, value: structOf(schema, big10("100.00"), "")},
		rec{topic: "t", offset: 1, schema: schema, value: structOf(schema, big10("-1.28"), "fine")},
		rec{topic: "t", offset: 2, schema: schema, value: structOf(schema, big10("1.00"), "\xff")},
		rec{topic: "t", offset: 3, schema: clashing, value: structOf(clashing, int32(1), int32(2))},
	)
	h.commit(true)

	h.wantFailures("0: column unit-price: 100.00 has more than", "2: column note: ", `3: the fields "a-b" and "a.b"`)
	wantNames(t, dir, "t/partition=0/t+0+0000000001.avro")
	wantRows(t, dir, "SELECT unit_price, note FROM read_avro('DIR/t/*/*')", "-1.28|fine")
}

func TestAvroTakesAStructThatIsThereTwice(t *testing.T) {
	dir := t.TempDir()
	h := newHarness(t, "location", dir, "format.class", "AvroFormat")

	h.write(rec{topic: "t", schema: envelope, value: anEvent(7)})
	h.commit(true)

	wantRows(t, dir, "SELECT before.id, after.id, source.db FROM read_avro('DIR/t/*/*')", "7|8|shop")
}

func TestKeysAndHeadersGoIntoSideFiles(t *testing.T) {
	dir := t.TempDir()
	h := newHarness(t, "location", dir, "store.kafka.keys", "true", "store.kafka.headers", "true",
		"headers.format.class", "io.confluent.connect.s3.format.json.JsonFormat")
	records := numbered(0, 3)
	records[1].key = nil
	records[2].headers = []connectapi.Header{
		{Name: "text", Value: connectapi.NewValue(connectapi.StringSchema, []byte("a"))},
		{Name: "binary", Value: connectapi.NewValue(connectapi.BytesSchema, []byte{0xff})},
		{Name: "none"},
	}

	h.write(records...)
	h.commit(true)

	const name = "t/partition=0/t+0+0000000000"
	h.wantFailures("1: the record has no key")
	wantNames(t, dir, name+".headers.json", name+".keys.avro", name+".parquet")
	wantRows(t, dir, `SELECT n, k.*, h.json FROM 'DIR/t/*/*.parquet'
		POSITIONAL JOIN read_avro('DIR/t/*/*.keys.avro', hive_partitioning=false) k
		POSITIONAL JOIN read_ndjson_objects('DIR/t/*/*.headers.json') h`,
		"0|k0|[]",
		`2|k2|[{"key":"text","value":"a"},{"key":"binary","value":"/w=="},{"key":"none","value":null}]`)
}

func TestARecordIsInAllPartsOrInNone(t *testing.T) {
	dir := t.TempDir()
	h := newHarness(t, "location", dir, "format.class", "CsvFormat", "store.kafka.keys", "true", "keys.format.class", "CsvFormat")
	records := numbered(0, 3)
	records[0].key, records[2].key = "\xff", "\xff"

	h.write(records...)
	h.commit(true)

	h.wantFailures("0: ", "2: ")
	wantContents(t, dir, "n,parity\n1,odd\n", "value\nk1\n")
}

func TestCSVQuotesARowThatEqualsItsHeader(t *testing.T) {
	dir := t.TempDir()
	h := newHarness(t, "location", dir, "format.class", "CsvFormat")

	h.write(schemaless(0, `{"a":"a","b":"b"}`, `{"a":"a","b":"c"}`)...)
	h.commit(true)

	h.wantFailures()
	wantContents(t, dir, "a,b\n\"a\",\"b\"\na,c\n")
}

func TestCSVEscapesFormulasIfItIsToldTo(t *testing.T) {
	for escapes, want := range map[string]string{
		"false": "=a,b\n=1+1,-1\n @x,-2\n-1.5,3\n\"-1+\"\"x\"\"\",4\na=b,5\n",
		"true":  "\"'=a\",b\n\"'=1+1\",-1\n\"' @x\",-2\n-1.5,3\n\"'-1+\"\"x\"\"\",4\na=b,5\n",
	} {
		dir := t.TempDir()
		h := newHarness(t, "location", dir, "format.class", "CsvFormat", "csv.escape.formulas", escapes)

		h.write(schemaless(0, `{"=a":"=1+1","b":-1}`, `{"=a":" @x","b":-2}`, `{"=a":"-1.5","b":3}`,
			`{"=a":"-1+\"x\"","b":4}`, `{"=a":"a=b","b":5}`)...)
		h.commit(true)

		h.wantFailures()
		wantContents(t, dir, want)
	}
}
