package files

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
)

// A task that recovers goes by these offsets. Those of a compacted topic have gaps, and hardly compress.
func TestOffsetsAreReadInEachCodec(t *testing.T) {
	type row struct {
		Offset int64 `parquet:"__offset,delta"`
	}
	random := rand.New(rand.NewPCG(1, 0))
	var rows []row
	var want []int64
	for offset := int64(0); len(want) < 20_000; offset += 1 + random.Int64N(200) {
		rows, want = append(rows, row{offset}), append(want, offset)
	}

	for _, codec := range []compress.Codec{&parquet.Uncompressed, &parquet.Snappy, &parquet.Zstd, &parquet.Gzip, &parquet.Lz4Raw, &parquet.Brotli} {
		var file bytes.Buffer
		if err := parquet.Write(&file, rows, parquet.Compression(codec), parquet.MaxRowsPerRowGroup(15_000)); err != nil {
			t.Fatal(err)
		}

		got, err := readOffsets(bytes.NewReader(file.Bytes()), int64(file.Len()))

		if !slices.Equal(got, want) || err != nil {
			t.Errorf("%s gives %d offsets that begin with %v, and %v", codec, len(got), got[:min(len(got), 3)], err)
		}
	}
}
