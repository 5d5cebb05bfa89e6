package lake

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestAFileTellsSparkItsCalendar(t *testing.T) {
	dir := t.TempDir()
	h := newHarness(t, "location", dir)

	h.write(rec{topic: "t", schema: connectapi.StringSchema, value: "a"})
	h.commit(true)

	file, err := os.ReadFile(filepath.Join(dir, "t/partition=0/t+0+0000000000.parquet"))
	if err != nil {
		t.Fatal(err)
	}
	read, err := parquet.OpenFile(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}
	if version, _ := read.Lookup("org.apache.spark.version"); version < "3.0.0" { // as Spark compares it
		t.Errorf("the file names the version %q", version)
	}
}

// TestLongValuesAreReadable writes values that are too long to be repeated as statistics, and reads them with pyarrow.
func TestLongValuesAreReadable(t *testing.T) {
	const size = 5_000_000
	text := strings.Repeat("z", size)
	ones := bytes.Repeat([]byte{0xff}, size)

	inner := connectapi.NewStruct("inner").
		Field("text", connectapi.StringSchema).
		Field("bytes", connectapi.OptionalBytesSchema).
		MustBuild()
	list := connectapi.NewArray(connectapi.StringSchema).MustBuild()
	outer := connectapi.NewStruct("outer").Field("struct", inner).Field("list", list).MustBuild()
	in, nested := connectapi.NewStructValue(inner), connectapi.NewStructValue(outer)
	in.SetAt(0, text)
	in.SetAt(1, []byte(text))
	nested.SetAt(0, in)
	nested.SetAt(1, []any{"short", text})

	for _, c := range []struct {
		name   string
		schema *connectapi.Schema
		value  any
		size   int64
	}{
		{"text", connectapi.StringSchema, text, size},
		{"JSON", nil, `"` + text + `"`, size},
		{"bytes", connectapi.BytesSchema, []byte(text), size},
		{"bytes without an upper bound", connectapi.BytesSchema, ones, size},
		{"nested", outer, nested, 3 * size},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			h := newHarness(t, "location", dir, "parquet.codec", "none")

			h.write(rec{topic: "t", schema: c.schema, value: c.value})
			h.commit(true)

			path := filepath.Join(dir, "t/partition=0/t+0+0000000000.parquet")
			script := "import sys, pyarrow.parquet as pq; print(pq.read_table(sys.argv[1]).nbytes)"
			if out, err := exec.Command(python(t), "-c", script, path).CombinedOutput(); err != nil {
				t.Errorf("pyarrow: %v\n%s", err, out)
			}
			if rows, err := testenv.ReadLake(dir); err != nil || len(rows) != 1 {
				t.Errorf("ReadLake: %d rows, %v", len(rows), err)
			}
			info, err := os.Stat(path)
			if err != nil {
				t.Fatal(err)
			}
			if info.Size() > c.size+c.size/10 {
				t.Errorf("the file has %d bytes for %d bytes of data", info.Size(), c.size)
			}
		})
	}
}

// TestShortValuesKeepStatistics writes a short and a long value into columns of their own.
func TestShortValuesKeepStatistics(t *testing.T) {
	dir := t.TempDir()
	h := newHarness(t, "location", dir)
	s := connectapi.NewStruct("v").Field("short", connectapi.StringSchema).Field("long", connectapi.BytesSchema).MustBuild()
	v := connectapi.NewStructValue(s)
	v.SetAt(0, "abc")
	v.SetAt(1, bytes.Repeat([]byte{0xff}, encoding.MaxStatistics))

	h.write(rec{topic: "t", schema: s, value: v})
	h.commit(true)

	data, err := os.ReadFile(filepath.Join(dir, "t/partition=0/t+0+0000000000.parquet"))
	if err != nil {
		t.Fatal(err)
	}
	f, err := parquet.OpenFile(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	columns := f.Metadata().RowGroups[0].Columns
	short, long := columns[0], columns[1]
	if st := short.MetaData.Statistics; string(st.MinValue) != "abc" || string(st.MaxValue) != "abc" {
		t.Errorf("short value: %+v", st)
	}
	if st := long.MetaData.Statistics; st.MinValue != nil || st.MaxValue != nil || long.ColumnIndexOffset != 0 {
		t.Errorf("long value: %d and %d bytes, column index at %d", len(st.MinValue), len(st.MaxValue), long.ColumnIndexOffset)
	}
}
