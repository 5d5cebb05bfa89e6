package filereader

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	codecs "github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
	"github.com/pierrec/lz4/v4"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// hadoopLZ4 writes pages as Hadoop does. With hasNoFrames it writes them as early versions of Arrow did.
type hadoopLZ4 struct {
	codecs.Codec
	hasNoFrames bool
}

func (hadoopLZ4) CompressionCodec() format.CompressionCodec { return format.Lz4 }

func (c hadoopLZ4) Encode(dst, page []byte) ([]byte, error) {
	if c.hasNoFrames {
		return c.Codec.Encode(dst, page)
	}

	dst = binary.BigEndian.AppendUint32(dst[:0], uint32(len(page)))
	for _, half := range [][]byte{page[:len(page)/2], page[len(page)/2:]} {
		block := make([]byte, lz4.CompressBlockBound(len(half)))
		size, err := lz4.CompressBlock(half, block, nil)
		if err != nil {
			return nil, err
		}
		dst = append(binary.BigEndian.AppendUint32(dst, uint32(size)), block[:size]...)
	}
	return dst, nil
}

var parquetCodecs = []codecs.Codec{
	&parquet.Uncompressed, &parquet.Snappy, &parquet.Gzip, &parquet.Brotli, &parquet.Zstd, &parquet.Lz4Raw,
	hadoopLZ4{Codec: &parquet.Lz4Raw},
	hadoopLZ4{Codec: &parquet.Lz4Raw, hasNoFrames: true},
}

// randomParquet returns a file whose values hardly compress, and its rows.
func randomParquet(t *testing.T, random *rand.Rand, rows int, options ...parquet.WriterOption) (content, want string) {
	type row struct {
		Amount int64   `parquet:"amount"`
		Token  *string `parquet:"token,optional"`
	}
	var b bytes.Buffer
	var lines []string
	w := parquet.NewGenericWriter[row](&b, options...)
	for range rows {
		r := row{random.Int64(), new(fmt.Sprintf("%x", random.Uint64()))}
		_, err := w.Write([]row{r})
		must(t, err)
		lines = append(lines, fmt.Sprintf(`{"amount":%d,"token":%q}`, r.Amount, *r.Token))
	}
	must(t, w.Close())
	return b.String(), strings.Join(lines, "\n")
}

func TestAListThatRepeatsALongValueIsRefusedBeforeItIsBuilt(t *testing.T) {
	type row struct {
		Texts []string `parquet:"texts,dict"`
	}
	var b bytes.Buffer
	must(t, parquet.Write(&b, []row{{slices.Repeat([]string{strings.Repeat("x", 100_000)}, 2000)}, {[]string{"short"}}}))

	var got result
	allocated := allocatedBy(func() { got = readAll(t, b.String(), named("a.parquet")) })

	if !strings.Contains(got.String(), "record.max.bytes") || !strings.Contains(got.String(), "short") || allocated > 200<<20 {
		t.Errorf("got %.300s, %v after %d MiB", got, got.err, allocated>>20)
	}
}

func TestEachCodecOfParquetGivesTheValues(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for _, codec := range parquetCodecs {
		for version := 1; version <= 2; version++ {
			content, want := randomParquet(t, random, 200+random.IntN(800), parquet.Compression(codec), parquet.DataPageVersion(version))

			if got := readAll(t, content, named("a.parquet")); got.String() != want || got.err != nil {
				t.Errorf("%s in pages of version %d gives %.200s, %v", codec.CompressionCodec(), version, got, got.err)
			}
		}
	}
}

