package filereader

import (
	"bytes"
	"math/big"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/linkedin/goavro/v2"
	"github.com/parquet-go/parquet-go"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const avroSchema = `{"type": "record", "name": "Order", "namespace": "shop", "fields": [
	{"name": "id", "type": "long"},
	{"name": "note", "type": ["string", "null"]},
	{"name": "either", "type": ["null", "int", "string"]},
	{"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}},
	{"name": "history", "type": {"type": "array", "items": "State"}},
	{"name": "sizes", "type": {"type": "map", "values": "double"}},
	{"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
	{"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}}]}`

func avroFile(t *testing.T, codec string) string {
	var b bytes.Buffer
	w, err := goavro.NewOCFWriter(goavro.OCFConfig{W: &b, Schema: avroSchema, CompressionName: codec})
	must(t, err)

	order := func(id int, note, either any) map[string]any {
		return map[string]any{
			"id": id, "note": note, "either": either, "state": "PAID", "history": []any{"NEW", "PAID"},
			"sizes": map[string]any{"w": 1.5}, "price": big.NewRat(-5, 4), "at": time.UnixMicro(1),
		}
	}
	for i := range 3 {
		must(t, w.Append([]any{order(2*i, goavro.Union("string", "é"), goavro.Union("string", "x")), order(2*i+1, nil, nil)}))
	}
	return b.String()
}

func TestAvro(t *testing.T) {
	const rest = `"state":"PAID","history":["NEW","PAID"],"sizes":{"w":1.5},"price":-1.25,"at":"1970-01-01T00:00:00.000001Z"}`
	for _, codec := range []string{"null", "deflate", "snappy"} {
		content := avroFile(t, codec)

		got := readAll(t, content, named("a.avro"))

		want := `{"id":4,"note":"é","either":{"int":null,"string":"x"},` + rest + "\n" + `{"id":5,"note":null,"either":null,` + rest
		if len(got.rows) != 6 || !strings.HasSuffix(got.String(), want) {
			t.Fatalf("%s gives\n%s\n%v", codec, got, got.err)
		}
		checkResumes(t, content, named("a.avro"), got)
		if half := readAll(t, content[:len(content)-20], named("a.avro")); half.problem() != Incomplete || len(half.rows) != 4 {
			t.Errorf("half a file gives %d rows and %v", len(half.rows), half.err)
		}
	}
}

type parquetLine struct {
	Item string  `parquet:"item"`
	Tags []int32 `parquet:"tags,list"`
}

type parquetOrder struct {
	ID    uint64           `parquet:"id"`
	Note  *string          `parquet:"note,optional,dict,zstd"`
	Price int64            `parquet:"price,decimal(2:10)"`
	Lines []parquetLine    `parquet:"lines,list"`
	Sizes map[string]int32 `parquet:"sizes"`
}

func parquetFile(t *testing.T, pairs int) string {
	var b bytes.Buffer
	w := parquet.NewGenericWriter[parquetOrder](&b, parquet.MaxRowsPerRowGroup(301))
	for i := range pairs {
		lines := []parquetLine{{"a", []int32{1, 2}}, {"b", nil}, {"c", []int32{3}}}
		_, err := w.Write([]parquetOrder{{ID: uint64(i)}, {1<<64 - 1, new("é"), -129, lines, map[string]int32{"w": 1}}})
		must(t, err)
	}
	must(t, w.Close())
	return b.String()
}

func TestParquet(t *testing.T) {
	content := parquetFile(t, 400)

	got := readAll(t, content, named("a.parquet"))

	want := `{"id":399,"note":null,"price":0.00,"lines":[],"sizes":{}}` + "\n" + `{"id":18446744073709551615,"note":"é","price":-1.29,` +
		`"lines":[{"item":"a","tags":[1,2]},{"item":"b","tags":[]},{"item":"c","tags":[3]}],"sizes":{"w":1}}`
	if len(got.rows) != 800 || !strings.HasSuffix(got.String(), want) {
		t.Fatalf("got %d rows, %.600s\n%v", len(got.rows), got, got.err)
	}
	checkResumes(t, content, named("a.parquet"), got)
	if half := readAll(t, content[:len(content)/2], named("a.parquet")); half.problem() != Incomplete {
		t.Errorf("half a file gives %v", half.err)
	}
}

func TestParquetOfArrow(t *testing.T) {
	tier.In(t, tier.Full)
	testenv.NeedServers(t)
	const script = `
import sys, decimal, datetime as dt, pyarrow as pa, pyarrow.parquet as pq
at = dt.datetime(2024, 1, 2, 3, 4, 5, 6, dt.timezone.utc)
table = pa.table({"n": [[[1, None], None], None], "s": [{"a": None}, None], "at": [at, None], "day": [at.date(), None],
    "price": [decimal.Decimal("-1.50"), None], "none": [None, None], "m": pa.array([[("k", None)], []], pa.map_(pa.string(), pa.int8()))})
pq.write_table(table, sys.stdout.buffer, use_deprecated_int96_timestamps=sys.argv[1] == "int96")`
	const want = `{"n":[[1,null],null],"s":{"a":null},"at":"2024-01-02T03:04:05.000006Z","day":19724,"price":-1.50,"none":null,"m":{"k":null}}
{"n":null,"s":null,"at":null,"day":null,"price":null,"none":null,"m":{}}`

	for _, timestamps := range []string{"int64", "int96"} {
		content, err := exec.Command(filepath.Join(testenv.Cache(), "venv", "bin", "python"), "-c", script, timestamps).Output()
		must(t, err)

		if got := readAll(t, string(content), named("a.parquet")); got.String() != want {
			t.Errorf("%s gives\n%s\n%v", timestamps, got, got.err)
		}
	}
}

func TestDamagedFilesAreReadOrRefused(t *testing.T) {
	for name, content := range map[string]string{"a.avro": avroFile(t, "null"), "a.parquet": parquetFile(t, 3)} {
		random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
		for range testenv.Rounds(300, 20_000) {
			damaged := []byte(content)
			at := random.IntN(len(damaged))
			damaged[at] = byte(random.Uint32())

			if got := readAll(t, string(damaged), named(name)); got.err != nil && got.problem() < 0 {
				t.Fatalf("%s with %#x at %d: %v", name, damaged[at], at, got.err)
			}
		}
	}
}
