package rows

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// Other engines compact the tables, with codecs and encodings of their choice.
func TestEachCodecAndEncodingOfArrowAndDuckDB(t *testing.T) {
	tier.In(t, tier.Full)
	testenv.NeedServers(t)
	const count, script = 400, `
import sys, os, duckdb, pyarrow as pa, pyarrow.parquet as pq
os.chdir(sys.argv[1])
amounts = [None if i % 7 == 0 else i * 6364136223846793005 % 2**62 for i in range(400)]
table = pa.table({"amount": amounts, "price": [n and n / 8 for n in amounts], "token": [n and "%x" % n for n in amounts]})
encodings = {"dictionary": None, "plain": "PLAIN", "delta": {"amount": "DELTA_BINARY_PACKED", "token": "DELTA_BYTE_ARRAY"},
             "split": {"amount": "BYTE_STREAM_SPLIT", "price": "BYTE_STREAM_SPLIT", "token": "DELTA_LENGTH_BYTE_ARRAY"}}
for codec in "none snappy gzip brotli zstd lz4".split():
    for name, encoding in encodings.items():
        for version in "1.0", "2.0":
            pq.write_table(table, f"arrow-{codec}-{name}-{version}", compression=codec, data_page_version=version, row_group_size=300,
                           data_page_size=1000, write_batch_size=100, use_dictionary=not encoding, column_encoding=encoding)
    for version in "V1", "V2":
        duckdb.sql(f"COPY (FROM read_parquet('arrow-none-plain-1.0')) TO 'duckdb-{codec}-{version}' "
                   f"(FORMAT parquet, COMPRESSION {codec.replace('none', 'uncompressed')}, PARQUET_VERSION {version})")`
	dir := t.TempDir()
	if output, err := exec.Command(filepath.Join(testenv.Cache(), "venv", "bin", "python"), "-c", script, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	layout := NewLayout(iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "amount", Type: types.Int64},
		iceberg.NestedField{ID: 2, Name: "price", Type: types.Float64}, iceberg.NestedField{ID: 3, Name: "token", Type: types.String}))
	want := func(position uint32) Row {
		if position%7 == 0 {
			return Row(nil).Append(nil).Append(nil).Append(nil)
		}
		amount := int64(uint64(position) * 6364136223846793005 % (1 << 62))
		return Row(nil).AppendInt(amount).Append(appendFloat(nil, float64(amount)/8)).Append(fmt.Appendf(nil, "%x", amount))
	}

	paths, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, path := range paths {
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		equal := 0
		err = ReadByName(t.Context(), file, layout, func(position uint32, row Row) error {
			if string(row) == string(want(position)) {
				equal++
			}
			return nil
		})
		if file.Close(); equal != count || err != nil {
			t.Errorf("%s has %d right rows of %d: %v", filepath.Base(path), equal, count, err)
		}
	}
}