func TestListsAndTextsStayWholeAcrossPages(t *testing.T) {
	type row struct {
		Name string   `parquet:"name" json:"name"`
		Tags []string `parquet:"tags,list" json:"tags"`
	}
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	var content, want bytes.Buffer
	w := parquet.NewGenericWriter[row](&content, parquet.PageBufferSize(500), parquet.MaxRowsPerRowGroup(170))
	for range 400 {
		r := row{Name: fmt.Sprint(random.Uint64()), Tags: []string{}}
		for range []int{0, 1, 3, 128, 300}[random.IntN(5)] {
			r.Tags = append(r.Tags, fmt.Sprint(random.Uint32()))
		}
		_, err := w.Write([]row{r})
		must(t, errors.Join(err, json.NewEncoder(&want).Encode(r)))
	}
	must(t, w.Close())

	got := readAll(t, content.String(), named("a.parquet"))

	if got.String()+"\n" != want.String() || got.err != nil {
		t.Errorf("got %.200s, %v", got, got.err)
	}
}

func TestDamagedPagesAreReadOrRefused(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for _, codec := range parquetCodecs {
		content, _ := randomParquet(t, random, 20, parquet.Compression(codec))
		for range testenv.Rounds(40, 3000) {
			damaged := []byte(content)
			at := random.IntN(len(damaged))
			damaged[at] = byte(random.Uint32())

			if got := readAll(t, string(damaged), named("a.parquet")); got.err != nil && got.problem() < 0 {
				t.Fatalf("%s with %#x at %d: %v", codec.CompressionCodec(), damaged[at], at, got.err)
			}
		}
	}
}

type lzo struct{ codecs.Codec }

func (lzo) CompressionCodec() format.CompressionCodec { return format.LZO }

func TestACodecThatIsNotSupportedIsNoDamage(t *testing.T) {
	content, _ := randomParquet(t, rand.New(rand.NewPCG(1, 0)), 1, parquet.Compression(lzo{&parquet.Snappy}))

	got := readAll(t, content, named("a.parquet"))

	if text := fmt.Sprint(got.err); !strings.Contains(text, "LZO is not supported") || strings.Contains(text, "damaged") {
		t.Errorf("got %v", got.err)
	}
}

func TestAKeyOfAFooterNeedsNoValue(t *testing.T) {
	type keyOnly struct {
		Key string `thrift:"1,required"`
	}
	footer, err := thrift.Marshal(new(thrift.CompactProtocol), struct {
		Schema    []format.SchemaElement `thrift:"2,required"`
		RowGroups []format.RowGroup      `thrift:"4,required"`
		Keys      []keyOnly              `thrift:"5,required"`
	}{
		Schema:    []format.SchemaElement{{Name: "row", NumChildren: thrift.New[int32](1)}, {Name: "id", Type: thrift.New(format.Int32)}},
		RowGroups: []format.RowGroup{},
		Keys:      []keyOnly{{"flag"}},
	})
	must(t, err)
	content := "PAR1" + string(binary.LittleEndian.AppendUint32(footer, uint32(len(footer)))) + "PAR1"

	if got := readAll(t, content, named("a.parquet")); len(got.rows) != 0 || got.err != nil {
		t.Errorf("got %s, %v", got, got.err)
	}
}

func TestSparksTimestampsMayOverflow(t *testing.T) {
	const microsPerDay = 24 * 60 * 60 * 1_000_000
	micros := int64(9089380393200000000)
	micros += 2_440_588 * microsPerDay // as Spark does
	stored := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, uint64(micros%microsPerDay*1000)), uint32(micros/microsPerDay))

	if got := string(appendInt96(nil, parquet.FixedLenByteArrayValue(stored))[1:]); got != "290000-12-30T23:00:00Z" {
		t.Errorf("got %s", got)
	}
}

func python(t *testing.T, script string, args ...string) {
	t.Helper()
	testenv.NeedServers(t)
	output, err := exec.Command(filepath.Join(testenv.Cache(), "venv", "bin", "python"), append([]string{"-c", script}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}
}

func readFile(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	must(t, err)
	return string(content)
}

func TestEachCodecAndEncodingOfArrowAndDuckDB(t *testing.T) {
	tier.In(t, tier.Full)
	const script = `
import sys, os, json, random, duckdb, pyarrow as pa, pyarrow.parquet as pq
os.chdir(sys.argv[1])
random.seed(int(sys.argv[2]))
maybe = lambda value: None if random.random() < 0.1 else value
rows = [{"id": i, "amount": maybe(random.getrandbits(62)), "price": maybe(random.randrange(4000, 10**6) / 4 + 0.125),
         "token": maybe(random.randbytes(16).hex()), "kind": maybe(random.choice("abc")), "flag": maybe(random.random() < 0.5),
         "tags": maybe([maybe(random.getrandbits(30)) for _ in range(random.randrange(3))]), "none": None} for i in range(400)]
open("want", "w").write("\n".join(json.dumps(row, separators=(",", ":")) for row in rows))
table = pa.Table.from_pylist(rows)
table = table.set_column(0, "id", table["id"].cast(pa.int32())).set_column(7, "none", table["none"].cast(pa.float32()))

delta = {"id": "DELTA_BINARY_PACKED", "amount": "DELTA_BINARY_PACKED", "token": "DELTA_BYTE_ARRAY", "kind": "DELTA_LENGTH_BYTE_ARRAY", "flag": "RLE"}
split = {"id": "BYTE_STREAM_SPLIT", "amount": "BYTE_STREAM_SPLIT", "price": "BYTE_STREAM_SPLIT"}
encodings = {"dictionary": {}, "fallback": {"dictionary_pagesize_limit": 500}, "plain": {"use_dictionary": False},
             "delta": {"use_dictionary": False, "column_encoding": delta}, "split": {"use_dictionary": False, "column_encoding": split}}
for codec in "none snappy gzip brotli zstd lz4".split():
    for name, options in encodings.items():
        for version in "1.0", "2.0":
            pq.write_table(table, f"arrow-{codec}-{name}-{version}.parquet", compression=codec, data_page_version=version,
                           row_group_size=300, data_page_size=2000, write_batch_size=100, write_page_checksum=True, **options)
    for version in "V1", "V2":
        duckdb.sql(f"COPY (FROM 'arrow-none-plain-1.0.parquet') TO 'duckdb-{codec}-{version}.parquet' "
                   f"(COMPRESSION {codec.replace('none', 'uncompressed')}, PARQUET_VERSION {version})")`
	dir := t.TempDir()
	python(t, script, dir, fmt.Sprint(testenv.Seed(t)))
	want := readFile(t, filepath.Join(dir, "want"))
	paths, err := filepath.Glob(filepath.Join(dir, "*.parquet"))
	if err != nil || len(paths) != 72 {
		t.Fatalf("there are %d files: %v", len(paths), err)
	}

	for _, path := range paths {
		if got := readAll(t, readFile(t, path), named(path)); got.String() != want || got.err != nil {
			t.Errorf("%s gives %.300s, %v; want %.300s", filepath.Base(path), got, got.err, want)
		}
	}
}

func TestHalfFloatsAndIntervalsAreNotBytes(t *testing.T) {
	tier.In(t, tier.Full)
	const script = `
import sys, os, struct, duckdb, pyarrow as pa, pyarrow.parquet as pq
os.chdir(sys.argv[1])
halves = pa.py_buffer(struct.pack("<4e", 1.5, -2, 65504, 0))
pq.write_table(pa.table({"a": pa.Array.from_buffers(pa.float16(), 4, [None, halves])}), "half.parquet")
duckdb.sql("COPY (SELECT INTERVAL '14 months 3 days 04:05:06.5' AS a) TO 'interval.parquet'")`
	dir := t.TempDir()
	python(t, script, dir)

	for name, want := range map[string]string{
		"half.parquet":     `{"a":1.5} {"a":-2.0} {"a":65504.0} {"a":0.0}`,
		"interval.parquet": `{"a":"P1Y2M3DT4H5M6.5S"}`,
	} {
		if got := readAll(t, readFile(t, filepath.Join(dir, name)), named(name)); strings.Join(got.rows, " ") != want {
			t.Errorf("%s gives %s, %v", name, got, got.err)
		}
	}
}
